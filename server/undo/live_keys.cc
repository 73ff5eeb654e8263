#include "server/undo/live_keys.h"

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "server/undo/kubernetes_keys.h"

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

absl::StatusOr<api::RangeResult> LiveKeys::Read(api::RangeRequest request) {
  request.serializable = true;
  return progress_.Await<absl::StatusOr<api::RangeResult>>(
      [&](auto done) { backend_.Range(std::move(request), kRequestTimeoutOfNode, std::move(done)); });
}

absl::StatusOr<bool> LiveKeys::Exists(std::string_view key) {
  REGENT_ASSIGN_OR_RETURN(const api::RangeResult found, Read({.key = std::string(key), .count_only = true}));
  return found.count > 0;
}

absl::StatusOr<bool> LiveKeys::IsTerminating(std::string_view name) {
  const std::string key = NamespaceKey(name);
  REGENT_ASSIGN_OR_RETURN(const api::RangeResult found, Read({.key = key}));
  std::string encoded;
  for (const std::string& chunk : found.kvs.chunks()) encoded += chunk;
  const std::optional<api::WireField> field = api::WireReader(encoded).Next();
  if (!field.has_value()) return false;
  REGENT_ASSIGN_OR_RETURN(const api::KeyValueRest kv,
                          api::DecodeKeyValueRest(field->bytes.substr(api::KeyValueSize(key, ""))));
  const NamespacePhase phase = PhaseOfNamespace(kv.value);
  if (phase != NamespacePhase::kUnreadable) return phase == NamespacePhase::kTerminating;
  // An interrupted undo may also leave a namespace without the account, but at version 1.
  REGENT_ASSIGN_OR_RETURN(const bool has_account, Exists(DefaultAccountKey(name)));
  return kv.version > 1 && !has_account;
}

absl::StatusOr<bool> LiveKeys::Create(std::string_view key, std::string_view value) {
  const auto propose = [&](auto done) {
    api::TxnRequest txn;
    txn.compare.push_back({.target = api::Compare::Target::kCreate, .key = std::string(key), .number = 0});
    txn.success.emplace_back(api::PutRequest{.key = std::string(key), .value = std::string(value)});
    const std::shared_ptr<const api::AuthState> auth = backend_.auth();
    backend_.ProposeAs(auth->enabled ? api::Identity{api::kRootName, auth->revision} : api::Identity{}, std::move(txn),
                       kRequestTimeoutOfNode, std::move(done));
  };
  while (true) {
    const auto result = progress_.Await<absl::StatusOr<api::WriteResult>>(propose);
    if (result.ok()) return std::get<api::TxnResult>(*result).succeeded;
    // A change of the users has overtaken the write, which had no effect.
    if (result.status() != api::ErrAuthOldRevision()) return result.status();
  }
}

}  // namespace regent::server
