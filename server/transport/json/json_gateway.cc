#include "server/transport/json/json_gateway.h"

#include <glog/logging.h>
#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <atomic>
#include <cctype>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/message_json.h"
#include "api/contract/methods.h"
#include "api/contract/proto/auth.pb.h"
#include "api/contract/proto/cluster.pb.h"
#include "api/contract/proto/election.pb.h"
#include "api/contract/proto/lease.pb.h"
#include "api/contract/proto/lock.pb.h"
#include "api/contract/proto/maintenance.pb.h"
#include "api/contract/proto/range.pb.h"
#include "api/contract/proto/watch.pb.h"
#include "server/transport/grpc/grpc_wire.h"
#include "server/transport/grpc/method_table.h"
#include "server/transport/http/http_channel.h"
#include "server/transport/json/json_call.h"
#include "server/transport/json/json_routes.h"
#include "server/transport/json/json_stream.h"
#include "server/transport/json/json_upgrade.h"

namespace regent::server {
namespace {

// The linker includes the generated code of a proto file only if one of its names is used.
void LinkGeneratedCode() {
  CHECK(etcdserverpb::WatchRequest::descriptor() != nullptr);
  CHECK(etcdserverpb::RangeRequest::descriptor() != nullptr);
  CHECK(etcdserverpb::LeaseGrantRequest::descriptor() != nullptr);
  CHECK(etcdserverpb::Member::descriptor() != nullptr);
  CHECK(etcdserverpb::StatusRequest::descriptor() != nullptr);
  CHECK(etcdserverpb::AuthStatusRequest::descriptor() != nullptr);
  CHECK(v3lockpb::LockRequest::descriptor() != nullptr);
  CHECK(v3electionpb::LeaderKey::descriptor() != nullptr);
}

}  // namespace

// The state of the gateway. Running calls share it, so it may outlive the gateway.
class JsonGateway::Served : public std::enable_shared_from_this<Served> {
 public:
  Served(Options options, Loop& executor, Metrics& metrics);

  void Handle(const HttpRequest& request, Done done);
  void Respond(const JsonEndpoint& endpoint, const absl::Status& status, const std::string& answer, Done done);

  Loop& executor() const { return executor_; }

 private:
  class HttpCall;

  void Upgrade(HttpRequest request, Done done);
  void Serve(const JsonEndpoint& endpoint, HttpRequest request, Done done);

  Loop& executor_;
  const size_t message_bytes_max_;
  const std::shared_ptr<ResponseMemory> memory_;
  const std::shared_ptr<RequestMemory> request_memory_;
  MethodTable methods_;
  std::map<std::string, JsonEndpoint, std::less<>> endpoints_;  // by HTTP path
  const api::MessageJson json_;
};

// A call from the gateway: collects the response and converts it when the method has finished.
class JsonGateway::Served::HttpCall final : public JsonCall {
 public:
  HttpCall(std::shared_ptr<Served> served, const JsonEndpoint& endpoint, const HttpRequest& request, Done done)
      : JsonCall(request.headers),
        served_(std::move(served)),
        request_memory_(request.memory),
        endpoint_(endpoint),
        done_(std::move(done)) {}
  ~HttpCall() override { Finish(absl::UnavailableError("etcdserver: server stopped")); }

  void Send(api::WireMessage message) override {
    if (const size_t bytes = api::SizeBytes(message); !Reserve(bytes)) {
      const api::MethodFacts* const facts = api::FactsOf(endpoint_.method->method.path);
      const bool only_reads = facts != nullptr && facts->effect == api::MethodFacts::Effect::kReads;
      return Finish(only_reads ? RefusalOfRead(bytes) : api::ErrResponseDropped());
    }
    for (const api::SharedBytes& piece : message) answer_ += *piece;
  }
  void SendFrom(std::unique_ptr<api::MessageSource> source) override {
    if (!Reserve(source->size_bytes())) return Finish(RefusalOfRead(source->size_bytes()));
    while (answer_.size() < source->size_bytes()) {
      for (const api::SharedBytes& piece : source->Next()) answer_ += *piece;
    }
  }
  void Finish(absl::Status status) override {
    if (finished_.exchange(true)) return;
    served_->executor().Post(
        [served = served_, &endpoint = endpoint_, status = std::move(status), answer = std::move(answer_),
         memory = std::move(memory_),
         done = std::move(done_)]() mutable { served->Respond(endpoint, status, answer, std::move(done)); });
  }
  size_t unsent_bytes() const override { return 0; }

 private:
  bool IsTooLarge(size_t bytes) const { return bytes > served_->memory_->response_bytes_max() / 2; }
  absl::Status RefusalOfRead(size_t bytes) const {
    return IsTooLarge(bytes) ? api::ErrResponseTooLarge() : api::ErrNoResponseMemory();
  }
  bool Reserve(size_t bytes) {
    const bool is_exceeded = served_->memory_->pressure() == ResponseMemory::Pressure::kExceeded;
    if (IsTooLarge(bytes) || (is_exceeded && bytes > api::kSmallResponseBytes)) return false;
    memory_ = {*served_->memory_, JsonMemoryBytes(bytes)};
    answer_.reserve(bytes);
    return true;
  }

