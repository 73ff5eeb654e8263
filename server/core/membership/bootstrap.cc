#include "server/core/membership/bootstrap.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "raft/configuration.h"
#include "raft/quorum.h"
#include "server/base/runtime/random.h"
#include "storage/disk/layout.h"
#include "storage/state/command.h"

namespace regent::server {
namespace {

constexpr raft::Term kBootstrapTerm{1};

absl::StatusOr<raft::PlacedConfiguration> ConfigurationIn(const raft::Entry& entry) {
  const std::optional<raft::ConfigurationEntry> decoded = raft::DecodeConfigurationEntry(entry.data);
  if (!decoded.has_value()) {
    return absl::DataLossError(absl::StrCat("entry ", entry.index.value, " should hold a configuration"));
  }
  return raft::PlacedConfiguration{.index = entry.index, .configuration = decoded->configuration};
}

}  // namespace

absl::Status CheckAgainstStore(raft::Index applied, const storage::RecoveredLog& recovered) {
  if (applied > recovered.last_index) {
    return absl::DataLossError(absl::StrCat("the store has applied entry ", applied.value, ", but the log ends at ",
                                            recovered.last_index.value, ": entries that were durable are gone"));
  }
  if (applied < recovered.base_index) {
    return absl::DataLossError(absl::StrCat("the store has applied entry ", applied.value,
                                            ", but the log begins behind ", recovered.base_index.value,
                                            ": the entries between them are gone"));
  }
  return absl::OkStatus();
}

namespace {

// The configuration entries above the applied index.
absl::StatusOr<std::vector<raft::Entry>> LaterConfigurations(storage::LogStore& log, raft::Index applied,
                                                             const storage::RecoveredLog& recovered) {
  std::vector<raft::Entry> later;
  for (const raft::Index index : recovered.configurations) {
    if (index <= applied) continue;
    REGENT_ASSIGN_OR_RETURN(std::vector<raft::Entry> entries, log.Read(index, 1));
    later.push_back(std::move(entries.front()));
  }
  return later;
}

}  // namespace

raft::Entry MakeBootstrapEntry(const std::vector<api::Member>& members, raft::Index index) {
  raft::ConfigurationEntry content;
  for (const api::Member& member : members) content.configuration.voters.push_back({member.id});
  content.context = storage::EncodeCommand({.body = api::MemberBootstrapRequest{.members = members}});
  return {
      .index = index, .term = kBootstrapTerm, .type = raft::EntryType::kConfiguration, .data = raft::Encode(content)};
}

absl::Status WriteBootstrapEntry(storage::LogStore& log, const std::vector<api::Member>& members,
                                 storage::RecoveredLog* recovered) {
  if (recovered->last_index != raft::Index{}) return absl::OkStatus();
  const std::array<raft::Entry, 1> first = {MakeBootstrapEntry(members, kBootstrapIndex)};
  const raft::HardState hard_state{.term = std::max(kBootstrapTerm, recovered->hard_state.term),
                                   .vote = recovered->hard_state.vote};
  REGENT_RETURN_IF_ERROR(log.SaveHardState(hard_state));
  REGENT_RETURN_IF_ERROR(log.Append(first));
  recovered->hard_state = hard_state;
  recovered->last_index = first[0].index;
  recovered->settled.reset();
  recovered->last_term = kBootstrapTerm;
  recovered->terms = {{first[0].index, kBootstrapTerm}};
  recovered->configurations = {first[0].index};
  return absl::OkStatus();
}

std::vector<NamedMember> MembersNamedIn(const raft::Entry& configuration) {
  const std::optional<raft::ConfigurationEntry> entry = raft::DecodeConfigurationEntry(configuration.data);
  if (!entry.has_value() || entry->context.empty()) return {};
  const absl::StatusOr<storage::Command> command = storage::DecodeCommand(entry->context);
  if (!command.ok()) return {};
  std::vector<NamedMember> named;
  if (const auto* bootstrap = std::get_if<api::MemberBootstrapRequest>(&command->body)) {
    for (const api::Member& member : bootstrap->members) named.push_back({configuration.index, member});
  } else if (const auto* add = std::get_if<api::MemberAddRequest>(&command->body)) {
    named.push_back({configuration.index, {.id = add->id, .peer_urls = add->peer_urls, .is_learner = add->is_learner}});
  } else if (const auto* join = std::get_if<api::MemberJoinRequest>(&command->body);
             join != nullptr && !join->as_spare) {
    named.push_back(
        {configuration.index,
         {.id = join->id, .name = join->name, .peer_urls = join->peer_urls, .is_learner = true, .key = join->key}});
  }
  return named;
}

absl::StatusOr<std::vector<api::Member>> StoredMembers(storage::LogStore& log, const storage::StateMachine& store,
                                                       const storage::RecoveredLog& recovered) {
  std::vector<api::Member> members = store.Members();
  REGENT_ASSIGN_OR_RETURN(const std::vector<raft::Entry> later, LaterConfigurations(log, store.applied(), recovered));
  for (const raft::Entry& entry : later) {
    for (NamedMember& named : MembersNamedIn(entry)) members.push_back(std::move(named.member));
  }
  if (later.empty()) return members;
  REGENT_ASSIGN_OR_RETURN(const raft::PlacedConfiguration newest, ConfigurationIn(later.back()));
  std::erase_if(members, [&](const api::Member& member) { return !raft::IsMember(newest.configuration, {member.id}); });
  return members;
}

namespace {

// In a cluster, the others have the entries (history_guard.h).
absl::Status CheckOwnBound(const NodeOptions& options, const storage::RecoveredLog& recovered) {
  for (const storage::AppliedEntry& entry : options.applied) {
    const raft::LogEnd applied{{entry.term}, {entry.index}};
    if (entry.member != options.member_id || applied <= raft::LogEnd{recovered.last_term, recovered.last_index})
      continue;
    return absl::DataLossError(absl::StrCat("this node has applied entry ", entry.index, ", but its log ends at ",
                                            recovered.last_index.value,
                                            ": acknowledged writes are gone. To continue without them, delete ",
                                            layout::In(layout::kMember, layout::kApplied), " in the data directory"));
  }
  return absl::OkStatus();
}

ShownBefore ShownBeforeStart(raft::Index applied, const storage::RecoveredLog& recovered) {
  return {.committed = std::max(applied, recovered.settled.value_or(applied)),
          .is_all = recovered.settled.has_value() || applied == recovered.last_index,
          .last_index = recovered.last_index};
}

}  // namespace

absl::StatusOr<NodeStart> MakeNodeStart(const NodeSeams& seams, const NodeOptions& options,
                                        const storage::RecoveredLog& recovered) {
  const raft::Index applied = seams.state_machine.applied();
  REGENT_RETURN_IF_ERROR(CheckAgainstStore(applied, recovered));
  REGENT_ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries, LaterConfigurations(seams.log, applied, recovered));
  NodeStart start;
  std::vector<raft::PlacedConfiguration> later;
  for (const raft::Entry& entry : entries) {
    REGENT_ASSIGN_OR_RETURN(raft::PlacedConfiguration placed, ConfigurationIn(entry));
    later.push_back(std::move(placed));
    for (NamedMember& member : MembersNamedIn(entry)) start.named.push_back(std::move(member));
  }
  raft::PlacedConfiguration first;
  for (const api::Member& member : options.joining) {
    auto& nodes = member.is_learner ? first.configuration.learners : first.configuration.voters;
    nodes.push_back({member.id});
    start.named.push_back({kToldWhenJoining, member});
  }
  if (const std::optional<raft::Entry> entry = seams.state_machine.configuration()) {
    REGENT_ASSIGN_OR_RETURN(first, ConfigurationIn(*entry));
  } else if (!later.empty() && later.front().index == raft::Index{1}) {
    first.configuration = later.front().configuration;  // the cluster's first configuration
  } else if (first.configuration.voters.empty()) {
    first.configuration = {.voters = {{options.member_id}}, .outgoing_voters = {}, .learners = {}};
  }
  if (raft::IsAlone(later.empty() ? first.configuration : later.back().configuration, {options.member_id}))
    REGENT_RETURN_IF_ERROR(CheckOwnBound(options, recovered));
  start.shown = ShownBeforeStart(applied, recovered);
  start.core = {.id = {options.member_id},
                .configuration = std::move(first.configuration),
                .hard_state = recovered.hard_state,
                .base_index = recovered.base_index,
                .base_term = recovered.base_term,
                .last_index = recovered.last_index,
                .last_term = recovered.last_term,
                .applied = applied,
                .commit = start.shown.committed,
                .configuration_index = first.index,
                .later_configurations = std::move(later),
                .terms = recovered.terms,
                .tail = {},
                .seed = Random(seams.seed ^ 0x72616674).Next()};
  return start;
}

}  // namespace regent::server
