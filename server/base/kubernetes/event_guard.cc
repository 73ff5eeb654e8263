#include "server/base/kubernetes/event_guard.h"

#include <memory>
#include <string_view>
#include <variant>

#include "server/base/kubernetes/compressed_object.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

// Under other prefixes than the usual ones, only the value and the lease tell an event from another program's key.
bool IsEvent(const api::PutRequest& put) {
  constexpr std::string_view kEvents = "/events/";
  const std::string_view key = put.key;
  if (const std::string_view prefix = UsualKubernetesPrefix(key); !prefix.empty())
    return key.substr(prefix.size() - 1).starts_with(kEvents);
  const size_t name = key.rfind('/');
  const size_t space = name == std::string_view::npos || name == 0 ? std::string_view::npos : key.rfind('/', name - 1);
  if (space == std::string_view::npos || !key.substr(0, space + 1).ends_with(kEvents) || put.lease.value == 0)
    return false;
  return put.value.starts_with(std::string_view("k8s\0", 4)) || put.value.starts_with("k8s:enc:") ||
         IsCompressedObject(put.value) || put.value.starts_with(R"({"kind":"Event","apiVersion":"v1")");
}

struct WrittenKeys {
  bool has_event = false;
  bool has_other = false;

  void Add(const api::PutRequest& put) { (IsEvent(put) ? has_event : has_other) = true; }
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
