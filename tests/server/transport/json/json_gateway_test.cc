// The gateway over small fake methods: what a method sees of a call, and every way in which a call can end.
#include "server/transport/json/json_gateway.h"

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "api/contract/proto/range.pb.h"
#include "server/transport/front/http_endpoints.h"
#include "server/transport/http/http_channel.h"
#include "tests/server/transport/grpc/rpc_fake_backend.h"

namespace regent::server {
namespace {

namespace pb = etcdserverpb;

// Runs its tasks when the test calls RunAll.
class ManualLoop final : public Loop {
 public:
  void Post(Task task) override { tasks_.push_back(std::move(task)); }
  TimerId PostAfter(Duration, Task task) override {
    timers_.push_back(std::move(task));
    return TimerId::kNone;
  }
  void Cancel(TimerId) override {}
  MonotonicTime Now() const override { return {}; }
  void FireTimers() {
    for (Task& task : std::exchange(timers_, {})) Post(std::move(task));
    RunAll();
  }
  void RunAll() {
    while (!tasks_.empty()) {
      Task task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
    }
  }

 private:
  std::deque<Task> tasks_, timers_;
};

class JsonGatewayTest : public testing::Test {
 protected:
  JsonGatewayTest() {
    api::Method put{
        .path = "/etcdserverpb.KV/Put", .kind = api::Method::Kind::kUnary, .unary = nullptr, .stream = nullptr};
    put.unary = [this](std::shared_ptr<api::Call> call, std::string_view request) {
      call_ = std::move(call);
      request_ = request;
    };
    gateway_.emplace(JsonGateway::Options{.methods = {put}, .message_bytes_max = 1000}, loop_, metrics_);
  }

  void Post(const std::string& path, const std::string& body, HttpHeaders headers = {}) {
    HttpRequest request;
    request.method = "POST";
    request.path = path;
    request.headers = std::move(headers);
    request.body = body;
    gateway_->Handle(request, [this](HttpResponse response) {
      EXPECT_FALSE(answer_.has_value()) << "answered twice";
      answer_ = std::move(response);
    });
    loop_.RunAll();
  }

  ManualLoop loop_;
  Metrics metrics_;
  std::shared_ptr<api::Call> call_;
  std::string request_;
  std::optional<HttpResponse> answer_;
  std::optional<JsonGateway> gateway_;
};

TEST_F(JsonGatewayTest, AMethodGetsItsMessageAndAnswersLater) {
  Post("/v3/kv/put", R"({"key":"YQ==","value":"Yg==","lease":"7","prevKv":true,"more":{}})");
  pb::PutRequest put;
  ASSERT_TRUE(put.ParseFromString(request_));
  EXPECT_EQ(put.ShortDebugString(), "key: \"a\" value: \"b\" lease: 7 prev_kv: true");
  EXPECT_FALSE(answer_.has_value());

  pb::PutResponse response;
  response.mutable_header()->set_revision(1LL << 40);
  response.mutable_prev_kv()->set_key("\xff");
  const std::string bytes = response.SerializeAsString();
  call_->Send(
      {std::make_shared<const std::string>(bytes.substr(0, 3)), std::make_shared<const std::string>(bytes.substr(3))});
  call_->Finish(absl::OkStatus());
  EXPECT_FALSE(answer_.has_value()) << "the backend's thread must not convert the answer";
  loop_.RunAll();
  ASSERT_TRUE(answer_.has_value());
  EXPECT_EQ(answer_->status, 200);
  EXPECT_EQ(answer_->body, R"({"header":{"revision":"1099511627776"},"prev_kv":{"key":"/w=="}})");
}

TEST_F(JsonGatewayTest, TheFirstFinishCountsAndACallThatIsForgottenEnds) {
  Post("/v3/kv/put", "{}");
  call_->Finish(absl::NotFoundError("a \"text\""));
  call_->Finish(absl::OkStatus());
  call_.reset();
  loop_.RunAll();
  EXPECT_EQ(answer_->status, 404);
  EXPECT_EQ(answer_->body, R"({"code":5,"message":"a \"text\""})");

