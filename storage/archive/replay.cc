#include "storage/archive/replay.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::storage {
namespace {

constexpr size_t kExpectedLogs = 64;

// The changes of the log, by key and then by position.
//
//   row KeyPrefix(key) EventRow(position) -> hash:v ttl:s rest
class SortedChanges {
 public:
  SortedChanges(const ScratchFile& scratch, const ReplayOptions& options)
      : needs_values_(options.needs_values), rows_(scratch.files, scratch.path, options.sort) {}

  absl::Status Add(const ArchivedChange& change) {
    std::string value;
    api::AppendVarint(value, change.hash);
    AppendSigned(value, change.ttl);
    if (needs_values_ || change.rest.empty()) {
      value += change.rest;
    } else {
      const api::KeyValueRest& kv = change.kv;
      value += api::EncodeKeyValueRest(kv.create_revision, kv.mod_revision, kv.version, "", kv.lease);
    }
    return rows_.Add(KeyPrefix(change.key) + EventRow(change.position), value);
  }

  // Moves to the first change.
  absl::Status Finish() {
    REGENT_RETURN_IF_ERROR(rows_.Finish());
    cursor_ = rows_.Read(RowCursor::Values::kWhole);
    return Advance();
  }

  absl::Status Advance() {
    const absl::StatusOr<bool> more = cursor_->Next();
    if (!more.ok()) return absl::InternalError(more.status().message());
    is_at_end_ = !*more;
    if (is_at_end_) return absl::OkStatus();
    const std::string_view row = cursor_->key();
    const size_t prefix_bytes = row.size() - kPositionBytes - 1;
    key_ = KeyOfPrefix(row.substr(0, prefix_bytes));
    current_ = {.position = PositionOfEventRow(row.substr(prefix_bytes)), .key = key_};
    RowReader value(cursor_->value());
    current_.hash = value.Varint();
    current_.ttl = value.Signed();
    current_.rest = value.rest();
    const absl::StatusOr<api::KeyValueRest> kv = api::DecodeKeyValueRest(current_.rest);
    if (value.malformed() || !kv.ok()) return absl::InternalError("a temporary file is damaged");
    current_.kv = *kv;
    return absl::OkStatus();
  }

  bool is_at_end() const { return is_at_end_; }
  const ArchivedChange& current() const { return current_; }

 private:
  const bool needs_values_;
  SortedRows rows_;
  std::unique_ptr<RowCursor> cursor_;
  bool is_at_end_ = false;
  std::string key_;
  ArchivedChange current_;
};

// `before` has no `rest` if the key did not exist.
bool ContinuesVersion(const ArchivedChange& change, const ArchivedChange& before) {
  if (change.rest.empty()) return !before.rest.empty();
  const int64_t created = before.rest.empty() ? change.position.revision : before.kv.create_revision.value;
  return change.kv.create_revision.value == created && change.kv.version == before.kv.version + 1;
}

// The replay from one base.
class BaseReplay {
 public:
  BaseReplay(const ArchiveSource& source, const RestorePlan& plan, size_t base, const ScratchFile& scratch,
             const ReplayOptions& options)
      : source_(source), plan_(plan), base_(base), range_(options.range), log_(scratch, options) {}

  absl::Status SortLog(std::vector<std::string>& warnings) {
    const auto add = [this](const ArchivedChange& change) {
      const bool counts =
          change.position.revision <= plan_.revision && api::RangeContains(range_.key, range_.range_end, change.key);
      return counts ? log_.Add(change) : absl::OkStatus();
    };
    for (size_t index = base_ + 1, expected = index; index < plan_.restore_points.size(); ++index) {
      for (; expected < std::min(index + kExpectedLogs, plan_.restore_points.size()); ++expected) {
        const Series& log = plan_.restore_points[expected].log;
        if (log.parts == 1) source_.bucket.Expect({log.Part(0).Text(), log.bytes});
      }
      const RestorePoint& before = plan_.restore_points[index - 1].restore_point();
      absl::StatusOr<SeriesEnd> end = ReadLog(source_, plan_.restore_points[index].log, before.revision, add);
      if (absl::IsDataLoss(end.status())) {
        const std::string damage(end.status().message());
        if (!plan_.is_by_revision || before.revision < plan_.revision) return DamageAfter(before, damage);
        warnings.push_back(damage + ". It changes no key, but the users are those of " + SecondText(before.time));
        break;
      }
      REGENT_RETURN_IF_ERROR(end.status());
      const bool is_reached = plan_.reaches_last_restore_point || index + 1 < plan_.restore_points.size();
      if (is_reached && end->users.has_value()) newest_end_ = *std::move(end);
    }
    return log_.Finish();
  }

