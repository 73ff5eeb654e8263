#include "server/startup/start/forced_cluster.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "raft/configuration.h"
#include "server/core/membership/bootstrap.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"

namespace regent::server {
namespace {

using Ids = std::set<uint64_t>;

// A lost member may have led in a term that this one has not heard of, and may return after `regent recover`. Two different
// entries must never have the same term and index.
constexpr uint64_t kTermsSkipped = 1000;

// The newest configuration, and the members that the store would list if the whole log were applied.
struct Known {
  raft::Configuration configuration;
  Ids rows;
  Ids removed;
  std::string under_way;  // the command of a membership change whose last entry is missing
};

absl::Status Learn(const raft::Entry& entry, Known* known) {
  const std::optional<raft::ConfigurationEntry> decoded = raft::DecodeConfigurationEntry(entry.data);
  if (!decoded.has_value()) {
    return absl::DataLossError(absl::StrCat("entry ", entry.index.value, " should hold a configuration"));
  }
  known->configuration = decoded->configuration;
  const bool joint = decoded->configuration.joint();
  const std::string done = joint ? "" : decoded->context.empty() ? known->under_way : decoded->context;
  known->under_way = joint ? decoded->context : "";
  if (done.empty()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const storage::Command command, storage::DecodeCommand(done));
  if (const auto* bootstrap = std::get_if<api::MemberBootstrapRequest>(&command.body)) {
    for (const api::Member& member : bootstrap->members) known->rows.insert(member.id);
  }
  if (const auto* add = std::get_if<api::MemberAddRequest>(&command.body)) known->rows.insert(add->id);
  if (const auto* join = std::get_if<api::MemberJoinRequest>(&command.body); join != nullptr && !join->as_spare)
    known->rows.insert(join->id);
  std::vector<uint64_t> removed;
  if (const auto* remove = std::get_if<api::MemberRemoveRequest>(&command.body)) removed = {remove->id};
  if (const auto* recovery = std::get_if<api::RecoveryRequest>(&command.body)) removed = recovery->lost;
  for (const uint64_t id : removed) {
    known->rows.erase(id);
    known->removed.insert(id);
  }
  return absl::OkStatus();
}

absl::StatusOr<Known> LearnAll(storage::LogStore& log, const storage::StateMachine& store,
                               const storage::RecoveredLog& recovered) {
  Known known{.configuration = {}, .rows = {}, .removed = store.RemovedMembers(), .under_way = {}};
  if (const std::optional<raft::Entry> applied = store.configuration()) {
    Known then;  // only its configuration counts: the store's members are newer
    REGENT_RETURN_IF_ERROR(Learn(*applied, &then));
    known.configuration = std::move(then.configuration);
    known.under_way = std::move(then.under_way);
  }
  for (const api::Member& member : store.Members()) known.rows.insert(member.id);
  for (const raft::Index index : recovered.configurations) {
    if (index <= store.applied()) continue;
    REGENT_ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries, log.Read(index, 1));
    REGENT_RETURN_IF_ERROR(Learn(entries.front(), &known));
  }
  return known;
}

Ids Others(const Known& known, uint64_t self) {
  Ids others = known.rows;
  const raft::Configuration& all = known.configuration;
  for (const auto* nodes : {&all.voters, &all.outgoing_voters, &all.learners}) {
    for (const raft::NodeId node : *nodes) others.insert(node.value);
  }
  others.erase(self);
  return others;
}

// The commands that remove `others`. Each one needs an entry.
std::vector<api::WriteRequest> Removals(const Ids& others, const storage::RecoveredLog& recovered,
                                        const std::optional<Recovery>& recovery, LaterHistory later) {
  std::vector<api::WriteRequest> removals;
  if (recovery.has_value() && (!others.empty() || later == LaterHistory::kShown)) {
    removals.emplace_back(api::RecoveryRequest{.lost = {others.begin(), others.end()},
                                               .last_term = recovered.last_term.value,
                                               .last_index = recovered.last_index.value,
                                               .revisions = kRevisionsSkipped,
                                               .unix_seconds = recovery->unix_seconds});
  } else {
    for (const uint64_t other : others) removals.emplace_back(api::MemberRemoveRequest{.id = other});
  }
  return removals;
}

// The entries of the new term, behind the end of the log.
class EntryBatch {
 public:
  EntryBatch(raft::Index last, raft::Term term, raft::Configuration configuration)
      : last_(last), term_(term), configuration_(std::move(configuration)) {}

