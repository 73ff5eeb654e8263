// The HTTP/2 side of one connection: a libnghttp2 session with the rules of gRPC on top.
//
// OnReadable turns received bytes into CallEvents. Answer takes responses. Flush sends them, if possible in one write.
// The connection buffers up to kOutBytesMax that the socket does not accept; everything else stays in the queues of the
// streams. So a client that does not read fills only its own queues.
//
// Limits on hostile or slow clients:
//   * Sizes: the headers of a call (kMetadataBytesMax), a message, the number of streams (kStreamsMax).
//   * Streams need room in the budget of client_memory.h.
//   * Decompressed headers: a block above kHeaderBytesEnd closes the connection. Above kHeaderBytesPerTurn, the rest of
//     the input waits for the next turn.
//   * Incomplete messages: large ones wait for the budget for requests (h2_uploads.cc). Above kPartialBytesMax, the
//     connection is closed.
//   * Responses that the client does not read: further requests wait (h2_answer_budget.h). If the waiting requests
//     exceed kHeldBytesMax, new ones are refused. More than kOutFramesMax queued frames close the connection.
//   * Pings: etcd's enforcement. libnghttp2 itself limits resets, acknowledgements and continuation frames.
//   * The handshake, and receiving the last frames before a close, must not take longer than handshake_timeout.
//
// Owned by the worker. Every function runs in the worker's turn.
#pragma once

#include <nghttp2/nghttp2.h>

#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/base/net/byte_stream.h"
#include "server/base/runtime/loop.h"
#include "server/transport/grpc/h2_answer_budget.h"
#include "server/transport/grpc/h2_idle_resets.h"
#include "server/transport/grpc/h2_relay_turns.h"
#include "server/transport/grpc/h2_stream.h"
#include "server/transport/grpc/rpc_engine.h"
#include "server/transport/http/client_connection.h"

namespace regent::server {

class H2Connection {
 public:
  struct Environment {
    const RpcEngine::Options& options;
    MethodTable& methods;
    std::shared_ptr<CallOutbox> outbox;
    std::vector<CallEvent>* events;  // receives the events for the handlers; changes with the worker
  };

  H2Connection(uint64_t id, ClientConnection client, Environment environment, MonotonicTime now);
  ~H2Connection();  // ends all remaining streams
  H2Connection(const H2Connection&) = delete;
  H2Connection& operator=(const H2Connection&) = delete;

  // Approximate limit on the size of the decompressed headers processed in one turn.
  static constexpr size_t kHeaderBytesPerTurn = 1024 * 1024;

  // The client has closed its side. The end of input follows the data that is still unread.
  void OnHangUp() { hung_up_ = true; }
  // Reads available data, up to a limit. Returns true if more may be waiting.
  bool OnReadable(MonotonicTime now);
  void Answer(int32_t stream, CallOutput outgoing);
  // Sends as much as the socket accepts, up to a limit. Returns true if it stopped because of the limit.
  bool Flush();
  // Checks deadlines and keepalive pings. Called about every 100 ms.
  void Tick(MonotonicTime now);
  // Lets streams continue that Call::MustWait has stopped.
  void WakeWaitingStreams();
  // Returns the memory of responses that the client has stopped reading. Call it about once a second.
  size_t ReviewReader();
  // Cancels requests that the client has stopped sending, if they hold up others. Call it about once a second.
  void ReviewUploads();
  // Tells the client to start no further calls on this connection.
  void GoAway();
  // Ends all calls that have no status yet.
  void CancelAll(const absl::Status& status);

  bool dead() const { return dead_; }  // the worker must destroy the connection
  bool drained() const { return streams_.empty() && out_.empty(); }
  size_t queued_bytes() const { return budget_.queued_bytes(); }  // unsent responses of unary calls
  Environment& environment() { return environment_; }
  uint64_t id() const { return id_; }
  const std::string& peer() const { return client_->address; }
  int fd() const { return stream_.fd(); }
  bool is_secure() const { return stream_.ssl() != nullptr; }

 private:
  static constexpr size_t kOutBytesMax = 512 * 1024;
  static constexpr size_t kOutFramesMax = 64 * 1024;  // frames queued in the session
  static constexpr size_t kPartialBytesMax = 64 * 1024 * 1024;
  static constexpr size_t kHeldBytesMax = 16 * 1024 * 1024;
  static constexpr size_t kUnsentMax = 4 * 1024 * 1024;  // of a stream; above it, the stream's window stays closed
  static constexpr uint32_t kStreamsMax = 32 * 1024;     // the options may set a lower limit
  // Headers above kMetadataBytesMax get an error response. Above this much larger limit, the connection is closed.
  static constexpr size_t kHeaderBytesEnd = 4 * RpcEngine::kMetadataBytesMax;
  friend struct SessionCallbacks;

