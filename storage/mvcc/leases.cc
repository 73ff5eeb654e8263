#include "storage/mvcc/leases.h"

#include <array>
#include <utility>

#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/disk/row_reader.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

void AddRow(std::string_view row, const std::optional<std::string>& value, Batch& batch) {
  if (value.has_value()) {
    batch.Put(row, *value);
  } else {
    batch.Delete(row);
  }
}

}  // namespace

std::optional<int64_t> ParseLeaseTtl(std::string_view value) {
  RowReader reader(value);
  const int64_t ttl = reader.Int64();
  if (reader.malformed()) return std::nullopt;
  return ttl;
}

Leases::Leases(const Engine& engine) : engine_(engine) {
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(kLeaseRows), Scope::kRange);
  for (row->Seek(kLeaseRows); row->Valid(); row->Next()) {
    const int64_t id = static_cast<int64_t>(ReadBigEndian64(row->row().substr(kLeaseRows.size())));
    const std::optional<int64_t> ttl = ParseLeaseTtl(row->value());
    CHECK(ttl.has_value()) << "the row of lease " << id << " is malformed";
    ttls_[id] = *ttl;
  }
}

void Leases::Grant(int64_t id, int64_t ttl) {
  ttls_[id] = ttl;
  std::string value;
  api::AppendVarint(value, static_cast<uint64_t>(ttl));
  noted_.insert_or_assign(LeaseRow({id}), std::move(value));
}

bool Leases::Checkpoint(int64_t id, int64_t remaining, uint64_t era) {
  const auto found = ttls_.find(id);
  if (found == ttls_.end() || remaining < 0 || remaining > found->second) return false;
  std::string value;
  api::AppendVarint(value, static_cast<uint64_t>(found->second));
  if (remaining != 0) {
    api::AppendVarint(value, static_cast<uint64_t>(remaining));
    api::AppendVarint(value, era);
  }
  noted_.insert_or_assign(LeaseRow({id}), std::move(value));
  return true;
}

void Leases::VisitCheckpoints(uint64_t era, absl::FunctionRef<void(int64_t id, int64_t remaining)> visit) const {
  const std::unique_ptr<RowIterator> row = engine_.Iterate(api::PrefixEnd(kLeaseRows), Scope::kRange);
  for (row->Seek(kLeaseRows); row->Valid(); row->Next()) {
    RowReader reader(row->value());
    const int64_t ttl = reader.Int64();
    const int64_t remaining = reader.rest().empty() ? 0 : reader.Int64();
    const auto id = static_cast<int64_t>(ReadBigEndian64(row->row().substr(kLeaseRows.size())));
    if (remaining > 0 && remaining <= ttl && reader.Varint() == era && Contains(id)) visit(id, remaining);
  }
}

void Leases::Remove(int64_t id) {
  ttls_.erase(id);
  noted_.insert_or_assign(LeaseRow({id}), std::nullopt);
}

void Leases::Attach(int64_t id, std::string_view key) {
  noted_.insert_or_assign(LeaseKeyRow({id}, key), std::string());
}

void Leases::Detach(int64_t id, std::string_view key) { noted_.insert_or_assign(LeaseKeyRow({id}, key), std::nullopt); }

// Merges three sorted sources. For the same row, noted_ overrides in_batch_, and that overrides the engine.
void Leases::VisitKeys(int64_t id, std::string_view from, absl::FunctionRef<bool(std::string_view key)> visit) const {
  const std::string prefix = LeaseKeyRow({id}, "");
  const std::string first = LeaseKeyRow({id}, from);
  const std::string end = api::PrefixEnd(prefix);
  const std::unique_ptr<RowIterator> stored = engine_.Iterate(end, Scope::kRange);
  stored->Seek(first);
  std::array changes = {std::pair(in_batch_.lower_bound(first), in_batch_.lower_bound(end)),
                        std::pair(noted_.lower_bound(first), noted_.lower_bound(end))};
  while (true) {
    std::string_view row = stored->Valid() ? stored->row() : std::string_view(end);
    for (const auto& [change, last] : changes) {
      if (change != last && change->first < row) row = change->first;
    }
    if (row == end) return;
    bool exists = true;
    for (auto& [change, last] : changes) {
      if (change != last && change->first == row) exists = (change++)->second.has_value();
    }
    if (exists && !visit(row.substr(prefix.size()))) return;
    if (stored->Valid() && stored->row() == row) stored->Next();
  }
}

void Leases::WriteLinks(Batch& batch) {
  const auto first = noted_.lower_bound(kLeaseKeyRows);
  const auto last = noted_.lower_bound(api::PrefixEnd(kLeaseKeyRows));
  for (auto link = first; link != last; ++link) AddRow(link->first, link->second, batch);
  noted_.erase(first, last);
}

void Leases::WriteRows(Batch& batch) {
  for (auto& [row, value] : noted_) {
    AddRow(row, value, batch);
    in_batch_.insert_or_assign(row, std::move(value));
  }
  noted_.clear();
}

}  // namespace regent::storage
