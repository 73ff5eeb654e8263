// Encodes the requests of the load programs, and reads the fields that they need from responses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/contract/wire.h"

namespace regent::bench {

inline constexpr char kRangePath[] = "/etcdserverpb.KV/Range";
inline constexpr char kRangeStreamPath[] = "/etcdserverpb.KV/RangeStream";
inline constexpr char kPutPath[] = "/etcdserverpb.KV/Put";
inline constexpr char kTxnPath[] = "/etcdserverpb.KV/Txn";
inline constexpr char kCompactPath[] = "/etcdserverpb.KV/Compact";
inline constexpr char kWatchPath[] = "/etcdserverpb.Watch/Watch";
inline constexpr char kLeaseGrantPath[] = "/etcdserverpb.Lease/LeaseGrant";
inline constexpr char kLeaseKeepAlivePath[] = "/etcdserverpb.Lease/LeaseKeepAlive";

struct RangeFields {
  std::string key;
  std::string range_end;
  int64_t limit = 0;
  int64_t revision = 0;
  bool serializable = false;
  bool count_only = false;
};
std::string EncodeRange(const RangeFields& range);

std::string EncodePut(std::string_view key, std::string_view value, int64_t lease = 0);

// Kubernetes' transaction: if the key has this revision, it puts `value`, or deletes the key if there is no value. Otherwise it
// reads the key.
std::string EncodeGuardedWrite(const std::string& key, int64_t revision, std::optional<std::string_view> value);

enum class Physical { kNo, kYes };
std::string EncodeCompaction(int64_t revision, Physical physical);

struct WatchFields {
  std::string key;
  std::string range_end;
  int64_t start_revision = 0;
  bool prev_kv = false;
  int64_t watch_id = 0;  // 0: the server picks an ID
};
std::string EncodeWatchCreate(const WatchFields& watch);
std::string EncodeWatchCancel(int64_t watch_id);

// The range_end for all keys with this prefix. The last byte of the prefix must not be 0xff.
std::string PrefixEnd(std::string prefix);

// Returns the first field with this tag, or an empty one.
api::WireField FieldOf(std::string_view message, uint32_t tag);

// The revision in a response's header, which is always field 1.
int64_t HeaderRevision(std::string_view reply);

}  // namespace regent::bench
