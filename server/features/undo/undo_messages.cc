#include "server/features/undo/undo_messages.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "api/contract/status_macros.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr std::array<std::string_view, 4> kStateNames = {"running", "done", "failed", "unknown"};

absl::Status CheckScope(const UndoScope& scope) {
  if (scope.is_namespace && !IsNamespaceName(scope.name)) {
    return absl::InvalidArgumentError("--namespace " + QuoteKey(scope.name) +
                                      ": a name has 1 to 63 lower-case letters, digits and inner dashes");
  }
  if (scope.name.empty() || scope.name.size() > kUndoPrefixBytesMax) {
    return absl::InvalidArgumentError("--prefix must have 1 to " + std::to_string(kUndoPrefixBytesMax) + " bytes");
  }
  return absl::OkStatus();
}

std::string SpanText(const UndoSpan& span) {
  return std::to_string(span.first) + "-" + (span.last == INT64_MAX ? "" : std::to_string(span.last));
}

std::optional<UndoSpan> ParseSpan(const std::string& text) {
  const size_t dash = text.find('-');
  UndoSpan span;
  if (dash == std::string::npos || !absl::SimpleAtoi(text.substr(0, dash), &span.first) || span.first < 1)
    return std::nullopt;
  if (dash + 1 < text.size() && !absl::SimpleAtoi(text.substr(dash + 1), &span.last)) return std::nullopt;
  return span;
}

}  // namespace

std::string_view UndoScope::Prefix() const { return is_namespace ? kRegistryPrefix : std::string_view(name); }

bool UndoScope::Contains(std::string_view key) const {
  return is_namespace ? IsInNamespace(key, name) : key.starts_with(name);
}

std::string UndoScope::Text() const { return (is_namespace ? "the namespace " : "the prefix ") + QuoteKey(name); }

absl::StatusOr<UndoOrder> ParseUndoOrder(const UndoFields& fields) {
  UndoOrder order;
  int scopes = 0;
  int targets = 0;
  for (const auto& [name, value] : fields) {
    if (name == "namespace" || name == "prefix") {
      order.scope = {.is_namespace = name == "namespace", .name = value};
      ++scopes;
    } else if (name == "revision" || name == "time") {
      int64_t number = 0;
      if (!absl::SimpleAtoi(value, &number) || number < 1) {
        return absl::InvalidArgumentError("--" + name + " " + QuoteKey(value) + ": expected a number of at least 1");
      }
      (name == "time" ? order.time : order.revision) = number;
      ++targets;
    } else if (name == "take-back" || name == "resumed") {
      const std::optional<UndoSpan> span = ParseSpan(value);
      if (!span.has_value()) {
        return absl::InvalidArgumentError("--" + name + " " + QuoteKey(value) +
                                          ": expected the revisions that the undo has printed, such as 120-135");
      }
      (name == "resumed" ? order.resumed : order.taken_back) = *span;
    }
    order.writes |= name == "yes";
    order.is_forced |= name == "force";
    order.skips_restart_check |= name == "skip-restart-check";
  }
  if (scopes != 1) return absl::InvalidArgumentError("name either one --namespace or one --prefix");
  if (targets > 1) return absl::InvalidArgumentError("name at most one --time or --revision");
  if (order.takes_back() && targets == 0)
    return absl::InvalidArgumentError("--take-back needs the --revision of the undo");
  REGENT_RETURN_IF_ERROR(CheckScope(order.scope));
  return order;
}

UndoFields FieldsOfOrder(const UndoOrder& order) {
  UndoFields fields;
  fields.emplace_back(order.scope.is_namespace ? "namespace" : "prefix", order.scope.name);
  if (order.revision.has_value()) fields.emplace_back("revision", std::to_string(*order.revision));
  if (order.time.has_value()) fields.emplace_back("time", std::to_string(*order.time));
  if (order.is_forced) fields.emplace_back("force", "");
  if (order.skips_restart_check) fields.emplace_back("skip-restart-check", "");
  if (order.takes_back()) fields.emplace_back("take-back", SpanText(order.taken_back));
  if (order.resumed.first != 0) fields.emplace_back("resumed", SpanText(order.resumed));
  if (order.writes) fields.emplace_back("yes", "");
  return fields;
}

std::string EncodeUndoReport(const UndoReport& report) {
  return std::string(kStateNames[static_cast<size_t>(report.state)]) + "\n" + std::to_string(report.revision) +
         (report.span.first == 0 ? "" : " " + SpanText(report.span)) + "\n" + Printable(report.note) + "\n" +
         report.output;
}

std::optional<UndoReport> DecodeUndoReport(std::string_view text) {
  std::array<std::string, 3> lines;
  for (std::string& line : lines) {
    const size_t end = text.find('\n');
    if (end == std::string_view::npos) return std::nullopt;
    line = text.substr(0, end);
    text.remove_prefix(end + 1);
  }
  const auto* const state = std::ranges::find(kStateNames, std::string_view(lines[0]));
  int64_t revision = 0;
  const size_t blank = lines[1].find(' ');
  const std::optional<UndoSpan> span = blank == std::string::npos ? UndoSpan() : ParseSpan(lines[1].substr(blank + 1));
  if (state == kStateNames.end() || !absl::SimpleAtoi(lines[1].substr(0, blank), &revision) || !span.has_value())
    return std::nullopt;
  return UndoReport{static_cast<UndoReport::State>(state - kStateNames.begin()), revision, Printable(lines[2]),
                    std::string(text), *span};
}

}  // namespace regent::server
