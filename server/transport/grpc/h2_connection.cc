#include "server/transport/grpc/h2_connection.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "server/base/runtime/clock.h"
#include "server/transport/grpc/h2_session_callbacks.h"

namespace regent::server {
namespace {

constexpr int32_t kConnectionWindowBytes = 4 * 1024 * 1024;
constexpr size_t kReadBytes = 64 * 1024;
constexpr size_t kReadBytesPerTurn = 4 * kReadBytes;  // then other connections get their turn
constexpr int kWritesPerTurn = 2;                     // of up to kOutBytesMax each
constexpr size_t kWritePieces = 128;                  // per system call
// Limits on stream resets. A client that cancels thousands of calls at once is not an attack, but libnghttp2 would by
// default allow only 1000 resets and 33 per second.
constexpr uint64_t kResetsMax = 20'000;
constexpr uint64_t kResetsPerSecond = 1'000;
constexpr int kPingStrikesMax = 2;
constexpr MonotonicTime::duration kPingWithoutCalls = std::chrono::hours(2);

bool IsGrpc(std::string_view content_type) {
  constexpr std::string_view kGrpc = "application/grpc";
  if (!content_type.starts_with(kGrpc)) return false;
  return content_type.size() == kGrpc.size() || content_type[kGrpc.size()] == '+' || content_type[kGrpc.size()] == ';';
}

// What keeps a request from being a gRPC call, with its HTTP status.
std::pair<int, absl::Status> FindFlawOfCall(const H2Stream& stream, bool has_timeout) {
  if (stream.rules.has_many_hosts()) return {400, absl::InternalError("more than one host header")};
  if (!IsGrpc(stream.content_type))
    return {415, absl::InvalidArgumentError("invalid gRPC request content-type \"" + stream.content_type + "\"")};
  if (!stream.timeout.empty() && !has_timeout)
    return {400, absl::InternalError("malformed grpc-timeout: \"" + stream.timeout + "\"")};
  if (!stream.rules.has_authority()) return {400, absl::InternalError("no host or :authority header present")};
  if (stream.http_method == "POST") return {200, absl::OkStatus()};
  return {405, absl::InternalError("Received a HEADERS frame with :method \"" + stream.http_method +
                                   "\" which should be POST")};
}

}  // namespace

// ---- connection -----------------------------------------------------------------------------------------------------

H2Connection::H2Connection(uint64_t id, ClientConnection client, Environment environment, MonotonicTime now)
    : id_(id),
      stream_(std::move(client.stream)),
      client_(std::make_shared<const H2Client>(H2Client{PeerText(stream_.fd()), std::move(client.certificate_name)})),
      serves_rpc_(client.serves_rpc),
      http_(std::move(client.http)),
      environment_(std::move(environment)),
      give_up_at_(now + environment_.options.handshake_timeout),
      last_received_(now) {
  nghttp2_option* option = nullptr;
  CHECK_EQ(nghttp2_option_new(&option), 0);
  nghttp2_option_set_no_closed_streams(option, 1);  // only needed for priorities, which are unused
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_http_messaging(option, 1);  // H2HeaderRules checks the headers instead
  nghttp2_option_set_stream_reset_rate_limit(option, kResetsMax, kResetsPerSecond);
  CHECK_EQ(nghttp2_session_server_new2(&session_, SessionCallbacks::All(), this, option), 0);
  nghttp2_option_del(option);

  const std::vector<nghttp2_settings_entry> settings = {
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(RpcEngine::kMetadataBytesMax)},
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, std::min(environment_.options.max_concurrent_streams, kStreamsMax)}};
  CHECK_EQ(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size()), 0);
  CHECK_EQ(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes), 0);
}

H2Connection::~H2Connection() {
  unasked_.clear();
  while (!streams_.empty()) {
    H2Stream& stream = *streams_.begin()->second;
    Release(stream, stream.sent_end ? stream.finish->code() : absl::StatusCode::kCancelled);
  }
  nghttp2_session_del(session_);
  if (is_secure()) stream_.EndWriting();
}

