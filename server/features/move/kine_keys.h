// A live move (an online migration) can copy its data from kine or k8s-dqlite, which imitate etcd on top of an SQL
// database. Both serve only the calls of kube-apiserver, and differ from etcd: each revision changes one key, some
// revisions are missing, keys have no version, and the ID of a lease is its TTL. These pure functions decide which keys
// Regent copies, and compare the copy with kine in spite of the differences.
//
// Regent copies the *data*: the keys that begin with "/", except kine's own health key. Regent also copies
// kCompactionKey, the key through which Kubernetes' API servers take turns at compacting. They would crash if that key
// disappeared.
//
// `rest` means the encoded fields of a KeyValue other than the key (api/contract/wire.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::server {

inline constexpr char kKineKeys[] = "/", kKineKeysEnd[] = "0";  // the range of the keys below "/"
inline constexpr char kKineHealthKey[] = "/registry/health";    // always exists in kine
inline constexpr char kCompactionKey[] = "compact_rev_key";
// The end of the range that Regent watches on kine. The range includes keys that are not copied, because their changes
// also raise kine's revision, and the copy must reach that revision.
inline constexpr char kKineWatchEnd[] = "\x7f";

bool IsDataOfKine(std::string_view key);  // false for kCompactionKey
// Converts a change in kine to the form that the store keeps, with the version 1 for a new key and 2 for a changed key.
// nullopt: the key is not copied.
std::optional<storage::SourceChange> CopyOfKineChange(storage::SourceChange change);

// A hash of one key and its fields, except for the version. The hash of a set of keys is the sum of their digests.
uint64_t DigestOfKineKey(std::string_view key, std::string_view rest);
// Whether the range covers only keys that Regent copies, so that the copy's answer can be compared with kine's.
bool IsRangeOfKineData(const api::RangeRequest& range);
// A hash of the answer to a range, which is equal for kine and for a correct copy.
uint64_t DigestOfKineRange(const api::RangeRequest& range, const api::RangeResult& result);

// FailedPrecondition if the write puts a key that is not copied, and would therefore be lost at the switch to Regent.
absl::Status CheckWriteToKine(const api::WriteRequest& write);
// The revision at which a write has changed a key in kine; 0 if it has changed no key.
int64_t RevisionOfKineWrite(const api::WriteResult& result);

}  // namespace regent::server
