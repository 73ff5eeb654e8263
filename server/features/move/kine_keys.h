// What a copy takes from kine or k8s-dqlite, as pure functions. Both serve only the calls of kube-apiserver. Each revision changes
// one key, some revisions are missing, keys have no version, and the ID of a lease is its TTL.
//
// The copy has the keys below "/", except kine's own. It also has the key by which API servers take turns at compacting, because
// they crash if it disappears.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::server {

inline constexpr char kKineKeys[] = "/", kKineKeysEnd[] = "0";
inline constexpr char kKineHealthKey[] = "/registry/health";  // always exists there
inline constexpr char kCompactionKey[] = "compact_rev_key";
// A watch also covers kine's other keys, so that the copy reaches their revisions.
inline constexpr char kKineWatchEnd[] = "\x7f";

bool IsDataOfKine(std::string_view key);  // false for kCompactionKey
// As the store keeps it, with the version 1 for a new key and 2 for a changed one. nullopt: it is not copied.
std::optional<storage::SourceChange> CopyOfKineChange(storage::SourceChange change);

// The sum over a set of keys is their hash. It ignores the version.
uint64_t DigestOfKineKey(std::string_view key, std::string_view rest);
// Whether the copy has all keys of the range.
bool IsRangeOfKineData(const api::RangeRequest& range);
uint64_t DigestOfKineRange(const api::RangeRequest& range, const api::RangeResult& result);

// Refuses a write that the switch would lose.
absl::Status CheckWriteToKine(const api::WriteRequest& write);
// The revision at which kine has changed a key; 0: it has changed none.
int64_t RevisionOfKineWrite(const api::WriteResult& result);

}  // namespace regent::server