bool H2Connection::OnReadable(MonotonicTime now) {
  static thread_local std::array<char, kReadBytes> buffer;
  turn_header_bytes_ = 0;
  if (paused_ && !Feed(std::exchange(paused_input_, {}), now)) return paused_;
  for (size_t size_bytes = 0; size_bytes < kReadBytesPerTurn && !dead_ && !close_after_flush_;) {
    const ByteStream::Moved got = input_.Read(stream_, buffer);
    if (got.progress == ByteStream::Progress::kWait) return false;
    dead_ = got.progress != ByteStream::Progress::kDone;
    if (dead_) return false;
    size_bytes += got.bytes;
    last_received_ = now;
    ping_out_ = false;
    if (!Feed({buffer.data(), got.bytes}, now)) return paused_;
    if (nghttp2_session_get_outbound_queue_size(session_) > kOutFramesMax) dead_ = true;
    // epoll will report new data. But a hang-up is not reported again, so read up to the end.
    if (got.is_drained && !hung_up_) return false;
  }
  return !dead_ && !close_after_flush_;
}

// Passes input to the session. Returns false if the session takes no more, either in this turn (paused_) or at all.
bool H2Connection::Feed(std::string_view bytes, MonotonicTime now) {
  paused_ = false;
  const ssize_t used = nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (used < 0) {  // not HTTP/2, or a flood; libnghttp2 has queued its error frames
    environment_.methods.refusals().Add(ClientRefusal::kHttp2Connection, nghttp2_strerror(static_cast<int>(used)),
                                        client_->address);
    close_after_flush_ = true;
    give_up_at_ = now + environment_.options.handshake_timeout;
  }
  if (close_after_flush_) paused_ = false;
  if (paused_) paused_input_ = bytes.substr(static_cast<size_t>(used));
  return !paused_ && !close_after_flush_;
}

bool H2Connection::Flush() {
  for (int writes = 0; !dead_; ++writes) {
    if (writes == kWritesPerTurn) return true;
    for (const int32_t id : turns_.TakeGranted()) {
      if (const auto found = streams_.find(id); found != streams_.end()) Respond(*found->second);
    }
    if (const int error = nghttp2_session_send(session_); error != 0) {
      VLOG(1) << "http2: " << nghttp2_strerror(error);
      dead_ = true;
      return false;
    }
    StartHeld();
    if (out_.empty()) break;
    const bool is_sent = WriteOut();
    out_memory_.Set(out_.size_bytes());
    if (!is_sent) return false;
  }
  const bool has_ended = nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  if (close_after_flush_ || has_ended) dead_ = true;
  return false;
}

// Writes to the socket. Returns true if everything was sent.
bool H2Connection::WriteOut() {
  while (!out_.empty()) {
    std::array<iovec, kWritePieces> pieces;
    const ByteStream::Moved sent = stream_.Write({pieces.data(), out_.Gather(pieces)});
    if (sent.progress != ByteStream::Progress::kDone) {
      if (sent.progress != ByteStream::Progress::kWait) dead_ = true;
      return false;
    }
    out_.Drop(sent.bytes);
    out_stall_.OnSent(sent.bytes);
  }
  return true;
}

void H2Connection::Tick(MonotonicTime now) {
  const RpcEngine::Options& options = environment_.options;
  if ((!got_settings_ || close_after_flush_) && now >= give_up_at_) dead_ = true;
  if (options.keepalive_interval.count() > 0) {
    if (ping_out_ && now - ping_sent_ >= options.keepalive_timeout) dead_ = true;
    if (!ping_out_ && now - last_received_ >= options.keepalive_interval) {
      nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
      ping_out_ = true;
      ping_sent_ = now;
    }
  }
  budget_.OnTick();
  turns_.OnTick([this](int32_t id) { return nghttp2_session_get_stream_remote_window_size(session_, id) <= 0; });
  StartHeld();
  if (streams_with_deadline_ > 0) EndDeadlines(now);
}

