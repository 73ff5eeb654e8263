#include "server/undo/undo_plan.h"

#include <algorithm>

#include "server/undo/kubernetes_keys.h"

namespace regent::server {
namespace {

constexpr size_t kCountColumnWidth = 8;

std::string_view GroupOfKey(std::string_view key, std::string_view prefix) {
  if (const std::string_view resource = ResourceOfKey(key); !resource.empty()) return resource;
  const size_t slash = key.find('/', prefix.size() + 1);
  return slash == std::string_view::npos ? prefix : key.substr(0, slash + 1);
}

}  // namespace

std::string KeyCountText(uint64_t count) { return std::to_string(count) + (count == 1 ? " key" : " keys"); }

void KeySample::Add(std::string_view key) {
  if (++count_ <= kShownMax) lines_ += "  " + QuoteKey(key) + "\n";
}

std::string KeySample::Text(std::string_view heading) const {
  if (count_ == 0) return "";
  const std::string more = count_ > kShownMax ? "  and " + std::to_string(count_ - kShownMax) + " more\n" : "";
  return "\n" + std::string(heading) + " (" + KeyCountText(count_) + "):\n" + lines_ + more;
}

void UndoPlan::Add(std::string_view key, Fate fate) {
  std::string group = QuoteKey(GroupOfKey(key, scope_.Prefix()));
  if (groups_.size() >= kGroupsMax && !groups_.contains(group)) group = "(others)";
  ++groups_[group][static_cast<size_t>(fate)];
  samples_[static_cast<size_t>(fate)].Add(key);
}

std::string UndoPlan::Text() const {
  std::string text = "  CREATE   EXIST  LEASED  RESOURCE\n";
  for (const auto& [group, counts] : groups_) {
    for (const uint64_t count : counts) {
      const std::string number = std::to_string(count);
      text.append(kCountColumnWidth - std::min(number.size(), kCountColumnWidth - 1), ' ').append(number);
    }
    text += "  " + group + "\n";
  }
  const auto& [created, existing, leased] = samples_;
  return text + created.Text("To create") + existing.Text("Existing, and left unchanged") +
         leased.Text("Skipped because of a lease");
}

}  // namespace regent::server
