#include "server/features/undo/undo_writer.h"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr int kObservedSeconds = 30;

//   order = stage:1 revision:8 family:8 depth:1 is_replaceable:1
constexpr size_t kFamilyOffset = 9;

absl::Status WhyNotCreated(std::string_view key, const absl::Status& error) {
  const std::string why = error == api::ErrNoSpace()
                              ? "the quota or a disk is full. Free space or raise --quota-backend-bytes"
                              : std::string(error.message());
  return {error.code(), "stopped at " + QuoteKey(key) + ": " + why + ". See regent status"};
}

}  // namespace

absl::Status SortedKeys::Add(const std::string& order, const UndoKey& key) {
  order_bytes_ = order.size();
  std::string value;
  storage::AppendBigEndian64(value, static_cast<uint64_t>(key.create_revision));
  return rows_.Add(order + key.key, value + key.value);
}

absl::Status SortedKeys::Visit(const std::string& activity, UndoProgress& progress,
                               absl::FunctionRef<absl::Status(std::string_view, UndoKey)> visit) const {
  const std::unique_ptr<storage::RowCursor> row = rows_.Read(storage::RowCursor::Values::kWhole);
  for (uint64_t index = 0;; ++index) {
    REGENT_ASSIGN_OR_RETURN(const bool has_row, row->Next());
    if (!has_row) return absl::OkStatus();
    progress.Show(activity + ": " + std::to_string(index) + " of " + KeyCountText(count()));
    REGENT_RETURN_IF_ERROR(
        visit(row->key().substr(0, order_bytes_),
              {std::string(row->key().substr(order_bytes_)), std::string(row->value().substr(sizeof(uint64_t))),
               static_cast<int64_t>(storage::ReadBigEndian64(row->value()))}));
  }
}

absl::Status UndoWriter::Add(const UndoKey& key, const UndoDecision& decision) {
  std::string order(1, static_cast<char>(decision.place.stage));
  storage::AppendBigEndian64(order, static_cast<uint64_t>(decision.place.revision));
  storage::AppendBigEndian64(order, decision.place.family);
  order += {static_cast<char>(decision.place.depth), static_cast<char>(decision.is_replaceable)};
  return keys_.Add(order, key);
}

absl::Status UndoWriter::Create() {
  REGENT_RETURN_IF_ERROR(keys_.Finish());
  absl::Status written = Write();
  const auto created = created_at_.size() - static_cast<size_t>(std::ranges::count(created_at_, 0));
  LOG(INFO) << "created keys from the archive" << Field("keys", created);
  progress_.Print(overtaken_.Text("Made by a client or a controller in the meantime, and left as they are") +
                  too_large_.Text("Too large to write") + "\nCreated " + std::to_string(created) + " of " +
                  KeyCountText(count()) + ".\n");
  return written;
}

absl::Status UndoWriter::Check() {
  if (std::ranges::any_of(created_at_, std::identity())) REGENT_RETURN_IF_ERROR(Observe());
  if (too_large_.count() > 0) {
    return absl::InvalidArgumentError("too large to write: " + KeyCountText(too_large_.count()) +
                                      ". Raise this member's --max-request-bytes");
  }
  if (overtaken_.count() + vanished_.count() == 0) return absl::OkStatus();
  return absl::AbortedError("the result differs from the plan in " +
                            KeyCountText(overtaken_.count() + vanished_.count()) +
                            ", as listed above. Stop what deletes or makes them, and delete the new ones");
}

absl::Status UndoWriter::Write() {
  std::vector<UndoKey> together;
  uint64_t family = 0;
  size_t bytes = 0;
  const auto add = [&](std::string_view order, UndoKey key) {
    const uint64_t before = std::exchange(family, storage::ReadBigEndian64(order.substr(kFamilyOffset)));
    if (family == 0 || family != before || bytes + BytesInTransaction(key) > transaction_bytes_max_) {
      REGENT_RETURN_IF_ERROR(WriteTogether(std::exchange(together, {})));
      bytes = 0;
    }
    bytes += BytesInTransaction(key);
    is_replaceable_.push_back(order.back() != 0);
    together.push_back(std::move(key));
    return absl::OkStatus();
  };
  REGENT_RETURN_IF_ERROR(keys_.Visit("Writing", progress_, add));
  return WriteTogether(together);
}

