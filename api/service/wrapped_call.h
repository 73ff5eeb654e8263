// The base class for decorators of a Call (call.h), the handler's view of one RPC. Every function delegates to the
// wrapped call, so a subclass overrides only what it changes, such as the metadata or the final status.
#pragma once

#include <memory>
#include <utility>

#include "api/service/call.h"

namespace regent::api {

class WrappedCall : public Call {
 public:
  explicit WrappedCall(std::shared_ptr<Call> call) : call_(std::move(call)) {}

  std::optional<std::string_view> Metadata(std::string_view key) const override { return call_->Metadata(key); }
  MonotonicTime deadline() const override { return call_->deadline(); }
  std::string_view peer() const override { return call_->peer(); }
  std::string_view certificate_name() const override { return call_->certificate_name(); }
  void Send(WireMessage message) override { call_->Send(std::move(message)); }
  void SendFrom(std::unique_ptr<MessageSource> source) override { call_->SendFrom(std::move(source)); }
  void Finish(absl::Status status) override { call_->Finish(std::move(status)); }
  size_t unsent_bytes() const override { return call_->unsent_bytes(); }
  bool MustWait(Bulk bulk) override { return call_->MustWait(bulk); }
  void PauseInput(bool paused) override { call_->PauseInput(paused); }
  bool is_cancelled() const override { return call_->is_cancelled(); }
  WriteName write_name() const override { return call_->write_name(); }

 protected:
  const std::shared_ptr<Call> call_;
};

}  // namespace regent::api
