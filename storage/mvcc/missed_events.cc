#include "storage/mvcc/missed_events.h"

#include <memory>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/mvcc/event_row.h"
#include "storage/mvcc/versions.h"

namespace regent::storage {
namespace {

// A slice with more bytes ends with its revision. A caller that has found little so far asks for thousands of rows, and
// the next ones may have large values.
constexpr size_t kSliceBytesMax = 4 << 20;

// Calls `visit` for the rows of the event index, in order. Ends with the revision in which it returned false, or in which
// about `events_max` rows were read. Returns the next revision.
using VisitRow = absl::FunctionRef<absl::StatusOr<bool>(Position position, const EventRecord& record)>;
absl::StatusOr<int64_t> VisitRows(const Engine& engine, const std::atomic<int64_t>& compacted,
                                  const MissedEventsRequest& request, VisitRow visit) {
  if (request.from < compacted.load()) return api::ErrCompacted();
  if (request.from > request.through) return request.from;
  const RowSource rows(engine, compacted, request.from);
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<RowIterator> row,
                          rows.Iterate(EventRow(Position{request.through + 1, 0}), Scope::kRange));
  size_t seen = 0;
  bool is_full = false;
  int64_t revision = request.from;
  for (row->Seek(EventRow(Position{request.from, 0})); row->Valid(); row->Next()) {
    const Position position = PositionOfEventRow(row->row());
    if (position.revision != revision && is_full) return position.revision;
    revision = position.revision;
    REGENT_ASSIGN_OR_RETURN(const bool goes_on, visit(position, DecodeEventRecord(position, row->value())));
    is_full = is_full || !goes_on || ++seen >= request.events_max;
  }
  return request.through + 1;
}

class Reader {
 public:
  Reader(const Engine& engine, const std::atomic<int64_t>& compacted, const MissedEventsRequest& request)
      : engine_(engine), compacted_(compacted), request_(request), batch_(std::make_shared<EventBatch>()) {}

  absl::StatusOr<EventSlice> Read() {
    const auto add = [this](Position position, const EventRecord& record) -> absl::StatusOr<bool> {
      if (position.revision != last_.revision) last_ = {position.revision, batch_->events.size(), batch_->bytes};
      if (IsWanted(record)) REGENT_RETURN_IF_ERROR(Add(position, record));
      if (batch_->bytes - last_.bytes_before > request_.limits.revision_bytes_max) return api::ErrResponseTooLarge();
      return batch_->bytes < kSliceBytesMax;
    };
    absl::StatusOr<int64_t> end = VisitRows(engine_, compacted_, request_, add);
    if (end.status() == api::ErrResponseTooLarge() && last_.revision > request_.from) {
      batch_->events.resize(last_.events_before);
      batch_->bytes = last_.bytes_before;
      end = last_.revision;
    }
    REGENT_ASSIGN_OR_RETURN(const int64_t next, end);
    batch_->first.value = request_.from;
    batch_->last.value = next - 1;
    if (batch_->events.empty()) batch_ = nullptr;
    return EventSlice{.events = std::move(batch_), .next = {next}};
  }

 private:
  // Where a revision begins in the batch.
  struct RevisionStart {
    int64_t revision = 0;
    size_t events_before = 0;
    size_t bytes_before = 0;
  };

  bool IsWanted(const EventRecord& record) const {
    const bool is_filtered = record.kind == EventKind::kDelete ? request_.limits.no_delete : request_.limits.no_put;
    return !is_filtered && api::RangeContains(request_.key, request_.range_end, record.key);
  }

  absl::Status Add(Position position, const EventRecord& record) {
    Event event;
    event.revision.value = position.revision;
    event.key = record.key;
    event.created = record.kind == EventKind::kCreate;
    if (record.kind == EventKind::kDelete) {
      event.type = Event::Type::kDelete;
      api::AppendInt64(event.rest, 3, position.revision);
    } else if (!engine_.Get(VersionRow(record.key, position), &event.rest)) {
      return Missing(position);
    }
    event.previous_known = event.created || request_.previous;
    if (!event.created && request_.previous) {
      REGENT_ASSIGN_OR_RETURN(event.previous, Previous(position, record));
    }
    batch_->Add(std::move(event));
    return absl::OkStatus();
  }

  // The version row of a put is missing: either it was compacted and purged, or the disk is broken.
  absl::Status Missing(Position position) const {
    const int64_t compacted = compacted_.load();
    CHECK_LE(position.revision, compacted)
        << "the version of event " << position.revision << "/" << position.sub << " is missing";
    // At the compacted revision itself, a later operation of the same revision may have replaced the put. The watcher
    // then only misses a value that was superseded within the revision.
    if (request_.from == compacted && position.revision == compacted) return absl::OkStatus();
    return api::ErrCompacted();
  }

  // The newest version before the event's revision. nullopt if the revision before the event's is compacted.
  absl::StatusOr<std::optional<std::string>> Previous(Position position, const EventRecord& record) const {
    const int64_t before = position.revision - 1;
    std::optional<std::string> previous;
    if (record.predecessor.revision < position.revision) {
      std::string rest;
      if (engine_.Get(VersionRow(record.key, record.predecessor), &rest)) previous = std::move(rest);
    } else {
      REGENT_ASSIGN_OR_RETURN(std::optional<Version> found,
                              FindVersion(RowSource(engine_), record.key, Through(before)));
      if (found.has_value() && !found->rest.empty()) previous = std::move(found->rest);
    }
    if (before < compacted_.load()) return std::nullopt;
    CHECK(previous.has_value() || record.predecessor.revision == position.revision)
        << "the version before event " << position.revision << "/" << position.sub << " is missing";
    return previous;
  }

  const Engine& engine_;
  const std::atomic<int64_t>& compacted_;
  const MissedEventsRequest& request_;
  std::shared_ptr<EventBatch> batch_;
  RevisionStart last_;
};

}  // namespace

absl::StatusOr<EventSlice> ReadMissedEvents(const Engine& engine, const std::atomic<int64_t>& compacted,
                                            const MissedEventsRequest& request) {
  return Reader(engine, compacted, request).Read();
}

absl::StatusOr<api::Revision> ReadEventKeys(const Engine& engine, const std::atomic<int64_t>& compacted,
                                            const MissedEventsRequest& request, View::VisitEventKey visit) {
  const auto show = [visit](Position position, const EventRecord& record) -> absl::StatusOr<bool> {
    return visit({position.revision}, record.key);
  };
  REGENT_ASSIGN_OR_RETURN(const int64_t next, VisitRows(engine, compacted, request, show));
  return api::Revision{next};
}

}  // namespace regent::storage
