#include "storage/cluster/healing_records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/contract/hexadecimal.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/hex.h"

namespace regent::storage {
namespace {

struct MemberRecord {
  uint64_t id = 0;
  std::string first, second, name;
};

std::vector<MemberRecord> MemberRecords(const SettingMap& settings, std::string_view kind) {
  std::vector<MemberRecord> records;
  for (auto row = settings.lower_bound(std::string(kind)); row != settings.end() && row->first.starts_with(kind);
       ++row) {
    const std::string id = row->first.substr(kind.size());
    const std::vector<std::string> words = absl::StrSplit(row->second, absl::MaxSplits(' ', 2));
    if (words.size() == 3 && id.size() <= 16)
      records.push_back({FromHex(id, id.size()).value_or(0), words[0], words[1], words[2]});
  }
  return records;
}

bool IsMemberRecord(std::string_view name) {
  return name.starts_with(kIncidentRecords) || name.starts_with(kRetiredRecords);
}

int64_t PositiveNumber(const std::string& text) {
  int64_t number = 0;
  return absl::SimpleAtoi(text, &number) && number > 0 && std::to_string(number) == text ? number : 0;
}

std::vector<NodeRecord> KeyRecords(const SettingMap& settings, std::string_view kind) {
  std::vector<NodeRecord> nodes;
  for (MemberRecord& record : MemberRecords(settings, kind)) {
    nodes.push_back({.id = record.id,
                     .index = static_cast<uint64_t>(PositiveNumber(record.first)),
                     .key = BytesFromHex(record.second).value_or(""),
                     .name = std::move(record.name)});
  }
  std::stable_sort(nodes.begin(), nodes.end(),
                   [](const auto& one, const auto& other) { return one.index < other.index; });
  return nodes;
}

api::SettingRequest KeyRecord(std::string_view kind, const NodeRecord& node) {
  return {std::string(kind) + Hexadecimal(node.id),
          absl::StrCat(node.index, " ", absl::BytesToHexString(node.key), " ", node.name)};
}

struct NumberOfTerm {
  raft::Term term;
  uint64_t number = 0;
};

std::vector<NumberOfTerm> NumbersOfTerms(const SettingMap& settings, const std::string& name) {
  std::vector<NumberOfTerm> all;
  const auto found = settings.find(name);
  if (found == settings.end()) return all;
  for (const absl::string_view text : absl::StrSplit(found->second, ' ')) {
    const std::pair<absl::string_view, absl::string_view> numbers = absl::StrSplit(text, ':');
    NumberOfTerm one;
    if (absl::SimpleAtoi(numbers.first, &one.term.value) && absl::SimpleAtoi(numbers.second, &one.number))
      all.push_back(one);
  }
  return all;
}

api::SettingRequest WithNumberOfTerm(const SettingMap& settings, const std::string& name, NumberOfTerm newest) {
  std::vector<NumberOfTerm> all = NumbersOfTerms(settings, name);
  all.push_back(newest);
  api::SettingRequest record{.name = name};
  for (size_t i = all.size() - std::min(all.size(), kTermsKept); i < all.size(); ++i) {
    absl::StrAppend(&record.value, record.value.empty() ? "" : " ", all[i].term.value, ":", all[i].number);
  }
  return record;
}

}  // namespace

bool IsHealingRecord(std::string_view name) {
  return name == kQuotaRecord || name == kAutomaticAlarmRecord || name == kTermsRecord || name == kRaisedRecord ||
         name == kFingerprintsRecord || IsMemberRecord(name) || name.starts_with(kSpareRecords);
}

bool MayChangeRecord(const api::SettingRequest& change) {
  return change.name == kQuotaRecord ? PositiveNumber(change.value) > 0
                                     : IsMemberRecord(change.name) && change.value.empty();
}

int64_t NumberIn(const SettingMap& settings, const std::string& name) {
  const auto found = settings.find(name);
  return found == settings.end() ? 0 : PositiveNumber(found->second);
}

std::vector<raft::TermRun> TermsIn(const SettingMap& settings) {
  std::vector<raft::TermRun> runs;
  for (const auto& [term, first] : NumbersOfTerms(settings, kTermsRecord)) runs.push_back({{first}, term});
  return runs;
}

api::SettingRequest WithTerm(const SettingMap& settings, raft::TermRun newest) {
  return WithNumberOfTerm(settings, kTermsRecord, {newest.term, newest.first.value});
}

std::vector<TermFingerprint> FingerprintsIn(const SettingMap& settings) {
  std::vector<TermFingerprint> fingerprints;
  for (const auto& [term, crc] : NumbersOfTerms(settings, kFingerprintsRecord))
    fingerprints.push_back({term, static_cast<uint32_t>(crc)});
  return fingerprints;
}

api::SettingRequest WithFingerprint(const SettingMap& settings, const raft::Entry& first_command) {
  const std::vector<TermFingerprint> earlier = FingerprintsIn(settings);
  const uint32_t crc = ExtendCrc32c(earlier.empty() ? 0 : earlier.back().crc, first_command.data);
  return WithNumberOfTerm(settings, kFingerprintsRecord, {first_command.term, crc});
}

std::vector<api::IncidentRequest> IncidentsIn(const SettingMap& settings) {
  using Kind = api::IncidentRequest::Kind;
  std::vector<api::IncidentRequest> incidents;
  for (MemberRecord& record : MemberRecords(settings, kIncidentRecords)) {
    incidents.push_back({.kind = record.first == IncidentName(Kind::kLoss) ? Kind::kLoss : Kind::kDifference,
                         .member_id = record.id,
                         .name = std::move(record.name),
                         .unix_seconds = PositiveNumber(record.second)});
  }
  std::stable_sort(incidents.begin(), incidents.end(),
                   [](const auto& one, const auto& other) { return one.unix_seconds < other.unix_seconds; });
  return incidents;
}

api::SettingRequest RecordOf(const api::IncidentRequest& incident) {
  return {std::string(kIncidentRecords) + Hexadecimal(incident.member_id),
          absl::StrCat(IncidentName(incident.kind), " ", incident.unix_seconds, " ", incident.name)};
}

std::vector<NodeRecord> RetiredIn(const SettingMap& settings) { return KeyRecords(settings, kRetiredRecords); }

api::SettingRequest RetiredRecord(const NodeRecord& member) { return KeyRecord(kRetiredRecords, member); }

std::vector<NodeRecord> SparesIn(const SettingMap& settings) { return KeyRecords(settings, kSpareRecords); }

api::SettingRequest SpareRecord(const NodeRecord& spare) { return KeyRecord(kSpareRecords, spare); }

bool IsSpare(const SettingMap& settings, uint64_t id) {
  return settings.contains(std::string(kSpareRecords) + Hexadecimal(id));
}

}  // namespace regent::storage
