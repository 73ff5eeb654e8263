#include "storage/mvcc/ranges.h"

#include <algorithm>
#include <compare>
#include <functional>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/range_shape.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/mvcc/event_row.h"

namespace regent::storage {
namespace {

// A count at an older revision is computed from the current count and at most this many events. Beyond that, the range
// is walked.
constexpr int64_t kCountedEventsMax = 100'000;
// A range with at most this many live keys is always walked.
constexpr int64_t kWalkedKeysMax = 1000;

api::KeyValueRest Decode(std::string_view rest) {
  absl::StatusOr<api::KeyValueRest> decoded = api::DecodeKeyValueRest(rest);
  CHECK(decoded.ok()) << decoded.status();
  return *decoded;
}

bool PassesFilters(const api::RangeRequest& request, std::string_view rest) {
  if (!api::HasRevisionFilters(request)) return true;
  const api::KeyValueRest kv = Decode(rest);
  const auto within = [](api::Revision revision, api::Revision min, api::Revision max) {
    return (min.value == 0 || revision >= min) && (max.value == 0 || revision <= max);
  };
  return within(kv.mod_revision, request.min_mod_revision, request.max_mod_revision) &&
         within(kv.create_revision, request.min_create_revision, request.max_create_revision);
}

// With keys_only, omits the value. As in etcd 3.7, the lease is included only if the sort had to read the value;
// otherwise etcd answers from its index, which does not contain the lease.
std::string WithoutValue(const api::RangeRequest& request, std::string_view rest) {
  const api::KeyValueRest kv = Decode(rest);
  const bool value_was_read = request.sort_target == api::SortTarget::kValue;
  return api::EncodeKeyValueRest(kv.create_revision, kv.mod_revision, kv.version, {},
                                 value_was_read ? kv.lease : api::LeaseId{});
}

void AddResult(const api::RangeRequest& request, std::string_view key, std::string_view rest, api::KeyValueList& kvs) {
  if (!request.keys_only) return kvs.Add(key, rest);
  kvs.Add(key, WithoutValue(request, rest));
}

// The first key-values in the order of a request; equal ones in the order of their keys. With a limit, it holds no more
// than that many, however large the range is.
class SortedItems {
 public:
  explicit SortedItems(const api::RangeRequest& request) : request_(request) {}

  void Add(std::string_view key, std::string_view rest) {
    auto item = std::make_unique<Item>();
    item->key = key;
    const bool needs_value = !request_.keys_only || request_.sort_target == api::SortTarget::kValue;
    item->rest = needs_value ? std::string(rest) : WithoutValue(request_, rest);
    item->kv = Decode(item->rest);
    held_bytes_ += item->held_bytes();
    heap_.push_back(std::move(item));
    std::push_heap(heap_.begin(), heap_.end(), Before{request_});
    if (request_.limit <= 0 || static_cast<int64_t>(heap_.size()) <= request_.limit) return;
    std::pop_heap(heap_.begin(), heap_.end(), Before{request_});
    held_bytes_ -= heap_.back()->held_bytes();
    heap_.pop_back();
    more_ = true;
  }

  void MoveTo(api::KeyValueList& kvs) {
    std::sort(heap_.begin(), heap_.end(), Before{request_});
    for (std::unique_ptr<Item>& item : heap_) {
      AddResult(request_, item->key, item->rest, kvs);
      item = nullptr;
    }
  }

  size_t held_bytes() const { return held_bytes_; }
  bool more() const { return more_; }  // than the limit

 private:
  struct Item {
    std::string key;
    std::string rest;
    api::KeyValueRest kv;  // its value points into `rest`
    size_t held_bytes() const { return sizeof(Item) + key.size() + rest.size(); }
  };

