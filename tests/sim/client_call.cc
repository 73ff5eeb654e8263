#include "tests/sim/client_call.h"

#include <utility>

#include "api/contract/errors.h"

namespace regent::sim {

std::shared_ptr<ClientCall> ClientCall::Start(Process* process, Request request) {
  auto call = std::make_shared<ClientCall>(std::move(request));
  const api::Method* const method = process == nullptr ? nullptr : process->FindForClient(call->request_.path);
  if (method == nullptr) return call;
  call->running_ = process->running();
  if (method->kind == api::Method::Kind::kUnary) {
    method->unary(call, call->request_.message);
    return call;
  }
  call->handler_ = method->stream(call);
  process->BeforeEnd([weak = std::weak_ptr(call)] {
    if (const std::shared_ptr<ClientCall> open = weak.lock()) open->Close();
  });
  call->Write(call->request_.message);
  if (api::FactsOf(method->path)->shape != api::MethodFacts::Shape::kBidirectional) call->handler_->OnHalfClose();
  if (call->request_.is_cancelled) call->Cancel();
  return call;
}

void ClientCall::Write(std::string_view message) {
  if (handler_ != nullptr && !status_.has_value()) handler_->OnMessage(message);
}

void ClientCall::Cancel() {
  request_.is_cancelled = true;
  Close();
}

std::optional<absl::Status> ClientCall::status() {
  if (!status_.has_value() && running_.expired()) status_ = absl::UnavailableError("the node does not run");
  if (status_.has_value()) Close();
  return status_;
}

void ClientCall::Send(api::WireMessage message) {
  if (!status_.has_value() && !running_.expired()) responses.push_back(server::JoinPieces(std::move(message)));
}

void ClientCall::Finish(absl::Status status) {
  if (status_.has_value() || running_.expired()) return;
  status_ = std::move(status);
  if (request_.on_end != nullptr) request_.on_end(*this);
}

void ClientCall::Close() {
  if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnDone();
}

}  // namespace regent::sim
