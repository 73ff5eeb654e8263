// A stream on its way to a member. It keeps the client's messages while no member responds. It ends with Unavailable if its member
// has not served for a while, although another one does. etcd's clients resume watches and renewals by themselves.
//
// Threads: any.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/contract/methods.h"
#include "api/service/serial.h"
#include "server/transport/forward/forwarding.h"

namespace regent::server {

class ForwardedStream final : public Forwarded, public std::enable_shared_from_this<ForwardedStream> {
 public:
  // `claim`: from Upstream::ClaimStream.
  ForwardedStream(Forwarding& forwarding, const api::MethodFacts& method, std::shared_ptr<api::Call> client,
                  std::shared_ptr<void> claim);

  void Open();
  bool Review(const Standing& standing) override;
  void End(const absl::Status& why) override;

  // As in api::StreamHandler:
  void OnMessage(std::string_view message);
  void OnHalfClose();
  void OnSent();
  void OnDone();

 private:
  void Run(api::Serial::Task task);
  // In a task of `serial_`:
  void Connect();
  void Close(const absl::Status& why);

  Forwarding& forwarding_;
  const api::MethodFacts& method_;
  const std::shared_ptr<api::Call> client_;
  const MonotonicTime until_;
  std::atomic<const Channel*> channel_{nullptr};
  std::optional<MonotonicTime> stranded_since_;  // owned by the loop
  api::Serial serial_;                           // owns the rest
  std::shared_ptr<void> claim_;                  // null: it has ended
  std::unique_ptr<api::StreamHandler> handler_;
  std::vector<std::string> messages_;
  size_t held_bytes_ = 0;
  bool is_half_closed_ = false;
};

}  // namespace regent::server
