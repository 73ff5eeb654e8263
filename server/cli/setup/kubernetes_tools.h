// What the commands with --kubernetes use on their machine: Kubernetes' programs, and Regent's store. All functions block.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr char kAdminKubeconfig[] = "/etc/kubernetes/admin.conf";

enum class ToolOutput : uint8_t {
  kReturned,  // the result is the standard output; an error has the standard error output
  kShown,     // both outputs go to this process's standard error output
};

// Runs a program from PATH, which ends with this process. A `config` is passed with --config as a file in memory, so that
// its secrets appear neither in the list of processes nor on a disk.
absl::StatusOr<std::string> RunTool(std::vector<std::string> words, ToolOutput output, const std::string& config = "");

// These use the JSON gateway on `socket`, Regent's socket for clients. nullopt: the key does not exist.
absl::StatusOr<std::optional<std::string>> ReadStoreKey(const std::string& socket, const std::string& key);
absl::Status WriteExpiringKey(const std::string& socket, const std::string& key, const std::string& value,
                              std::chrono::seconds ttl);

}  // namespace regent::server