  // Called by the session (h2_session_callbacks.cc).
  void OnBeginHeaders(int32_t id);
  // Counts a header of any header block, even if the block is ignored. Returns false to stop processing for this turn.
  bool CountHeader(size_t bytes);
  void OnHeader(H2Stream& stream, std::string_view name, std::string_view value);
  void OnHeadersComplete(H2Stream& stream);
  void OnData(H2Stream& stream, std::string_view bytes);
  void OnRemoteClosed(H2Stream& stream);
  void OnPing();
  void OnStreamClosed(H2Stream& stream);
  ssize_t ProvideData(H2Stream& stream, size_t size_max, uint32_t* flags);
  void TakeQueued(H2Stream& stream, size_t size);

  void OpenCall(H2Stream& stream);
  void CountRequest(const api::Call& call, bool is_unary);
  size_t MessageBytesMax() const { return environment_.options.max_request_bytes + RpcEngine::kOverheadBytes; }
  void TakeMessage(H2Stream& stream, ReceivedMessage message);
  void TakeRequest(H2Stream& stream, ReceivedMessage message);
  void StartUnary(H2Stream& stream, ReceivedMessage message);
  void StartHeld();

  // Memory for streams and responses (h2_memory.cc).
  ResponseMemory& memory() const { return *environment_.options.response_memory; }
  void CountMemory(H2Stream& stream);
  bool Admit(H2Stream& stream, ClientMemory::Kind kind);  // false: it is refused
  bool MayStart(size_t request_bytes) const;
  void CancelStalledStreams();

  // Memory for requests (h2_uploads.cc).
  RequestMemory& request_memory() const { return *environment_.options.request_memory; }
  RequestMemory::Siblings Siblings() const;
  void CountUpload(H2Stream& stream);
  void AskForAdmission();
  void OnAdmitted(H2Stream& stream);
  void OpenWindow(H2Stream& stream);
  bool WaitsToDecompress(H2Stream& stream, ReceivedMessage& message);
  RequestMemory::Claim EndUpload(H2Stream& stream);
  void RefuseUpload(H2Stream& stream);
  void DropUpload(H2Stream& stream);

  // Requests that are not gRPC calls (h2_http.cc).
  bool IsForHttp(const H2Stream& stream) const;
  void OpenHttp(H2Stream& stream);
  void CountOpenBody(H2Stream& stream);
  void OnHttpChannel(H2Stream& stream);
  void OnHttpBody(H2Stream& stream, std::string_view bytes);
  void OnHttpComplete(H2Stream& stream);
  void StartHttp(H2Stream& stream, std::string body);
  void FinishHttp(H2Stream& stream, const absl::Status& status);
  void AnswerHttp(H2Stream& stream, HttpResponse response);

  void RefuseRequest(H2Stream& stream, int http_status, absl::Status status);
  void Reset(H2Stream& stream, std::string_view why);
  void Refuse(H2Stream& stream, int http_status, absl::Status status);
  void Finish(H2Stream& stream, absl::Status status);
  void DropQueue(H2Stream& stream);
  void Respond(H2Stream& stream);
  void SubmitTrailers(H2Stream& stream);
  void Release(H2Stream& stream, absl::StatusCode result);
  void Fail(uint32_t error, std::string_view why);
  void EndDeadlines(MonotonicTime now);
  void EndOverdue(H2Stream& stream);
  bool WriteOut();
  bool Feed(std::string_view bytes, MonotonicTime now);

  const uint64_t id_;
  ByteStream stream_;
  IdleResetFilter input_;
  const std::shared_ptr<const H2Client> client_;
  const bool serves_rpc_;
  const std::shared_ptr<const HttpService> http_;  // null: none
  Environment environment_;
  const ClientMemory::Share own_memory_{*environment_.options.client_memory, ClientMemory::Kind::kConnections,
                                        ClientMemory::ConnectionBytes(is_secure())};
  nghttp2_session* session_ = nullptr;
  std::unordered_map<int32_t, std::unique_ptr<H2Stream>> streams_;
  ByteQueue out_;  // waits for the socket
  ResponseMemory::Share out_memory_{memory(), 0};
  StallWatch out_stall_;
  size_t block_header_bytes_ = 0;  // of the current header block
  size_t turn_header_bytes_ = 0;
  bool paused_ = false;  // the session stopped in the middle of its input; paused_input_ is the rest
  std::string paused_input_;
  size_t partial_bytes_ = 0;
  std::set<int32_t> unasked_;  // streams whose large message has not asked for admission yet
  size_t asked_bytes_ = 0;     // of the incomplete messages that have
  AnswerBudget budget_;
  RelayTurns turns_;        // empty unless the client is a relay
  std::set<int32_t> held_;  // streams whose unary request waits for the budget, oldest first
  size_t held_bytes_ = 0;
  bool dead_ = false;
  bool close_after_flush_ = false;
  bool hung_up_ = false;
  size_t streams_with_deadline_ = 0;
  std::string client_version_;  // client-api-version of the last request
  std::optional<ClientRequests::Counters> client_requests_;

  // Handshake and keepalive.
  bool got_settings_ = false;
  MonotonicTime give_up_at_;  // deadline for the handshake, or for sending the last frames before a close
  MonotonicTime last_received_;
  MonotonicTime last_ping_;  // from the client
  int ping_strikes_ = 0;
  bool ping_out_ = false;  // the server's ping is unanswered
  MonotonicTime ping_sent_;
};

}  // namespace regent::server
