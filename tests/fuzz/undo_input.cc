// Takes arbitrary bytes as a key, an object of each kind that undo decodes, an order and a report of an undo job.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_split.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/runtime/printable.h"
#include "server/features/undo/undo_messages.h"
#include "server/features/undo/undo_plan.h"

namespace regent::server {
namespace {

struct NoPresentKeys final : PresentKeys {
  absl::StatusOr<std::optional<UndoKey>> Find(std::string_view /*key*/) override { return std::nullopt; }
  absl::Status Visit(const std::string& /*prefix*/, absl::FunctionRef<bool(const UndoKey&)> /*visit*/) override {
    return absl::OkStatus();
  }
};

void PlanAsEachKind(std::string_view value) {
  NoPresentKeys present;
  UndoRules rules(present, value.size() % 2 == 0);
  std::vector<UndoKey> kept;
  for (const char* path :
       {"services/specs/a/b", "persistentvolumes/b", "persistentvolumeclaims/a/b", "configmaps/a/b", "jobs/a/b",
        "namespaces/a", "apiextensions.k8s.io/customresourcedefinitions/b.c.d", "c.d/b/a/b"}) {
    const UndoKey key{std::string(kRegistryPrefix) + path, std::string(value)};
    if (rules.Evaluate(key).value().fate == UndoFate::kCreate) kept.push_back(key);
  }
  rules.Finish(value.size() % 3 == 0 ? 0 : 1 << 20);
  UndoPlan plan({.name = "/"});
  for (const UndoKey& key : kept) plan.Add(key.key, rules.Conclude(key).value());
  if (plan.Text().find('\x1b') != std::string::npos) std::abort();
}

// `query` is "name=value&name=value", without escapes.
void ReadAsOrder(const std::string& query) {
  UndoFields fields;
  for (const absl::string_view field : absl::StrSplit(query, '&'))
    fields.push_back(absl::StrSplit(field, absl::MaxSplits('=', 1)));
  const absl::StatusOr<UndoOrder> order = ParseUndoOrder(fields);
  if (!order.ok()) {
    if (const std::string error(order.status().message()); Printable(error) != error) std::abort();
    return;
  }
  const absl::StatusOr<UndoOrder> sent = ParseUndoOrder(FieldsOfOrder(*order));
  if (!sent.ok() || FieldsOfOrder(*sent) != FieldsOfOrder(*order)) std::abort();
}

}  // namespace
}  // namespace regent::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace server = regent::server;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const std::string quoted = server::QuoteKey(input); server::Printable(quoted) != quoted) std::abort();
  if (server::IsInNamespace(input, "a") && (server::IsInNamespace(input, "b") || server::IsInNamespace(input, "ab"))) {
    std::abort();
  }
  server::PlanAsEachKind(input);
  server::ReadAsOrder(std::string(input));
  const bool is_read = server::PhaseOfNamespace(input) != server::NamespacePhase::kUnreadable;
  if (is_read && input.starts_with("k8s:")) std::abort();
  const std::optional<server::UndoReport> report = server::DecodeUndoReport(input);
  if (report.has_value() && server::DecodeUndoReport(server::EncodeUndoReport(*report)) != report) std::abort();
  return 0;
}
