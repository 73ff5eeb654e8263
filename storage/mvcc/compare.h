// Evaluates the compares of a transaction.
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/wire.h"
#include "storage/mvcc/versions.h"

namespace regent::storage {

// Whether the compare holds for a key-value. nullopt stands for a missing key: its numbers count as 0, and a compare of
// its value never holds.
bool Holds(const api::Compare& compare, const std::optional<api::KeyValueRest>& kv);

// Whether the compare holds for its key, or for every live key of its range. A range without live keys counts as a
// missing key.
absl::StatusOr<bool> HoldsAt(const api::Compare& compare, const RowSource& rows, Position through);

}  // namespace regent::storage
