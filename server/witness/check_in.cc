#include "server/witness/check_in.h"

#include <algorithm>

#include "api/contract/status_macros.h"
#include "server/witness/objects.h"

namespace regent::server {
namespace {

absl::Status VisitWitness(storage::Bucket& bucket, const CheckInPlan& plan, CheckInResult& result) {
  for (const raft::NodeId member : plan.read) {
    const absl::StatusOr<std::string> bytes = bucket.Get(CheckInName(plan.witness, member), kWitnessObjectBytesMax);
    if (!bytes.ok() && !absl::IsNotFound(bytes.status()) && !absl::IsDataLoss(bytes.status())) return bytes.status();
    if (const std::optional<raft::LogEnd> applied = ParseCheckIn(bytes.value_or(""))) result.found[member] = *applied;
  }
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
