#include "server/transport/peer/incoming.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/base/net/public_key.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"
#include "server/transport/peer/join_requests.h"
#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_codec.h"

namespace regent::server {
namespace {

using Progress = ByteStream::Progress;

constexpr size_t kBytesPerTurn = 1 << 20;  // then other connections get their turn

}  // namespace

Incoming::Incoming(OwnedFd fd, SslHandle ssl, Environment environment, MonotonicTime deadline)
    : environment_(std::move(environment)),
      options_(environment_.options),
      stream_(std::move(fd), std::move(ssl)),
      peer_text_(PeerText(stream_.fd())),
      deadline_(deadline) {}

// Removes the port from "10.0.0.7:40312" or "[::1]:40312".
std::string Incoming::HostOf(const std::string& peer_text) {
  const size_t colon = peer_text.rfind(':');
  if (colon == std::string::npos) return "";
  if (peer_text[0] == '[') return peer_text.substr(1, colon - 2);
  return peer_text.substr(0, colon);
}

bool Incoming::OnReadable() {
  if (!handshaken_ && !Handshake()) return false;
  size_t taken = 0;
  while (state_ == State::kUndecided || state_ == State::kOpen) {
    if (taken >= kBytesPerTurn) return true;
    const ByteStream::Moved moved = stream_.Read(reader_.Room());
    if (moved.progress == Progress::kWait) return false;
    if (moved.progress == Progress::kFailed) {
      Drop(stream_.error());
      return false;
    }
    if (moved.progress == Progress::kClosed) {
      state_ = State::kGone;
      return false;
    }
    taken += moved.bytes;
    reader_.Filled(moved.bytes);
    if (metrics_.has_value()) metrics_->received_bytes.Increment(moved.bytes);
    if (ServePage()) continue;
    while (state_ == State::kUndecided || state_ == State::kOpen) {
      const absl::StatusOr<std::optional<Frame>> frame = reader_.Next();
      if (!frame.ok()) Drop(std::string(frame.status().message()));
      if (!frame.ok() || !frame->has_value()) break;
      OnFrame(**frame);
    }
    if (moved.is_drained && !hung_up_) return false;
  }
  return false;
}

bool Incoming::Handshake() {
  const Progress progress = stream_.Handshake();
  if (progress == Progress::kWait) return false;
  if (progress != Progress::kDone) {
    Drop("TLS: " + stream_.error());
    return false;
  }
  handshaken_ = true;
  key_ = PublicKeyDigest(stream_);
  if (!options_.tls.has_value()) return true;
  if (!key_.empty() && environment_.events.on_http2 && HasChosenHttp2(stream_)) {
    state_ = State::kHttp2;
    return false;
  }
  const absl::Status allowed = CheckCaller(stream_, *options_.tls, address());
  if (!allowed.ok()) Drop(std::string(allowed.message()));
  return allowed.ok();
}

bool Incoming::ServePage() {
  const std::string_view received = reader_.unread();
  if (state_ != State::kUndecided || options_.keys != nullptr || !environment_.events.page_facts ||
      !IsPageRequest(received) || received.size() > kHelloBytesMax) {
    return false;
  }
  if (!IsWholePageRequest(received)) return true;
  stream_.Write(PeerPage(received, environment_.events.page_facts()));
  state_ = State::kDropped;
  return true;
}

void Incoming::OnFrame(const Frame& frame) {
  if (joining_ != Joining::kNo) return OnJoin(frame);
  if (state_ == State::kUndecided) {
    if (frame.kind == FrameKind::kHistorySummary && !key_.empty()) {
      if (environment_.events.on_history_summary)
        stream_.Write(environment_.events.on_history_summary(frame.payload, key_));
      state_ = State::kDropped;
      return;
    }
    if (frame.kind == FrameKind::kRollCall && !key_.empty()) {
      if (environment_.events.on_roll_call) stream_.Write(environment_.events.on_roll_call());
      state_ = State::kDropped;
      return;
    }
    if (frame.kind != FrameKind::kHello) return Drop("the first frame is not a hello");
    return OnHello(frame.payload);
  }
  if (frame.kind == FrameKind::kRaftMessage && hello_->lane == Lane::kRaft) return OnRaftMessage(frame.payload);
  if (frame.kind == FrameKind::kNote) return OnNote(frame.payload);
  Drop(absl::StrCat("unexpected frame of kind ", static_cast<int>(frame.kind)));
}

void Incoming::OnHello(std::string_view payload) {
  const absl::StatusOr<Hello> hello = DecodeHello(payload);
  if (!hello.ok()) return Drop(std::string(hello.status().message()));
  if (hello->lane == Lane::kMembers) return AnswerMembers();
  if (hello->lane == Lane::kJoin) {
    if (environment_.events.check_format &&
        !environment_.events.check_format(raft::kNobody, hello->command_format).ok()) {
      stream_.Write(EncodeRefusal({RefusalReason::kVersion, "it runs a newer version of Regent: upgrade this node"}));
      return Drop("a newcomer's version is too old for the cluster");
    }
    joining_ = Joining::kHello;
    return;
  }
  if (const std::optional<Refusal> refusal = Judge(*hello)) {
    if (refusal->reason == RefusalReason::kUnknownMember && environment_.events.on_unknown_peer) {
      environment_.events.on_unknown_peer();
    }
    stream_.Write(EncodeRefusal(*refusal));
    return Drop("refused member " + Hexadecimal(hello->from.value) + ": " + refusal->text);
  }
  const std::string welcome =
      EncodeWelcome({.version = *CommonVersion(*hello), .command_format = options_.command_format});
  if (stream_.Write(welcome).bytes != welcome.size()) return Drop("the answer to the hello could not be sent");
  hello_ = *hello;
  metrics_.emplace(environment_.metrics_of(hello->from));
  reader_.SetFrameBytesMax(options_.frame_bytes_max);
  state_ = State::kOpen;
  if (!environment_.events.on_reached || hello->lane != Lane::kRaft || !HasListedKey()) return;
  if (const std::string host = LocalHost(fd()); host != address()) environment_.events.on_reached(hello->from, host);
}

void Incoming::AnswerMembers() {
  if (options_.keys != nullptr && !key_.empty() && !options_.keys->MayListMembers(key_)) {
    return Drop("a process whose key no member has asked for the member list");
  }
  if (environment_.events.members) {
    const ClusterMembers all{
        .cluster_id = options_.cluster_id, .members = environment_.events.members(), .origin = options_.origin};
    stream_.Write(EncodeKeyedMembers(all));
  }
  state_ = State::kDropped;
}

void Incoming::OnJoin(const Frame& frame) {
  if (joining_ != Joining::kHello || frame.kind != FrameKind::kJoin) return Drop("unexpected frame of a newcomer");
  joining_ = Joining::kAsked;
  deadline_ = SteadyNow() + options_.join_timeout;
  HandleJoin(frame.payload, key_, options_, environment_.events, environment_.answer_later);
}

void Incoming::Answer(const std::string& frame) {
  if (joining_ != Joining::kAsked) return;
  stream_.Write(frame);
  state_ = State::kDropped;
}

bool Incoming::HasListedKey() const {
  return options_.keys != nullptr && !key_.empty() && options_.keys->Compare(hello_->from, key_) == KeyMatch::kSameKey;
}

std::optional<Refusal> Incoming::Judge(const Hello& hello) const {
  const bool has_key = options_.keys != nullptr && !key_.empty();
  return environment_.events.judge(hello, has_key ? options_.keys->Compare(hello.from, key_) : KeyMatch::kNotListed);
}

void Incoming::OnRaftMessage(std::string_view payload) {
  absl::StatusOr<raft::Message> message = DecodeMessage(payload, hello_->from, options_.self);
  if (!message.ok()) return Drop(std::string(message.status().message()));
  environment_.events.on_message(*std::move(message));
}

void Incoming::OnNote(std::string_view payload) {
  absl::StatusOr<PeerNote> note = DecodeNote(payload);
  if (absl::IsUnimplemented(note.status())) return;
  if (!note.ok()) return Drop(std::string(note.status().message()));
  environment_.events.on_note(hello_->from, *std::move(note));
}

void Incoming::Drop(const std::string& why) {
  state_ = State::kDropped;
  (metrics_.has_value() ? *metrics_ : environment_.metrics_of(raft::kNobody)).received_failures.Increment();
  LOG_EVERY_N(WARNING, 10) << "dropped a connection to the peer port" << Field("remote-addr", peer_text_)
                           << Field("error", why);
}

}  // namespace regent::server