  void AddCommand(const api::WriteRequest& command) {
    Add(raft::EntryType::kNormal, storage::EncodeCommand({.body = command}));
  }
  void AddConfiguration(std::string context) {
    Add(raft::EntryType::kConfiguration, raft::Encode(raft::ConfigurationEntry{configuration_, std::move(context)}));
  }
  const std::vector<raft::Entry>& entries() const { return entries_; }

 private:
  void Add(raft::EntryType type, std::string data) {
    last_ = {last_.value + 1};
    entries_.push_back({.index = last_, .term = term_, .type = type, .data = std::move(data)});
  }

  raft::Index last_;
  const raft::Term term_;
  const raft::Configuration configuration_;
  std::vector<raft::Entry> entries_;
};

absl::Status Append(storage::LogStore& log, const std::vector<raft::Entry>& entries, raft::HardState hard_state,
                    storage::RecoveredLog* recovered) {
  REGENT_RETURN_IF_ERROR(log.SaveHardState(hard_state));
  REGENT_RETURN_IF_ERROR(log.Append(entries));
  recovered->hard_state = hard_state;
  recovered->last_index = entries.back().index;
  recovered->settled.reset();
  recovered->last_term = hard_state.term;
  recovered->terms.push_back({entries.front().index, hard_state.term});
  for (const raft::Entry& entry : entries) {
    if (entry.type == raft::EntryType::kConfiguration) recovered->configurations.push_back(entry.index);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<uint64_t>> ForceNewCluster(storage::LogStore& log, const storage::StateMachine& store,
                                                      const api::Member& self, storage::RecoveredLog* recovered,
                                                      const std::optional<Recovery>& recovery, LaterHistory later) {
  const std::string caller = recovery.has_value() ? "regent recover: " : "--force-new-cluster: ";
  if (recovered->last_index == raft::Index{}) {
    return absl::FailedPreconditionError(caller +
                                         "this member has no data of the cluster; use the member that has the most");
  }
  // The entries appended below would hide a gap between store and log.
  REGENT_RETURN_IF_ERROR(CheckAgainstStore(store.applied(), *recovered));
  REGENT_ASSIGN_OR_RETURN(const Known known, LearnAll(log, store, *recovered));
  if (known.removed.contains(self.id)) {
    return absl::FailedPreconditionError(caller + "this member was removed from the cluster; use one that was not");
  }
  const raft::Configuration alone{.voters = {{self.id}}, .outgoing_voters = {}, .learners = {}};
  const Ids others = Others(known, self.id);
  std::vector<api::WriteRequest> changes = Removals(others, *recovered, recovery, later);
  // A node from before members were stored has no row for itself. It takes its own facts from the options.
  const bool missing = !known.rows.contains(self.id) && !(known.rows.empty() && others.empty());
  if (missing) changes.emplace_back(api::MemberBootstrapRequest{.members = {self}});
  const bool no_configuration = known.configuration.voters.empty();
  const bool is_alone = changes.empty() && (no_configuration || known.configuration == alone);
  if (is_alone && later == LaterHistory::kNone) return std::vector<uint64_t>();

  // With healing on, the operator's choice must also be later than any history that a spare has seen.
  const uint64_t terms = recovery.has_value() || storage::IsHealingOn(store.Settings()) ? kTermsSkipped : 1;
  const raft::HardState hard_state{.term = {recovered->hard_state.term.value + terms}, .vote = {self.id}};
  EntryBatch batch(recovered->last_index, hard_state.term, alone);
  // The older formats lack some guards against a split brain. As in server/core/replica/upgrade_rules.h, only a new store gets
  // the newest format.
  if (const uint8_t format = store.command_format().number; recovery.has_value() && format < storage::kPreviousFormat) {
    batch.AddCommand(format <= storage::kNewStoreFormatMax
                         ? api::FormatRaiseRequest{storage::kCommandFormatNewest, recovery->version}
                         : api::FormatRaiseRequest{storage::kPreviousFormat, std::string(storage::kPreviousVersion)});
  }
  for (const api::WriteRequest& change : changes) batch.AddConfiguration(storage::EncodeCommand({.body = change}));
  if (changes.empty()) batch.AddConfiguration("");
  REGENT_RETURN_IF_ERROR(Append(log, batch.entries(), hard_state, recovered));
  return std::vector<uint64_t>(others.begin(), others.end());
}

}  // namespace regent::server