void H2Connection::EndDeadlines(MonotonicTime now) {
  for (auto& [id, stream] : streams_) {
    if (stream->deadline <= now && !stream->overdue) EndOverdue(*stream);
  }
}

void H2Connection::EndOverdue(H2Stream& stream) {
  stream.overdue = true;
  if (!stream.finish.has_value()) {
    Finish(stream, api::ErrCallDeadlineExceeded());
  } else if (stream.unsent_answer_bytes() > stream.promised_bytes) {  // the client no longer waits for the response
    DropQueue(stream);
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream.id, NGHTTP2_CANCEL);
  }
}

void H2Connection::GoAway() {
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session_),
                        NGHTTP2_NO_ERROR, nullptr, 0);
}

void H2Connection::CancelAll(const absl::Status& status) {
  for (auto& [id, stream] : streams_) {
    if (!stream->finish.has_value()) Finish(*stream, status);
  }
}

void H2Connection::Fail(uint32_t error, std::string_view why) {
  if (close_after_flush_) return;
  give_up_at_ = SteadyNow() + environment_.options.handshake_timeout;
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session_), error,
                        reinterpret_cast<const uint8_t*>(why.data()), why.size());
  close_after_flush_ = true;
}

// ---- requests ------------------------------------------------------------------------------------------------------

void H2Connection::OnBeginHeaders(int32_t id) {
  auto stream = std::make_unique<H2Stream>(id, MessageBytesMax(), request_memory(), memory());
  nghttp2_session_set_stream_user_data(session_, id, stream.get());
  streams_.emplace(id, std::move(stream));
}

// The limit applies to decompressed headers, because a few bytes can refer to a header of kilobytes that the client has
// stored in the HPACK table. Processing pauses instead of failing, so that queued frames are still sent.
bool H2Connection::CountHeader(size_t bytes) {
  block_header_bytes_ += bytes;
  turn_header_bytes_ += bytes;
  if (block_header_bytes_ > kHeaderBytesEnd) Fail(NGHTTP2_ENHANCE_YOUR_CALM, "too many headers");
  paused_ = turn_header_bytes_ > kHeaderBytesPerTurn || close_after_flush_;
  return !paused_;
}

void H2Connection::OnHeader(H2Stream& stream, std::string_view name, std::string_view value) {
  if (block_header_bytes_ > RpcEngine::kMetadataBytesMax) return;  // OnHeadersComplete refuses them
  stream.rules.OnHeader(name, value);
  if (name == ":path") {
    stream.path = value;
  } else if (name == ":method") {
    stream.http_method = value;
  } else if (name == "content-type") {
    stream.content_type = value;
  } else if (name == "grpc-timeout") {
    stream.timeout = value;
  } else if (name == "grpc-encoding") {
    stream.encoding = value;
  } else if (!name.starts_with(':') && name != "te" && name != "user-agent" && name != "grpc-accept-encoding") {
    stream.metadata.emplace_back(name, value);
  }
}

// Checks the request in the same order as grpc-go.
void H2Connection::OnHeadersComplete(H2Stream& stream) {
  if (IsForHttp(stream)) return OpenHttp(stream);
  if (block_header_bytes_ > RpcEngine::kMetadataBytesMax) {
    return Finish(stream, absl::ResourceExhaustedError("grpc: received headers larger than max (" +
                                                       std::to_string(block_header_bytes_) + " vs. " +
                                                       std::to_string(RpcEngine::kMetadataBytesMax) + ")"));
  }
  if (stream.rules.malformed() != nullptr) return Reset(stream, stream.rules.malformed());
  const std::optional<std::chrono::nanoseconds> timeout =
      stream.timeout.empty() ? std::nullopt : ParseGrpcTimeout(stream.timeout);
  if (auto [http_status, flaw] = FindFlawOfCall(stream, timeout.has_value()); !flaw.ok())
    return RefuseRequest(stream, http_status, std::move(flaw));
  if (timeout.has_value()) {
    stream.deadline = SteadyNow() + *timeout;
    ++streams_with_deadline_;
  }
  stream.reader.set_encoding(stream.encoding);
  stream.method = environment_.methods.Find(stream.path);
  if (stream.method == nullptr) return Finish(stream, environment_.methods.UnknownMethodError(stream.path));
  const bool is_unary = stream.method->method.kind == api::Method::Kind::kUnary;
  if (!Admit(stream, is_unary ? ClientMemory::Kind::kCalls : ClientMemory::Kind::kStreams)) return;
  OpenCall(stream);
  if (stream.deadline <= SteadyNow()) EndOverdue(stream);  // the client sent a timeout of zero
}

