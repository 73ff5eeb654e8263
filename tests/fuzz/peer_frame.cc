// Reads arbitrary bytes as the stream of a peer in the way the transport does: a hello, then frames with Raft messages, or
// a request to join. A decoded message must encode to bytes with the same meaning.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>

#include "server/transport/peer/frame.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/history_summary.h"
#include "server/transport/peer/join_requests.h"
#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_codec.h"

namespace {

using namespace regent;  // NOLINT: the whole file is about it

void HandleRequestToJoin(std::string_view payload) {
  const auto request = server::DecodeJoin(payload);
  if (!request.ok()) return;
  const auto again = server::EncodeJoin(*request);
  // A member that returns after `regent recover` has no secret.
  if (!again.ok() || (request->secret.size() != 16 && !request->secret.empty())) std::abort();
  const auto second = server::DecodeJoin(std::string_view(*again).substr(server::kFrameHeaderBytes + 1));
  if (!second.ok() || second->secret != request->secret || second->name != request->name ||
      second->zone != request->zone || second->peer_urls != request->peer_urls) {
    std::abort();
  }
}

// Spares' messages and the member file carry a history in the same terms.
void HandleHistorySummary(std::string_view payload) {
  const server::KnownHistory history = server::DecodeKnownHistory(payload);
  if (history.epoch.entry != raft::LogEnd{} &&
      server::DecodeKnownHistory(server::EncodeKnownHistory(history)) != history)
    std::abort();
  const auto summary = server::DecodeHistorySummary(payload);
  if (!summary.has_value()) return;
  const std::string again = server::EncodeHistorySummary(*summary);
  if (server::DecodeHistorySummary(std::string_view(again).substr(server::kFrameHeaderBytes + 1)) != summary)
    std::abort();
}

void Handle(const server::Frame& frame) {
  if (frame.kind == server::FrameKind::kHistorySummary) return HandleHistorySummary(frame.payload);
  if (frame.kind == server::FrameKind::kHello) {
    const auto hello = server::DecodeHello(frame.payload);
    if (hello.ok()) (void)server::CommonVersion(*hello);
    return;
  }
  if (frame.kind == server::FrameKind::kRefusal) return (void)server::DecodeRefusal(frame.payload);
  if (frame.kind == server::FrameKind::kWelcome) return (void)server::DecodeWelcome(frame.payload);
  if (frame.kind == server::FrameKind::kKeyedMembers) return (void)server::DecodeKeyedMembers(frame.payload);
  if (frame.kind == server::FrameKind::kRestoredMembers) return (void)server::DecodeRestoredMembers(frame.payload);
  if (frame.kind == server::FrameKind::kJoin) return HandleRequestToJoin(frame.payload);
  if (frame.kind == server::FrameKind::kNote) {
    const auto note = server::DecodeNote(frame.payload);
    if (!note.ok()) return;
    std::string again;
    server::AppendNote(again, *note, frame.payload[0] == 24 ? UINT8_MAX : 0);  // in the same encoding
    const auto second = server::DecodeNote(again);
    if (!second.ok() || *second != *note) std::abort();
    return;
  }
  const auto message = server::DecodeMessage(frame.payload, {1}, {2});
  if (!message.ok()) return;
  std::string again;
  server::AppendMessage(again, *message);
  const auto second = server::DecodeMessage(again, {1}, {2});
  if (!second.ok() || *second != *message) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // The first byte determines how the stream is split, and whether the target adds valid checksums to the frames, which
  // a fuzzer cannot guess.
  if (size < 2) return 0;
  const size_t piece = 1 + (data[0] >> 1);
  std::string bytes(reinterpret_cast<const char*>(data + 1), size - 1);
  if ((data[0] & 1) != 0) {
    std::string frame = server::BeginFrame(static_cast<server::FrameKind>(bytes[0]));
    frame += bytes.substr(1);
    server::EndFrame(frame);
    bytes = frame;
  }
  server::FrameReader reader(1 << 16);
  for (size_t at = 0; at < bytes.size();) {
    const auto room = reader.Room();
    const size_t part = std::min({room.size(), piece, bytes.size() - at});
    std::memcpy(room.data(), bytes.data() + at, part);
    reader.Filled(part);
    at += part;
    while (true) {
      const auto frame = reader.Next();
      if (!frame.ok()) return 0;
      if (!frame->has_value()) break;
      Handle(**frame);
    }
  }
  return 0;
}
