#include "server/transport/peer/history_summary.h"

#include <utility>

#include "server/base/runtime/clock.h"
#include "server/transport/messages/join_limits.h"
#include "server/transport/peer/blocking_connection.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/row_writer.h"

namespace regent::server {
namespace {

constexpr uint64_t kSpeakerIsSpare = 1, kSpeakerHasLeader = 2, kSpeakerHasStopped = 4, kContinuedWithoutAsker = 8,
                   kHasLogEnd = 16;
constexpr uint64_t kHistorySummaryMembersMax = 100;  // far more than a cluster has

}  // namespace

std::string EncodeHistorySummary(const HistorySummary& summary) {
  std::string frame = BeginFrame(FrameKind::kHistorySummary);
  for (const uint64_t number : {summary.cluster_id, summary.origin, summary.node_id}) api::AppendVarint(frame, number);
  storage::AppendText(frame, std::string_view(summary.name).substr(0, kJoinNameBytesMax));
  api::AppendVarint(frame, (summary.is_spare ? kSpeakerIsSpare : 0) | (summary.has_leader ? kSpeakerHasLeader : 0) |
                               (summary.has_stopped ? kSpeakerHasStopped : 0) |
                               (summary.continued_without.has_value() ? kContinuedWithoutAsker : 0) |
                               (summary.log_end.has_value() ? kHasLogEnd : 0));
  AppendEpoch(frame, summary.epoch);
  if (summary.continued_without.has_value()) AppendLogEnd(frame, *summary.continued_without);
  api::AppendVarint(frame, summary.members.size());
  for (const api::Member& member : summary.members) {
    api::AppendVarint(frame, member.id);
    storage::AppendText(frame, member.key);
    api::AppendVarint(frame, member.peer_urls.size());
    for (const std::string& url : member.peer_urls) storage::AppendText(frame, url);
  }
  if (const std::optional<TermSpan>& end = summary.log_end) {
    for (const uint64_t number : {end->term.value, end->first.value, end->last.value}) api::AppendVarint(frame, number);
  }
  EndFrame(frame);
  return frame;
}

std::optional<HistorySummary> DecodeHistorySummary(std::string_view payload) {
  storage::RowReader reader(payload);
  HistorySummary summary{.cluster_id = reader.Varint(),
                         .origin = reader.Varint(),
                         .node_id = reader.Varint(),
                         .name = std::string(reader.Text().substr(0, kJoinNameBytesMax))};
  const uint64_t flags = reader.Varint();
  summary.is_spare = (flags & kSpeakerIsSpare) != 0;
  summary.has_leader = (flags & kSpeakerHasLeader) != 0;
  summary.has_stopped = (flags & kSpeakerHasStopped) != 0;
  summary.epoch = ReadEpoch(reader);
  if ((flags & kContinuedWithoutAsker) != 0) summary.continued_without = ReadLogEnd(reader);
  const uint64_t count = reader.Varint();
  if (count > kHistorySummaryMembersMax) return std::nullopt;
  while (summary.members.size() < count && !reader.malformed()) {
    api::Member& member = summary.members.emplace_back();
    member.id = reader.Varint();
    member.key = reader.Text();
    for (uint64_t left = reader.Varint(); left > 0 && !reader.malformed(); --left)
      member.peer_urls.emplace_back(reader.Text());
  }
  if ((flags & kHasLogEnd) != 0) summary.log_end = TermSpan{{reader.Varint()}, {reader.Varint()}, {reader.Varint()}};
  if (reader.malformed()) return std::nullopt;
  return summary;
}

std::optional<HeardHistorySummary> AskForHistorySummary(const api::Member& node, const HistorySummary& question,
                                                        const TlsOptions& tls, std::chrono::milliseconds timeout_each) {
  for (const PeerUrl& url : ParsePeerUrls(node.peer_urls)) {
    if (!url.secure) continue;
    const MonotonicTime deadline = SteadyNow() + timeout_each;
    absl::StatusOr<BlockingConnection> connection = BlockingConnection::Open(url, tls, deadline);
    if (!connection.ok() || !connection->Send(EncodeHistorySummary(question)).ok()) continue;
    const absl::StatusOr<Frame> frame = connection->Receive(deadline);
    if (!frame.ok() || frame->kind != FrameKind::kHistorySummary) continue;
    if (std::optional<HistorySummary> answer = DecodeHistorySummary(frame->payload))
      return HeardHistorySummary{*std::move(answer), !node.key.empty() && connection->key() == node.key};
  }
  return std::nullopt;
}

}  // namespace regent::server
