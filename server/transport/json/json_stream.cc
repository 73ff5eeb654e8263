#include "server/transport/json/json_stream.h"

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "api/contract/errors.h"
#include "api/service/serial.h"
#include "server/transport/grpc/grpc_wire.h"
#include "server/transport/http/http_channel.h"
#include "server/transport/json/json_input.h"

namespace regent::server {
namespace {

constexpr size_t kUnsentForRequestsMax = 256 << 10;  // above it, further requests wait
constexpr int kRequestsPerTurn = 64;
constexpr int kTasksPerTurn = 8;
constexpr std::chrono::milliseconds kMemoryReview{100};
constexpr std::chrono::seconds kInputReview{1};

std::string ErrorLine(const absl::Status& status) { return "{\"error\":" + ErrorResponse(status).body + "}\n"; }

// Except for the atomics, the fields belong to the tasks of `serial_`.
class JsonStream final : public JsonCall, public std::enable_shared_from_this<JsonStream> {
 public:
  JsonStream(JsonStreamEnvironment environment, HttpRequest request, HttpDone done)
      : JsonCall(request.headers),
        environment_(std::move(environment)),
        channel_(std::move(request.channel)),
        has_open_body_(request.has_open_body),
        body_(std::move(request.body)),
        unread_(body_),
        body_memory_(environment_.memory, body_.size()),
        done_(std::move(done)) {}

  void Start() {
    Post([this] {
      counters().Started();
      if (has_open_body_) {
        input_.emplace(*channel_, environment_.request_memory, environment_.object_bytes_max,
                       Callback(&JsonStream::FeedRequests));
      }
      handler_ = environment_.endpoint.method->method.stream(shared_from_this());
      channel_->Listen([self = shared_from_this()] { self->Post([&stream = *self] { stream.OnChannel(); }); });
      FeedRequests();
    });
  }

  void Send(api::WireMessage message) override {
    const size_t bytes = api::SizeBytes(message);
    converting_bytes_.fetch_add(bytes);
    Post([this, bytes, message = std::move(message),
          share = ResponseMemory::Share(environment_.memory, JsonMemoryBytes(bytes))] {
      Convert(message);
      converting_bytes_.fetch_sub(bytes);
      // The connection may have taken the message already, at a time when it still counted here.
      if (channel_->unsent_bytes() == 0) OnChannel();
    });
  }

  void Finish(absl::Status status) override {
    Post([this, status = std::move(status)] { End(status); });
  }

  size_t unsent_bytes() const override { return converting_bytes_.load() + channel_->unsent_bytes(); }

  bool MustWait(Bulk bulk) override {
    const ResponseMemory& memory = environment_.memory;
    if (memory.pressure() < ResponseMemory::Pressure::kHigh) return false;
    if (unsent_bytes() > 0) return true;
    if (!(bulk == Bulk::kEvents ? memory.stops_watches() : memory.is_scarce())) return false;
    if (waits_for_memory_.exchange(true)) return true;
    environment_.executor.PostAfter(kMemoryReview, [self = shared_from_this()] {
      self->waits_for_memory_.store(false);
      self->Post([&stream = *self] { stream.OnChannel(); });
    });
    return true;
  }

  void PauseInput(bool is_paused) override {
    is_paused_.store(is_paused);
    if (!is_paused) Post([this] { FeedRequests(); });
  }

 private:
  RpcCounters& counters() const { return environment_.endpoint.method->counters; }

  void Post(api::Serial::Task task) {
    if (serial_.Add(std::move(task))) TakeTurn();
  }

  // Returns a function for any thread, which posts `step` if the stream still exists.
  std::function<void()> Callback(void (JsonStream::*step)()) {
    return [weak = weak_from_this(), step] {
      if (const std::shared_ptr<JsonStream> self = weak.lock())
        self->Post([&stream = *self, step] { (stream.*step)(); });
    };
  }

  // A busy stream shares the executor with other calls.
  void TakeTurn() {
    environment_.executor.Post([self = shared_from_this()] {
      if (!self->serial_.DrainSome(kTasksPerTurn)) self->TakeTurn();
    });
  }

  void OnChannel() {
    if (handler_ == nullptr) return;
    if (channel_->is_closed()) return End(api::ErrCallCanceled());
    handler_->OnSent();
    FeedRequests();
  }

  void FeedRequests() {
    for (int i = 0; handler_ != nullptr && !is_half_closed_ && unsent_bytes() <= kUnsentForRequestsMax; ++i) {
      if (waits_for_turn_ || is_paused_.load()) return;
      if (i == kRequestsPerTurn) {
        waits_for_turn_ = true;
        return environment_.executor.Post(Callback(&JsonStream::ResumeRequests));
      }
      if (unread_.empty() && input_.has_value() && !TakeInput()) return;
      FeedRequest();
    }
  }

