// Encodes requests for the source, and decodes its responses. All functions are pure. DataLoss: a response is malformed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/service/decode.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::server {

inline constexpr char kSourceWatch[] = "/etcdserverpb.Watch/Watch";
inline constexpr char kSourceSnapshot[] = "/etcdserverpb.Maintenance/Snapshot";

template <typename Result>
struct SourceRequest {
  const char* path = nullptr;
  std::string message;
  absl::StatusOr<Result> (*decode)(std::string_view response) = nullptr;
};

struct SourceStatus {
  uint64_t cluster_id = 0, member_id = 0;
  std::string version;
  int64_t used_bytes = 0, file_bytes = 0;
  int64_t quota_bytes = 0;  // 0 before etcd 3.6; negative: there is none
};

struct SourceLease {
  uint64_t term = 0;                 // of the member that answers
  int64_t ttl = 0, granted_ttl = 0;  // as in api::LeaseTimeToLiveResult
};

SourceRequest<api::RangeResult> RangeOnSource(const api::RangeRequest& range);
SourceRequest<api::RangeResult> NoKeyOnSource(int64_t revision = 0);  // the cheapest linearizable read
SourceRequest<api::TxnResult> TxnOnSource(const api::TxnRequest& txn);
bool IsWriteOfSource(const api::WriteRequest& write);                           // of keys, leases or history
SourceRequest<api::WriteResult> WriteOnSource(const api::WriteRequest& write);  // REQUIRES: IsWriteOfSource
SourceRequest<api::LeaseKeepAliveResult> RenewalOnSource(api::LeaseId id);
SourceRequest<api::LeaseTimeToLiveResult> TimeToLiveOnSource(api::LeaseId id, bool keys);
SourceRequest<SourceLease> LeaseOnSource(api::LeaseId id);
SourceRequest<api::LeaseLeasesResult> LeasesOnSource();
SourceRequest<std::vector<api::Member>> MembersOnSource();
SourceRequest<api::AlarmResult> AlarmOnSource(const api::AlarmRequest& alarm);
SourceRequest<SourceStatus> StatusOnSource();
SourceRequest<api::HashKvResult> HashOnSource();  // at its newest revision
SourceRequest<std::string> LoginOnSource(const std::string& user, const std::string& password);  // returns the token
SourceRequest<uint64_t> UsersVersionOnSource();  // as storage::UsersVersion; etcd 3.4 lacks it
SourceRequest<bool> HasUsersOnSource();          // needs root's rights
SourceRequest<bool> HasRolesOnSource();          // likewise

uint64_t ClusterIdIn(std::string_view response);                           // 0: it has no header
std::vector<storage::SourceChange> KeysIn(const api::KeyValueList& list);  // each at its last change, with the sub 0

std::string EncodeWatchRequest(const api::WatchRequest& request);
// `fragment` says that the next response continues this one.
absl::StatusOr<api::WatchMessage> DecodeWatchResponse(std::string_view response);
// `event`: of a WatchMessage. The sub is 0.
absl::StatusOr<storage::SourceChange> DecodeWatchEvent(std::string_view event);
absl::StatusOr<api::SnapshotPiece> DecodeSnapshotResponse(std::string_view response);

}  // namespace regent::server
