// What the services need for passwords and tokens. server/transport/auth implements it.
//
// Threads: any. The functions with a `Done` call it as those of Backend do, and never block the calling thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/contract/auth_state.h"
#include "api/service/backend.h"

namespace regent::api {

class Credentials {
 public:
  virtual ~Credentials() = default;

  // REQUIRES: the password has at most kPasswordBytesMax bytes, and no zero byte.
  virtual void Hash(std::string password, MonotonicTime deadline, Done<std::string> done) = 0;

  // Checks the password and returns a token; otherwise ErrAuthFailed. REQUIRES: `state` has the user.
  virtual void LogIn(std::shared_ptr<const AuthState> state, std::string user, std::string password,
                     MonotonicTime deadline, Done<std::string> done) = 0;

  // The log entry that a member must have applied in order to know the token; 0: none.
  virtual uint64_t IndexOf(std::string_view token) const = 0;

  // nullopt: the token is not valid.
  virtual std::optional<Identity> Identify(std::string_view token, const AuthState& state) = 0;
};

}  // namespace regent::api
