// Applies the key-value requests of one entry. Everything that can fail is checked against the state before the entry,
// before the first row is written, so an entry is never applied partially.
//
// Owner: the apply loop. One object serves one entry, between Mvcc::BeginEntry and Mvcc::EndEntry.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {

class KvWriter {
 public:
  // Adds the executed operations to `counts`. The result holds key-values of up to `result_bytes_max`. That limit differs
  // between members, so it never affects what is written.
  KvWriter(Mvcc& mvcc, OperationCounts& counts, size_t result_bytes_max = SIZE_MAX)
      : mvcc_(mvcc), counts_(counts), result_bytes_max_(result_bytes_max) {}

  // The size of the key-values in the result. nullopt: they exceeded the limit, and the result is incomplete.
  std::optional<size_t> result_bytes() const { return result_bytes_; }

  // Errors: ErrLeaseNotFound; ErrKeyNotFound (with ignore_value or ignore_lease).
  absl::StatusOr<api::PutResult> Put(const api::PutRequest& request);
  api::DeleteRangeResult DeleteRange(const api::DeleteRangeRequest& request);

  // Evaluates all compares, including nested ones, on the state before the transaction. Then checks the chosen
  // operations (errors: those of Put; ErrCompacted and ErrFutureRevision for ranges). Then runs them in order; a range
  // sees the writes before it.
  absl::StatusOr<api::TxnResult> Txn(const api::TxnRequest& request);

  // Deletes the lease and every key attached to it. Errors: ErrLeaseNotFound.
  absl::StatusOr<api::LeaseRevokeResult> Revoke(api::LeaseId id);

 private:
  // The branch that each transaction of the tree takes, in the order in which Choose and RunTxn visit them.
  using Path = std::vector<bool>;

  bool Holds(const api::Compare& compare);
  void Choose(const api::TxnRequest& request, Path& path);
  absl::Status Check(const api::PutRequest& request);
  absl::Status Check(const api::RangeRequest& request) const;
  absl::Status Check(const api::TxnRequest& request, const Path& path, size_t& step);
  api::PutResult RunPut(const api::PutRequest& request);
  api::DeleteRangeResult RunDelete(const api::DeleteRangeRequest& request);
  api::TxnResult RunTxn(const api::TxnRequest& request, const Path& path, size_t& step);
  api::ResponseOp Run(const api::RequestOp& operation, const Path& path, size_t& step);
  void DeleteOne(std::string_view key, const Head& head, bool with_previous, api::DeleteRangeResult& result);

  void EndPhase();
  // Counts further bytes of the result. False if they do not fit.
  bool CountResult(size_t bytes);

  Mvcc& mvcc_;
  OperationCounts& counts_;
  OperationCounts phase_;
  const size_t result_bytes_max_;
  std::optional<size_t> result_bytes_ = 0;
};

// Checks the revision of a range inside a transaction. Read-only transactions use it, too.
absl::Status CheckTxnRevision(api::Revision revision, int64_t current, int64_t compacted);

// Whether the size of the rows that a request writes is bounded by the size of the request.
EntrySize SizeOf(const api::WriteRequest& request);

}  // namespace regent::storage
