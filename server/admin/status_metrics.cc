#include "server/admin/status_metrics.h"

#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/admin/describe.h"
#include "server/admin/status_json.h"
#include "server/admin/warnings.h"

namespace regent::server {

void StatusMetrics::Refresh(absl::AnyInvocable<void()> done) {
  control_.ReadStatus([this, done = std::move(done)](const ClusterStatus& status) mutable {
    Update(status);
    done();
  });
}

void StatusMetrics::Update(const ClusterStatus& status) {
  metrics_.regent_highly_available.Set(IsHighlyAvailable(status) ? 1 : 0);
  metrics_.regent_failure_tolerance.Set(static_cast<double>(status.failure_tolerance));
  metrics_.regent_healing.Set(status.healing ? 1 : 0);
  metrics_.regent_witness_enabled.Set(status.witness.has_value() ? 1 : 0);
  metrics_.regent_witness_failing.Set(
      status.witness.has_value() && status.witness->problems.contains(status.member_id) ? 1 : 0);
  metrics_.regent_refusing_events.Set(status.event_guard.refuses ? 1 : 0);
  metrics_.regent_backups_ended.Set(WhyBackupsEnded(status).empty() ? 0 : 1);
  const MemberStatus* const own = FindId(status, status.member_id);
  metrics_.regent_damaged.Set(own != nullptr && HasDamage(*own) ? 1 : 0);
  std::map<std::vector<std::string>, double> members, silences, steps, repairs, incidents, names;
  if (!status.name.empty()) names[{status.name}] = 1;
  for (const auto kind : {api::IncidentRequest::Kind::kLoss, api::IncidentRequest::Kind::kDifference})
    incidents[{api::IncidentName(kind)}] = 0;
  for (const api::IncidentRequest& incident : status.incidents) incidents[{api::IncidentName(incident.kind)}] += 1;
  if (!status.other_histories.empty())
    incidents[{"other_history"}] = static_cast<double>(status.other_histories.size());
  for (const MemberStatus& member : status.members) {
    const std::string name = NameOf(status, member.id);
    members[{std::string(RoleName(member.role)), std::string(StateName(member.state))}] += 1;
    silences[{name}] = std::chrono::duration<double>(member.silence).count();
    repairs[{name}] += static_cast<double>(member.repairs);
    if (member.step.count() > 0) steps[{name}] = std::chrono::duration<double>(member.step).count();
  }
  for (const MemberStatus& spare : status.spares)
    members[{std::string(RoleName(spare.role)), std::string(StateName(spare.state))}] += 1;
  metrics_.regent_cluster_info.SetAll(names);
  metrics_.regent_members.SetAll(members);
  metrics_.regent_member_silence_seconds.SetAll(silences);
  metrics_.regent_member_step_seconds.SetAll(steps);
  metrics_.regent_member_repairs.SetAll(repairs);
  metrics_.regent_incidents.SetAll(incidents);
  CountChanges(status.changes);
}

// Counts the changes since the last call; the first call counts all that are still known. The oldest one has nothing to
// be compared with.
void StatusMetrics::CountChanges(const std::vector<api::VotersRequest>& changes) {
  const MutexLock lock(mutex_);
  for (size_t i = 0; i + 1 < changes.size() && changes[i] != last_counted_; ++i) {
    const size_t before = changes[i + 1].ids.size(), after = changes[i].ids.size();
    const std::string_view why = after > before ? "more-voters" : after < before ? "fewer-voters" : "replaced";
    metrics_.regent_voter_changes_total.With({why}).Increment();
  }
  if (!changes.empty()) last_counted_ = changes.front();
}

}  // namespace regent::server
