#include "storage/cluster/archive_rows.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {
namespace {

constexpr std::string_view kNewestRestorePointRow = "mzn";
constexpr std::string_view kRestorePointRows = "mzm";
constexpr std::string_view kProgressRow = "mzp";
constexpr std::string_view kIncidentRow = "mzi";

std::string RowOfRestorePoint(uint64_t number) {
  std::string row(kRestorePointRows);
  AppendBigEndian64(row, number);
  return row;
}

template <typename... Numbers>
void AppendNumbers(std::string& out, Numbers... numbers) {
  (api::AppendVarint(out, static_cast<uint64_t>(numbers)), ...);
}

void AppendRestorePoint(std::string& out, const RestorePoint& restore_point) {
  AppendNumbers(out, restore_point.number, restore_point.revision, restore_point.time, restore_point.previous,
                restore_point.id);
}

RestorePoint TakeRestorePoint(RowReader& reader) {
  return {reader.Varint(), reader.Int64(), reader.Int64(), reader.Varint(), reader.Varint()};
}

template <typename Value>
std::optional<Value> IfWhole(const RowReader& reader, Value value) {
  return reader.malformed() || !reader.rest().empty() ? std::nullopt : std::optional(std::move(value));
}

std::optional<RestorePoint> ParseRestorePoint(std::string_view value) {
  RowReader reader(value);
  return IfWhole(reader, TakeRestorePoint(reader));
}

std::optional<RestorePointRow> ParseRestorePointRow(std::string_view value) {
  RowReader reader(value);
  RestorePointRow row{TakeRestorePoint(reader), reader.Int64(), reader.Varint(), reader.Byte() != 0, {}};
  TimeNote note;
  for (uint64_t count = reader.Varint(); count > 0 && !reader.malformed(); --count) {
    if (__builtin_add_overflow(note.second, reader.Signed(), &note.second) || note.second < 0) return std::nullopt;
    if (__builtin_add_overflow(note.revision, reader.Signed(), &note.revision) || note.revision < 0)
      return std::nullopt;
    row.notes.push_back(note);
  }
  return IfWhole(reader, std::move(row));
}

std::optional<ArchiveProgress> ParseArchiveProgress(std::string_view value) {
  RowReader reader(value);
  ArchiveProgress progress;
  for (RestorePoint* restore_point : {&progress.restorable, &progress.checked, &progress.base})
    *restore_point = TakeRestorePoint(reader);
  progress.base_bytes = reader.Varint();
  progress.log_bytes = reader.Varint();
  for (uint64_t count = reader.Varint(); count > 0 && !reader.malformed(); --count) {
    progress.holes.push_back({TakeRestorePoint(reader), TakeRestorePoint(reader)});
  }
  progress.error = reader.Text();
  progress.oldest = reader.Int64();
  progress.verified_number = reader.Varint();
  progress.verified_at = reader.Int64();
  progress.warning = reader.Text();
  return IfWhole(reader, std::move(progress));
}

template <typename Value>
Value Stored(std::optional<Value> parsed) {
  if (!parsed.has_value()) LOG(FATAL) << "a row of the archive is malformed";
  return *std::move(parsed);
}

// An empty value deletes the row. Values stay out of the digest, because one of them is a secret.
void SetArchiveRow(std::string_view row, std::string_view value, Mvcc& mvcc) {
  value.empty() ? mvcc.batch().Delete(row) : mvcc.batch().Put(row, value);
  mvcc.Digest(static_cast<uint64_t>(DigestKind::kArchive), row, value.size());
}

void SetIncident(const std::string& text, ArchiveState& state, Mvcc& mvcc) {
  state.incident = text;
  SetArchiveRow(kIncidentRow, text, mvcc);
}

void SetTimeline(uint64_t timeline, std::string site, ArchiveState& state, Mvcc& mvcc) {
  if (timeline != state.timeline) {
    const uint64_t newest = state.newest.restore_point.number;
    for (uint64_t back = 0; back < std::min(newest, kRestorePointsKept); ++back)
      SetArchiveRow(RowOfRestorePoint(newest - back), "", mvcc);
    for (const std::string_view row : {kNewestRestorePointRow, kProgressRow, kIncidentRow})
      SetArchiveRow(row, "", mvcc);
    state = ArchiveState();
  }
  std::string value;
  if (timeline != 0) AppendBigEndian64(value, timeline);
  SetArchiveRow(kSiteRow, value + site, mvcc);
  state.timeline = timeline;
  state.site = std::move(site);
}

absl::Status AddRestorePoint(const api::ArchiveRequest& request, uint64_t users, ArchiveState& state, Mvcc& mvcc) {
  const RestorePoint before = state.newest.restore_point;
  RestorePointRow row = ParseRestorePointRow(request.data).value_or(RestorePointRow());
  RestorePoint& restore_point = row.restore_point;
  if (restore_point.number != before.number + 1 || restore_point.revision < before.revision ||
      restore_point.revision > mvcc.revision()) {
    return absl::AbortedError("the mark does not follow the newest one");
  }
  restore_point.previous = before.id;
  restore_point.id = ChainDigest(ChainDigest(before.id, request.number), request.data);
  row.from = before.revision;
  row.users = users;
  row.users_changed = users != state.newest.users;
  std::string newest;
  AppendRestorePoint(newest, restore_point);
  SetArchiveRow(kNewestRestorePointRow, newest, mvcc);
  SetArchiveRow(RowOfRestorePoint(restore_point.number), EncodeRestorePointRow(row), mvcc);
  if (restore_point.number > kRestorePointsKept)
    SetArchiveRow(RowOfRestorePoint(restore_point.number - kRestorePointsKept), "", mvcc);
  state.newest = std::move(row);
  return absl::OkStatus();
}

}  // namespace

