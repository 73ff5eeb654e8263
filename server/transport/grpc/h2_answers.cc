// The second half of H2Connection: sending responses and ending streams.
#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "glog/logging.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/transport/grpc/h2_connection.h"
#include "server/transport/grpc/h2_session_callbacks.h"

namespace regent::server {
namespace {

constexpr size_t kStatusTextBytesMax = 8 * 1024;  // a header block that is too long would never be sent

nghttp2_nv Header(std::string_view name, std::string_view value) {
  return {reinterpret_cast<uint8_t*>(const_cast<char*>(name.data())),
          reinterpret_cast<uint8_t*>(const_cast<char*>(value.data())), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string_view CodeText(absl::StatusCode code) {
  static constexpr std::string_view kTexts[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                                "9", "10", "11", "12", "13", "14", "15", "16"};
  const auto index = static_cast<size_t>(code);
  return index < std::size(kTexts) ? kTexts[index] : kTexts[2];
}

// The headers grpc-status and grpc-message. They refer to this object.
class StatusHeaders {
 public:
  explicit StatusHeaders(const absl::Status& status)
      : message_(PercentEncode({status.message().data(), std::min(status.message().size(), kStatusTextBytesMax)},
                               [](char byte) { return absl::ascii_isprint(byte) && byte != '%'; })) {
    headers_[0] = Header("grpc-status", CodeText(status.code()));
    if (!status.ok()) headers_[1] = Header("grpc-message", message_);
    size_ = status.ok() ? 1 : 2;
  }
  const nghttp2_nv* data() const { return headers_.data(); }
  size_t size() const { return size_; }

 private:
  const std::string message_;
  std::array<nghttp2_nv, 2> headers_{};
  size_t size_ = 0;
};

// Encodes the message in `outgoing` if needed, and returns its size; nullopt if there is none.
std::optional<size_t> PrepareMessage(H2Stream& stream, CallOutput& outgoing) {
  if (outgoing.encode != nullptr) {
    const size_t size_bytes = api::SizeBytes(outgoing.message.emplace(outgoing.encode()));
    stream.backlog->unsent_bytes.fetch_add(kMessagePrefixBytes + size_bytes - outgoing.memory.bytes(),
                                           std::memory_order_relaxed);
    return size_bytes;
  }
  if (outgoing.source != nullptr) return outgoing.source->size_bytes();
  if (!outgoing.message.has_value()) return std::nullopt;
  return api::SizeBytes(*outgoing.message);
}

}  // namespace

void H2Connection::Answer(int32_t id, CallOutput outgoing) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  H2Stream& stream = *found->second;
  if (outgoing.part.has_value() && stream.AddPart(*outgoing.part, std::move(outgoing.source))) return Respond(stream);
  if (stream.finish.has_value()) return;
  if (outgoing.input == CallOutput::Input::kResumed) return OpenWindow(stream);
  if (outgoing.input == CallOutput::Input::kAdmitted) return OnAdmitted(stream);
  if (outgoing.http != nullptr) return AnswerHttp(stream, std::move(*outgoing.http));
  if (stream.http != nullptr) return OnHttpChannel(stream);
  const std::optional<size_t> size_bytes = PrepareMessage(stream, outgoing);
  if (size_bytes.has_value()) {
    absl::Status fits = CheckSentMessage(*size_bytes, stream.method->method.kind);
    if (!fits.ok()) return Finish(stream, std::move(fits));
    stream.method->counters.Sent(*size_bytes);
    if (environment_.options.has_relays && (stream.open != nullptr || RelayTurns::CoversUnary(*size_bytes)))
      turns_.OnQueued(id, kMessagePrefixBytes + *size_bytes);
  }
  if (outgoing.message.has_value()) stream.Add(*outgoing.message, *size_bytes);
  if (outgoing.source != nullptr) stream.ReadFrom(std::move(outgoing.source));
  outgoing.memory.Set(0);
  CountMemory(stream);
  if (stream.open == nullptr) budget_.OnAnswer(stream.memory.bytes());
  stream.finish = std::move(outgoing.finish);
  Respond(stream);
}

// Ends the call on behalf of the engine. Unsent messages are dropped.
void H2Connection::Finish(H2Stream& stream, absl::Status status) {
  if (stream.http != nullptr) return FinishHttp(stream, status);
  const bool in_a_message = stream.responded && stream.unsent_answer_bytes() > 0;
  DropQueue(stream);
  stream.finish = std::move(status);
  if (in_a_message) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream.id, NGHTTP2_CANCEL);
  } else {
    Respond(stream);
  }
}

// Drops the stream's unsent bytes, except those for which the session has already written a DATA frame header: the
// client still has to receive the whole frame.
void H2Connection::DropQueue(H2Stream& stream) {
  stream.queue.Truncate(stream.promised_bytes);
  stream.source = nullptr;
  stream.source_bytes = 0;
  turns_.Remove(stream.id);
  CountMemory(stream);
}

