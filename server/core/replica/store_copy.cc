#include "server/core/replica/store_copy.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

constexpr int kCopyTicksPerTimeout = 2;
constexpr int kIdleTicksMax = 10 * kCopyTicksPerTimeout;
constexpr Duration kSenderComesFirst = std::chrono::seconds(20);

bool HasEntry(const storage::RecoveredLog& log, raft::Index index, raft::Term term) {
  if (index > log.last_index) return false;
  raft::Term found = log.base_term;
  for (const raft::TermRun& run : log.terms) {
    if (index > log.base_index && run.first <= index) found = run.term;
  }
  return found == term;
}

}  // namespace

StoreCopy::StoreCopy(const SnapshotSeams& seams, Options options, Done done)
    : seams_(seams),
      options_(std::move(options)),
      done_(std::move(done)),
      receiver_(options_.self, seams, options_.mutants,
                {.wanted =
                     [this](raft::Index index) {
                       return index >= options_.request.base.index || PLANTED(options_.mutants.copy_behind_log);
                     },
                 .arrived = [this](const raft::Message& message) { OnArrived(message); }}) {}

void StoreCopy::OnNote(raft::NodeId from, PeerNote note) {
  if (!done_) return;
  if (auto* offer = std::get_if<SnapshotOffer>(&note)) receiver_.OnOffer(from, std::move(*offer));
  if (auto* piece = std::get_if<SnapshotPiece>(&note)) receiver_.OnPiece(from, std::move(*piece));
}

void StoreCopy::Tick() {
  if (!done_) return;
  const Duration interval = options_.election_timeout / kCopyTicksPerTimeout;
  seams_.raft_loop.PostAfter(interval, [this] { Tick(); });
  receiver_.Tick();
  options_.on_progress(receiver_.Progress());
  if (receiver_.busy()) {
    waited_for_sender_ = {};
    return;
  }
  const std::optional<raft::NodeId> sender = receiver_.source();
  if (sender.has_value() && waited_for_sender_ < kSenderComesFirst) {
    if (std::ranges::any_of(options_.sources, [this](raft::NodeId source) { return IsConnected(source); }))
      waited_for_sender_ += interval;
    if (IsConnected(*sender)) seams_.transport.Tell(*sender, options_.request);
    return;
  }
  if (++idle_ticks_ > kIdleTicksMax)
    return std::exchange(done_, nullptr)(absl::UnavailableError("no member has delivered a sound copy of the store"));
  for (size_t tried = 0; tried < options_.sources.size(); ++tried) {
    const raft::NodeId source = options_.sources[asked_++ % options_.sources.size()];
    if (!IsConnected(source)) continue;
    seams_.transport.Tell(source, options_.request);
    return;
  }
}

bool StoreCopy::IsConnected(raft::NodeId source) const { return seams_.transport.ConnectedSince(source).has_value(); }

void StoreCopy::OnArrived(const raft::Message& message) {
  const auto& copy = std::get<raft::InstallSnapshot>(message.body);
  receiver_.Release();
  std::exchange(done_, nullptr)(storage::SnapshotFacts{copy.index, copy.term, copy.configuration});
}

absl::Status FitLogToCopy(const storage::SnapshotFacts& copy, const storage::RecoveredLog& recovered,
                          storage::LogStore& log, const NodeMutants& mutants) {
  if (copy.term > recovered.hard_state.term) REGENT_RETURN_IF_ERROR(log.SaveHardState({.term = copy.term}));
  const bool continues = copy.index < recovered.base_index || HasEntry(recovered, copy.index, copy.term) ||
                         (PLANTED(mutants.copy_keeps_other_log) && copy.index <= recovered.last_index);
  return continues && !PLANTED(mutants.copy_drops_log) ? absl::OkStatus() : log.Reset(copy.index, copy.term);
}

}  // namespace regent::server
