// Feeds the bytes of a client to the HTTP/1.1 receiver and the endpoints. Checks that
//   * the result does not depend on how the bytes are split into portions, also for open bodies and WebSockets;
//   * memory use is bounded: the receiver refuses heads and bodies beyond the limits;
//   * every request gets exactly one response, which can be encoded.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "server/transport/front/http_endpoints.h"
#include "server/transport/http/http_receiver.h"
#include "server/transport/http/web_socket.h"
#include "server/transport/json/json_routes.h"
#include "server/transport/json/json_upgrade.h"
#include "tests/server/transport/grpc/rpc_fake_backend.h"

namespace regent::server {
namespace {

void Require(bool holds) {
  if (!holds) std::abort();
}

void Answer(const HttpRequest& request) {
  FLAGS_minloglevel = google::FATAL;  // silences the log; failed CHECKs still appear
  FakeBackend backend;
  backend.alarms = {{1, api::AlarmType::kCorrupt}};
  static Metrics metrics;  // shared by all inputs, because it is large
  HttpEndpoints endpoints({.versions =
                               [] {
                                 return HttpEndpoints::Versions{"3", "3", "3", "0"};
                               },
                           .cors = {"http://a"},
                           .host_whitelist = {"a", "localhost"}},
                          backend, metrics);
  int answers = 0;
  endpoints.Handle(request, HttpEndpoints::Scope::kClient, [&](const HttpResponse& response) {
    ++answers;
    const std::string encoded = EncodeHttpResponse(response, request);
    const std::string_view head = std::string_view(encoded).substr(0, encoded.find("\r\n\r\n"));
    Require(head.find('\0') == std::string_view::npos);
  });
  Require(answers == 1);
}

// Returns the output of a WebSocket that receives `frames` in portions of `size` bytes, and the data of valid frames.
std::string ReceiveFrames(const HttpRequest& request, std::string_view frames, size_t size) {
  Require(HeadersAfterUpgrade(request).size() <= 1);
  const std::unique_ptr<WebSocket> socket = WebSocket::Accept(*request.Header("sec-websocket-key"), "").value();
  Require(socket->TakeOutput().starts_with("HTTP/1.1 101 "));
  std::string data;
  for (size_t at = 0; at < frames.size(); at += size) data += socket->Receive(frames.substr(at, size));
  Require(data.size() <= frames.size());
  return socket->TakeOutput() + (socket->violation().empty() ? data : "");
}

// Like Advance, but first reads the rest of the last request's open body.
HttpReceiver::State Continue(HttpReceiver& receiver, std::vector<HttpRequest>& requests) {
  if (!receiver.has_open_body()) return receiver.Advance();
  const HttpReceiver::State state = receiver.ReadOpenBody(requests.back().body);
  return state == HttpReceiver::State::kComplete ? receiver.Advance() : state;
}

// Parses all requests in `input`, split into portions of `size` bytes. The body of the last element tells how the input
// ended.
std::vector<HttpRequest> ReceiveAll(std::string_view input, size_t size) {
  const HttpLimits limits{
      .head_bytes_max = 512, .headers_max = 8, .body_bytes_max = 64, .reads_open_body = HasManyRequests};
  HttpReceiver receiver(limits);
  std::vector<HttpRequest> requests;
  HttpReceiver::State state = HttpReceiver::State::kIdle;
  while (!input.empty() && state != HttpReceiver::State::kRefused) {
    const std::string_view portion = input.substr(0, size);
    input.remove_prefix(portion.size());
    receiver.Append(portion);
    while ((state = Continue(receiver, requests)) == HttpReceiver::State::kComplete) {
      requests.push_back(receiver.Take());
      Require(requests.back().headers.size() <= limits.headers_max);
      Require(requests.back().body.size() <= limits.body_bytes_max);
      if (!requests.back().wants_web_socket || AnswerUpgrade(requests.back()).status != kSwitchingProtocols) continue;
      requests.back().body = ReceiveFrames(requests.back(), receiver.TakeUnparsed().append(input), size);
      input = {};
    }
    constexpr size_t kChunkLineMax = 4 * 1024;
    Require(receiver.held_bytes() <= limits.head_bytes_max + limits.body_bytes_max + kChunkLineMax + portion.size());
  }
  requests.emplace_back();
  if (state == HttpReceiver::State::kRefused) requests.back().body = std::to_string(receiver.refused().status);
  return requests;
}

}  // namespace
}  // namespace regent::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace regent::server;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  std::vector<HttpRequest> requests = ReceiveAll(input, input.size());
  const std::vector<HttpRequest> same = ReceiveAll(input, 1);
  Require(requests.size() == same.size());
  for (size_t i = 0; i < requests.size(); ++i) {
    Require(requests[i].path == same[i].path && requests[i].headers == same[i].headers &&
            requests[i].body == same[i].body);
  }
  requests.pop_back();
  for (const HttpRequest& request : requests) Answer(request);
  return 0;
}
