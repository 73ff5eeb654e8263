#include "storage/archive/archive_reader.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "api/contract/auth_wire.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "storage/archive/catalog.h"
#include "storage/cluster/archived_settings.h"

namespace regent::storage {
namespace {

absl::Status WrongObject(const ObjectName& name, std::string_view why) {
  return absl::DataLossError("the object " + name.Text() + " is damaged: " + std::string(why));
}

// Checks the records of one part in their order, and collects all but the changes. Each function returns the rule that is
// broken, or nothing.
class PartRules {
 public:
  using Broken = std::string_view;

  explicit PartRules(const ObjectName& name)
      : revision_(name.series.restore_point.revision),
        is_base_(name.series.kind == SeriesKind::kBase),
        is_end_(name.is_end) {}

  Broken operator()(const ChangeRecord& change) {
    if (is_index()) return "the index has a key";
    if (change.key.empty()) return "a key is empty";
    if (change.position.revision < 2 || change.position.revision > revision_) return "a revision is out of range";
    if (is_base_ ? change.key <= last_.key : change.position <= last_.position) return "its changes are out of order";
    last_ = change;
    if (change.rest.empty()) return is_base_ ? "a base has a delete" : "";
    const absl::StatusOr<api::KeyValueRest> kv = api::DecodeKeyValueRest(change.rest);
    const bool fits = kv.ok() && kv->mod_revision.value == change.position.revision && kv->create_revision.value > 0 &&
                      kv->create_revision.value <= change.position.revision && kv->version > 0 &&
                      kv->version <= kRevisionMax;
    return fits ? "" : "a value is malformed";
  }
  Broken operator()(const LeaseRecord& lease) {
    if (lease.id == 0 || lease.ttl < 0 || lease.ttl > api::kLeaseTtlSecondsMax) return "a lease is malformed";
    return ttls_.emplace(lease.id, lease.ttl).second ? "" : "a lease comes twice";
  }
  Broken operator()(const TimeNote& note) {
    if (is_base_ || !is_end_) return "a time is misplaced";
    const int64_t least = end_.notes.empty() ? 1 : end_.notes.back().revision;
    end_.notes.push_back(note);
    return note.second >= 0 && note.revision >= least && note.revision <= revision_ ? "" : "a time is malformed";
  }
  Broken operator()(const AuthRecord& auth) {
    if (!is_end_ || end_.users.has_value()) return "the users are misplaced";
    end_.users = {.enabled = auth.enabled, .revision = auth.revision};
    return auth.revision > 0 && auth.revision <= kRevisionMax ? "" : "the revision of the users is out of range";
  }
  Broken operator()(const RoleRecord& record) {
    std::optional<api::Role> role = api::ParseRole(record.encoded);
    if (!end_.users.has_value() || !IsName(record.name) || !role.has_value()) return "a role is malformed";
    const auto shared = std::make_shared<const api::Role>(*std::move(role));
    return end_.users->roles.emplace(record.name, shared).second ? "" : "a role comes twice";
  }
  Broken operator()(const UserRecord& record) {
    std::optional<api::User> user = api::ParseUser(record.encoded);
    if (!end_.users.has_value() || !IsName(record.name) || !user.has_value()) return "a user is malformed";
    if (end_.users->users.contains(record.name)) return "a user comes twice";
    end_.users->PutUser(std::string(record.name), *std::move(user));
    return "";
  }
  Broken operator()(const TextSettingRecord& text) {
    return (*this)(SettingRecord{std::string(kTextSettings).append(text.name), text.value});
  }
  Broken operator()(const SettingRecord& record) {
    const api::SettingRequest setting{std::string(record.name), std::string(record.value)};
    if (!end_.users.has_value() || setting.value.empty() || !IsArchivedSetting(setting.name) ||
        !CheckSetting(setting).ok())
      return "a setting is malformed";
    return end_.settings.emplace(setting.name, setting.value).second ? "" : "a setting comes twice";
  }
  Broken operator()(const FirstKeyRecord& first) {
    if (!is_index() || first.key.empty() || first.key.size() > kFirstKeyBytes) return "a first key is malformed";
    end_.first_keys.emplace_back(first.key);
    return "";
  }
  Broken operator()(const TotalsRecord& totals) {
    end_.totals = totals;
    return !is_index() || std::exchange(has_totals_, true) ? "the totals are misplaced" : "";
  }

  Broken AtEnd(uint32_t part) const {
    if (!is_end_ && last_.key.empty()) return "it has no change";
    if (end_.users.has_value() && end_.users->enabled) {
      const api::User* const root = end_.users->FindUser(api::kRootName);
      if (root == nullptr || !root->HasRole(api::kRootName)) return "authentication is enabled without the user root";
    }
    if (!is_index()) return "";
    if (!has_totals_ || !end_.users.has_value()) return "the index is incomplete";
    return end_.first_keys.size() == part && std::ranges::is_sorted(end_.first_keys) ? "" : "the first keys are wrong";
  }

  // REQUIRES: all records have passed.
  ArchivedChange Decode(const ChangeRecord& record, std::string_view bytes) const {
    const api::KeyValueRest kv = api::DecodeKeyValueRest(record.rest).value();
    const auto ttl = ttls_.find(kv.lease.value);
    return {record.position, record.key, record.rest, kv, ttl == ttls_.end() ? -1 : ttl->second, ShortHash(bytes)};
  }
  SeriesEnd TakeEnd() { return std::move(end_); }

