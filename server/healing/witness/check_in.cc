#include "server/healing/witness/check_in.h"

#include <algorithm>
#include <string>

#include "api/contract/status_macros.h"
#include "server/healing/witness/objects.h"

namespace regent::server {
namespace {

constexpr size_t kSearchedPerPage = 1000;

// nullopt: absent or malformed.
absl::StatusOr<std::optional<raft::LogEnd>> ReadCheckIn(storage::Bucket& bucket, const std::string& name) {
  const absl::StatusOr<std::string> bytes = bucket.Get(name, kWitnessObjectBytesMax);
  if (!bytes.ok() && !absl::IsNotFound(bytes.status()) && !absl::IsDataLoss(bytes.status())) return bytes.status();
  return ParseCheckIn(bytes.value_or(""));
}

absl::Status SearchCheckIns(storage::Bucket& bucket, const CheckInPlan& plan, CheckInResult& result) {
  const std::string folder = WitnessFolder(plan.witness);
  for (std::string after;;) {
    REGENT_ASSIGN_OR_RETURN(const storage::ListedPage page, bucket.List(folder, after, kSearchedPerPage));
    for (const storage::ListedObject& object : page.objects) {
      if (object.name.find('/', folder.size()) != std::string::npos) continue;  // a bid
      REGENT_ASSIGN_OR_RETURN(const std::optional<raft::LogEnd> applied, ReadCheckIn(bucket, object.name));
      if (applied.has_value()) result.found[plan.self] = std::max(result.found[plan.self], *applied);
    }
    if (!page.has_more) return absl::OkStatus();
    after = page.objects.back().name;
  }
}

absl::Status VisitWitness(storage::Bucket& bucket, const CheckInPlan& plan, CheckInResult& result) {
  for (const raft::NodeId member : plan.read) {
    REGENT_ASSIGN_OR_RETURN(const std::optional<raft::LogEnd> applied,
                            ReadCheckIn(bucket, CheckInName(plan.witness, member)));
    if (applied.has_value()) result.found[member] = *applied;
  }
  if (plan.may_search && result.found.empty()) REGENT_RETURN_IF_ERROR(SearchCheckIns(bucket, plan, result));
  if (plan.pact != 0) {
    const absl::Status bid =
        bucket.Get(BidName(plan.witness, plan.pact, plan.self, 1), kWitnessObjectBytesMax).status();
    result.has_bid = bid.ok();
    if (!absl::IsNotFound(bid)) REGENT_RETURN_IF_ERROR(bid);
  }
  if (!plan.applied.has_value()) return absl::OkStatus();
  const auto own = result.found.find(plan.self);
  const raft::LogEnd newest = own == result.found.end() ? *plan.applied : std::max(*plan.applied, own->second);
  REGENT_RETURN_IF_ERROR(bucket.Put(CheckInName(plan.witness, plan.self), EncodeCheckIn(newest)));
  result.found[plan.self] = newest;
  return absl::OkStatus();
}

}  // namespace

CheckInResult CheckIn(storage::Bucket& bucket, const CheckInPlan& plan) {
  CheckInResult result;
  result.status = VisitWitness(bucket, plan, result);
  return result;
}

}  // namespace regent::server
