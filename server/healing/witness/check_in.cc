#include "server/healing/witness/check_in.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/contract/status_macros.h"

namespace regent::server {
namespace {

constexpr size_t kSearchedPerPage = 1000;
// So many check-ins under a name announce the next name. A late put could hide a single announcement.
constexpr uint64_t kAnnouncingCheckIns = 3;

// nullopt: absent or malformed.
using ReadRecord = std::optional<CheckInRecord>;

class WitnessVisit {
 public:
  WitnessVisit(storage::Bucket& bucket, const CheckInPlan& plan, CheckInResult& result)
      : bucket_(bucket), plan_(plan), result_(result) {}

  absl::Status Run() {
    for (const raft::NodeId member : plan_.read) REGENT_RETURN_IF_ERROR(ReadNewest(member));
    if (plan_.may_search && result_.found.empty()) REGENT_RETURN_IF_ERROR(Search());
    if (plan_.pact != 0) {
      const absl::Status bid =
          bucket_.Get(BidName(plan_.witness, plan_.pact, plan_.self, 1), kWitnessObjectBytesMax).status();
      result_.has_bid = bid.ok();
      if (!absl::IsNotFound(bid)) REGENT_RETURN_IF_ERROR(bid);
    }
    return plan_.applied.has_value() ? Write(*plan_.applied) : absl::OkStatus();
  }

 private:
  static ReadRecord Find(const std::map<raft::NodeId, CheckInRecord>& records, raft::NodeId member) {
    const auto found = records.find(member);
    return found == records.end() ? std::nullopt : ReadRecord(found->second);
  }

  absl::StatusOr<ReadRecord> Get(const std::string& name) {
    const absl::StatusOr<std::string> bytes = bucket_.Get(name, kWitnessObjectBytesMax);
    if (!bytes.ok() && !absl::IsNotFound(bytes.status()) && !absl::IsDataLoss(bytes.status())) return bytes.status();
    return ParseCheckIn(bytes.value_or(""));
  }

  // Reads the name that holds the check-in `number`, and returns whether it has a check-in.
  absl::StatusOr<bool> Read(raft::NodeId member, uint64_t number) {
    const std::string name = CheckInName(plan_.witness, member, number);
    REGENT_ASSIGN_OR_RETURN(const ReadRecord record, Get(name));
    if (!record.has_value() || CheckInName(plan_.witness, member, record->number) != name) return false;
    result_.found[member] = *record;
    return true;
  }

  absl::Status ReadNewest(raft::NodeId member) {
    const ReadRecord known = Find(plan_.known, member);
    if (known.has_value()) REGENT_RETURN_IF_ERROR(Read(member, known->number).status());
    const ReadRecord record = Find(result_.found, member);
    if (!record.has_value() || (record == known && plan_.applied.has_value()) || record->number == 0)
      REGENT_RETURN_IF_ERROR(ReadListed(member));
    if (!result_.found.contains(member)) return Read(member, 0).status();
    for (bool has_moved = true; has_moved;) {
      const uint64_t number = result_.found[member].number;
      if (number % kCheckInsPerName < kCheckInsPerName - kAnnouncingCheckIns) break;
      REGENT_ASSIGN_OR_RETURN(has_moved, Read(member, number + kAnnouncingCheckIns));
    }
    return absl::OkStatus();
  }

  absl::Status ReadListed(raft::NodeId member) {
    REGENT_ASSIGN_OR_RETURN(const storage::ListedPage page, bucket_.List(CheckInFolder(plan_.witness, member), "", 1));
    const std::optional<uint64_t> first = page.objects.empty() ? std::nullopt : ParseCheckInName(page.objects[0].name);
    if (!first.has_value()) return absl::OkStatus();
    const uint64_t number = std::max<uint64_t>(*first, 1);
    // If the object is malformed, the next check-in must replace it, or it would stay the first in the list.
    if (member == plan_.self) result_.used_number = std::max(result_.used_number, number);
    const ReadRecord record = Find(result_.found, member);
    return record.has_value() && record->number >= number ? absl::OkStatus() : Read(member, number).status();
  }

  absl::Status Search() {
    const std::string folder = WitnessFolder(plan_.witness);
    std::string last_read;  // the folder of the last numbered check-in; the first name in a folder is the newest
    for (std::string after;;) {
      REGENT_ASSIGN_OR_RETURN(const storage::ListedPage page, bucket_.List(folder, after, kSearchedPerPage));
      for (const storage::ListedObject& object : page.objects) {
        const std::string parent = object.name.substr(0, object.name.rfind('/') + 1);
        if (parent != folder && (!ParseCheckInName(object.name) || std::exchange(last_read, parent) == parent))
          continue;
        REGENT_ASSIGN_OR_RETURN(const ReadRecord record, Get(object.name));
        if (!record.has_value()) continue;
        raft::LogEnd& newest = result_.found[plan_.self].applied;
        newest = std::max(newest, record->applied);
      }
      if (!page.has_more) return absl::OkStatus();
      after = page.objects.back().name;
    }
  }

  absl::Status Write(raft::LogEnd applied) {
    const ReadRecord own =
        result_.found.contains(plan_.self) ? Find(result_.found, plan_.self) : Find(plan_.known, plan_.self);
    CheckInRecord record{.applied = std::max(applied, own.value_or(CheckInRecord()).applied)};
    result_.used_number = std::max(result_.used_number, own.value_or(CheckInRecord()).number);
    record.number = ++result_.used_number;
    REGENT_RETURN_IF_ERROR(bucket_.Put(CheckInName(plan_.witness, plan_.self, record.number), EncodeCheckIn(record)));
    result_.found[plan_.self] = record;
    return absl::OkStatus();
  }

  storage::Bucket& bucket_;
  const CheckInPlan& plan_;
  CheckInResult& result_;
};

}  // namespace

CheckInResult CheckIn(storage::Bucket& bucket, const CheckInPlan& plan) {
  CheckInResult result{.status = absl::OkStatus(), .found = {}, .used_number = plan.used_number};
  result.status = WitnessVisit(bucket, plan, result).Run();
  return result;
}

}  // namespace regent::server
