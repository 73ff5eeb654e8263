// A simulated client's call or stream on its own machine. It takes the way of server/app/member_calls.h or spare_calls.h.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tests/sim/process.h"

namespace regent::sim {

class ClientCall final : public api::Call {
 public:
  struct Request {
    std::string_view path;
    std::string message;
    std::string user = api::kRootName;  // in the certificate
    MonotonicTime deadline = MonotonicTime::max();
    bool is_cancelled = false;
    std::function<void(ClientCall&)> on_end = nullptr;  // runs only while the process does
  };

  // `process` may be null. The call fails at once if it takes no calls.
  static std::shared_ptr<ClientCall> Start(Process* process, Request request);
  explicit ClientCall(Request request) : request_(std::move(request)) {}

  void Write(std::string_view message);  // on a stream
  void Cancel();
  // nullopt: it goes on. Unavailable also if the process has ended.
  std::optional<absl::Status> status();
  std::deque<std::string> responses;

 private:
  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return request_.deadline; }
  std::string_view certificate_name() const override { return request_.user; }
  size_t unsent_bytes() const override { return 0; }
  bool is_cancelled() const override { return request_.is_cancelled; }
  void Send(api::WireMessage message) override;
  void Finish(absl::Status status) override;
  void Close();

  Request request_;
  std::weak_ptr<void> running_;
  std::optional<absl::Status> status_;
  std::unique_ptr<api::StreamHandler> handler_;
};

}  // namespace regent::sim