  void ResumeRequests() {
    waits_for_turn_ = false;
    FeedRequests();
  }

  // Returns true if there is more text, or the body has ended.
  bool TakeInput() {
    absl::StatusOr<std::string> text = input_->Take();
    if (!text.ok()) {
      End(text.status());
      return false;
    }
    SetBody(*std::move(text));
    if (input_->has_ended()) input_.reset();
    ScheduleReview();
    return !unread_.empty() || !input_.has_value();
  }

  void SetBody(std::string text) {
    body_.swap(text);
    unread_ = body_;
    body_memory_.Set(body_.size());
  }

  void ScheduleReview() {
    if (!input_.has_value() || !input_->needs_review() || std::exchange(waits_for_review_, true)) return;
    environment_.executor.PostAfter(kInputReview, Callback(&JsonStream::ReviewInput));
  }

  void ReviewInput() {
    waits_for_review_ = false;
    if (!input_.has_value()) return;
    if (const absl::Status status = input_->Review(); !status.ok()) return End(status);
    ScheduleReview();
  }

  void FeedRequest() {
    const bool has_many = environment_.endpoint.has_many_requests;
    absl::StatusOr<std::optional<std::string>> taken =
        TakeJsonRequest(environment_.json, environment_.endpoint, unread_);
    if (!taken.ok()) return End(taken.status());
    const bool has_message = taken->has_value();
    if (has_message || !has_many) {
      const std::string message = std::move(*taken).value_or("");
      if (const absl::Status fits = CheckReceivedMessage(message.size(), environment_.message_bytes_max); !fits.ok())
        return End(fits);
      counters().Received(message.size());
      handler_->OnMessage(message);
    }
    if (has_message && has_many) return;
    SetBody("");
    if (input_.has_value()) return;
    is_half_closed_ = true;
    handler_->OnHalfClose();
  }

  void Convert(const api::WireMessage& message) {
    if (handler_ == nullptr) return;
    std::string bytes;
    for (const api::SharedBytes& piece : message) bytes += *piece;
    counters().Sent(bytes.size());
    absl::StatusOr<std::string> json = environment_.json.Print(*environment_.endpoint.response, bytes);
    if (!json.ok()) return End(json.status());
    if (!environment_.endpoint.has_many_responses) {
      only_response_ = *std::move(json);
      return;
    }
    if (done_ != nullptr) {
      HttpResponse head = JsonResponse(200, "");
      head.is_streamed = true;
      channel_->SetPieceAtStop(ErrorLine(api::ErrStopped()));
      std::exchange(done_, nullptr)(std::move(head));
    }
    channel_->Write("{\"result\":" + *json + "}\n");
  }

  void End(const absl::Status& status) {
    if (handler_ == nullptr) return;
    std::exchange(handler_, nullptr)->OnDone();
    input_.reset();
    counters().Handled(status.code(), {});
    HttpResponse last = status.ok() ? JsonResponse(200, std::move(only_response_)) : ErrorResponse(status);
    if (!status.ok() && environment_.endpoint.has_many_responses) last.body = ErrorLine(status);
    if (done_ != nullptr) {
      std::exchange(done_, nullptr)(std::move(last));
    } else if (!status.ok()) {
      channel_->Write(std::move(last.body));
    }
    channel_->End();
  }

  const JsonStreamEnvironment environment_;
  const std::shared_ptr<HttpChannel> channel_;
  const bool has_open_body_;
  api::Serial serial_;
  std::atomic<size_t> converting_bytes_{0};
  std::atomic<bool> waits_for_memory_{false};
  std::atomic<bool> is_paused_{false};

  std::optional<JsonInput> input_;  // refills body_ until an open body has ended
  bool waits_for_turn_ = false, waits_for_review_ = false;
  std::string body_;
  std::string_view unread_;  // of body_
  ResponseMemory::Share body_memory_;
  bool is_half_closed_ = false;
  HttpDone done_;                                // null: the head of the response is sent
  std::unique_ptr<api::StreamHandler> handler_;  // null: the call has ended
  std::string only_response_;
};

}  // namespace

void ServeJsonStream(JsonStreamEnvironment environment, HttpRequest request, HttpDone done) {
  std::make_shared<JsonStream>(std::move(environment), std::move(request), std::move(done))->Start();
}

}  // namespace regent::server
