#include "storage/mvcc/mvcc.h"

#include <limits>
#include <utility>

#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/mvcc/batch_writer.h"

namespace regent::storage {
namespace {

// VisitRange and VisitLease read a page of keys before the caller changes them, so that the changes do not affect the iterator.
constexpr size_t kPageKeys = 1000;
constexpr size_t kPageBytes = 4 << 20;
constexpr size_t kDeletedBytesMax = 4 << 20;  // in one batch

Counters LoadCounters(const Engine& engine) {
  std::string row;
  return engine.Get(kCountersRow, &row) ? DecodeCounters(row) : Counters{};
}

Head HeadOf(std::string_view key, Position position, std::string rest) {
  Head head;
  if (rest.empty()) return head;
  const absl::StatusOr<api::KeyValueRest> kv = api::DecodeKeyValueRest(rest);
  CHECK(kv.ok()) << kv.status() << " at revision " << position.revision << "/" << position.sub;
  head.live = true;
  head.position = position;
  head.create_revision = kv->create_revision.value;
  head.version = kv->version;
  head.lease = kv->lease.value;
  head.weight = VersionWeight(key.size(), rest.size());
  head.rest_known = true;
  head.rest = std::move(rest);
  return head;
}

// Each event is undone by itself and in one batch, so a crash in between does no harm.
void UndoEventsAbove(int64_t revision, Engine& engine) {
  Batch batch;
  const std::unique_ptr<RowIterator> row =
      engine.Iterate(EventRow(Through(std::numeric_limits<int64_t>::max())), Scope::kRange);
  const std::unique_ptr<RowIterator> versions = engine.Iterate(VersionRowsEnd(api::kFromKey), Scope::kOneKey);
  const auto lease_at = [&versions](std::string_view key, Position through) {
    std::optional<Version> found = FindVersion(*versions, key, through);
    return found.has_value() ? HeadOf(key, found->position, std::move(found->rest)).lease : 0;
  };
  for (row->Seek(EventRow({revision + 1, 0})); row->Valid(); row->Next()) {
    const Position position = PositionOfEventRow(row->row());
    const std::string_view key = DecodeEventRecord(position, row->value()).key;
    if (const int64_t lease = lease_at(key, position); lease != 0) batch.Delete(LeaseKeyRow({lease}, key));
    if (const int64_t lease = lease_at(key, Through(revision)); lease != 0) batch.Put(LeaseKeyRow({lease}, key), "");
    batch.Delete(VersionRow(key, position));
    batch.Delete(row->row());
    if (batch.size_bytes() < kDeletedBytesMax) continue;
    engine.Write(batch);
    batch.Clear();
  }
  if (!batch.empty()) engine.Write(batch);
}

}  // namespace

Mvcc::Mvcc(Engine& engine, const StateMachineOptions& options)
    : engine_(engine),
      options_(options),
      counters_(LoadCounters(engine)),
      leases_(engine),
      counts_(engine),
      heads_(options.head_cache_bytes_max),
      overlay_(batch_),
      next_{counters_.revision + 1, 0} {
  UndoEventsAbove(counters_.revision, engine);
}

void Mvcc::BeginTurn(const WantsPrevious& wants_previous) {
  wants_previous_ = &wants_previous;
  events_ = nullptr;
}

void Mvcc::BeginEntry(EntrySize size, size_t bytes_about) {
  const bool may_overflow = size == EntrySize::kUnknown || batch_.size_bytes() + bytes_about > options_.chunk_bytes_max;
  if (may_overflow && incomplete_) CompleteEntries();
  may_write_in_entry_ = may_overflow;
}

void Mvcc::Put(std::string_view key, std::string_view value, int64_t lease) {
  Head& head = HeadFor(key);
  Head after{.live = true,
             .rest_known = true,
             .position = next_,
             .create_revision = head.live ? head.create_revision : next_.revision,
             .version = head.live ? head.version + 1 : 1,
             .lease = lease};
  after.rest = api::EncodeKeyValueRest({after.create_revision}, {next_.revision}, after.version, value, {lease});
  after.weight = VersionWeight(key.size(), after.rest.size());
  Replace(key, head, std::move(after));
}

// Writes `after` as the newest version. `head` is the key's place in the cache.
void Mvcc::Replace(std::string_view key, Head& head, Head after) {
  Record(head.live ? EventKind::kUpdate : EventKind::kCreate, key, head, HeadCache::TakeRest(after));
  const int64_t old_lease = head.live ? head.lease : 0;
  if (old_lease != after.lease) {
    if (old_lease != 0) leases_.Detach(old_lease, key);
    if (after.lease != 0) leases_.Attach(after.lease, key);
  }
  if (!head.live) counts_.Created(key);
  head = HeadCache::Keep(std::move(after));
  ++next_.sub;
  WriteBatchIfFull();
}

void Mvcc::Delete(std::string_view key, const Head& head) {
  CHECK(head.live) << "a delete of a missing key at revision " << next_.revision;
  Record(EventKind::kDelete, key, head, {});
  if (head.lease != 0) leases_.Detach(head.lease, key);
  counts_.Deleted(key);
  heads_.Set(key, Head{});
  ++next_.sub;
  WriteBatchIfFull();
}

void Mvcc::Restore(Position position, std::string_view key, std::string_view rest) {
  CHECK(position >= next_) << "positions must ascend: " << position.revision << "/" << position.sub;
  next_ = position;
  Head& head = HeadFor(key);
  if (!rest.empty()) return Replace(key, head, HeadOf(key, position, std::string(rest)));
  if (head.live) return Delete(key, Head(head));
  // The backup has no version of the key before its tombstone, because that version was compacted.
  Record(EventKind::kDelete, key, Head{.position = position}, {});
  ++next_.sub;
  WriteBatchIfFull();
}

// Adds the version row and the event row of an operation, and updates sizes, digest and events.
void Mvcc::Record(EventKind kind, std::string_view key, const Head& before, std::string rest) {
  const int64_t weight = VersionWeight(key.size(), rest.size());
  EventRecord record{
      .kind = kind, .dead_before = counters_.dead, .predecessor = {}, .predecessor_weight = 0, .key = key};
  if (kind != EventKind::kCreate) {
    record.predecessor = before.position;
    record.predecessor_weight = before.weight;
    counters_.dead += before.weight;
  }
  if (kind == EventKind::kDelete) counters_.dead += weight;
  counters_.size += weight;
  batch_.Put(VersionRow(key, next_), rest);
  batch_.Put(EventRow(next_), EncodeEventRecord(next_, record));
  Digest(static_cast<uint64_t>(kind), key, next_.sub);
  counters_.digest = ChainDigest(counters_.digest, rest);
  PostEvent(kind, key, before, std::move(rest));
}

void Mvcc::PostEvent(EventKind kind, std::string_view key, const Head& before, std::string rest) {
  if (events_ == nullptr) {
    events_ = std::make_shared<EventBatch>();
    events_->first.value = next_.revision;
  }
  if (events_->too_large) return;
  if (next_.sub >= options_.posted_events_max || events_->bytes > options_.posted_bytes_max) {
    return events_->LeaveOutEvents();
  }
  Event event;
  event.revision.value = next_.revision;
  event.type = kind == EventKind::kDelete ? Event::Type::kDelete : Event::Type::kPut;
  event.key = key;
  event.created = kind == EventKind::kCreate;
  if (kind == EventKind::kDelete) {
    api::AppendInt64(event.rest, 3, next_.revision);
  } else {
    event.rest = std::move(rest);
  }
  if (kind == EventKind::kCreate) {
    event.previous_known = true;
  } else if (*wants_previous_ && (*wants_previous_)(key)) {
    event.previous_known = true;
    event.previous = PreviousRest(key, before);
  }
  events_->Add(std::move(event));
}

// The version as of the previous revision. As in etcd, a value written by an earlier operation of the same revision
// does not count as the previous value.
std::optional<std::string> Mvcc::PreviousRest(std::string_view key, const Head& before) {
  if (before.position.revision < next_.revision) return RestOf(key, before);
  const absl::StatusOr<std::optional<Version>> found = FindVersion(rows(), key, Through(next_.revision - 1));
  CHECK(found.ok()) << found.status();
  if (!found->has_value() || (*found)->rest.empty()) return std::nullopt;
  return std::move((*found)->rest);
}

void Mvcc::EndRevision() {
  if (next_.sub == 0) return;
  counters_.revision = next_.revision;
  next_ = Position{next_.revision + 1, 0};
}

void Mvcc::SkipRevisions(int64_t count) {
  CHECK(!changed()) << "revisions are skipped inside revision " << next_.revision;
  if (events_ == nullptr) {
    events_ = std::make_shared<EventBatch>();
    events_->first.value = next_.revision;
  }
  events_->LeaveOutEvents();
  counters_.revision += count;
  next_ = Position{counters_.revision + 1, 0};
}

void Mvcc::EndEntry(uint64_t index, uint64_t term) {
  EndRevision();
  counters_.applied_index = index;
  counters_.applied_term = term;
  may_write_in_entry_ = false;
  incomplete_ = true;
  if (handed_bytes_ + batch_.size_bytes() >= options_.chunk_bytes_max) {
    CompleteEntries();
    WriteBatch();
  } else if (options_.writer != nullptr && batch_.size_bytes() >= options_.writer->batch_bytes_min()) {
    // The head cache and the leases keep their changes until WriteBatch.
    CompleteEntries();
    handed_bytes_ += batch_.size_bytes();
    options_.writer->Begin(engine_, batch_);
    overlay_.Clear();
  }
}

std::shared_ptr<const EventBatch> Mvcc::EndTurn() {
  CompleteEntries();
  WriteBatch();
  wants_previous_ = nullptr;
  counts_.Balance(RowSource(engine_), newest());
  if (events_ != nullptr) events_->last.value = counters_.revision;
  return std::move(events_);
}

// Adds the rows that complete all entries that have ended: lease rows, key counts and counters.
void Mvcc::CompleteEntries() {
  leases_.WriteRows(batch_);
  counts_.WriteRows(batch_);
  batch_.Put(kCountersRow, EncodeCounters(counters_));
  incomplete_ = false;
}

void Mvcc::WriteBatch() {
  written_rows_ = nullptr;
  AwaitWriter();
  handed_bytes_ = 0;
  engine_.Write(batch_);
  batch_.Clear();
  overlay_.Clear();
  leases_.Written();
  heads_.Trim();
}

void Mvcc::AwaitWriter() {
  if (handed_bytes_ > 0) options_.writer->Await();
}

void Mvcc::WriteBatchIfFull() {
  if (!may_write_in_entry_ || batch_.size_bytes() < options_.chunk_bytes_max) return;
  leases_.WriteLinks(batch_);
  WriteBatch();
}

Head& Mvcc::HeadFor(std::string_view key) {
  if (Head* known = heads_.Find(key)) return *known;
  // All keys of the current batch are in the cache. So the newest version of a key that is not cached is in the engine.
  if (written_rows_ == nullptr) written_rows_ = engine_.Iterate(VersionRowsEnd(api::kFromKey), Scope::kOneKey);
  std::optional<Version> found = FindVersion(*written_rows_, key, newest());
  return *heads_.Set(key, found.has_value() ? HeadOf(key, found->position, std::move(found->rest)) : Head{});
}

std::string Mvcc::RestOf(std::string_view key, const Head& head) {
  CHECK(head.live);
  if (head.rest_known) return head.rest;
  std::string rest;
  const std::string row = VersionRow(key, head.position);
  // A version row never changes, and is mostly from an earlier turn. So the first attempt does not wait for the writer.
  CHECK((handed_bytes_ > 0 && engine_.Get(row, &rest)) || rows().Get(row, &rest))
      << "the version of revision " << head.position.revision << "/" << head.position.sub << " is missing";
  return rest;
}

void Mvcc::VisitRange(std::string_view key, std::string_view range_end, Visit visit) {
  if (api::RangeIsEmpty(key, range_end)) return;
  const Position through = newest();
  const int64_t at_least = counts_.tree().CountAtLeast(key, range_end);
  int64_t visited = 0;
  std::string from(key);
  for (bool more = true; more;) {
    std::vector<std::pair<std::string, Head>> page;
    size_t page_bytes = 0;
    {
      absl::StatusOr<VersionCursor> cursor = OpenCursor(rows(), {from, VersionRowsEnd(range_end)}, through);
      CHECK(cursor.ok()) << cursor.status();
      while (page.size() < kPageKeys && page_bytes < kPageBytes && cursor->Next()) {
        if (!cursor->live()) continue;
        std::string found(cursor->key());
        page_bytes += found.size() + cursor->rest().size();
        Head head = HeadOf(found, cursor->position(), std::string(cursor->rest()));
        page.emplace_back(std::move(found), std::move(head));
      }
    }
    more = page.size() == kPageKeys || page_bytes >= kPageBytes;
    for (const auto& [found, head] : page) {
      if (!visit(found, head)) return;
    }
    visited += static_cast<int64_t>(page.size());
    if (more) from = page.back().first + '\0';
  }
  CheckScan(visited, at_least);
}

void Mvcc::VisitLease(int64_t id, Visit visit) {
  std::string from;
  for (bool more = true; more;) {
    std::vector<std::string> page;
    size_t page_bytes = 0;
    more = false;
    leases_.VisitKeys(id, from, [&](std::string_view key) {
      page_bytes += page.emplace_back(key).size();
      more = page.size() == kPageKeys || page_bytes >= kPageBytes;
      return !more;
    });
    for (const std::string& key : page) {
      const Head head = HeadFor(key);
      CHECK(head.live && head.lease == id)
          << "lease " << id << " has a key that is not attached to it: '" << key << "'";
      if (!visit(key, head)) return;
    }
    if (more) from = page.back() + '\0';
  }
}

absl::StatusOr<api::RangeResult> Mvcc::Range(const api::RangeRequest& request, size_t held_bytes_max) {
  const RowSource source = rows();
  return ReadRange(RangeState{.rows = source,
                              .counts = counts_.tree(),
                              .newest = newest(),
                              .revision = visible_revision(),
                              .held_bytes_max = held_bytes_max},
                   request);
}

RowSource Mvcc::rows() {
  AwaitWriter();
  overlay_.Update();
  return RowSource(engine_, &overlay_);
}

void Mvcc::Digest(uint64_t kind, std::string_view bytes, uint64_t number) {
  counters_.digest = ChainDigest(counters_.digest, kind);
  counters_.digest = ChainDigest(counters_.digest, bytes);
  counters_.digest = ChainDigest(counters_.digest, number);
}

}  // namespace regent::storage
