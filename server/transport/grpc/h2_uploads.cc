// The part of H2Connection that keeps the budget for requests (server/base/runtime/request_memory.h).
//
// The window of a large message stays closed until it is admitted. A connection asks for only a part of the budget at a time, so
// that connections take turns, and a client that stops sending blocks little.
#include <algorithm>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "server/base/runtime/clock.h"
#include "server/transport/grpc/h2_connection.h"

namespace regent::server {
namespace {

constexpr size_t kAskedBytesMax = 16 * 1024 * 1024;
constexpr auto kSilentConnection = std::chrono::seconds(2);

}  // namespace

void H2Connection::CountUpload(H2Stream& stream) {
  const size_t expected_bytes = stream.expected_bytes();
  if (!stream.claim.OnReceived(stream.partial_bytes(), expected_bytes, Siblings())) return RefuseUpload(stream);
  if (!stream.claim.must_ask() || !unasked_.insert(stream.id).second) return;
  stream.Reserve(RequestMemory::kSmallBytes);
  AskForAdmission();
}

RequestMemory::Siblings H2Connection::Siblings() const {
  return asked_bytes_ > 0 ? RequestMemory::Siblings::kSome : RequestMemory::Siblings::kNone;
}

void H2Connection::AskForAdmission() {
  const size_t bytes_max = std::min(request_memory().budget_bytes() / 4, kAskedBytesMax);
  while (!unasked_.empty()) {
    H2Stream& stream = *streams_.at(*unasked_.begin());
    if (asked_bytes_ > 0 && asked_bytes_ + stream.claim.large_bytes() > bytes_max) return;
    unasked_.erase(unasked_.begin());
    stream.asked_bytes = stream.claim.large_bytes();
    asked_bytes_ += stream.asked_bytes;
    stream.claim.Ask([outbox = environment_.outbox, to = StreamKey{id_, stream.id}] {
      outbox->Post({.to = to, .input = CallOutput::Input::kAdmitted});
    });
  }
}

// A unary call has one message, so its window opens for all of it, which saves a round trip for each 64 KiB.
void H2Connection::OnAdmitted(H2Stream& stream) {
  if (!stream.claim.is_admitted()) return;  // the message was complete before
  if (stream.waits_to_decompress) return TakeRequest(stream, std::exchange(stream.held_request, {}));
  stream.Reserve(stream.claim.large_bytes());
  if (stream.open != nullptr || stream.http != nullptr || stream.got_request) return OpenWindow(stream);
  stream.window_bytes = 0;
  nghttp2_submit_window_update(session_, NGHTTP2_FLAG_NONE, stream.id,
                               static_cast<int32_t>(stream.claim.large_bytes()));
}

// A client that reads no answers must stop sending, because each of its messages can cause an answer.
void H2Connection::OpenWindow(H2Stream& stream) {
  if (stream.window_bytes == 0 || !stream.claim.may_receive()) return;
  if (stream.backlog != nullptr && stream.backlog->unsent_bytes.load(std::memory_order_relaxed) > kUnsentMax) return;
  if (stream.backlog != nullptr && stream.backlog->pauses_input.load()) return;
  if (stream.http != nullptr && stream.http->has_open_body && stream.http->channel->unread_bytes() > 0) return;
  nghttp2_session_consume_stream(session_, stream.id, std::exchange(stream.window_bytes, 0));
}

// A few compressed bytes can be a large request. Returns true if the message waits, or is refused.
bool H2Connection::WaitsToDecompress(H2Stream& stream, ReceivedMessage& message) {
  const size_t bytes = DecompressedBytes(message, MessageBytesMax());
  if (bytes <= RequestMemory::kSmallBytes || stream.claim.large_bytes() > 0) return false;
  if (!stream.claim.RequireAdmission(bytes, Siblings())) {
    RefuseUpload(stream);
    return true;
  }
  stream.held_request = std::move(message);
  stream.waits_to_decompress = true;
  unasked_.insert(stream.id);
  AskForAdmission();
  return true;
}

// Returns the claim of the stream's message, and lets the next large message of the connection ask.
RequestMemory::Claim H2Connection::EndUpload(H2Stream& stream) {
  RequestMemory::Claim claim = std::exchange(stream.claim, RequestMemory::Claim(request_memory()));
  if (claim.large_bytes() == 0) return claim;
  stream.waits_to_decompress = false;
  unasked_.erase(stream.id);
  asked_bytes_ -= std::exchange(stream.asked_bytes, 0);
  AskForAdmission();
  return claim;
}

void H2Connection::RefuseUpload(H2Stream& stream) {
  environment_.methods.refusals().Add(ClientRefusal::kTooMuchMemory, kRequestMemoryUsedUp, client_->address);
  DropUpload(stream);
  Finish(stream, api::ErrTooManyRequests());
}

void H2Connection::DropUpload(H2Stream& stream) {
  partial_bytes_ -= stream.partial_bytes();
  stream.DropPartial();
  EndUpload(stream);
}

// If the whole connection is silent, its other large messages would stall in the same way, one after the other.
void H2Connection::ReviewUploads() {
  if (partial_bytes_ == 0 && asked_bytes_ == 0) return;
  const auto waiting = unasked_.empty() ? RequestMemory::Siblings::kNone : RequestMemory::Siblings::kSome;
  std::vector<int32_t> stalled;
  for (const auto& [id, stream] : streams_) {
    if (stream->finish.has_value()) DropUpload(*stream);
    if (stream->partial_bytes() > 0 && stream->claim.Review(waiting)) stalled.push_back(id);
  }
  if (!stalled.empty() && SteadyNow() - last_received_ >= kSilentConnection)
    stalled.insert(stalled.begin(), unasked_.begin(), unasked_.end());
  for (const int32_t id : stalled) {
    H2Stream& stream = *streams_.at(id);
    environment_.methods.refusals().Add(ClientRefusal::kTooMuchMemory, kStalledUploadCancelled, client_->address);
    DropUpload(stream);
    Finish(stream, absl::UnavailableError(kStalledUploadCancelled));
  }
}

}  // namespace regent::server