  struct Before {
    const api::RangeRequest& request;
    bool operator()(const std::unique_ptr<Item>& a, const std::unique_ptr<Item>& b) const {
      const std::strong_ordering order = Compare(*a, *b);
      if (order == 0) return a->key < b->key;
      return request.sort_order == api::SortOrder::kDescend ? order > 0 : order < 0;
    }
    std::strong_ordering Compare(const Item& a, const Item& b) const {
      switch (request.sort_target) {
        case api::SortTarget::kVersion:
          return a.kv.version <=> b.kv.version;
        case api::SortTarget::kCreate:
          return a.kv.create_revision <=> b.kv.create_revision;
        case api::SortTarget::kMod:
          return a.kv.mod_revision <=> b.kv.mod_revision;
        case api::SortTarget::kValue:
          return a.kv.value <=> b.kv.value;
        case api::SortTarget::kKey:
          break;
      }
      return a.key <=> b.key;
    }
  };

  const api::RangeRequest& request_;
  std::vector<std::unique_ptr<Item>> heap_;  // the last one in order is on top
  size_t held_bytes_ = 0;
  bool more_ = false;
};

class CursorRest final : public api::RangeRest {
 public:
  CursorRest(std::shared_ptr<const Engine> engine, VersionCursor cursor, api::RangeRequest request)
      : engine_(std::move(engine)), cursor_(std::move(cursor)), request_(std::move(request)) {}

  void Expect(std::string_view key, std::string_view rest) {
    const api::KeyValueList kvs;
    size_bytes_ += request_.keys_only ? kvs.EncodedSize(key, WithoutValue(request_, rest)) : kvs.EncodedSize(key, rest);
    largest_bytes_ = std::max(largest_bytes_, key.size() + rest.size());
    ++count_;
  }

  size_t size_bytes() const override { return size_bytes_; }
  size_t count() const override { return count_; }
  // The cursor holds one key-value, and a part can exceed its size by one.
  size_t held_bytes() const override { return 2 * largest_bytes_; }
  api::KeyValueList Next(size_t bytes_max) override {
    api::KeyValueList kvs;
    while (kvs.size_bytes() < std::min(bytes_max, size_bytes_)) {
      CHECK(cursor_.Next()) << size_bytes_ - kvs.size_bytes() << " measured bytes of a range are missing";
      if (!cursor_.live() || !PassesFilters(request_, cursor_.rest())) continue;
      AddResult(request_, cursor_.key(), cursor_.rest(), kvs);
    }
    size_bytes_ -= kvs.size_bytes();
    return kvs;
  }

 private:
  const std::shared_ptr<const Engine> engine_;  // outlives the cursor
  VersionCursor cursor_;
  const api::RangeRequest request_;
  size_t size_bytes_ = 0;
  size_t count_ = 0;
  size_t largest_bytes_ = 0;
};

class RangeReader {
 public:
  RangeReader(const RangeState& state, const api::RangeRequest& request)
      : state_(state), request_(request), at_(Bound(state, request)) {
    result_.revision.value = state.revision;
  }

  absl::StatusOr<api::RangeResult> Read() {
    if (api::RangeIsEmpty(request_.key, request_.range_end)) return std::move(result_);
    if (api::IsSingleKey(request_.range_end)) {
      REGENT_RETURN_IF_ERROR(ReadOne());
    } else if (request_.count_only) {
      REGENT_ASSIGN_OR_RETURN(result_.count, Count());
    } else if (api::NeedsSorting(request_)) {
      REGENT_RETURN_IF_ERROR(ReadSorted());
    } else {
      REGENT_RETURN_IF_ERROR(ReadInKeyOrder());
    }
    return std::move(result_);
  }

 private:
  static Position Bound(const RangeState& state, const api::RangeRequest& request) {
    if (request.revision.value <= 0) return state.newest;
    return std::min(Through(request.revision.value), state.newest);
  }

  KeySpan Span() const { return {request_.key, VersionRowsEnd(request_.range_end)}; }

  absl::Status CheckHeld(size_t bytes) const {
    return bytes > state_.held_bytes_max ? api::ErrResponseTooLarge() : absl::OkStatus();
  }

