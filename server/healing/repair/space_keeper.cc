#include "server/healing/repair/space_keeper.h"

#include <algorithm>
#include <utility>

#include "server/base/runtime/json_log.h"
#include "storage/cluster/healing_records.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

constexpr int kSpaceReviewEvery = 2;  // E

}  // namespace

bool MayEndAlarm(const std::vector<MemberSpace>& members, int64_t data_bytes) {
  size_t voters = 0, with_space = 0;
  for (const MemberSpace& member : members) {
    if (member.responds && member.quota_bytes > 0 && data_bytes >= AlarmEndsBelow(member.quota_bytes)) return false;
    voters += member.votes ? 1 : 0;
    with_space += member.votes && member.responds && member.has_space ? 1 : 0;
  }
  return with_space > voters / 2;
}

std::optional<int64_t> ChooseQuota(const std::vector<MemberSpace>& members, int64_t quota_bytes) {
  std::optional<uint64_t> smallest;
  for (const MemberSpace& member : members) {
    if (member.votes) smallest = std::min(smallest.value_or(UINT64_MAX), member.responds ? member.capacity_bytes : 0);
  }
  const auto wanted = static_cast<int64_t>(smallest.value_or(0) / 3);
  // Free space changes all the time, so only a clear gain counts.
  return wanted - wanted / 5 > std::max<int64_t>(quota_bytes, api::kQuotaBytesDefault) ? std::optional(wanted)
                                                                                       : std::nullopt;
}

int64_t SmallestQuota(const std::vector<MemberSpace>& members, int64_t own_bytes) {
  int64_t smallest = std::max<int64_t>(own_bytes, 0);
  for (const MemberSpace& member : members) {
    if (member.is_ready && member.quota_bytes > 0 && (smallest == 0 || member.quota_bytes < smallest))
      smallest = member.quota_bytes;
  }
  return smallest;
}

SpaceKeeper::SpaceKeeper(Replica& replica, Proposer& proposer, const Directory& directory, const MemberReports& reports,
                         const Leadership& leadership)
    : replica_(replica), proposer_(proposer), directory_(directory), reports_(reports), leadership_(leadership) {}

void SpaceKeeper::Tick() {
  if (replica_.stopping.load()) return;
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  trimmer_.Observe(cluster->has_automatic_alarm);
  if (replica_.seams.raft_loop.Now() >= next_) Review(*cluster);
  // Unlike a review, this cannot wait for seconds, in which clients may fill the rest of the quota.
  if (leadership_.leads() && cluster->healing && smallest_quota_bytes_.has_value())
    trimmer_.Trim(*smallest_quota_bytes_);
}

void SpaceKeeper::Review(const ClusterView& cluster) {
  next_ = replica_.seams.raft_loop.Now() + kSpaceReviewEvery * replica_.options.election_timeout;
  smallest_quota_bytes_.reset();
  if (!cluster.has_automatic_alarm) has_seen_alarm_ = false;
  if (!leadership_.leads() || !reports_.settled() || !cluster.healing) return;
  const std::vector<MemberSpace> members = Members();
  if (const std::optional<int64_t> quota = ChooseQuota(members, cluster.quota_bytes)) {
    LOG(INFO) << "raising the quota of members without --quota-backend-bytes" << Field("quota-size-bytes", *quota);
    return Propose(api::SettingRequest{storage::kQuotaRecord, std::to_string(*quota)});
  }
  smallest_quota_bytes_ = SmallestQuota(members, directory_.quota_bytes());
  // An alarm lasts at least one review, so that a refused client finds it.
  if (!cluster.has_automatic_alarm || !std::exchange(has_seen_alarm_, true)) return;
  if (!MayEndAlarm(members, storage::kEmptyStoreBytes + replica_.applier.logical_bytes())) return;
  LOG(INFO) << "there is space again: ending the alarm NOSPACE";
  Propose(
      api::AlarmRequest{.action = api::AlarmAction::kDeactivate, .alarm = api::AlarmType::kNoSpace, .automatic = true});
}

std::vector<MemberSpace> SpaceKeeper::Members() const {
  std::vector<MemberSpace> members;
  const raft::Configuration& configuration = replica_.driver.configuration();
  for (const auto* part : {&configuration.voters, &configuration.learners}) {
    for (const raft::NodeId id : *part) {
      const MemberReports::Judgement judgement = reports_.Judge(id);
      const ReportDetails details = judgement.details.value_or(ReportDetails());
      members.push_back({.votes = part == &configuration.voters,
                         .responds = judgement.state != MemberState::kUnreachable,
                         .is_ready = judgement.ready,
                         .has_space = !reports_.ReportsFullDisk(id),
                         .quota_bytes = details.quota_bytes,
                         .capacity_bytes = details.data_bytes + details.free_bytes});
    }
  }
  return members;
}

// The term keeps a decision from taking effect under another leader.
void SpaceKeeper::Propose(api::WriteRequest request) {
  next_ = MonotonicTime::max();
  proposer_.ProposeOwn(std::move(request), replica_.driver.term(), [this](const absl::Status&) {
    next_ = replica_.seams.raft_loop.Now() + kSpaceReviewEvery * replica_.options.election_timeout;
  });
}

}  // namespace regent::server