  // Returns the end of the series that has the newest users and settings.
  absl::StatusOr<SeriesEnd> MergeWithBase(VisitChange visit) {
    const auto merge = [&](const ArchivedChange& in_base) {
      while (!log_.is_at_end() && log_.current().key < in_base.key) REGENT_RETURN_IF_ERROR(ReplayKey({}, visit));
      return !log_.is_at_end() && log_.current().key == in_base.key ? ReplayKey(in_base, visit) : visit(in_base);
    };
    REGENT_ASSIGN_OR_RETURN(const SeriesEnd index, ReadBase(source_, plan_.restore_points[base_].base, range_, merge));
    while (!log_.is_at_end()) REGENT_RETURN_IF_ERROR(ReplayKey({}, visit));
    return newest_end_.value_or(index);
  }

 private:
  static absl::Status DamageAfter(const RestorePoint& good, const std::string& damage) {
    return absl::DataLossError(damage + ". The option --revision " + std::to_string(good.revision) +
                               " restores the last state before that, of " + SecondText(good.time));
  }

  // Applies all changes of the log's next key to `newest`.
  absl::Status ReplayKey(ArchivedChange newest, VisitChange visit) {
    const std::string key(log_.current().key);
    while (!log_.is_at_end() && log_.current().key == key) {
      ArchivedChange change = log_.current();
      if (!ContinuesVersion(change, newest)) return Contradiction(change.position.revision);
      if (change.ttl < 0 && change.kv.lease.value == newest.kv.lease.value) change.ttl = newest.ttl;
      rest_ = change.rest;
      newest = {change.position, key, rest_, api::DecodeKeyValueRest(rest_).value(), change.ttl, change.hash};
      REGENT_RETURN_IF_ERROR(log_.Advance());
      if (source_.progress) REGENT_RETURN_IF_ERROR(source_.progress(0));
    }
    return newest.rest.empty() ? absl::OkStatus() : visit(newest);
  }

  absl::Status Contradiction(int64_t revision) const {
    const auto name = [](const SeriesId& id) {
      return NumberPrefix(id.timeline, id.kind, id.restore_point.number) + "*";
    };
    const auto in = std::ranges::find_if(plan_.restore_points,
                                         [&](const auto& one) { return one.restore_point().revision >= revision; });
    return absl::DataLossError("revision " + std::to_string(revision) + " in the object " + name(in->log.id) +
                               " contradicts the base " + name(plan_.restore_points[base_].base.id) +
                               " or the log between them");
  }

  const ArchiveSource& source_;
  const RestorePlan& plan_;
  const size_t base_;
  const ArchiveRange& range_;
  SortedChanges log_;
  std::optional<SeriesEnd> newest_end_;  // of the newest log that has users and settings
  std::string rest_;
};

}  // namespace

absl::StatusOr<ReplayedState> ReplayArchive(const ArchiveSource& source, const RestorePlan& plan,
                                            const ScratchFile& scratch, const ReplayOptions& options,
                                            VisitChange visit) {
  ReplayedState state;
  absl::Status damage;  // of the newest base
  for (const size_t base : plan.Bases()) {
    BaseReplay replay(source, plan, base, scratch, options);
    const absl::Status sorted = replay.SortLog(state.warnings);
    if (absl::IsDataLoss(sorted) && !damage.ok()) {
      return absl::DataLossError(std::string(damage.message()) + ", and " + std::string(sorted.message()));
    }
    REGENT_RETURN_IF_ERROR(sorted);
    TotalsRecord found;
    absl::StatusOr<SeriesEnd> end = replay.MergeWithBase([&](const ArchivedChange& live) {
      found = {found.keys + 1, found.sum + live.hash};
      if (found.keys < state.totals.keys) return absl::OkStatus();
      if (found.keys == state.totals.keys) return found == state.totals ? absl::OkStatus() : damage;
      state.totals = found;
      return visit(live);
    });
    if (end.ok()) {
      if (found != state.totals) break;
      state.users = std::move(end->users).value_or(api::AuthState());
      state.settings = std::move(end->settings);
      return state;
    }
    if (!absl::IsDataLoss(end.status()) || end.status() == damage) return end.status();
    damage.Update(end.status());
    state.warnings.push_back(std::string(end.status().message()) + ". An older base was used instead");
  }
  return damage;
}

}  // namespace regent::storage
