// The format of the *cluster file*. A join token comes from a running node, so machines that are set up far from their
// site cannot use one. `regent prepare` writes this file instead, and all machines of the site start from it
// (founding.h). Whoever has the file can join the cluster, so it is a secret. All functions but ReadClusterFile are pure.
//
//   regent cluster 1
//   # a comment
//   name = shop-17
//   nodes = 10.0.0.1, 10.0.0.2, [fd00::3]:2390      the *listed* machines; the port is 2380 by default
//   voters = 3                                      any number of the cluster-wide settings of `regent set`
//   secret = 00010203-…-0c0d0e0f-ID
//
// The secret has four groups of eight hexadecimal digits. The fifth group is the file's ID, the first four bytes of the
// file hash, which reveals typing errors. The secret is written last, so a truncated file is refused. The parser also
// accepts the variations of server/base/config/saved_text.h and cluster_file_lines.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "server/transport/peer/join_token.h"

namespace regent::server {

struct ClusterFile {
  std::string name;
  std::vector<JoinTarget> nodes;              // without tokens; at least one
  std::vector<api::SettingRequest> settings;  // with the names of `regent set`, and valid values
  std::string secret;                         // 16 bytes, which the cluster accepts like the secret of a join token

  // The *file hash*, by which the cluster knows the file: the SHA-256 of the secret.
  std::string Hash() const;
  bool operator==(const ClusterFile&) const = default;
};

// Sets the name, the nodes or a setting, as a line of the file does. InvalidArgument says what to change.
absl::Status SetInClusterFile(const std::string& name, const std::string& value, ClusterFile& file);

std::string FormatClusterFile(const ClusterFile& file);
// Errors: InvalidArgument, with the line and what to change. They never contain the secret.
absl::StatusOr<ClusterFile> ParseClusterFile(std::string_view text);

// The cluster file in a value of --join (server/base/config/join_address.h). nullopt: the value is empty, or has a token.
absl::StatusOr<std::optional<ClusterFile>> ReadClusterFile(const std::string& join);
// The same for `address`, the result of ReadJoinAddress(join).
absl::StatusOr<std::optional<ClusterFile>> ClusterFileIn(const std::string& address, const std::string& join);

// The ID of the cluster that the member `founder_id` creates from this file. After a crash, the IDs thus show whether the
// file in --join is the one from which this member has created its cluster.
uint64_t FoundedClusterId(const ClusterFile& file, uint64_t founder_id);
// What the first member stores in its new cluster, in this order. The last setting lets the other machines join.
std::vector<api::SettingRequest> FirstSettings(const ClusterFile& file);

// The address of a listed machine as the file has it, without the default port.
std::string NodeText(const JoinTarget& node);

}  // namespace regent::server
