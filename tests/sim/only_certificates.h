// Simulated clients are known by their certificates.
#pragma once

#include "api/contract/errors.h"
#include "api/service/credentials.h"

namespace regent::sim {

class OnlyCertificates final : public api::Credentials {
 public:
  void Hash(std::string, api::MonotonicTime, api::Done<std::string> done) override { done(api::ErrStopped()); }
  void LogIn(std::shared_ptr<const api::AuthState>, std::string, std::string, api::MonotonicTime,
             api::Done<std::string> done) override {
    done(api::ErrStopped());
  }
  uint64_t IndexOf(std::string_view) const override { return 0; }
  std::optional<api::Identity> Identify(std::string_view, const api::AuthState&) override { return std::nullopt; }
};

}  // namespace regent::sim
