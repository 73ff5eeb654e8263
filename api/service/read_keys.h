// Reads keys with the caller's permissions; ReadKeys is the entry point. The permissions are checked twice: before the
// read, so that a refused read costs nothing, and after the read, because a permission may have been revoked while the
// read waited.
#pragma once

#include <memory>
#include <type_traits>
#include <utility>

#include "absl/status/statusor.h"
#include "api/contract/errors.h"
#include "api/contract/permissions.h"
#include "api/service/service_context.h"

namespace regent::api {

// Keeps a copy of a RangeRequest or TxnRequest that has passed the first check. Confirm makes the second check.
template <typename Request>
class ReadPermit {
 public:
  ReadPermit(const Call& call, const AuthState& state, const Request& request) {
    const bool has_credentials = ServiceContext::TokenOf(call).has_value() || !call.certificate_name().empty();
    if (state.enabled || has_credentials) request_ = std::make_unique<const Request>(request);
  }

  absl::Status Confirm(const ServiceContext& context, const Call& call) const {
    return context.Permits(call, [this](const AuthState& state, const Identity& caller) {
      return request_ != nullptr ? AuthorizeRead(state, caller, *request_) : Authorize(state, caller, Need::kUser);
    });
  }

 private:
  // Null: authentication was disabled and the call has no credentials. If authentication is enabled meanwhile, the call
  // is refused whatever its keys are, so no copy is needed.
  std::unique_ptr<const Request> request_;
};

// Makes the first check, and calls `read(call, request, permit)` or `refuse(call, status)`. This member may lag and not
// know a new permission yet. So before it refuses, it catches up with the leader and checks again. Only a serializable
// range is refused at once.
template <typename Request, typename Read, typename Refuse>
void WhenPermitted(ServiceContext& context, std::shared_ptr<Call> call, Request request, Read read, Refuse refuse) {
  const auto check = [&context](const Call& of, const Request& what) -> absl::StatusOr<ReadPermit<Request>> {
    const std::shared_ptr<const AuthState> state = context.backend().auth();
    const absl::StatusOr<Identity> caller = context.Identify(of, *state);
    if (!caller.ok()) return caller.status();
    if (absl::Status permitted = AuthorizeRead(*state, *caller, what); !permitted.ok()) return permitted;
    return ReadPermit<Request>(of, *state, what);
  };
  absl::StatusOr<ReadPermit<Request>> permit = check(*call, request);
  if (permit.ok()) return read(std::move(call), std::move(request), *std::move(permit));
  if constexpr (std::is_same_v<Request, RangeRequest>) {
    if (request.serializable) return refuse(*call, permit.status());
  }
  const MonotonicTime deadline = context.Deadline(*call);
  context.backend().AwaitState(Freshness::kLinearizable, deadline,
                               [check, call = std::move(call), request = std::move(request), read = std::move(read),
                                refuse = std::move(refuse)](const absl::Status& status) mutable {
                                 absl::StatusOr<ReadPermit<Request>> later =
                                     status.ok() ? check(*call, request) : status;
                                 if (!later.ok()) return refuse(*call, later.status());
                                 read(std::move(call), std::move(request), *std::move(later));
                               });
}

// Reads a range or a read-only transaction with both checks, and calls `then(call, result)`. `then` must be copyable.
template <typename Request, typename Then>
void ReadKeys(ServiceContext& context, std::shared_ptr<Call> call, Request request, const Then& then) {
  constexpr bool kIsRange = std::is_same_v<Request, RangeRequest>;
  using Result = absl::StatusOr<std::conditional_t<kIsRange, RangeResult, TxnResult>>;
  auto read = [&context, then](std::shared_ptr<Call> of, Request what, ReadPermit<Request> permit) {
    const Call& client = *of;
    const MonotonicTime deadline = context.Deadline(client);
    auto done = [&context, then, of = std::move(of), permit = std::move(permit)](Result result) {
      const absl::Status confirmed = permit.Confirm(context, *of);
      then(*of, confirmed.ok() ? std::move(result) : Result(confirmed));
    };
    if constexpr (kIsRange) {
      context.backend().RangeFor(client, std::move(what), deadline, std::move(done));
    } else {
      context.backend().ReadTxnFor(client, std::move(what), deadline, std::move(done));
    }
  };
  WhenPermitted(context, std::move(call), std::move(request), std::move(read),
                [then](Call& of, const absl::Status& status) { then(of, Result(status)); });
}

}  // namespace regent::api
