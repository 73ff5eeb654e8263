// Takes arbitrary bytes as a key, a Namespace object and a report of an undo job.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "server/runtime/printable.h"
#include "server/undo/kubernetes_keys.h"
#include "server/undo/undo_messages.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace server = regent::server;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const std::string quoted = server::QuoteKey(input); server::Printable(quoted) != quoted) std::abort();
  if (server::IsInNamespace(input, "a") && (server::IsInNamespace(input, "b") || server::IsInNamespace(input, "ab"))) {
    std::abort();
  }
  const bool is_read = server::PhaseOfNamespace(input) != server::NamespacePhase::kUnreadable;
  if (is_read && input.starts_with("k8s:")) std::abort();
  const std::optional<server::UndoReport> report = server::DecodeUndoReport(input);
  if (report.has_value() && server::DecodeUndoReport(server::EncodeUndoReport(*report)) != report) std::abort();
  return 0;
}
