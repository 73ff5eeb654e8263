// Results as plain structs. Key-values stay encoded, so that a stored version goes from the storage engine to the
// socket without being decoded.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/contract/requests.h"
#include "api/contract/types.h"

namespace regent::api {

// An encoded repeated field of mvccpb.KeyValue messages (RangeResponse.kvs, DeleteRangeResponse.prev_kvs), including
// tags and lengths, ready to be sent. It is kept in chunks of about `kChunkBytes`; their concatenation is the field.
class KeyValueList {
 public:
  static constexpr size_t kChunkBytes = 256 * 1024;

  explicit KeyValueList(int field_number = 2) : field_number_(field_number) {}

  // `rest`: the encoded fields 2 to 6 of the KeyValue, as stored. Add puts the key in front.
  void Add(std::string_view key, std::string_view rest);

  // The number of bytes by which Add would increase size_bytes().
  size_t EncodedSize(std::string_view key, std::string_view rest) const;

  int64_t count() const { return count_; }
  size_t size_bytes() const { return size_bytes_; }
  int field_number() const { return field_number_; }
  const std::vector<std::string>& chunks() const { return chunks_; }
  std::vector<std::string> TakeChunks() && { return std::move(chunks_); }

 private:
  int field_number_;
  int64_t count_ = 0;
  size_t size_bytes_ = 0;
  std::vector<std::string> chunks_;
};

// The part of a large range response that has not been read yet. Its size is already known. It keeps the store's state
// of that moment open, so neither writes nor compactions affect it. Used by one thread at a time.
class RangeRest {
 public:
  virtual ~RangeRest() = default;
  virtual size_t size_bytes() const = 0;           // encoded size of the key-values not yet returned
  virtual size_t count() const = 0;                // number of key-values at the beginning, before the first Next
  virtual size_t held_bytes() const { return 0; }  // about the memory that reading takes, without the returned parts
  // Returns about `bytes_max` bytes, at least one key-value.
  // REQUIRES: size_bytes() > 0.
  virtual KeyValueList Next(size_t bytes_max) = 0;
};

// `revision` is the revision for the response header. For a write it is the revision that the write created, or the
// current one if nothing changed; for a read it is the store's current revision, not the requested one.
struct RangeResult {
  Revision revision;
  KeyValueList kvs{2};
  bool more = false;
  int64_t count = 0;                // live keys in the range at that revision, regardless of limit and filters
  std::shared_ptr<RangeRest> rest;  // the key-values after `kvs`, only if the caller asked for parts; null: none
};

struct PutResult {
  Revision revision;
  std::optional<std::string> prev_kv;  // an encoded mvccpb.KeyValue
};

struct DeleteRangeResult {
  Revision revision;
  int64_t deleted = 0;
  KeyValueList prev_kvs{3};
};

struct TxnResult;
using ResponseOp = std::variant<RangeResult, PutResult, DeleteRangeResult, std::shared_ptr<const TxnResult>>;

struct TxnResult {
  Revision revision;
  bool succeeded = false;
  std::vector<ResponseOp> responses;  // one per executed operation
};

struct CompactionResult {
  Revision revision;
};

struct LeaseGrantResult {
  Revision revision;
  LeaseId id;
  int64_t ttl = 0;  // seconds, as granted
};

struct LeaseRevokeResult {
  Revision revision;
};

struct LeaseExpiryResult {
  Revision revision;
};

struct AlarmMember {
  uint64_t member_id = 0;
  AlarmType alarm = AlarmType::kNone;
  auto operator<=>(const AlarmMember&) const = default;
};

struct AlarmResult {
  Revision revision;
  std::vector<AlarmMember> alarms;  // in ascending order
};

struct HashKvResult {
  Revision revision;  // the store's current revision
  uint32_t hash = 0;
  int64_t compact_revision = -1;  // -1: never compacted
  int64_t hash_revision = 0;
};

struct HashResult {
  Revision revision;
  uint32_t hash = 0;
};

// One slice of a range that is read in several steps, in key order.
struct RangeSlice {
  KeyValueList kvs{2};
  std::string next_key;  // where the next slice begins; empty: this is the last one
};

// The result of every membership change.
struct MembersResult {
  Revision revision;
  std::vector<Member> members;  // all members after the change, ordered by ID
};

struct AuthResult {
  Revision revision;
  uint64_t index = 0;  // of the log entry
};

// An applied login with a simple token.
struct Login {
  uint64_t index = 0;  // of the log entry
  AuthRequest request;
};

// Holds the alternative that belongs to the WriteRequest's alternative.
using WriteResult = std::variant<PutResult, DeleteRangeResult, TxnResult, CompactionResult, LeaseGrantResult,
                                 LeaseRevokeResult, AlarmResult, LeaseExpiryResult, MembersResult, AuthResult>;

}  // namespace regent::api
