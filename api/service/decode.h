// Decodes requests by hand, copying every byte once. The result is the same as with the protobuf library: unknown
// fields are skipped, the last value of a repeated scalar wins, a repeated message is merged into the first, and the
// last member of a oneof wins.
//
// Enum values that do not exist become kUnknownEnum if validation has an error for them.
//
// Errors: ErrMalformedRequest; ErrMalformedText if a string is not UTF-8; ErrTooManyOps if a transaction's lists are
// too long or it is nested too deeply, so that the memory used stays a small multiple of the input.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "api/service/backend.h"

namespace regent::api {

inline constexpr uint8_t kUnknownEnum = 255;

struct LeaseKeepAliveRequest {
  LeaseId id;
};

struct LeaseTimeToLiveRequest {
  LeaseId id;
  bool keys = false;
};

struct MemberListRequest {
  bool linearizable = false;
};

struct HashKvRequest {
  int64_t revision = 0;
};

struct MoveLeaderRequest {
  uint64_t target_id = 0;
};

struct HealthCheckRequest {
  std::string service;
};

enum class DowngradeAction : uint8_t { kValidate = 0, kEnable = 1, kCancel = 2 };

struct DowngradeRequest {
  DowngradeAction action = DowngradeAction::kValidate;
  std::string version;
};

// LockRequest, CampaignRequest, UnlockRequest (with the key as the name) and LeaderRequest.
struct NamedRequest {
  std::string name;
  LeaseId lease;
  std::string value;
};

// ProclaimRequest and ResignRequest.
struct LeadersRequest {
  bool has_leader = false;
  std::string key;
  Revision created;
  LeaseId lease;
  std::string value;
};

// For messages without fields: Status, Defragment, Hash, LeaseLeases, health.List and others.
struct EmptyRequest {};

struct WatchCancel {
  int64_t watch_id = 0;
};
struct WatchProgress {};
// monostate: the message contains no request, or one that this server does not know. It is ignored.
using WatchRequest = std::variant<std::monostate, WatchCreate, WatchCancel, WatchProgress>;

absl::Status Decode(std::string_view bytes, RangeRequest& out);
absl::Status Decode(std::string_view bytes, PutRequest& out);
absl::Status Decode(std::string_view bytes, DeleteRangeRequest& out);
absl::Status Decode(std::string_view bytes, size_t ops_max, TxnRequest& out);
absl::Status Decode(std::string_view bytes, CompactionRequest& out);
absl::Status Decode(std::string_view bytes, LeaseGrantRequest& out);
absl::Status Decode(std::string_view bytes, LeaseRevokeRequest& out);
absl::Status Decode(std::string_view bytes, LeaseKeepAliveRequest& out);
absl::Status Decode(std::string_view bytes, LeaseTimeToLiveRequest& out);
absl::Status Decode(std::string_view bytes, WatchRequest& out);
absl::Status Decode(std::string_view bytes, AlarmRequest& out);
absl::Status Decode(std::string_view bytes, MemberListRequest& out);
absl::Status Decode(std::string_view bytes, MemberAddRequest& out);
absl::Status Decode(std::string_view bytes, MemberRemoveRequest& out);
absl::Status Decode(std::string_view bytes, MemberUpdateRequest& out);
absl::Status Decode(std::string_view bytes, MemberPromoteRequest& out);
absl::Status Decode(std::string_view bytes, HashKvRequest& out);
absl::Status Decode(std::string_view bytes, MoveLeaderRequest& out);
absl::Status Decode(std::string_view bytes, DowngradeRequest& out);
absl::Status Decode(std::string_view bytes, NamedRequest& out);
absl::Status Decode(std::string_view bytes, LeadersRequest& out);
absl::Status Decode(std::string_view bytes, HealthCheckRequest& out);
absl::Status Decode(std::string_view bytes, EmptyRequest& out);

}  // namespace regent::api
