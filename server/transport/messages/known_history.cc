#include "server/transport/messages/known_history.h"

#include <algorithm>
#include <utility>

#include "raft/configuration.h"
#include "server/base/runtime/random.h"
#include "storage/disk/row_writer.h"

namespace regent::server {

bool IsBehind(const ConfigurationEpoch& own, const ConfigurationEpoch& shown) {
  return own.entry != raft::LogEnd{} && own.entry < shown.entry && own.voters != shown.voters;
}

KnownHistory MakeKnownHistory(const std::optional<raft::Entry>& configuration,
                              std::map<uint64_t, raft::LogEnd> left_behind,
                              const std::vector<api::Admission>& admissions) {
  if (!configuration.has_value()) return {};
  const std::optional<raft::ConfigurationEntry> decoded = raft::DecodeConfigurationEntry(configuration->data);
  if (!decoded.has_value()) return {};
  KnownHistory history{.epoch = {.entry = {configuration->term, configuration->index}},
                       .left_behind = std::move(left_behind)};
  for (const raft::NodeId voter : decoded->configuration.voters) history.epoch.voters += Random(voter.value).Next();
  history.epoch.voters += decoded->configuration.pact;
  for (const auto& [id, end] : history.left_behind) {
    history.epoch.recovered_in = std::max(history.epoch.recovered_in, end.term);
    history.epoch.left_behind += Random(id ^ Random(end.index.value).Next()).Next();
  }
  for (const api::Admission& admission : admissions) {
    if (admission.kind == api::AdmissionKind::kKey && admission.uses > 0 && !admission.revoked)
      history.returning.push_back(admission.hash);
  }
  return history;
}

HistorySummary AnswerQuestion(HistorySummary own, const KnownHistory& history, std::vector<api::Member> members,
                              const HistorySummary& question, const std::string& key, bool is_known) {
  if (question.cluster_id != own.cluster_id || question.origin != own.origin) return own;
  own.epoch = history.epoch;
  if (const auto found = history.left_behind.find(question.node_id); found != history.left_behind.end())
    own.continued_without = found->second;
  if (is_known || std::ranges::count(history.returning, key) > 0) own.members = std::move(members);
  return own;
}

void AppendLogEnd(std::string& out, raft::LogEnd end) {
  api::AppendVarint(out, end.term.value);
  api::AppendVarint(out, end.index.value);
}

raft::LogEnd ReadLogEnd(storage::RowReader& reader) { return {.term = {reader.Varint()}, .index = {reader.Varint()}}; }

void AppendEpoch(std::string& out, const ConfigurationEpoch& epoch) {
  AppendLogEnd(out, epoch.entry);
  api::AppendVarint(out, epoch.voters);
  api::AppendVarint(out, epoch.recovered_in.value);
  api::AppendVarint(out, epoch.left_behind);
}

ConfigurationEpoch ReadEpoch(storage::RowReader& reader) {
  return {.entry = ReadLogEnd(reader),
          .voters = reader.Varint(),
          .recovered_in = {reader.Varint()},
          .left_behind = reader.Varint()};
}

std::string EncodeKnownHistory(const KnownHistory& history) {
  std::string bytes;
  if (history == KnownHistory()) return bytes;
  AppendEpoch(bytes, history.epoch);
  api::AppendVarint(bytes, history.left_behind.size());
  for (const auto& [id, end] : history.left_behind) {
    api::AppendVarint(bytes, id);
    AppendLogEnd(bytes, end);
  }
  api::AppendVarint(bytes, history.returning.size());
  for (const std::string& key : history.returning) storage::AppendText(bytes, key);
  return bytes;
}

KnownHistory DecodeKnownHistory(std::string_view bytes) {
  storage::RowReader reader(bytes);
  KnownHistory history{.epoch = ReadEpoch(reader)};
  for (uint64_t left = reader.Varint(); left > 0 && !reader.malformed(); --left) {
    const uint64_t id = reader.Varint();
    history.left_behind[id] = ReadLogEnd(reader);
  }
  for (uint64_t left = reader.Varint(); left > 0 && !reader.malformed(); --left)
    history.returning.emplace_back(reader.Text());
  return reader.malformed() ? KnownHistory() : history;
}

}  // namespace regent::server
