// During a live move (an online migration), Regent is a client of the old etcd or kine, the *source*. This file has the
// client's side of etcd's gRPC API: it encodes the requests and decodes the responses. Each function ...OnSource only
// builds a SourceRequest, which SourceLink::Ask or MoveJob::Ask then sends.
//
// All functions are pure. Decoding fails with DataLoss if a response is malformed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/service/decode.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::server {

// The gRPC paths of the two methods that are used as streams.
inline constexpr char kSourceWatch[] = "/etcdserverpb.Watch/Watch";
inline constexpr char kSourceSnapshot[] = "/etcdserverpb.Maintenance/Snapshot";

// One unary call: the gRPC path, the encoded request, and the function that decodes the response.
template <typename Result>
struct SourceRequest {
  const char* path = nullptr;
  std::string message;
  absl::StatusOr<Result> (*decode)(std::string_view response) = nullptr;
};

// The answer to Maintenance.Status.
struct SourceStatus {
  uint64_t cluster_id = 0, member_id = 0;
  std::string version;
  int64_t used_bytes = 0, file_bytes = 0;  // the part of the database that is in use, and the size of its file
  int64_t quota_bytes = 0;                 // 0 before etcd 3.6; negative: there is no quota
};

// The answer to LeaseTimeToLive, without the keys.
struct SourceLease {
  uint64_t term = 0;                 // the Raft term of the member that answers
  int64_t ttl = 0, granted_ttl = 0;  // the remaining and the granted seconds; `ttl` is negative if the lease is gone
};

SourceRequest<api::RangeResult> RangeOnSource(const api::RangeRequest& range);
// The cheapest linearizable read: that of a key which is not expected to exist. `revision` 0 means the newest.
SourceRequest<api::RangeResult> NoKeyOnSource(int64_t revision = 0);
SourceRequest<api::TxnResult> TxnOnSource(const api::TxnRequest& txn);
// Whether the write is one that goes to the source: a put, delete, transaction, compaction, grant or revocation.
bool IsWriteOfSource(const api::WriteRequest& write);
SourceRequest<api::WriteResult> WriteOnSource(const api::WriteRequest& write);  // REQUIRES: IsWriteOfSource
SourceRequest<api::LeaseKeepAliveResult> RenewalOnSource(api::LeaseId id);
SourceRequest<api::LeaseTimeToLiveResult> TimeToLiveOnSource(api::LeaseId id, bool keys);
SourceRequest<SourceLease> LeaseOnSource(api::LeaseId id);
SourceRequest<api::LeaseLeasesResult> LeasesOnSource();
SourceRequest<std::vector<api::Member>> MembersOnSource();
SourceRequest<api::AlarmResult> AlarmOnSource(const api::AlarmRequest& alarm);
SourceRequest<SourceStatus> StatusOnSource();
SourceRequest<api::HashKvResult> HashOnSource();  // HashKV at the source's newest revision
SourceRequest<std::string> LoginOnSource(const std::string& user, const std::string& password);  // returns the token
// A number that changes with the users and roles, comparable with storage::UsersVersion. etcd 3.4 lacks the method.
SourceRequest<uint64_t> UsersVersionOnSource();
// Whether the source has any users, or any roles. Both requests need root's rights.
SourceRequest<bool> HasUsersOnSource();
SourceRequest<bool> HasRolesOnSource();

// The cluster ID in the header of any encoded response; 0 if the response has no header.
uint64_t ClusterIdIn(std::string_view response);
// Converts each key in the result of a range into a put at the key's mod revision. The sub-revision, which orders the
// changes within one revision, is 0.
std::vector<storage::SourceChange> KeysIn(const api::KeyValueList& list);

std::string EncodeWatchRequest(const api::WatchRequest& request);
// In the result, `fragment` says that the next response continues this one.
absl::StatusOr<api::WatchMessage> DecodeWatchResponse(std::string_view response);
// Decodes one element of WatchMessage::events. The sub-revision of the result is 0.
absl::StatusOr<storage::SourceChange> DecodeWatchEvent(std::string_view event);
absl::StatusOr<api::SnapshotPiece> DecodeSnapshotResponse(std::string_view response);

}  // namespace regent::server