std::string EncodeRestorePointRow(const RestorePointRow& row) {
  std::string value;
  AppendRestorePoint(value, row.restore_point);
  AppendNumbers(value, row.from, row.users, row.users_changed, row.notes.size());
  TimeNote before;
  for (const TimeNote& note : row.notes) {
    AppendSigned(value, note.second - before.second);
    AppendSigned(value, note.revision - before.revision);
    before = note;
  }
  return value;
}

std::string EncodeArchiveProgress(const ArchiveProgress& progress) {
  std::string value;
  for (const RestorePoint& restore_point : {progress.restorable, progress.checked, progress.base})
    AppendRestorePoint(value, restore_point);
  AppendNumbers(value, progress.base_bytes, progress.log_bytes, progress.holes.size());
  for (const ArchiveHole& hole : progress.holes) {
    AppendRestorePoint(value, hole.from);
    AppendRestorePoint(value, hole.to);
  }
  AppendText(value, progress.error);
  AppendNumbers(value, progress.oldest, progress.verified_number, progress.verified_at);
  AppendText(value, progress.warning);
  return value;
}

ArchiveState LoadArchive(const Rows& rows) {
  ArchiveState state;
  std::string value;
  if (!rows.Get(kSiteRow, &value)) return state;
  CHECK(!ArchiveRowName(kSiteRow, value).empty()) << "a row of the archive is malformed";
  state.timeline = ReadBigEndian64(value);
  state.site = value.substr(8);
  if (rows.Get(kNewestRestorePointRow, &value))
    state.newest = Stored(LoadRestorePoint(rows, Stored(ParseRestorePoint(value)).number));
  if (rows.Get(kProgressRow, &value)) state.progress = Stored(ParseArchiveProgress(value));
  if (rows.Get(kIncidentRow, &value)) state.incident = value;
  return state;
}

std::optional<RestorePointRow> LoadRestorePoint(const Rows& rows, uint64_t number) {
  std::string value;
  if (!rows.Get(RowOfRestorePoint(number), &value)) return std::nullopt;
  return Stored(ParseRestorePointRow(value));
}

std::string_view ArchiveRowName(std::string_view row, std::string_view value) {
  if (row == kSiteRow && value.size() > 8) return "site";
  if (row == kNewestRestorePointRow && ParseRestorePoint(value).has_value()) return "newest";
  if (row == kProgressRow && ParseArchiveProgress(value).has_value()) return "progress";
  if (row == kIncidentRow && !value.empty()) return "incident";
  const std::optional<RestorePointRow> restore_point = ParseRestorePointRow(value);
  return restore_point.has_value() && row == RowOfRestorePoint(restore_point->restore_point.number) ? "mark" : "";
}

absl::Status ApplyArchiveRequest(const api::ArchiveRequest& request, uint64_t users, ArchiveState& state, Mvcc& mvcc) {
  using Kind = api::ArchiveRequest::Kind;
  if (request.timeline == 0 || (request.kind != Kind::kStart && request.timeline != state.timeline)) {
    return absl::AbortedError("the archive has stopped, or has begun another timeline");
  }
  switch (request.kind) {
    case Kind::kStart:
      if (request.data.empty()) break;
      // Of two operators who start at once, the second must not make the first one's site file useless.
      if (state.timeline != 0 && request.number != state.timeline && request.data != state.site) {
        return absl::AlreadyExistsError("another archive has started meanwhile: see regent status");
      }
      SetTimeline(state.timeline != 0 ? state.timeline : request.timeline, request.data, state, mvcc);
      return absl::OkStatus();
    case Kind::kStop:
      SetTimeline(0, "", state, mvcc);
      return absl::OkStatus();
    case Kind::kMark:
      return AddRestorePoint(request, users, state, mvcc);
    case Kind::kProgress: {
      std::optional<ArchiveProgress> progress = ParseArchiveProgress(request.data);
      if (!progress.has_value()) break;
      state.progress = *std::move(progress);
      SetArchiveRow(kProgressRow, request.data, mvcc);
      return absl::OkStatus();
    }
    case Kind::kFork:
      if (request.number == 0) break;
      SetTimeline(request.number, state.site, state, mvcc);
      [[fallthrough]];
    case Kind::kIncident:
      SetIncident(request.data, state, mvcc);
      return absl::OkStatus();
  }
  return absl::InvalidArgumentError("the command for the archive is malformed");
}

}  // namespace regent::storage
