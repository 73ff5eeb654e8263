// Derives the IDs of a new cluster and its members in the same way as etcd. A member that starts with the same flags
// has the same IDs with either server.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"

namespace regent::server {

struct BootstrapMember {
  std::string name;
  std::vector<std::string> peer_urls;  // not normalised
};

// Returns the URLs in sorted order. Two members are the same if their sorted URLs are equal.
std::vector<std::string> Sorted(std::vector<std::string> urls);

// Parses "name=url,name=url,…". A name that appears several times has several URLs. Error messages are etcd's.
absl::StatusOr<std::vector<BootstrapMember>> ParseInitialCluster(std::string_view text);

// Returns the first eight bytes, big-endian, of the SHA-1 hash of the sorted peer URLs followed by the cluster token.
uint64_t DeriveMemberId(std::vector<std::string> peer_urls, std::string_view cluster_token);

// Returns the first eight bytes, big-endian, of the SHA-1 hash of the sorted member IDs (eight bytes each, big-endian).
uint64_t DeriveClusterId(std::vector<uint64_t> member_ids);

// The first members of a new cluster, sorted by ID, so that every member starts with the same list.
std::vector<api::Member> DeriveMembers(const std::vector<BootstrapMember>& named, std::string_view cluster_token);
// The ID of the cluster that begins with these members.
uint64_t DeriveClusterId(const std::vector<api::Member>& members);

// A member as stored in the cluster's data.
struct StoredMember {
  uint64_t id = 0;
  std::vector<std::string> peer_urls;
};

// Returns whether a cluster that began with the members `named` (--initial-cluster) can have become the cluster
// `stored` by membership changes. `removed` holds the IDs of removed members. Two things contradict it:
//  * A named member is unknown to the cluster. Removed members explain some of these: their URLs are no longer known,
//    so each removed ID that no named member has accounts for one unknown member.
//  * An initial member of the cluster, recognised by an ID that derives from its URLs, is not named.
bool CanHaveBecome(const std::vector<BootstrapMember>& named, std::string_view cluster_token,
                   const std::vector<StoredMember>& stored, const std::set<uint64_t>& removed);

}  // namespace regent::server
