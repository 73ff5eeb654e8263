#include "storage/archive/records.h"

#include <optional>

#include "api/contract/status_macros.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::storage {
namespace {

struct RecordWriter {
  std::string& out;

  template <typename First, typename Second>
  void Numbers(First first, Second second) const {
    api::AppendVarint(out, static_cast<uint64_t>(first));
    api::AppendVarint(out, static_cast<uint64_t>(second));
  }
  void Texts(std::string_view first, std::string_view second) const {
    AppendText(out, first);
    AppendText(out, second);
  }

  void operator()(const ChangeRecord& change) const {
    Numbers(change.position.revision, change.position.sub);
    Texts(change.key, change.rest);
  }
  void operator()(const LeaseRecord& lease) const {
    AppendSigned(out, lease.id);
    AppendSigned(out, lease.ttl);
  }
  void operator()(const TimeNote& note) const { Numbers(note.second, note.revision); }
  void operator()(const AuthRecord& auth) const { Numbers(auth.enabled, auth.revision); }
  void operator()(const UserRecord& user) const { Texts(user.name, user.encoded); }
  void operator()(const RoleRecord& role) const { Texts(role.name, role.encoded); }
  void operator()(const FirstKeyRecord& first) const { AppendText(out, first.key); }
  void operator()(const TotalsRecord& totals) const { Numbers(totals.keys, totals.sum); }
  void operator()(const TextSettingRecord& setting) const { Texts(setting.name, setting.value); }
  void operator()(const SettingRecord& setting) const { Texts(setting.name, setting.value); }
};

std::optional<ArchiveRecord> TakeRecord(RowReader& reader) {
  switch (reader.Byte()) {
    case 1: {
      const int64_t revision = reader.Int64();
      const uint64_t sub = reader.Varint();
      if (revision <= 0 || revision > kRevisionMax || sub >= kLastSub) return std::nullopt;
      return ChangeRecord{{revision, static_cast<uint32_t>(sub)}, reader.Text(), reader.Text()};
    }
    case 2:
      return LeaseRecord{reader.Signed(), reader.Signed()};
    case 3:
      return TimeNote{reader.Int64(), reader.Int64()};
    case 4:
      return AuthRecord{reader.Byte() != 0, reader.Varint()};
    case 5:
      return UserRecord{reader.Text(), reader.Text()};
    case 6:
      return RoleRecord{reader.Text(), reader.Text()};
    case 7:
      return FirstKeyRecord{reader.Text()};
    case 8:
      return TotalsRecord{reader.Varint(), reader.Varint()};
    case 9:
      return TextSettingRecord{reader.Text(), reader.Text()};
    case 10:
      return SettingRecord{reader.Text(), reader.Text()};
    default:
      return std::nullopt;
  }
}

}  // namespace

void AppendRecord(std::string& records, const ArchiveRecord& record) {
  records.push_back(static_cast<char>(record.index() + 1));
  std::visit(RecordWriter{records}, record);
}

absl::Status VisitRecords(const std::string& name, std::string_view records, VisitRecord visit) {
  for (RowReader reader(records); !reader.rest().empty();) {
    const std::string_view before = reader.rest();
    const std::optional<ArchiveRecord> record = TakeRecord(reader);
    if (!record.has_value() || reader.malformed()) {
      return absl::DataLossError("the object " + name + " is damaged: the record at byte " +
                                 std::to_string(records.size() - before.size()) + " is malformed");
    }
    REGENT_RETURN_IF_ERROR(visit(*record, before.substr(0, before.size() - reader.rest().size())));
  }
  return absl::OkStatus();
}

}  // namespace regent::storage
