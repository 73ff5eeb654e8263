// Feeds the bytes of a client to the HTTP/1.1 receiver and the endpoints. Checks that
//   * the result does not depend on how the bytes are split into portions;
//   * memory use is bounded: the receiver refuses heads and bodies beyond the limits;
//   * every request gets exactly one response, which can be encoded.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "server/front/http_endpoints.h"
#include "server/rpc/http/http_receiver.h"
#include "tests/server/rpc_fake_backend.h"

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

// Parses all requests in `input`, split into portions of `size` bytes. The body of the last element tells how the input
// ended.
std::vector<HttpRequest> ReceiveAll(std::string_view input, size_t size) {
  const HttpLimits limits{.head_bytes_max = 512, .headers_max = 8, .body_bytes_max = 64};
  HttpReceiver receiver(limits);
  std::vector<HttpRequest> requests;
  HttpReceiver::State state = HttpReceiver::State::kIdle;
  while (!input.empty() && state != HttpReceiver::State::kRefused) {
    const std::string_view portion = input.substr(0, size);
    input.remove_prefix(portion.size());
    receiver.Append(portion);
    while ((state = receiver.Advance()) == HttpReceiver::State::kComplete) {
      requests.push_back(receiver.Take());
      Require(requests.back().headers.size() <= limits.headers_max);
      Require(requests.back().body.size() <= limits.body_bytes_max);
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