void H2Connection::Respond(H2Stream& stream) {
  if (stream.responded) {
    if (std::exchange(stream.deferred, false)) nghttp2_session_resume_data(session_, stream.id);
    return;
  }
  if (stream.finish.has_value() && stream.queue.size_bytes() == 0) return Refuse(stream, 200, *stream.finish);
  stream.responded = true;
  const nghttp2_nv headers[] = {Header(":status", "200"), Header("content-type", "application/grpc")};
  nghttp2_data_provider provider;
  provider.source.ptr = &stream;
  provider.read_callback = SessionCallbacks::ReadData;
  nghttp2_submit_response(session_, stream.id, headers, std::size(headers), &provider);
}

// Responds with headers only.
void H2Connection::Refuse(H2Stream& stream, int http_status, absl::Status status) {
  stream.responded = true;
  const std::string http = std::to_string(http_status);
  const StatusHeaders trailers(status);
  nghttp2_nv headers[4] = {Header(":status", http), Header("content-type", "application/grpc")};
  std::copy(trailers.data(), trailers.data() + trailers.size(), headers + 2);
  nghttp2_submit_response(session_, stream.id, headers, 2 + trailers.size(), nullptr);
  stream.finish = std::move(status);
}

ssize_t H2Connection::ProvideData(H2Stream& stream, size_t size_max, uint32_t* flags) {
  stream.Refill();
  stream.ReadParts(environment_.options.disk_reads, environment_.outbox, id_);
  CountMemory(stream);
  const size_t available = stream.queue.size_bytes();
  const size_t size = std::min(available, size_max);
  const bool is_complete = stream.finish.has_value() && stream.source_bytes == 0;
  if ((size == 0 && !is_complete) || !turns_.MaySend(stream.id)) {
    stream.deferred = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (size == available && is_complete) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (stream.http == nullptr) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      SubmitTrailers(stream);
    }
  }
  stream.promised_bytes = size;
  return static_cast<ssize_t>(size);
}

// Moves the payload of a DATA frame, whose size ProvideData has announced, to the connection's output.
void H2Connection::TakeQueued(H2Stream& stream, size_t size) {
  CHECK_EQ(std::exchange(stream.promised_bytes, 0), size);
  stream.queue.MoveTo(size, out_);
  stream.stall.OnSent(size);
  CountMemory(stream);
  turns_.OnSent(stream.id, size);
  if (stream.open == nullptr) return;
  std::atomic<size_t>& unsent = stream.backlog->unsent_bytes;
  unsent.fetch_sub(std::min(size, unsent.load()), std::memory_order_relaxed);
  OpenWindow(stream);
  std::vector<CallEvent>& events = *environment_.events;
  if (events.empty() || events.back().kind != CallEvent::Kind::kSent || events.back().stream != stream.open) {
    events.push_back({.kind = CallEvent::Kind::kSent, .stream = stream.open});
  }
}

void H2Connection::SubmitTrailers(H2Stream& stream) {
  const StatusHeaders trailers(*stream.finish);
  nghttp2_submit_trailer(session_, stream.id, trailers.data(), trailers.size());
}

void H2Connection::OnStreamClosed(H2Stream& stream) {
  absl::StatusCode result = absl::StatusCode::kCancelled;
  if (stream.sent_end || (stream.finish.has_value() && absl::IsDeadlineExceeded(*stream.finish))) {
    result = stream.finish->code();
  } else if (stream.deadline <= SteadyNow()) {
    result = absl::StatusCode::kDeadlineExceeded;
  }
  Release(stream, result);
}

void H2Connection::Release(H2Stream& stream, absl::StatusCode result) {
  if (stream.method != nullptr) stream.method->counters.Handled(result, stream.started_at);
  if (stream.deadline != MonotonicTime::max()) --streams_with_deadline_;
  stream.promised_bytes = 0;
  DropQueue(stream);
  if (held_.erase(stream.id) > 0) held_bytes_ -= stream.held_request.bytes.size();
  DropUpload(stream);
  if (stream.open != nullptr) {
    stream.backlog->unsent_bytes.store(0, std::memory_order_relaxed);
    environment_.events->push_back({.kind = CallEvent::Kind::kDone, .stream = std::move(stream.open)});
  }
  if (std::shared_ptr<api::Call> call = stream.sent_end ? nullptr : stream.watched.lock()) {
    environment_.events->push_back({.kind = CallEvent::Kind::kCancelled, .call = std::move(call)});
  }
  nghttp2_session_set_stream_user_data(session_, stream.id, nullptr);
  streams_.erase(stream.id);
}

}  // namespace regent::server