absl::Status UndoWriter::WriteTogether(std::span<const UndoKey> keys) {
  const size_t first = created_at_.size();
  created_at_.resize(first + keys.size());
  REGENT_RETURN_IF_ERROR(CreateAbsent(keys, first));
  std::map<std::string_view, int> counts;
  for (const UndoKey& key : keys) ++counts[ResourceOfKey(key.key)];
  for (size_t i = 0; i < keys.size(); ++i) {
    if (created_at_[first + i] == 0 || counts[ResourceOfKey(keys[i].key)] == 1) continue;
    if (const absl::Status touched = live_.Touch(keys[i], created_at_[first + i]); !touched.ok())
      return WhyNotCreated(keys[i].key, touched);
  }
  return absl::OkStatus();
}

// If a key exists by now, the others must still appear together. `first` is the index of keys[0] in the sorted order.
absl::Status UndoWriter::CreateAbsent(std::span<const UndoKey> keys, size_t first) {
  std::vector<size_t> absent(keys.size());
  std::iota(absent.begin(), absent.end(), 0);
  while (!absent.empty()) {
    std::vector<UndoKey> tried;
    tried.reserve(absent.size());
    for (const size_t i : absent) tried.push_back(keys[i]);
    const absl::StatusOr<int64_t> created = live_.Create(tried);
    if (created.status() == api::ErrRequestTooLarge() && keys.size() == 1) {
      too_large_.Add(keys[0].key);
      break;
    }
    if (!created.ok()) return WhyNotCreated(tried[0].key, created.status());
    for (const size_t i : std::exchange(absent, {})) {
      created_at_[first + i] = *created;
      if (*created != 0) continue;
      REGENT_ASSIGN_OR_RETURN(const bool is_present, NotePresent(keys[i], first + i));
      if (!is_present) absent.push_back(i);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> UndoWriter::NotePresent(const UndoKey& key, size_t index) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, live_.Find(key.key));
  if (!present.has_value()) return false;
  if (IsSameObject(key, *present)) {
    created_at_[index] = present->create_revision;  // by a lost job, or by the same one on another member
  } else {
    (is_replaceable_[index] ? replaced_ : overtaken_).Add(key.key);
  }
  return true;
}

absl::Status UndoWriter::Observe() {
  progress_.Print("Checking in " + std::to_string(kObservedSeconds) + " s that the keys stay. Ctrl-C skips this.\n");
  for (int left = kObservedSeconds; left > 0; --left) {
    progress_.Show(std::to_string(left) + " s left");
    if (!progress_.Pause(std::chrono::seconds(1)).ok()) {
      progress_.Print("Skipped the check.\n");
      return absl::OkStatus();
    }
  }
  REGENT_RETURN_IF_ERROR(live_.CatchUp());
  size_t index = 0;
  REGENT_RETURN_IF_ERROR(keys_.Visit("Checking", progress_, [&](std::string_view, const UndoKey& key) -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, live_.Find(key.key));
    const bool stays = present.has_value() && present->create_revision == created_at_[index] &&
                       !ReadKubernetesObject(key.key, present->value).is_ending;
    if (created_at_[index] != 0 && !stays) (is_replaceable_[index] ? replaced_ : vanished_).Add(key.key);
    ++index;
    return absl::OkStatus();
  }));
  const std::string after = "After " + std::to_string(kObservedSeconds) + " s, ";
  const std::string lists = replaced_.Text("Replaced or removed by their controllers") +
                            vanished_.Text(after + "deleted again by a client or a controller");
  progress_.Print(lists.empty() ? after + "all created keys still exist.\n" : lists);
  return absl::OkStatus();
}

}  // namespace regent::server
