// Enables authentication, keeps changing users and roles, and writes as these users. Truth checks that all members permit
// and refuse the same commands.
#pragma once

#include <cstdint>
#include <random>
#include <string>

#include "server/app/node.h"

namespace regent::sim {

class UserClient {
 public:
  // Credentials that never become old.
  static api::Identity Root() { return {api::kRootName, UINT64_MAX}; }

  UserClient(uint64_t seed, uint64_t& permitted, uint64_t& denied)
      : random_(seed), permitted_(permitted), denied_(denied) {}

  // Makes a few requests.
  void Act(server::Node& node);

 private:
  std::string Draw(const std::string& prefix) { return prefix + std::to_string(random_() % 3); }
  api::AuthRequest NextChange(const api::AuthState& state);

  std::mt19937_64 random_;
  uint64_t& permitted_;
  uint64_t& denied_;
  uint64_t puts_ = 0;
};

}  // namespace regent::sim