  absl::Status ReadOne() {
    REGENT_ASSIGN_OR_RETURN(const std::optional<Version> found, FindVersion(state_.rows, request_.key, at_));
    if (!found.has_value() || found->rest.empty()) return absl::OkStatus();
    result_.count = 1;
    if (!request_.count_only && PassesFilters(request_, found->rest))
      AddResult(request_, request_.key, found->rest, result_.kvs);
    return CheckHeld(result_.kvs.size_bytes());
  }

  // Stops after the first key beyond the limit; the count then comes from the count tree.
  absl::Status ReadInKeyOrder() {
    REGENT_ASSIGN_OR_RETURN(VersionCursor cursor, OpenCursor(state_.rows, Span(), at_));
    std::string last_key;
    int64_t given = 0;
    while (cursor.Next()) {
      if (!cursor.live()) continue;
      ++result_.count;
      if (!PassesFilters(request_, cursor.rest())) continue;
      if (request_.limit > 0 && given == request_.limit) {
        result_.more = true;
        break;
      }
      REGENT_RETURN_IF_ERROR(Give(cursor));
      if (++given == request_.limit) last_key = cursor.key();
    }
    if (!result_.more) return CheckComplete();
    const int64_t before = result_.count - 1;  // live keys up to the last returned one, including filtered ones
    REGENT_ASSIGN_OR_RETURN(result_.count, Count());
    if (state_.pages != nullptr && !api::HasRevisionFilters(request_)) {
      last_key.push_back('\0');
      state_.pages->Note(last_key, request_.range_end, at_.revision, result_.count - before);
    }
    return absl::OkStatus();
  }

  // Adds the key-value to the answer. If the answer is already large, only measures it and leaves it to the cursor.
  absl::Status Give(VersionCursor& cursor) {
    if (rest_ == nullptr && (state_.parts.engine == nullptr || result_.kvs.size_bytes() < state_.parts.bytes_max)) {
      AddResult(request_, cursor.key(), cursor.rest(), result_.kvs);
      return CheckHeld(result_.kvs.size_bytes());
    }
    if (rest_ == nullptr) {
      REGENT_ASSIGN_OR_RETURN(VersionCursor from_here,
                              OpenCursor(state_.rows, {cursor.key(), VersionRowsEnd(request_.range_end)}, at_));
      rest_ = std::make_shared<CursorRest>(state_.parts.engine, std::move(from_here), request_);
      result_.rest = rest_;
    }
    rest_->Expect(cursor.key(), cursor.rest());
    return absl::OkStatus();
  }

  // With the order NONE and a sort target, etcd reads only the first limit + 1 keys in key order, sorts these and cuts
  // the result. With any other order, or with filters, it reads the whole range first.
  absl::Status ReadSorted() {
    const bool first_keys_alone =
        request_.sort_order == api::SortOrder::kNone && !api::HasRevisionFilters(request_) && request_.limit > 0;
    REGENT_ASSIGN_OR_RETURN(VersionCursor cursor, OpenCursor(state_.rows, Span(), at_));
    SortedItems items(request_);
    bool whole_range = true;
    while (cursor.Next()) {
      if (!cursor.live()) continue;
      ++result_.count;
      if (!PassesFilters(request_, cursor.rest())) continue;
      items.Add(cursor.key(), cursor.rest());
      REGENT_RETURN_IF_ERROR(CheckHeld(items.held_bytes()));
      if (first_keys_alone && items.more()) {
        whole_range = false;
        break;
      }
    }
    result_.more = items.more();
    items.MoveTo(result_.kvs);
    if (whole_range) return CheckComplete();
    REGENT_ASSIGN_OR_RETURN(result_.count, Count());
    return absl::OkStatus();
  }

  // After a scan to the end of the range. The counts describe only the newest state.
  absl::Status CheckComplete() const {
    REGENT_RETURN_IF_ERROR(state_.rows.CheckNoMiss());
    if (at_ == state_.newest) CheckScan(result_.count, state_.counts.CountAtLeast(request_.key, request_.range_end));
    return absl::OkStatus();
  }