// Refuses a request that is not a gRPC call.
void H2Connection::RefuseRequest(H2Stream& stream, int http_status, absl::Status status) {
  environment_.methods.refusals().Add(ClientRefusal::kGrpcRequest, std::string(status.message()), client_->address);
  Refuse(stream, http_status, std::move(status));
}

// Resets the stream of a request that violates HTTP/2.
void H2Connection::Reset(H2Stream& stream, std::string_view why) {
  stream.finish = absl::InternalError(std::string(why));
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream.id, NGHTTP2_PROTOCOL_ERROR);
}

void H2Connection::OpenCall(H2Stream& stream) {
  stream.started_at = stream.method->counters.Started();
  const bool is_unary = stream.method->method.kind == api::Method::Kind::kUnary;
  if (!is_unary) stream.backlog = std::make_shared<StreamBacklog>();
  stream.call = std::make_shared<H2Call>(environment_.outbox, H2Call::Facts{.key = {id_, stream.id},
                                                                            .is_unary = is_unary,
                                                                            .deadline = stream.deadline,
                                                                            .metadata = std::move(stream.metadata),
                                                                            .client = client_,
                                                                            .backlog = stream.backlog,
                                                                            .memory = memory()});
  CountRequest(*stream.call, is_unary);
  if (is_unary) return;
  stream.open = std::make_shared<OpenStream>();
  environment_.events->push_back(
      {.kind = CallEvent::Kind::kOpen, .method = stream.method, .call = std::move(stream.call), .stream = stream.open});
}

void H2Connection::CountRequest(const api::Call& call, bool is_unary) {
  const std::string_view version = call.Metadata("client-api-version").value_or("");
  if (!client_requests_.has_value() || version != client_version_) {  // usually the same for the whole connection
    client_version_ = version;
    client_requests_ = environment_.methods.client_requests().Of(version);
  }
  (is_unary ? client_requests_->unary : client_requests_->stream)->Increment();
}

void H2Connection::OnData(H2Stream& stream, std::string_view bytes) {
  if (stream.finish.has_value() || stream.waits_to_decompress) return;
  partial_bytes_ -= stream.partial_bytes();
  absl::Status status;
  if (stream.http != nullptr) {
    OnHttpBody(stream, bytes);
  } else {
    status = stream.reader.Feed(bytes, [&](ReceivedMessage message) { TakeMessage(stream, std::move(message)); });
  }
  partial_bytes_ += stream.partial_bytes();
  stream.window_bytes += bytes.size();
  if (!status.ok() && !stream.finish.has_value()) Finish(stream, status);
  if (stream.partial_bytes() > 0 && !stream.finish.has_value() && !stream.waits_to_decompress) CountUpload(stream);
  OpenWindow(stream);
  const size_t partial_bytes_max = kPartialBytesMax + environment_.options.max_request_bytes;
  if (partial_bytes_ > partial_bytes_max) Fail(NGHTTP2_ENHANCE_YOUR_CALM, "too much in incomplete messages");
}

