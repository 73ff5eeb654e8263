#include "server/core/replica/named_writes.h"

#include <algorithm>
#include <variant>

#include "api/contract/errors.h"

namespace regent::server {
namespace {

struct HeldBytes {
  static constexpr size_t kOwnBytes = 256;

  size_t operator()(const api::PutResult& put) const { return kOwnBytes + (put.prev_kv ? put.prev_kv->size() : 0); }
  size_t operator()(const api::RangeResult& range) const { return kOwnBytes + range.kvs.size_bytes(); }
  size_t operator()(const api::DeleteRangeResult& erase) const { return kOwnBytes + erase.prev_kvs.size_bytes(); }
  size_t operator()(const std::shared_ptr<const api::TxnResult>& nested) const { return (*this)(*nested); }
  size_t operator()(const api::TxnResult& txn) const {
    size_t bytes = kOwnBytes;
    for (const api::ResponseOp& response : txn.responses) bytes += std::visit(*this, response);
    return bytes;
  }
  template <typename Small>
  size_t operator()(const Small&) const {
    return kOwnBytes;
  }
};

}  // namespace

// Of all errors, only these two follow an effect.
void NamedWrites::Add(const storage::Answer& answer) {
  const absl::Status& status = answer.result.status();
  if (!status.ok() && status != api::ErrNoSpace() && status != api::ErrResponseDropped()) return;
  const size_t bytes = status.ok() ? std::visit(HeldBytes(), *answer.result) : HeldBytes::kOwnBytes;
  const bool fits = bytes <= bytes_max_ / 2;
  results_[answer.name] = fits ? answer.result : api::ErrResponseDropped();
  order_.push_back({answer.name, answer.index, fits ? bytes : HeldBytes::kOwnBytes});
  for (bytes_ += order_.back().bytes; bytes_ > bytes_max_; order_.pop_front()) {
    results_.erase(order_.front().id);
    bytes_ -= order_.front().bytes;
    complete_after_ = std::max(complete_after_, order_.front().index);
  }
}

absl::StatusOr<api::WriteResult> NamedWrites::Find(const api::WriteName& name) const {
  const auto found = results_.find(name.id);
  if (found != results_.end()) return found->second;
  return name.born >= complete_after_
             ? api::ErrWriteNotRun()
             : absl::NotFoundError("regent: this member cannot tell what has become of the write");
}

}  // namespace regent::server