  const std::shared_ptr<Served> served_;
  const std::shared_ptr<const void> request_memory_;
  ResponseMemory::Share memory_;
  const JsonEndpoint& endpoint_;
  Done done_;
  std::string answer_;
  std::atomic<bool> finished_{false};
};

JsonGateway::Served::Served(Options options, Loop& executor, Metrics& metrics)
    : executor_(executor),
      message_bytes_max_(options.message_bytes_max),
      memory_(std::move(options.response_memory)),
      request_memory_(std::move(options.request_memory)),
      methods_(std::move(options.methods), metrics, MetricsDetail::kBasic) {
  LinkGeneratedCode();
  for (const JsonRoute& route : kJsonRoutes) {
    std::string name(route.rpc.substr(1));
    std::replace(name.begin(), name.end(), '/', '.');
    const auto* method = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
    CHECK(method != nullptr) << "the contract has no " << name;
    CHECK_EQ(HasManyRequests(route.path), method->client_streaming()) << name;
    ServedMethod* served = methods_.Find(std::string(route.rpc));
    if (served == nullptr) continue;  // not served, so the path does not exist
    endpoints_.emplace(route.path, JsonEndpoint{.method = served,
                                                .request = method->input_type(),
                                                .response = method->output_type(),
                                                .has_many_requests = method->client_streaming(),
                                                .has_many_responses = method->server_streaming()});
  }
}

void JsonGateway::Served::Handle(const HttpRequest& request, Done done) {
  if (request.wants_web_socket) return Upgrade(request, std::move(done));
  const auto found = endpoints_.find(request.path);
  if (found == endpoints_.end()) return done(ErrorResponse(absl::NotFoundError("Not Found")));
  if (request.method != "POST") return done(ErrorResponse(absl::UnimplementedError("Method Not Allowed")));
  executor_.Post([self = shared_from_this(), &endpoint = found->second, request = HttpRequest(request),
                  done = std::move(done)]() mutable { self->Serve(endpoint, std::move(request), std::move(done)); });
}

// As in etcd, the handshake succeeds for every path, and an error is the only message.
void JsonGateway::Served::Upgrade(HttpRequest request, Done done) {
  const HttpResponse response = AnswerUpgrade(request);
  done(response);
  if (response.status != kSwitchingProtocols) return;
  const auto refuse = [&request](const absl::Status& status) {
    request.channel->Write(ErrorResponse(status).body);
    request.channel->End();
  };
  const auto found = endpoints_.find(request.path);
  if (found == endpoints_.end()) return refuse(absl::NotFoundError("Not Found"));
  if (!found->second.has_many_requests) {
    return refuse(absl::UnimplementedError("regent: a WebSocket serves only watches and keep-alives; use POST for " +
                                           request.path));
  }
  request.headers = HeadersAfterUpgrade(request);
  request.body.clear();
  request.has_open_body = true;
  Serve(found->second, std::move(request), nullptr);
}

void JsonGateway::Served::Serve(const JsonEndpoint& endpoint, HttpRequest request, Done done) {
  if (endpoint.method->method.kind == api::Method::Kind::kStream) {
    return ServeJsonStream({.owner = shared_from_this(),
                            .endpoint = endpoint,
                            .json = json_,
                            .executor = executor_,
                            .memory = *memory_,
                            .request_memory = *request_memory_,
                            .message_bytes_max = message_bytes_max_,
                            .object_bytes_max = BodyBytesMax(message_bytes_max_)},
                           std::move(request), std::move(done));
  }
  std::string_view body = request.body;
  absl::StatusOr<std::optional<std::string>> taken = TakeJsonRequest(json_, endpoint, body);
  if (!taken.ok()) return done(ErrorResponse(taken.status()));
  const std::string message = std::move(*taken).value_or("");
  RpcCounters& counters = endpoint.method->counters;
  counters.Started();
  const auto call = std::make_shared<HttpCall>(shared_from_this(), endpoint, request, std::move(done));
  if (absl::Status fits = CheckReceivedMessage(message.size(), message_bytes_max_); !fits.ok())
    return call->Finish(std::move(fits));
  counters.Received(message.size());
  endpoint.method->method.unary(call, message);
}

void JsonGateway::Served::Respond(const JsonEndpoint& endpoint, const absl::Status& status, const std::string& answer,
                                  Done done) {
  endpoint.method->counters.Handled(status.code(), {});
  if (!status.ok()) return done(ErrorResponse(status));
  endpoint.method->counters.Sent(answer.size());
  absl::StatusOr<std::string> json = json_.Print(*endpoint.response, answer);
  done(json.ok() ? JsonResponse(200, *std::move(json)) : ErrorResponse(json.status()));
}

JsonGateway::JsonGateway(Options options, Loop& executor, Metrics& metrics)
    : served_(std::make_shared<Served>(std::move(options), executor, metrics)) {}

JsonGateway::~JsonGateway() = default;

void JsonGateway::Handle(const HttpRequest& request, Done done) { served_->Handle(request, std::move(done)); }

}  // namespace regent::server
