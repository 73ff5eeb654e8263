#include "api/contract/request_messages.h"

namespace regent::api {
namespace {

namespace pb = etcdserverpb;

void FillCompare(const Compare& compare, pb::Compare* message) {
  message->set_result(static_cast<pb::Compare::CompareResult>(compare.result));
  message->set_target(static_cast<pb::Compare::CompareTarget>(compare.target));
  message->set_key(compare.key);
  message->set_range_end(compare.range_end);
  switch (compare.target) {
    case Compare::Target::kVersion:
      return message->set_version(compare.number);
    case Compare::Target::kCreate:
      return message->set_create_revision(compare.number);
    case Compare::Target::kMod:
      return message->set_mod_revision(compare.number);
    case Compare::Target::kValue:
      return message->set_value(compare.value);
    case Compare::Target::kLease:
      return message->set_lease(compare.number);
  }
}

struct FillOperation {
  pb::RequestOp* message;
  void operator()(const RangeRequest& range) const { Fill(range, message->mutable_request_range()); }
  void operator()(const PutRequest& put) const { Fill(put, message->mutable_request_put()); }
  void operator()(const DeleteRangeRequest& range) const { Fill(range, message->mutable_request_delete_range()); }
  void operator()(const std::shared_ptr<const TxnRequest>& txn) const { Fill(*txn, message->mutable_request_txn()); }
};

}  // namespace

void Fill(const PutRequest& put, pb::PutRequest* message) {
  message->set_key(put.key);
  message->set_value(put.value);
  message->set_lease(put.lease.value);
  message->set_prev_kv(put.prev_kv);
  message->set_ignore_value(put.ignore_value);
  message->set_ignore_lease(put.ignore_lease);
}

void Fill(const DeleteRangeRequest& range, pb::DeleteRangeRequest* message) {
  message->set_key(range.key);
  message->set_range_end(range.range_end);
  message->set_prev_kv(range.prev_kv);
}

void Fill(const RangeRequest& range, pb::RangeRequest* message) {
  message->set_key(range.key);
  message->set_range_end(range.range_end);
  message->set_limit(range.limit);
  message->set_revision(range.revision.value);
  message->set_sort_order(static_cast<pb::RangeRequest::SortOrder>(range.sort_order));
  message->set_sort_target(static_cast<pb::RangeRequest::SortTarget>(range.sort_target));
  message->set_serializable(range.serializable);
  message->set_keys_only(range.keys_only);
  message->set_count_only(range.count_only);
  message->set_min_mod_revision(range.min_mod_revision.value);
  message->set_max_mod_revision(range.max_mod_revision.value);
  message->set_min_create_revision(range.min_create_revision.value);
  message->set_max_create_revision(range.max_create_revision.value);
}

void Fill(const TxnRequest& txn, pb::TxnRequest* message) {
  for (const Compare& compare : txn.compare) FillCompare(compare, message->add_compare());
  for (const RequestOp& operation : txn.success) std::visit(FillOperation{message->add_success()}, operation);
  for (const RequestOp& operation : txn.failure) std::visit(FillOperation{message->add_failure()}, operation);
}

}  // namespace regent::api
