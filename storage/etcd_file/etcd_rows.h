// The rows of etcd's database file. Numbers are big-endian.
//
//   bucket            key -> value
//   alarm             AlarmMember -> empty
//   auth              authRevision -> 8 bytes; authEnabled -> 01 or 00
//   authRoles         name -> authpb.Role
//   authUsers         name -> authpb.User
//   cluster           clusterVersion -> "3.7.0"; downgrade -> JSON
//   key               revision:8 '_' sub:8 ['t'] -> mvccpb.KeyValue; with 't' a tombstone, with the key alone
//   lease             id:8 -> Lease {1: id, 2: ttl}
//   members           id in hex -> {"id":1,"peerURLs":["http://..."],"name":"..."}
//   members_removed   id in hex -> "removed"
//   meta              consistent_index, term -> 8 bytes; confState -> {"voters":[1]}; storageVersion -> "3.7.0";
//                     scheduledCompactRev, finishedCompactRev -> the key of a row at the compacted revision
//
// Example: the tombstone of key "a" at revision 5, sub 1:
//   00 00 00 00 00 00 00 05 5F 00 00 00 00 00 00 00 01 74 -> 0A 01 61.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "raft/types.h"
#include "storage/engine/keys.h"

namespace regent::storage {

// The position of a bucket's name in kEtcdBuckets, which is in ascending order.
enum class EtcdBucket : uint8_t {
  kAlarm,
  kAuth,
  kAuthRoles,
  kAuthUsers,
  kCluster,
  kKey,
  kLease,
  kMembers,
  kMembersRemoved,
  kMeta
};
inline constexpr std::array<std::string_view, 10> kEtcdBuckets = {
    "alarm", "auth", "authRoles", "authUsers", "cluster", "key", "lease", "members", "members_removed", "meta"};
constexpr std::string_view NameOf(EtcdBucket bucket) { return kEtcdBuckets[static_cast<size_t>(bucket)]; }

enum class VersionKind : uint8_t { kValue, kTombstone };

struct EtcdRevision {
  Position position;
  VersionKind kind = VersionKind::kValue;
};
std::string EncodeEtcdRevision(const EtcdRevision& revision);
std::optional<EtcdRevision> ParseEtcdRevision(std::string_view key);  // nullopt: malformed

std::string EncodeEtcdNumber(uint64_t number);
std::string EncodeEtcdLease(int64_t id, int64_t ttl);
std::string EncodeEtcdAlarm(const api::AlarmMember& alarm);
std::string EncodeEtcdMember(const api::Member& member);
std::string EncodeEtcdConfiguration(const raft::Configuration& configuration);

}  // namespace regent::storage