  absl::StatusOr<int64_t> Count() const {
    if (state_.pages != nullptr) {
      const std::optional<int64_t> known = state_.pages->Find(request_.key, request_.range_end, at_.revision);
      if (known.has_value()) return *known;
    }
    REGENT_ASSIGN_OR_RETURN(const int64_t newest,
                            state_.counts.Count(state_.rows, request_.key, request_.range_end, state_.newest));
    if (at_ == state_.newest) return newest;
    if (newest <= kWalkedKeysMax) return WalkCount(state_.rows, Span(), at_);
    REGENT_ASSIGN_OR_RETURN(const std::optional<int64_t> change, ChangeSince());
    if (!change.has_value()) return WalkCount(state_.rows, Span(), at_);
    return newest - *change;
  }

  // Creates minus deletes in the range after at_; nullopt if there are too many events to read.
  absl::StatusOr<std::optional<int64_t>> ChangeSince() const {
    if (state_.newest.revision - at_.revision > kCountedEventsMax) return std::nullopt;
    const std::string from = EventRow(Position{at_.revision + 1, 0});
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<RowIterator> row,
                            state_.rows.Iterate(EventRow(Position{state_.newest.revision + 1, 0}), Scope::kRange));
    int64_t change = 0;
    int64_t events = 0;
    for (row->Seek(from); row->Valid(); row->Next()) {
      const Position position = PositionOfEventRow(row->row());
      if (position > state_.newest) break;
      if (++events > kCountedEventsMax) return std::nullopt;
      const EventRecord event = DecodeEventRecord(position, row->value());
      if (event.kind == EventKind::kUpdate || !api::RangeContains(request_.key, request_.range_end, event.key))
        continue;
      change += event.kind == EventKind::kCreate ? 1 : -1;
    }
    REGENT_RETURN_IF_ERROR(state_.rows.CheckNoMiss());
    return change;
  }

  const RangeState& state_;
  const api::RangeRequest& request_;
  const Position at_;
  api::RangeResult result_;
  std::shared_ptr<CursorRest> rest_;  // same object as result_.rest
};

}  // namespace

size_t PageCounts::SlotOf(std::string_view key, std::string_view range_end, int64_t revision) {
  const std::hash<std::string_view> hash;
  return (hash(key) * 31 + hash(range_end) * 7 + static_cast<size_t>(revision)) % kSlots;
}

void PageCounts::Note(std::string_view key, std::string_view range_end, int64_t revision, int64_t count) {
  slots_[SlotOf(key, range_end, revision)].Store(std::make_shared<const Entry>(
      Entry{.key = std::string(key), .range_end = std::string(range_end), .revision = revision, .count = count}));
}

std::optional<int64_t> PageCounts::Find(std::string_view key, std::string_view range_end, int64_t revision) const {
  const std::shared_ptr<const Entry> entry = slots_[SlotOf(key, range_end, revision)].Load();
  if (entry == nullptr || entry->revision != revision || entry->key != key || entry->range_end != range_end)
    return std::nullopt;
  return entry->count;
}

absl::StatusOr<api::RangeResult> ReadRange(const RangeState& state, const api::RangeRequest& request) {
  return RangeReader(state, request).Read();
}

absl::StatusOr<api::RangeSlice> ReadSlice(const RowSource& rows, Position at, const api::RangeRequest& request,
                                          size_t bytes_max) {
  api::RangeSlice slice;
  if (api::RangeIsEmpty(request.key, request.range_end)) return slice;
  std::string end =
      api::IsSingleKey(request.range_end) ? AfterKeyPrefix(KeyPrefix(request.key)) : VersionRowsEnd(request.range_end);
  REGENT_ASSIGN_OR_RETURN(VersionCursor cursor, OpenCursor(rows, {request.key, std::move(end)}, at));
  while (cursor.Next()) {
    if (!cursor.live()) continue;
    const bool at_limit = request.limit > 0 && slice.kvs.count() == request.limit;
    if (at_limit || (slice.kvs.count() > 0 && slice.kvs.size_bytes() >= bytes_max)) {
      slice.next_key = cursor.key();
      break;
    }
    AddResult(request, cursor.key(), cursor.rest(), slice.kvs);
  }
  return slice;
}

}  // namespace regent::storage
