#include "server/healing/repair/space_keeper.h"

#include <algorithm>
#include <utility>

#include "server/base/runtime/json_log.h"
#include "storage/cluster/healing_records.h"
#include "storage/disk/formats.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

constexpr int kSpaceReviewEvery = 2;  // E
constexpr int kCompactAfter = 30;     // E
constexpr char kKubernetesCompactionKey[] = "compact_rev_key";

}  // namespace

bool MayEndAlarm(const std::vector<MemberSpace>& members, int64_t data_bytes) {
  size_t voters = 0, with_space = 0;
  for (const MemberSpace& member : members) {
    if (member.responds && member.quota_bytes > 0 && data_bytes >= member.quota_bytes / 10 * 9) return false;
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

SpaceKeeper::SpaceKeeper(Replica& replica, Proposer& proposer, const Directory& directory, const MemberReports& reports,
                         const Leadership& leadership)
    : replica_(replica), proposer_(proposer), directory_(directory), reports_(reports), leadership_(leadership) {}

void SpaceKeeper::Tick() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (now < next_ || replica_.stopping.load()) return;
  next_ = now + kSpaceReviewEvery * replica_.options.election_timeout;
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  if (!cluster->has_automatic_alarm) alarm_since_.reset();
  if (!leadership_.leads() || !reports_.settled() || !cluster->healing ||
      replica_.applier.command_format() < storage::kRepairsFormat) {
    return;
  }
  const std::vector<MemberSpace> members = Members();
  if (const std::optional<int64_t> quota = ChooseQuota(members, cluster->quota_bytes)) {
    LOG(INFO) << "raising the quota of members without --quota-backend-bytes" << Field("quota-size-bytes", *quota);
    return Propose(api::SettingRequest{storage::kQuotaRecord, std::to_string(*quota)});
  }
  if (!cluster->has_automatic_alarm) return;
  // An alarm lasts at least one review, so that a refused client finds it.
  if (!alarm_since_.has_value()) {
    alarm_since_ = now;
  } else if (MayEndAlarm(members, storage::kEmptyStoreBytes + replica_.applier.logical_bytes())) {
    LOG(INFO) << "there is space again: ending the alarm NOSPACE";
    Propose(api::AlarmRequest{
        .action = api::AlarmAction::kDeactivate, .alarm = api::AlarmType::kNoSpace, .automatic = true});
  } else if (now - *alarm_since_ >= kCompactAfter * replica_.options.election_timeout) {
    alarm_since_ = now;
    CompactForKubernetes();
  }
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
                         .has_space = !reports_.ReportsFullDisk(id),
                         .quota_bytes = details.quota_bytes,
                         .capacity_bytes = details.data_bytes + details.free_bytes});
    }
  }
  return members;
}

void SpaceKeeper::CompactForKubernetes() {
  const std::shared_ptr<const storage::View> view = replica_.seams.state_machine.view();
  const absl::StatusOr<api::RangeResult> found = view->Range({.key = kKubernetesCompactionKey, .count_only = true});
  if (!found.ok() || found->count == 0 || view->compacted() >= view->revision()) return;
  LOG(WARNING) << "the alarm NOSPACE keeps Kubernetes from compacting: compacting the history"
               << Field("revision", view->revision().value);
  Propose(api::CompactionRequest{.revision = view->revision()});
}

// The term keeps a decision from taking effect under another leader.
void SpaceKeeper::Propose(api::WriteRequest request) {
  next_ = MonotonicTime::max();
  proposer_.ProposeOwn(std::move(request), replica_.driver.term(), [this](const absl::Status&) {
    next_ = replica_.seams.raft_loop.Now() + kSpaceReviewEvery * replica_.options.election_timeout;
  });
}

}  // namespace regent::server
