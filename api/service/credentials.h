// The interface through which the API's services hash passwords, log users in and verify login tokens, so that the
// services need no cryptography of their own. server/transport/auth implements it.
//
// Threads: any. The functions with a `Done` callback never block the calling thread, and call `done` by the same rules
// as the functions of Backend (backend.h).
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

  // Computes the hash under which a password is stored.
  // REQUIRES: the password has at most kPasswordBytesMax bytes, and no zero byte.
  virtual void Hash(std::string password, MonotonicTime deadline, Done<std::string> done) = 0;

  // Checks the password and passes a new token to `done`; ErrAuthFailed for a wrong password.
  // REQUIRES: `state` has the user.
  virtual void LogIn(std::shared_ptr<const AuthState> state, std::string user, std::string password,
                     MonotonicTime deadline, Done<std::string> done) = 0;

  // Some tokens are replicated through the log. Returns the index of the entry that a member must have applied in order
  // to know the token; 0: the token depends on no entry.
  virtual uint64_t IndexOf(std::string_view token) const = 0;

  // Returns the user to whom the token was issued. nullopt: the token is not valid.
  virtual std::optional<Identity> Identify(std::string_view token, const AuthState& state) = 0;
};

}  // namespace regent::api
