#include "server/core/membership/cluster_view.h"

#include <algorithm>

namespace regent::server {

ClusterView ReadClusterView(const storage::StateMachine& store) {
  const storage::SettingMap rows = store.Settings();
  ClusterView view{.members = store.Members(),
                   .spares = storage::SparesIn(rows),
                   .retired = storage::RetiredIn(rows),
                   .removed = store.RemovedMembers(),
                   .admissions = store.Admissions(),
                   .settings = storage::DecodeSettings(rows),
                   .healing = storage::IsHealingOn(rows),
                   .quota_bytes = storage::NumberIn(rows, storage::kQuotaRecord),
                   .witness = storage::WitnessIn(rows),
                   .format = store.command_format(),
                   .alarms = store.Alarms(),
                   .has_automatic_alarm = rows.contains(storage::kAutomaticAlarmRecord),
                   .incidents = storage::IncidentsIn(rows),
                   .voter_changes = store.VoterChanges(),
                   .terms = storage::TermsIn(rows),
                   .fingerprints = storage::FingerprintsIn(rows)};
  view.upgrade = storage::UpgradeIn(view.admissions);
  view.history = MakeKnownHistory(store.configuration(), store.LeftBehind(), view.admissions);
  for (const storage::NodeRecord& spare : view.spares) view.owners.emplace(spare.key, spare.id);
  for (const api::Member& member : view.members) view.owners.emplace(member.key, member.id);
  view.owners.erase("");
  return view;
}

uint64_t ClusterView::OwnerOf(std::string_view key) const {
  const auto found = owners.find(key);
  return found == owners.end() ? 0 : found->second;
}

const storage::NodeRecord* ClusterView::FindSpare(uint64_t id) const {
  const auto found = std::ranges::find(spares, id, &storage::NodeRecord::id);
  return found == spares.end() ? nullptr : &*found;
}

bool ClusterView::IsRetired(uint64_t member) const {
  return std::ranges::count(retired, member, &storage::NodeRecord::id) > 0;
}

bool ClusterView::HasIncident(uint64_t member) const {
  return std::ranges::count(incidents, member, &api::IncidentRequest::member_id) > 0;
}

std::optional<raft::LogEnd> ClusterView::ContinuedWithout(uint64_t member) const {
  const auto found = history.left_behind.find(member);
  return found == history.left_behind.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace regent::server
