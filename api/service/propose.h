// Handles a unary call whose request goes through the log, from the validated request to the response.
#pragma once

#include <memory>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "api/service/service_context.h"
#include "glog/logging.h"

namespace regent::api {

// Proposes `request` in the name of the caller.
inline void ProposeFor(ServiceContext& context, const Call& call, WriteRequest request, MonotonicTime deadline,
                       Done<WriteResult> done) {
  absl::StatusOr<Identity> caller = context.Identify(call, *context.backend().auth());
  if (!caller.ok()) {
    return context.backend().Reject(std::move(request), caller.status(),
                                    [done = std::move(done)](absl::Status why) mutable { done(std::move(why)); });
  }
  caller->name = call.write_name();
  context.backend().ProposeAs(*std::move(caller), std::move(request), deadline, std::move(done));
}

// Proposes `request` and passes the result, which must be a `Result`, to `encode(header, result)`.
template <typename Result, typename Encoder>
void Propose(ServiceContext& context, const std::shared_ptr<Call>& call, WriteRequest request, Encoder encode) {
  ProposeFor(context, *call, std::move(request), context.Deadline(*call),
             [&context, call, encode = std::move(encode)](absl::StatusOr<WriteResult> answer) {
               if (!answer.ok()) return Fail(*call, answer.status());
               Result* result = std::get_if<Result>(&*answer);
               CHECK(result != nullptr) << "the backend answered a request with alternative " << answer->index();
               const Header header = context.HeaderAt(result->revision);
               Answer(*call, encode(header, std::move(*result)));
             });
}

}  // namespace regent::api
