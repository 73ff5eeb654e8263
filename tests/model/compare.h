// Compares the store's results with the model's. Each function returns "" if they agree, else a description of the
// first difference.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "storage/mvcc/events.h"
#include "tests/model/model.h"

namespace regent::model {

std::string CompareWrite(const api::WriteRequest& request, const absl::StatusOr<WriteAnswer>& expected,
                         const absl::StatusOr<api::WriteResult>& actual);
std::string CompareRange(const api::RangeRequest& request, const absl::StatusOr<RangeAnswer>& expected,
                         const absl::StatusOr<api::RangeResult>& actual);
std::string CompareReadTxn(const api::TxnRequest& request, const absl::StatusOr<TxnAnswer>& expected,
                           const absl::StatusOr<api::TxnResult>& actual);

enum class Previous : uint8_t { kExact, kIgnored };

// Compares one event. If the store did not look up the previous version, it counts as absent.
std::string CompareEvent(const ModelEvent& expected, const storage::Event& actual, Previous previous);

// Compares all events, in order. At the compacted revision, events that a later one of the same revision superseded may
// be missing.
std::string CompareEvents(const std::vector<ModelEvent>& expected, const std::vector<storage::Event>& actual,
                          int64_t compacted, Previous previous);

// A hash of everything in a result. A replay must produce the same one.
uint64_t Fingerprint(const absl::StatusOr<api::WriteResult>& result);
uint64_t Fingerprint(const storage::Event& event);

}  // namespace regent::model
