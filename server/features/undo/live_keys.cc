#include "server/features/undo/live_keys.h"

#include <algorithm>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "server/base/kubernetes/kubernetes_keys.h"

namespace regent::server {
namespace {

constexpr api::MonotonicTime kRequestTimeoutOfNode = api::MonotonicTime::max();

}  // namespace

absl::Status LiveKeys::CatchUp() {
  const auto status = progress_.Await<absl::Status>([this](auto done) {
    backend_.AwaitState(api::Freshness::kLinearizable, kRequestTimeoutOfNode, std::move(done));
  });
  if (status.ok()) return absl::OkStatus();
  return {status.code(), "cannot read from the cluster: " + std::string(status.message()) + ". See regent status"};
}

absl::StatusOr<std::vector<UndoKey>> LiveKeys::Read(api::RangeRequest request) {
  request.serializable = true;
  REGENT_ASSIGN_OR_RETURN(const api::RangeResult found,
                          progress_.Await<absl::StatusOr<api::RangeResult>>([&](auto done) {
                            backend_.Range(std::move(request), kRequestTimeoutOfNode, std::move(done));
                          }));
  std::string encoded;
  for (const std::string& chunk : found.kvs.chunks()) encoded += chunk;
  std::vector<UndoKey> keys;
  for (api::WireReader reader(encoded); const std::optional<api::WireField> field = reader.Next();) {
    const std::string_view key = api::WireReader(field->bytes).Next().value_or(api::WireField()).bytes;
    REGENT_ASSIGN_OR_RETURN(const api::KeyValueRest kv,
                            api::DecodeKeyValueRest(field->bytes.substr(api::KeyValueSize(key, ""))));
    keys.push_back(
        {std::string(key), std::string(kv.value), kv.create_revision.value, kv.version, kv.lease.value != 0});
  }
  return keys;
}

absl::StatusOr<std::optional<UndoKey>> LiveKeys::Find(std::string_view key) {
  REGENT_ASSIGN_OR_RETURN(std::vector<UndoKey> found, Read({.key = std::string(key)}));
  return found.empty() ? std::nullopt : std::optional(std::move(found.front()));
}

absl::Status LiveKeys::Visit(const std::string& prefix, absl::FunctionRef<bool(const UndoKey&)> visit) {
  constexpr int64_t kPageKeys = 8;  // each may have over a MiB
  for (std::string first = prefix;;) {
    REGENT_ASSIGN_OR_RETURN(const std::vector<UndoKey> page,
                            Read({.key = first, .range_end = api::PrefixEnd(prefix), .limit = kPageKeys}));
    if (!std::ranges::all_of(page, visit) || std::ssize(page) < kPageKeys) return absl::OkStatus();
    first = page.back().key + '\0';
  }
}

absl::StatusOr<bool> LiveKeys::IsTerminating(std::string_view name) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> found, Find(NamespaceKey(name)));
  if (!found.has_value()) return false;
  const NamespacePhase phase = PhaseOfNamespace(found->value);
  if (phase != NamespacePhase::kUnreadable) return phase == NamespacePhase::kTerminating;
  // An interrupted undo may also leave a namespace without the account, but at version 1.
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> account, Find(DefaultAccountKey(name)));
  return found->version > 1 && !account.has_value();
}

absl::StatusOr<int64_t> LiveKeys::Create(std::span<const UndoKey> keys) {
  api::TxnRequest txn;
  for (const UndoKey& one : keys) {
    txn.compare.push_back({.target = api::Compare::Target::kCreate, .key = one.key, .number = 0});
    txn.success.emplace_back(api::PutRequest{.key = one.key, .value = one.value});
  }
  return Propose(txn);
}

absl::Status LiveKeys::Touch(const UndoKey& key, int64_t revision) {
  api::TxnRequest txn;
  txn.compare.push_back({.target = api::Compare::Target::kMod, .key = key.key, .number = revision});
  txn.success.emplace_back(api::PutRequest{.key = key.key, .value = key.value});
  return Propose(txn).status();
}

absl::StatusOr<int64_t> LiveKeys::Delete(const UndoKey& key) {
  api::TxnRequest txn;
  txn.compare.push_back({.target = api::Compare::Target::kCreate, .key = key.key, .number = key.create_revision});
  txn.success.emplace_back(api::DeleteRangeRequest{.key = key.key});
  return Propose(txn);
}

absl::StatusOr<int64_t> LiveKeys::Propose(const api::TxnRequest& txn) {
  const auto propose = [&](auto done) {
    const std::shared_ptr<const api::AuthState> auth = backend_.auth();
    backend_.ProposeAs(auth->enabled ? api::Identity{api::kRootName, auth->revision} : api::Identity{}, txn,
                       kRequestTimeoutOfNode, std::move(done));
  };
  while (true) {
    const auto result = progress_.Await<absl::StatusOr<api::WriteResult>>(propose);
    if (result.ok()) {
      const auto& done = std::get<api::TxnResult>(*result);
      return done.succeeded ? done.revision.value : 0;
    }
    // A change of the users has overtaken the write, which had no effect.
    if (result.status() != api::ErrAuthOldRevision()) return result.status();
  }
}

}  // namespace regent::server
