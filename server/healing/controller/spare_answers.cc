#include "server/healing/controller/spare_answers.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "server/core/membership/find_member.h"
#include "server/transport/messages/join_limits.h"
#include "storage/disk/formats.h"

namespace regent::server {

void SpareAnswers::OnReport(std::string key, SpareReport report, SpareDone done) {
  parts_.replica.seams.raft_loop.Post(
      [this, key = std::move(key), report = std::move(report), done = std::move(done)]() mutable {
        const std::shared_ptr<const ClusterView> cluster = parts_.directory.view();
        const uint64_t id = cluster->OwnerOf(key);
        if (id == 0) return done(absl::PermissionDeniedError("no node of the cluster has this key"));
        if (const absl::Status valid = CheckJoinUrls(report.peer_urls); !valid.ok()) return done(valid);
        SpareAnswer answer = Answer(*cluster, id, report);
        parts_.other_histories.OnSpareReport(id, report.history);
        // A spare with a later history counts as silent, so it gets no copy.
        if (!answer.is_member && !IsBehind(answer.history.epoch, report.history)) {
          AdoptFlags(cluster->settings, id, report);
          parts_.spare_reports.OnReport(id, std::move(report));
        }
        done(std::move(answer));
      });
}

SpareAnswer SpareAnswers::Answer(const ClusterView& cluster, uint64_t id, const SpareReport& report) const {
  const VotersView view = parts_.views.Voters(cluster);
  const bool has_leader = view.leader != raft::kNobody && !parts_.reports.Judge(view.leader).keeps_breaking &&
                          !parts_.progress.has_broken_link_to_leader();
  const bool is_able = parts_.replica.ready.load() && has_leader &&
                       parts_.reports.Judge({parts_.replica.options.member_id}).able && !parts_.progress.is_slow_now();
  SpareAnswer answer{.is_member = FindMember(cluster.members, id) != nullptr,
                     .zone = cluster.settings.Of(id).zone(),
                     .serves = is_able && !parts_.progress.holds_up_clients(),
                     .failure_tolerance = static_cast<uint64_t>(std::max(0, parts_.views.ShownTolerance(view))),
                     .healing = cluster.healing,
                     .has_auth = parts_.replica.seams.state_machine.auth()->enabled,
                     .is_downgraded = cluster.settings.is_downgraded,
                     .alarms = cluster.alarms,
                     .history = cluster.history};
  answer.cluster_name = cluster.settings.name;
  answer.recovers = is_able && !answer.serves;
  // A write that may go to the source of a move leaves no trace in the log. Only an empty store can begin one.
  // In a held older format, a write with an idempotency key would be refused.
  const storage::StateMachine& store = parts_.replica.seams.state_machine;
  if (parts_.replica.applier.command_format() >= storage::kNamedWritesFormat && store.view()->revision().value > 1 &&
      store.move_record() == nullptr)
    answer.applied = parts_.replica.applier.applied().value;
  for (const MemberView& seen : view.members) {
    const api::Member* const member = FindMember(cluster.members, seen.id.value);
    if (member == nullptr || member->key.empty() || member->id == id) continue;
    answer.members.push_back({member->id, member->name, seen.zone, member->key, member->peer_urls});
  }
  const auto in_sync = static_cast<size_t>(std::ranges::count_if(view.members, &MemberView::ready));
  if (report.has_former_data && answer.serves && in_sync >= view.voters_max) answer.terms = cluster.terms;
  return answer;
}

// As own_settings.h does for members. The next report repeats a proposal that has failed.
void SpareAnswers::AdoptFlags(const storage::ClusterSettings& settings, uint64_t id, const SpareReport& report) {
  if (!parts_.leadership.leads() || parts_.spare_reports.Judge(id).has_twin) return;
  if (!report.zone.empty() && settings.Of(id).own_zone != report.zone) {
    parts_.own_settings.Change({storage::MemberSetting(storage::kOwnZoneSettings, id), report.zone},
                               [](const absl::Status&) {});
  }
  const BackupFlag flag{.node = id, .is_given = report.has_backup_dir, .is_of_spare = true};
  if (std::optional<api::SettingRequest> missing = FindBackupSetting(settings, flag))
    parts_.own_settings.Change(*std::move(missing), [](const absl::Status&) {});
}

}  // namespace regent::server
