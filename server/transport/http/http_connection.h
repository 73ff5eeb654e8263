// The server's side of one HTTP/1.1 connection, plain or with TLS. It receives a request, waits for the handler's
// response, sends the response, and starts again.
//
// Owned and called only by the listener's thread. The connection never blocks: Advance does as much as the socket
// allows, and returns the new phase. The socket is watched edge-triggered, so Advance always continues until the socket
// would block.
//
//   receiving ──request complete──▶ answering ──Answer()──▶ sending ──all sent──▶ receiving (keep-alive)
//       │ refused                                              └──close──▶ closing (until the peer has closed)
//       └──────────────────────────────────────────────────────▶ sending, then closing
//
// A large body stays in the socket until the memory budget for requests (RequestMemory) admits it.
//
// Streaming calls exchange their data with the handler through an HttpChannel (http_channel.h):
//   * A streamed response alternates between the phases sending and streaming, in which the connection waits for the
//     next pieces of the body.
//   * The channel's input is a WebSocket, or an *open* request body, which still arrives while the handler runs. The
//     input is received in the phases answering, sending and streaming, as fast as the handler reads it. If the
//     response ends before the input, the connection closes.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "server/base/net/byte_stream.h"
#include "server/base/runtime/request_memory.h"
#include "server/transport/http/client_refusals.h"
#include "server/transport/http/http_channel.h"
#include "server/transport/http/http_receiver.h"
#include "server/transport/http/stall_watch.h"
#include "server/transport/http/web_socket.h"

namespace regent::server {

class HttpConnection {
 public:
  // kIdle is like kReceiving, before the first byte of a request.
  enum class Phase { kIdle, kReceiving, kAnswering, kSending, kStreaming, kClosing, kClosed };

  // `refusals` must outlive the connection. `certificate_name` names the client (api/service/call.h). `wake` runs on
  // any thread, and must lead to a later call of Advance.
  HttpConnection(ByteStream stream, std::string certificate_name, const HttpLimits& limits, ClientRefusals& refusals,
                 std::shared_ptr<RequestMemory> memory, std::function<void()> wake)
      : stream_(std::move(stream)),
        certificate_name_(std::move(certificate_name)),
        refusals_(refusals),
        memory_(std::move(memory)),
        wake_(std::move(wake)),
        claim_(*memory_),
        receiver_(limits) {}

  // Call it after an event of the socket and after Answer. If the phase becomes kAnswering, answer `request()`.
  Phase Advance();

  const HttpRequest& request() const { return request_; }

  // Gives request() the channel for streamed input and output. Call it before the request goes to its handler, and
  // call Advance when the channel has output.
  void Attach(std::shared_ptr<HttpChannel> channel);
  // Frees the body of request(). Call it when the handler has copied what it needs.
  void ForgetBody();
  // The client has closed its side. As in Go's server, this cancels a call that is still running.
  void OnHangUp();
  // Ends a streamed response, and sends as much of the rest as the socket accepts at once. Destroy the connection
  // afterwards.
  void OnServerStop();

  // Sets the response to request().
  // REQUIRES: phase kAnswering.
  void Answer(const HttpResponse& response);

  // The memory used for requests, and for the last response.
  size_t request_bytes() const { return receiver_.held_bytes() + request_.body.size(); }
  size_t answer_bytes() const { return unsent_.size() + UnsentFrameBytes(); }

  // Returns true if the client has stopped reading the response. Call it about once a second in phase kSending.
  bool ReviewReader() {
    stall_.OnSecond(unsent_.size() - unsent_offset_);
    return stall_.stalled();
  }

  // Returns true if the client has stopped sending a request whose reserved memory holds up other requests. Call it
  // about once a second in phase kReceiving.
  bool ReviewUpload() { return claim_.Review(RequestMemory::Siblings::kNone); }

  Phase phase() const { return phase_; }
  int fd() const { return stream_.fd(); }

 private:
  // Each function does the work of its phase. It returns false if there is nothing more to do until the next event.
  bool Receive();
  bool SendSome();
  bool TakeStreamed();
  bool Drain();
  bool ParseReceived();
  HttpReceiver::State CountReceived(HttpReceiver::State state);
  void StartSending(const HttpResponse& response);
  void StartWebSocket(const HttpResponse& response);
  void EncodeChunks(const HttpChannel::Output& output);
  void EncodeFrames(const HttpChannel::Output& output);
  size_t UnsentFrameBytes() const { return web_socket_ == nullptr ? 0 : web_socket_->output_bytes(); }

  // The input of the channel.
  void ReceiveInput();
  void PassBody(std::string_view bytes);
  void PassFrames(std::string_view bytes);
  void RefuseInput(ClientRefusal reason, std::string_view why, absl::Status status);
  void StopInput();

  ByteStream stream_;
  const std::string certificate_name_;
  ClientRefusals& refusals_;
  const std::shared_ptr<RequestMemory> memory_;
  const std::function<void()> wake_;
  RequestMemory::Claim claim_;  // counts the incomplete request, or the unread input, in `memory_`
  HttpReceiver receiver_;
  Phase phase_ = Phase::kIdle;
  HttpRequest request_;
  OwnedHttpChannel channel_;
  std::unique_ptr<WebSocket> web_socket_;  // null: HTTP
  bool receives_input_ = false;
  bool is_streaming_ = false;  // more of the body follows `unsent_`
  bool has_hung_up_ = false;
  std::string unsent_;
  size_t unsent_offset_ = 0;
  StallWatch stall_;
  size_t drained_bytes_ = 0;
};

}  // namespace regent::server
