// Lets a read through a spare outlast the member that it was sent to. A write cannot: only that member could tell whether it
// has taken effect.
//
// Threads: any.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "api/service/call.h"
#include "server/runtime/loop.h"

namespace regent::server {

// True for the unary methods that change nothing, and that every member answers alike.
bool IsRepeatable(std::string_view path);

// Forwards the call once more. False: it cannot, and the client gets the error of the last attempt.
using ForwardAgain = std::function<bool(const std::shared_ptr<api::Call>& read)>;

// Returns the call to forward instead of the client's. If it ends before `until` because its member has stopped or is lost, it
// goes to `again`. Inside the function of an api::Method.
std::shared_ptr<api::Call> RepeatRead(std::shared_ptr<api::Call> client, MonotonicTime until, ForwardAgain again);

}  // namespace regent::server