void H2Connection::TakeMessage(H2Stream& stream, ReceivedMessage message) {
  if (stream.finish.has_value() || stream.waits_to_decompress) return;
  if (stream.open == nullptr && std::exchange(stream.got_request, true)) {  // ignore further messages
    EndUpload(stream);
    return;
  }
  const size_t size_bytes = message.bytes.size();
  if (stream.method != nullptr) stream.method->counters.Received(size_bytes);
  if (stream.open == nullptr) {
    if (!message.is_compressed || !WaitsToDecompress(stream, message)) TakeRequest(stream, std::move(message));
    return;
  }
  RequestMemory::Claim claim = EndUpload(stream);
  if (!claim.OnComplete(size_bytes)) return RefuseUpload(stream);
  environment_.events->push_back({.kind = CallEvent::Kind::kMessage,
                                  .stream = stream.open,
                                  .claim = std::move(claim),
                                  .message = std::move(message),
                                  .message_bytes_max = MessageBytesMax()});
}

// The complete request of a unary call.
void H2Connection::TakeRequest(H2Stream& stream, ReceivedMessage message) {
  const size_t size_bytes = message.bytes.size();
  const bool may_start = MayStart(size_bytes);
  RequestMemory::Claim claim = EndUpload(stream);
  if (!may_start && held_bytes_ + size_bytes > kHeldBytesMax) return Finish(stream, api::ErrTooManyRequests());
  if (!may_start) claim = RequestMemory::Claim(request_memory());  // a client that does not read keeps no admission
  if (!claim.OnComplete(DecompressedBytes(message, MessageBytesMax()))) return RefuseUpload(stream);
  if (stream.http != nullptr) {
    stream.http->request.memory = RequestMemory::Share(environment_.options.request_memory, std::move(claim));
  } else {
    static_cast<H2Call&>(*stream.call).Hold(std::move(claim));
  }
  if (may_start) return StartUnary(stream, std::move(message));
  held_bytes_ += size_bytes;
  held_.insert(stream.id);
  stream.held_request = std::move(message);
}

void H2Connection::StartUnary(H2Stream& stream, ReceivedMessage message) {
  budget_.OnStart();
  if (stream.http != nullptr) return StartHttp(stream, std::move(message.bytes));
  if (stream.method->method.watches_cancellation) stream.watched = stream.call;
  environment_.events->push_back({.kind = CallEvent::Kind::kUnary,
                                  .method = stream.method,
                                  .call = std::move(stream.call),
                                  .message = std::move(message),
                                  .message_bytes_max = MessageBytesMax()});
}

void H2Connection::StartHeld() {
  while (!held_.empty()) {
    H2Stream& stream = *streams_.at(*held_.begin());
    if (!stream.finish.has_value() && !MayStart(stream.held_request.bytes.size())) return;
    held_.erase(held_.begin());
    held_bytes_ -= stream.held_request.bytes.size();
    if (!stream.finish.has_value()) StartUnary(stream, std::exchange(stream.held_request, {}));
  }
}

void H2Connection::OnRemoteClosed(H2Stream& stream) {
  stream.remote_closed = true;
  if (stream.finish.has_value()) return;
  if (stream.http != nullptr) return OnHttpComplete(stream);
  if (absl::Status status = stream.reader.End(); !status.ok()) return Finish(stream, std::move(status));
  if (stream.open != nullptr) {
    environment_.events->push_back({.kind = CallEvent::Kind::kHalfClose, .stream = stream.open});
  } else if (!stream.got_request) {
    Finish(stream, absl::InternalError("the client sent no request"));
  }
}

// The rule of etcd and grpc-go: a ping is a strike if no call is running or if it follows the last one too soon. Too
// many strikes close the connection; data sent by the server resets them.
void H2Connection::OnPing() {
  const MonotonicTime now = SteadyNow();
  const auto apart =
      streams_.empty() ? kPingWithoutCalls : MonotonicTime::duration(environment_.options.keepalive_min_time);
  if (last_ping_ != MonotonicTime() && now - last_ping_ < apart) ++ping_strikes_;
  last_ping_ = now;
  if (ping_strikes_ > kPingStrikesMax) Fail(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
}

}  // namespace regent::server