  answer_.reset();
  Post("/v3/kv/put", "{}");
  call_.reset();
  loop_.RunAll();
  EXPECT_EQ(answer_->status, 503);
}

TEST_F(JsonGatewayTest, ACallMayOutliveTheGateway) {
  Post("/v3/kv/put", "{}");
  gateway_.reset();
  call_->Finish(absl::UnavailableError("etcdserver: server stopped"));
  loop_.RunAll();
  EXPECT_EQ(answer_->status, 503);
}

TEST_F(JsonGatewayTest, HeadersBecomeMetadata) {
  Post("/v3/kv/put", "{}",
       {{"authorization", "token"}, {"accept", "x/y"}, {"grpc-metadata-hasleader", "true"}, {"x-other", "1"}});
  EXPECT_EQ(call_->Metadata("authorization"), "token");
  EXPECT_EQ(call_->Metadata("grpcgateway-authorization"), "token");
  EXPECT_EQ(call_->Metadata("grpcgateway-accept"), "x/y");
  EXPECT_EQ(call_->Metadata("hasleader"), "true");
  EXPECT_FALSE(call_->Metadata("x-other").has_value());
}

TEST_F(JsonGatewayTest, WhatIsTooLargeOrNoMessageNeverReachesTheMethod) {
  for (const auto& [body, status] :
       std::vector<std::pair<std::string, int>>{{R"({"value":")" + std::string(2000, 'A') + R"("})", 429},
                                                {R"({"key":"YQ==","prev_kv":"yes"})", 400},
                                                {R"({"key":"YQ==","key":"Yg=="})", 400},
                                                {R"({"key":{}})", 400},
                                                {"[]", 400},
                                                {"{", 400}}) {
    answer_.reset();
    Post("/v3/kv/put", body);
    EXPECT_EQ(answer_->status, status) << body;
  }
  EXPECT_EQ(call_, nullptr);
}

TEST_F(JsonGatewayTest, OtherPathsAreRefused) {
  Post("/v3/kv/range", "{}");  // exists in etcd's API, but not in this gateway
  EXPECT_EQ(answer_->status, 404);
}

TEST_F(JsonGatewayTest, TheEndpointsHandOverWhatIsBelowV3) {
  FakeBackend backend;
  std::vector<std::string> seen;
  HttpEndpoints::Options options;
  options.gateway = [&seen](const HttpRequest& request, JsonGateway::Done done) {
    seen.push_back(request.path);
    done(HttpResponse{});
  };
  HttpEndpoints with(options, backend, metrics_);
  HttpEndpoints without({}, backend, metrics_);
  int found = 0, missing = 0;
  const auto count = [&](const HttpResponse& response) { ++(response.status == 404 ? missing : found); };
  for (const char* path : {"/v3/kv/put", "/v3beta/kv/put", "/v3", "/v3betakv"}) {
    HttpRequest request;
    request.method = "POST";
    request.path = path;
    with.Handle(request, HttpEndpoints::Scope::kClient, count);
    with.Handle(request, HttpEndpoints::Scope::kMetrics, count);
    without.Handle(request, HttpEndpoints::Scope::kClient, count);
  }
  EXPECT_EQ(seen, (std::vector<std::string>{"/v3/kv/put", "/v3/kv/put"}));
  EXPECT_EQ(found, 2);
  EXPECT_EQ(missing, 10);
}

class JsonOpenBodyTest : public testing::Test {
 protected:
  class Handler final : public api::StreamHandler {
   public:
    explicit Handler(std::string& events) : events_(events) {}
    void OnMessage(std::string_view) override { events_ += "message "; }
    void OnHalfClose() override { events_ += "half-close "; }
    void OnSent() override {}
    void OnDone() override { events_ += "done "; }

   private:
    std::string& events_;
  };

  JsonOpenBodyTest() {
    api::Method watch{.path = "/etcdserverpb.Watch/Watch", .kind = api::Method::Kind::kStream};
    watch.stream = [this](std::shared_ptr<api::Call> call) {
      call_ = std::move(call);
      return std::make_unique<Handler>(events_);
    };
    JsonGateway({.methods = {watch}, .request_memory = memory_}, loop_, metrics_)
        .Handle({.method = "POST", .path = "/v3/watch", .channel = channel_, .has_open_body = true},
                [this](const HttpResponse& response) { status_ = response.status; });
    loop_.RunAll();
  }
  ~JsonOpenBodyTest() override {
    channel_->Close();
    loop_.RunAll();
  }

  // Returns what the handler sees.
  std::string Add(std::string_view bytes, std::optional<absl::Status> end = std::nullopt) {
    channel_->AddInput(bytes, std::move(end));
    loop_.RunAll();
    return std::exchange(events_, "");
  }

  ManualLoop loop_;
  Metrics metrics_;
  const std::shared_ptr<RequestMemory> memory_ = std::make_shared<RequestMemory>(1 << 20);
  const std::shared_ptr<HttpChannel> channel_ =
      std::make_shared<HttpChannel>(std::make_shared<ResponseMemory>(), [] {});
  std::shared_ptr<api::Call> call_;
  std::string events_;
  int status_ = 0;
};

TEST_F(JsonOpenBodyTest, PausedInputStaysInTheChannel) {
  EXPECT_EQ(Add("{}\n{"), "message ");
  call_->PauseInput(true);
  EXPECT_EQ(Add("}", absl::OkStatus()), "");
  EXPECT_EQ(channel_->unread_bytes(), 1u);
  call_->PauseInput(false);
  EXPECT_EQ(Add(""), "message half-close ");
}

TEST_F(JsonOpenBodyTest, ATruncatedObjectIsAnError) {
  EXPECT_EQ(Add("{}{", absl::OkStatus()), "message done ");
  EXPECT_EQ(status_, 400);
}

TEST_F(JsonOpenBodyTest, AStalledObjectMakesRoomForAnotherUpload) {
  EXPECT_EQ(Add("{" + std::string(20'000, ' ')), "");
  RequestMemory::Claim other(*memory_);
  ASSERT_TRUE(other.RequireAdmission(1 << 20, RequestMemory::Siblings::kNone));
  other.Ask([] {});
  EXPECT_FALSE(other.is_admitted());
  for (int second = 0; second < 4; ++second) loop_.FireTimers();
  EXPECT_EQ(status_, 503);
  EXPECT_TRUE(other.is_admitted());
}

}  // namespace
}  // namespace regent::server
