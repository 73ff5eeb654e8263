#include "server/features/usage/usage_counter.h"

#include <algorithm>

#include "storage/engine/keys.h"
#include "storage/mvcc/versions.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

std::string_view CutName(std::string_view name) { return name.substr(0, UsageCounter::kNameBytesMax + 1); }

uint64_t AmountOf(const UsageAmounts& amounts, UsageQuery::Sort sort) {
  if (sort == UsageQuery::Sort::kBytes) return amounts.bytes();
  return sort == UsageQuery::Sort::kKeys ? amounts.keys : amounts.writes;
}

// Keeps the `count` first keys in descending order. Among equal ones, the earlier key wins.
void RankKey(std::string_view key, const UsageAmounts& amounts, uint64_t UsageAmounts::*by, size_t count,
             std::vector<NamedUsage>& ranking) {
  const uint64_t amount = amounts.*by;
  const auto place = std::partition_point(ranking.begin(), ranking.end(),
                                          [&](const NamedUsage& other) { return other.amounts.*by >= amount; });
  if (amount == 0 || static_cast<size_t>(place - ranking.begin()) == count) return;
  ranking.insert(place, {std::string(CutName(key)), amounts});
  if (ranking.size() > count) ranking.pop_back();
}

}  // namespace

void UsageCounter::Add(std::string_view row, std::string_view value) {
  if (row.starts_with(storage::kVersionRows)) return AddVersion(row, value);
  if (row.starts_with(storage::kLeaseRows)) usage_.overhead_bytes += storage::kLeaseBytes;
  if (row == storage::kCountersRow) counters_ = storage::DecodeCounters(value);
}

void UsageCounter::AddVersion(std::string_view row, std::string_view value) {
  const int64_t revision = storage::PositionOfVersionRow(row).revision;
  if (revision > counters_.revision) return;  // of a large entry that is not complete
  if (const std::string_view rows = storage::PrefixOfVersionRow(row); rows != key_.rows) {
    EndKey();
    key_ = {.rows = std::string(rows), .name = storage::KeyOfPrefix(rows)};
  }
  const auto weight = static_cast<uint64_t>(storage::VersionWeight(key_.name.size(), value.size()));
  const std::optional<int64_t> released_at = value.empty() ? revision : key_.successor;
  if (!released_at.has_value()) {
    key_.amounts += {.keys = 1, .live_bytes = weight};
  } else if (*released_at > counters_.compacted) {
    key_.amounts.history_bytes += weight;
  }
  if (revision > counters_.compacted) ++key_.amounts.writes;
  key_.successor = revision;
}

void UsageCounter::EndKey() {
  if (key_.amounts == UsageAmounts() || !key_.name.starts_with(query_.prefix)) return;
  if (!query_.in_namespace.empty() && NamespaceOf(query_, key_.name) != query_.in_namespace) return;
  usage_.total += key_.amounts;
  Group(CutName(GroupOfKey(query_, key_.name))) += key_.amounts;
  RankKey(key_.name, key_.amounts, &UsageAmounts::live_bytes, query_.keys, usage_.largest_keys);
  RankKey(key_.name, key_.amounts, &UsageAmounts::writes, query_.keys, usage_.most_written_keys);
}

UsageAmounts& UsageCounter::Group(std::string_view name) {
  if (name.empty()) return ungrouped_;
  if (const auto found = groups_.find(name); found != groups_.end()) return found->second;
  const bool are_adjacent = query_.by != UsageQuery::By::kNamespace;
  if (groups_.size() == (are_adjacent ? 2 * query_.groups : kNamespacesMax)) {
    for (NamedUsage& kept : TakeFirstGroups(groups_.size() / 2)) groups_.emplace(std::move(kept.name), kept.amounts);
    usage_.is_exact = are_adjacent;
  }
  return groups_[std::string(name)];
}

// Empties the table. The other groups go into the rest.
std::vector<NamedUsage> UsageCounter::TakeFirstGroups(size_t count) {
  std::vector<NamedUsage> sorted;
  sorted.reserve(groups_.size());
  while (!groups_.empty()) {
    const auto group = groups_.extract(groups_.begin());
    sorted.push_back({std::move(group.key()), group.mapped()});
  }
  std::stable_sort(sorted.begin(), sorted.end(), [this](const NamedUsage& a, const NamedUsage& b) {
    return AmountOf(a.amounts, query_.sort) > AmountOf(b.amounts, query_.sort);
  });
  for (; sorted.size() > count; sorted.pop_back()) usage_.rest += sorted.back().amounts;
  return sorted;
}

StoreUsage UsageCounter::Finish() {
  EndKey();
  if (ungrouped_ != UsageAmounts()) groups_[""] = ungrouped_;
  usage_.groups = TakeFirstGroups(query_.groups);
  usage_.revision = counters_.revision;
  usage_.compacted = std::max<int64_t>(counters_.compacted, 0);
  usage_.overhead_bytes += storage::kEmptyStoreBytes;
  usage_.used_bytes = usage_.overhead_bytes + static_cast<uint64_t>(counters_.size);
  return std::move(usage_);
}

}  // namespace regent::server
