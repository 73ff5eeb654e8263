#include "server/features/usage/usage_output.h"

#include <algorithm>
#include <array>
#include <format>
#include <vector>

#include "absl/strings/ascii.h"
#include "server/admin/describe.h"
#include "server/base/runtime/printable.h"
#include "server/features/usage/describe_usage.h"
#include "server/features/usage/usage_counter.h"

namespace regent::server {
namespace {

// The name comes last, because it may be long.
std::string TableLine(const std::array<std::string, 4>& cells, const std::string& name) {
  return std::format("{:>10}  {:>10}  {:>10}  {:>10}  {}\n", cells[0], cells[1], cells[2], cells[3], name);
}

std::string AmountsLine(const UsageAmounts& amounts, const std::string& name) {
  return TableLine({CountText(amounts.keys), BytesText(amounts.live_bytes), BytesText(amounts.history_bytes),
                    CountText(amounts.writes)},
                   name);
}

std::string TableOf(const std::string& title, const std::vector<NamedUsage>& rows, const std::string& unnamed = "") {
  if (rows.empty()) return "";
  std::string text = "\n" + TableLine({"KEYS", "LIVE", "HISTORY", "WRITES"}, absl::AsciiStrToUpper(title));
  for (const NamedUsage& row : rows) text += AmountsLine(row.amounts, row.name.empty() ? unnamed : QuoteKey(row.name));
  return text;
}

std::string ListJson(const std::vector<NamedUsage>& rows) {
  std::string elements;
  for (const NamedUsage& row : rows) {
    const std::string name = row.name.substr(0, UsageCounter::kNameBytesMax);
    JsonObject object;
    object.Text("name", Printable(name));
    if (Printable(name) != name) object.Base64("name_base64", name);
    if (name != row.name) object.Flag("shortened", true);
    elements += (elements.empty() ? "" : ",") + AmountsJson(row.amounts, object);
  }
  return "[" + elements + "]";
}

}  // namespace

std::string StoreUsageText(const UsageQuery& query, const StoreUsage& usage, int64_t quota_bytes) {
  std::string text = "The store uses " + FillText(usage.used_bytes, quota_bytes) + " at revision " +
                     std::to_string(usage.revision) + ".\n";
  if (usage.groups.empty())
    return text + (query.prefix.empty() && query.in_namespace.empty() ? "It has no keys.\n" : "No key matches.\n");
  text += usage.compacted == 0
              ? "It was never compacted, so history and writes count from its beginning.\n"
              : "History and writes count from the compaction at revision " + std::to_string(usage.compacted) + ".\n";
  const bool by_resource = query.by == UsageQuery::By::kResource;
  text += TableOf(std::string(GroupingName(query.by)), usage.groups, by_resource ? kOtherKeys : "(no namespace)");
  if (usage.rest != UsageAmounts()) text += AmountsLine(usage.rest, "(the rest; see --groups)");
  text += AmountsLine(usage.total, "(total)");
  text += TableOf("largest keys", usage.largest_keys) + TableOf("most written keys", usage.most_written_keys);
  if (by_resource && usage.groups[0].name.empty())
    text += "\nThe other keys are not Kubernetes objects. To divide them, use --by=prefix.\n";
  if (!usage.is_exact) {
    text += "\nThere are more than " + CountText(UsageCounter::kNamespacesMax) +
            " namespaces, so their figures may be too low. For exact ones, use --namespace.\n";
  }
  return text;
}

std::string StoreUsageJson(const UsageQuery& query, const StoreUsage& usage, int64_t quota_bytes) {
  return JsonObject()
             .Number("revision", usage.revision)
             .Number("compacted", usage.compacted)
             .Number("used_bytes", usage.used_bytes)
             .Number("overhead_bytes", usage.overhead_bytes)
             .Number("quota_bytes", std::max<int64_t>(quota_bytes, 0))
             .Text("by", GroupingName(query.by))
             .Json("total", AmountsJson(usage.total))
             .Json("groups", ListJson(usage.groups))
             .Json("rest", AmountsJson(usage.rest))
             .Flag("exact", usage.is_exact)
             .Json("largest_keys", ListJson(usage.largest_keys))
             .Json("most_written_keys", ListJson(usage.most_written_keys))
             .Take() +
         "\n";
}

}  // namespace regent::server
