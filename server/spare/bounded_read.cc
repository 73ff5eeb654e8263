#include "server/spare/bounded_read.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "server/spare/spare_wire.h"

namespace regent::server {
namespace {

class BoundedRead final : public api::Call {
 public:
  BoundedRead(std::shared_ptr<api::Call> client, size_t bytes_max, std::function<void(absl::Status)> finish)
      : client_(std::move(client)), bytes_max_(std::to_string(bytes_max)), finish_(std::move(finish)) {}

  std::optional<std::string_view> Metadata(std::string_view key) const override {
    return key == kOwnResponseBytesMaxKey ? std::string_view(bytes_max_) : client_->Metadata(key);
  }
  void Finish(absl::Status status) override { finish_(std::move(status)); }

  api::MonotonicTime deadline() const override { return client_->deadline(); }
  std::string_view peer() const override { return client_->peer(); }
  std::string_view certificate_name() const override { return client_->certificate_name(); }
  size_t unsent_bytes() const override { return client_->unsent_bytes(); }
  void Send(api::WireMessage message) override { client_->Send(std::move(message)); }
  void WhenCancelled(const std::function<void()>& cancelled) override { client_->WhenCancelled(cancelled); }

 private:
  const std::shared_ptr<api::Call> client_;
  const std::string bytes_max_;
  const std::function<void(absl::Status)> finish_;
};

}  // namespace

// The shares are 1/2, 1/6, 1/12 and so on, whose sum stays below 1. The forwarder finishes each call exactly once.
std::shared_ptr<api::Call> BoundedReads::Bound(std::shared_ptr<api::Call> client, AnswerHere answer_here) {
  const size_t place = running_->fetch_add(1) + 1;
  const size_t share = std::max<size_t>(bytes_max_ / place / (place + 1), api::kSmallResponseBytes);
  auto finish = [client, running = running_, answer_here = std::move(answer_here)](absl::Status status) {
    running->fetch_sub(1);
    status == api::ErrResponseTooLarge() ? answer_here(client) : client->Finish(std::move(status));
  };
  return std::make_shared<BoundedRead>(std::move(client), share, std::move(finish));
}

}  // namespace regent::server
