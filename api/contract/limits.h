// Defaults and limits that clients can observe. For values that an operator can configure, the options table takes only
// its default from here.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace regent::api {

// --max-request-bytes: requests whose log entry would be larger are refused (ErrRequestTooLarge).
inline constexpr size_t kMaxRequestBytesDefault = 1536 * 1024;
// Upper limit of that flag. An entry is sent to the others in one piece, which must take less than an election timeout.
inline constexpr size_t kMaxRequestBytesMax = 128 << 20;

// The RPC engine refuses a message unread if it exceeds --max-request-bytes by more than this. Watch responses are
// fragmented at the same size.
inline constexpr size_t kRpcOverheadBytes = 512 * 1024;

// --response-memory-bytes: for all responses and watch events that clients have not read yet.
inline constexpr size_t kResponseMemoryBytesDefault = 128 << 20;
inline constexpr size_t kResponseMemoryBytesMin = 16 << 20;
// Responses up to this size never wait for that memory, and are never refused.
inline constexpr size_t kSmallResponseBytes = 32 << 10;

// --max-txn-ops: the maximum number of compares, and of operations in each branch, of a transaction.
inline constexpr size_t kMaxTxnOpsDefault = 128;

// Maximum nesting depth of transactions, to bound the decoder's recursion. etcd has no such limit. Each level uses up
// at least one of the --max-txn-ops operations, so with their default a transaction never gets near this depth.
inline constexpr int kTxnDepthMax = 1000;

// The ranges of a transaction may cover this many keys, plus twice the keys of the store (ErrTooMuchWork). Each range counts
// kTxnRangeWork keys more than it has. All members must agree on both numbers: see storage/mvcc/txn_work.h.
inline constexpr int64_t kTxnWorkBase = 1'000'000;
inline constexpr int64_t kTxnRangeWork = 50;

// In seconds. Requests for a longer TTL are refused (ErrLeaseTtlTooLarge).
inline constexpr int64_t kLeaseTtlSecondsMax = 9'000'000'000;

// The server gives up on a request after this time plus two election timeouts, or earlier at the client's deadline.
inline constexpr std::chrono::milliseconds kRequestTimeoutBase{5000};
constexpr std::chrono::nanoseconds RequestTimeout(std::chrono::nanoseconds election_timeout) {
  return kRequestTimeoutBase + 2 * election_timeout;
}

// --quota-backend-bytes.
inline constexpr int64_t kQuotaBytesDefault = 2LL * 1024 * 1024 * 1024;
inline constexpr int64_t kQuotaBytesAdvised = 8LL * 1024 * 1024 * 1024;  // the server warns about larger quotas

// The versions that the server reports. Clients enable features by them.
inline constexpr char kServerVersion[] = "3.7.5";
inline constexpr char kClusterVersion[] = "3.7.0";
inline constexpr char kStorageVersion[] = "3.7.0";
// During a downgrade, it is reported as the version of the cluster and of the storage, and snapshots carry it. The
// replicated setting kDowngradeSetting then has this value.
inline constexpr char kDowngradeVersion[] = "3.6.0";
inline constexpr char kDowngradeSetting[] = "downgrade";
// Its value has credentials (storage/cluster/witness_record.h).
inline constexpr char kWitnessSetting[] = "witness";
// The values of the settings whose names begin like this are secret, too (storage/cluster/cluster_settings.h).
inline constexpr char kSecretSettings[] = "secret/";
// With its value, a machine could pose as a member towards machines that have the cluster file.
inline constexpr char kClusterFileSetting[] = "text/cluster-file";

// The names of users and roles are keys in etcd's database file, which has this limit.
inline constexpr size_t kAuthNameBytesMax = 32768;
// bcrypt reads no further.
inline constexpr size_t kPasswordBytesMax = 72;

// "3.7": the form of the cluster version in metrics and in responses about downgrades.
constexpr std::string_view ShortClusterVersion() {
  constexpr std::string_view kFull = kClusterVersion;
  return kFull.substr(0, kFull.rfind('.'));
}

}  // namespace regent::api
