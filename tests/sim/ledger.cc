#include "tests/sim/ledger.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "server/features/move/source_wire.h"

namespace regent::sim {
namespace {

constexpr std::string_view kKeyPrefix = "key";

// 0: the key does not exist.
int64_t VersionOf(const std::optional<std::string>& key_value) {
  if (!key_value.has_value()) return 0;
  const size_t key_bytes = api::BytesFieldSize(1, std::string_view(Ledger::kSharedKey).size());
  return api::DecodeKeyValueRest(std::string_view(*key_value).substr(key_bytes)).value().version;
}

}  // namespace

std::string Ledger::KeyOf(uint64_t number) { return absl::StrCat(std::string(kKeyPrefix), number, "."); }

api::TxnRequest Ledger::RequestOf(const Write& write) {
  const std::string key = KeyOf(write.number);
  return {
      .success = {api::PutRequest{.key = kSharedKey, .value = absl::StrCat("write ", write.number), .prev_kv = true},
                  api::PutRequest{.key = key, .value = key}}};
}

void Ledger::FindWrites(const Disks& disks, Numbers& found) {
  const std::shared_ptr<Disks> durable = disks.OnlySynced();
  for (const std::string& path : durable->FilesBelow(storage::ParentOf(kDataDir))) {
    const std::string bytes = durable->of(Disks::Which::kData).Content(path);
    for (size_t at = bytes.find(kKeyPrefix); at != std::string::npos; at = bytes.find(kKeyPrefix, at + 1)) {
      uint64_t number = 0;
      const char* const end = std::from_chars(&bytes[at + kKeyPrefix.size()], bytes.data() + bytes.size(), number).ptr;
      if (number != 0 && *end == '.') found.insert(number);
    }
  }
}

void Ledger::OnAcknowledged(const Write& write, const api::TxnResult& result, MonotonicTime now) {
  ++acknowledged_;
  if (write.era != era_) return;
  const int64_t version = VersionOf(std::get<api::PutResult>(result.responses.at(0)).prev_kv) + 1;
  const bool is_new = versions_.insert(version).second;
  if (contradiction_.empty() && (!is_new || version <= write.after_version)) {
    contradiction_ = absl::StrCat("write ", write.number, " is acknowledged as number ", version,
                                  " of its history, and an earlier one as number ", std::max(version, version_));
  }
  version_ = std::max(version_, version);
  revision_ = std::max(revision_, result.revision.value);
  kept_.insert(write.number);
  if (!destroyed_.contains(write.number)) copied_.emplace(write.number, now);
}

Ledger::Numbers Ledger::MissingIn(const storage::View& store, const Numbers& writes) {
  Numbers missing;
  for (const uint64_t number : writes) {
    const absl::StatusOr<api::RangeResult> found = store.Range({.key = KeyOf(number), .count_only = true});
    if (!found.ok() || found->count != 1) missing.insert(number);
  }
  return missing;
}

bool Ledger::HasRepeated(const storage::View& store) {
  const std::string prefix(kKeyPrefix);
  const api::RangeResult all =
      store.Range({.key = prefix, .range_end = api::PrefixEnd(prefix), .keys_only = true}).value();
  return std::ranges::any_of(server::KeysIn(all.kvs), [](const storage::SourceChange& key) {
    return api::DecodeKeyValueRest(key.rest).value().version > 1;
  });
}

void Ledger::ContinueWith(const storage::View& store) {
  for (const uint64_t lost : MissingIn(store, kept_)) kept_.erase(lost);
  ++era_;
  version_ = 0;
  revision_ = store.revision().value;
  versions_.clear();
  contradiction_.clear();
}

uint64_t Ledger::FindUncopied(const Numbers& found) const {
  const auto lost = std::ranges::find_if(copied_, [&found](const auto& one) { return !found.contains(one.first); });
  return lost == copied_.end() ? 0 : lost->first;
}

void Ledger::OnDestroyed(const Numbers& before, const Numbers& left, MonotonicTime recent) {
  std::ranges::set_difference(before, left, std::inserter(destroyed_, destroyed_.end()));
  std::erase_if(copied_, [&](const auto& one) { return !left.contains(one.first) || one.second >= recent; });
}

void Ledger::OnRolledBack(MonotonicTime image_at) {
  std::erase_if(copied_, [image_at](const auto& one) {
    return one.second >= image_at && one.second < image_at + std::chrono::milliseconds(100);
  });
}

}  // namespace regent::sim
