#include "server/members/event_guard.h"

#include <memory>
#include <variant>

#include "storage/state/quota.h"

namespace regent::server {
namespace {

struct WrittenKeys {
  bool has_event = false;
  bool has_other = false;

  void Add(const api::PutRequest& put) { (put.key.starts_with("/registry/events/") ? has_event : has_other) = true; }
  void Add(const api::TxnRequest& txn) {
    for (const auto* branch : {&txn.success, &txn.failure}) {
      for (const api::RequestOp& operation : *branch) {
        if (const auto* put = std::get_if<api::PutRequest>(&operation)) Add(*put);
        if (std::holds_alternative<api::DeleteRangeRequest>(operation)) has_other = true;
        const auto* nested = std::get_if<std::shared_ptr<const api::TxnRequest>>(&operation);
        if (nested != nullptr && *nested != nullptr) Add(**nested);
      }
    }
  }
};

}  // namespace

bool IsEventGuardOn(const storage::ClusterSettings& settings) {
  return settings.healing.value_or(false) && settings.event_guard.value_or(false);
}

bool IsTooFullForEvents(int64_t logical_bytes, int64_t quota_bytes) {
  return quota_bytes > 0 && storage::kEmptyStoreBytes + logical_bytes >= quota_bytes - quota_bytes / 5;
}

bool WritesOnlyEvents(const api::WriteRequest& request) {
  WrittenKeys keys;
  if (const auto* put = std::get_if<api::PutRequest>(&request)) keys.Add(*put);
  if (const auto* txn = std::get_if<api::TxnRequest>(&request)) keys.Add(*txn);
  return keys.has_event && !keys.has_other;
}

}  // namespace regent::server
