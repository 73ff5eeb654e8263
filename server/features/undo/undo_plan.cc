#include "server/features/undo/undo_plan.h"

#include <algorithm>

#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr size_t kCountColumnWidth = 8;

struct FateText {
  size_t column;
  const char* heading;
};
constexpr auto kFateTexts = std::to_array<FateText>({
    {0, "To create"},
    {1, ""},
    {2, "Changed since the target, and left as they are"},
    {2, "Made again since the target, and left as they are. A former one returns only if its successor is deleted"},
    {3, "Skipped because of a lease"},
    {3, "Skipped, because Kubernetes was already deleting them. They need an earlier target"},
    {3, "Skipped, because the API server probably cannot read them, and might then not start. If it can, add --force"},
    {3, "Skipped, because they collide with present objects"},
    {3, "Skipped, because Kubernetes releases a volume without its claim, and may delete the data"},
    {3, "Skipped, because Kubernetes deletes an object whose owner is absent"},
    {3, "Skipped, because they need other objects first"},
});

std::string_view GroupOfKey(std::string_view key, std::string_view prefix) {
  if (const std::string_view resource = ResourceOfKey(key); !resource.empty()) return resource;
  const size_t slash = key.find('/', prefix.size() + 1);
  return slash == std::string_view::npos ? prefix : key.substr(0, slash + 1);
}

}  // namespace

void KeySample::Add(std::string_view key, std::string_view detail) {
  constexpr size_t kDetailBytesMax = 400;
  if (++count_ > kShownMax) return;
  lines_ += "  " + QuoteKey(key) + (detail.empty() ? "" : ": " + Printable(detail.substr(0, kDetailBytesMax))) + "\n";
}

std::string KeySample::Text(std::string_view heading) const {
  if (count_ == 0) return "";
  const std::string more = count_ > kShownMax ? "  and " + std::to_string(count_ - kShownMax) + " more\n" : "";
  return "\n" + std::string(heading) + " (" + KeyCountText(count_) + "):\n" + lines_ + more;
}

void UndoPlan::Add(std::string_view key, const UndoDecision& decision) {
  std::string group = QuoteKey(GroupOfKey(key, scope_.Prefix()));
  if (groups_.size() >= kGroupsMax && !groups_.contains(group)) group = "(others)";
  ++groups_[group][kFateTexts[static_cast<size_t>(decision.fate)].column];
  const bool is_created = decision.fate == UndoFate::kCreate;
  samples_[decision.fate].Add(key, is_created ? "" : decision.detail);
  if (is_created && !decision.detail.empty()) warned_.Add(key, decision.detail);
  replaceable_ += is_created && decision.is_replaceable ? 1 : 0;
  hidden_ += is_created && decision.is_hidden ? 1 : 0;
}

std::string UndoPlan::Text() const {
  std::string text = "  CREATE   EQUAL  DIFFER    SKIP  RESOURCE\n";
  for (const auto& [group, counts] : groups_) {
    for (const uint64_t count : counts) {
      const std::string number = std::to_string(count);
      text.append(kCountColumnWidth - std::min(number.size(), kCountColumnWidth - 1), ' ').append(number);
    }
    text += "  " + group + "\n";
  }
  for (const auto& [fate, sample] : samples_) {
    if (fate != UndoFate::kEqual) text += sample.Text(kFateTexts[static_cast<size_t>(fate)].heading);
  }
  text += warned_.Text("To create, but with a warning");
  if (replaceable_ > 0)
    text += "\nControllers may replace " + KeyCountText(replaceable_) + " that they have made, such as pods.\n";
  if (hidden_ > 0) {
    text += "\nEncryption hides the owners, addresses and volumes of " + KeyCountText(hidden_) +
            ", so these are not checked. They return no earlier than any object that may own them. Of the keys for "
            "the encryption, only the names are compared.\n";
  }
  return text;
}

}  // namespace regent::server