 private:
  static bool IsName(std::string_view name) { return !name.empty() && name.size() <= api::kAuthNameBytesMax; }
  bool is_index() const { return is_base_ && is_end_; }

  const int64_t revision_;
  const bool is_base_;
  const bool is_end_;
  ChangeRecord last_;
  std::map<int64_t, int64_t> ttls_;
  bool has_totals_ = false;
  SeriesEnd end_;
};

absl::StatusOr<std::string> DownloadRecords(const ArchiveSource& source, const std::string& name) {
  absl::StatusOr<std::string> object = source.bucket.Get(name, kObjectBytesMax);
  if (absl::IsNotFound(object.status())) return absl::DataLossError("the object " + name + " is missing");
  if (absl::IsDataLoss(object.status())) {
    return absl::DataLossError("the object " + name + " is damaged: " + std::string(object.status().message()));
  }
  REGENT_RETURN_IF_ERROR(object.status());
  if (source.progress) REGENT_RETURN_IF_ERROR(source.progress(object->size()));
  return Unseal(source.key, name, *std::move(object));
}

// First keys are cut, so a part may end with keys that begin like the first key of the next one.
bool PartMayHave(const std::vector<std::string>& first_keys, size_t part, const ArchiveRange& range) {
  if (part + 1 < first_keys.size() && range.key.compare(0, kFirstKeyBytes, first_keys[part + 1]) > 0) return false;
  return api::RangeContains(range.key, range.range_end, std::max(range.key, first_keys[part]));
}

}  // namespace

absl::StatusOr<SeriesEnd> ReadPart(const ArchiveSource& source, const ObjectName& name, VisitChange visit) {
  const std::string text = name.Text();
  REGENT_ASSIGN_OR_RETURN(const std::string records, DownloadRecords(source, text));
  PartRules rules(name);
  const auto check = [&](PartRules::Broken rule) { return rule.empty() ? absl::OkStatus() : WrongObject(name, rule); };
  REGENT_RETURN_IF_ERROR(VisitRecords(
      text, records, [&](const ArchiveRecord& record, std::string_view) { return check(std::visit(rules, record)); }));
  REGENT_RETURN_IF_ERROR(check(rules.AtEnd(name.part)));
  REGENT_RETURN_IF_ERROR(VisitRecords(text, records, [&](const ArchiveRecord& record, std::string_view bytes) {
    const auto* const change = std::get_if<ChangeRecord>(&record);
    return change == nullptr ? absl::OkStatus() : visit(rules.Decode(*change, bytes));
  }));
  return rules.TakeEnd();
}

absl::StatusOr<SeriesEnd> ReadSeriesEnd(const ArchiveSource& source, const Series& series) {
  if (!series.is_complete) return absl::DataLossError(MissingPartText(series));
  return ReadPart(source, series.Part(series.parts - 1), [](const ArchivedChange&) { return absl::OkStatus(); });
}

absl::StatusOr<SeriesEnd> ReadBase(const ArchiveSource& source, const Series& base, const ArchiveRange& range,
                                   VisitChange visit) {
  REGENT_ASSIGN_OR_RETURN(SeriesEnd index, ReadSeriesEnd(source, base));
  TotalsRecord totals;
  std::string last_key;
  size_t parts_read = 0;
  for (uint32_t part = 0; part < index.first_keys.size(); ++part) {
    if (!PartMayHave(index.first_keys, part, range)) continue;
    ++parts_read;
    bool is_first = true;
    const auto take = [&](const ArchivedChange& change) {
      if (std::exchange(is_first, false) &&
          (change.key <= last_key || change.key.substr(0, kFirstKeyBytes) != index.first_keys[part])) {
        return WrongObject(base.Part(part), "its first key does not fit the index or the part before");
      }
      last_key = change.key;
      totals = {totals.keys + 1, totals.sum + change.hash};
      return api::RangeContains(range.key, range.range_end, change.key) ? visit(change) : absl::OkStatus();
    };
    REGENT_RETURN_IF_ERROR(ReadPart(source, base.Part(part), take).status());
  }
  if (parts_read == index.first_keys.size() && totals != index.totals) {
    return WrongObject(base.Part(base.parts - 1), "its totals differ from the keys of the base");
  }
  return index;
}

absl::StatusOr<SeriesEnd> ReadLog(const ArchiveSource& source, const Series& log, int64_t from, VisitChange visit) {
  if (!log.is_complete) return absl::DataLossError(MissingPartText(log));
  SeriesEnd end;
  Position last = Through(from);
  for (uint32_t part = 0; part < log.parts; ++part) {
    const auto take = [&](const ArchivedChange& change) {
      // A recovery skips revisions, but no operation of a revision is ever skipped.
      const Position next = change.position;
      if (next <= last || (next.sub > 0 && Before(next) != last)) {
        return WrongObject(log.Part(part), "a change does not follow the one before");
      }
      last = next;
      return visit(change);
    };
    REGENT_ASSIGN_OR_RETURN(end, ReadPart(source, log.Part(part), take));
  }
  return end;
}

}  // namespace regent::storage
