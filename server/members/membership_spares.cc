// The part of Membership that deals with spares and with the choice of the copies.
#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "glog/logging.h"
#include "server/members/find_member.h"
#include "server/members/membership.h"
#include "server/replica/join_limits.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

constexpr Duration kLoadInterval = std::chrono::seconds(1);

std::optional<size_t> CountIn(const storage::SettingMap& settings, std::string_view name) {
  const auto found = settings.find(std::string(name));
  size_t count = 0;
  return found != settings.end() && absl::SimpleAtoi(found->second, &count) ? std::optional(count) : std::nullopt;
}

MemberState StateOfSpare(const SpareReports::Judgement& judgement) {
  if (!judgement.responds) return MemberState::kUnreachable;
  return judgement.ready ? MemberState::kReady : MemberState::kSettling;
}

}  // namespace

void Membership::OnSpareReport(std::string key, SpareReport report, SpareDone done) {
  replica_.seams.raft_loop.Post(
      [this, key = std::move(key), report = std::move(report), done = std::move(done)]() mutable {
        const uint64_t id = directory.OwnerOf(key);
        if (id == 0) return done(absl::PermissionDeniedError("no node of the cluster has this key"));
        if (const absl::Status valid = CheckJoinUrls(report.peer_urls); !valid.ok()) return done(valid);
        SpareAnswer answer = AnswerSpare(id, report);
        other_histories.OnSpareReport(id, report.history);
        // A spare with a later history counts as silent, so it gets no copy.
        if (!answer.is_member && !IsBehind(answer.history.mark, report.history)) {
          AdoptZone(id, report.zone);
          AdoptBackupFlag(id, report.has_backup_dir);
          spare_reports.OnReport(id, std::move(report));
        }
        done(std::move(answer));
      });
}

SpareAnswer Membership::AnswerSpare(uint64_t id, const SpareReport& report) const {
  const std::shared_ptr<const storage::SettingMap> settings = directory.settings();
  const std::shared_ptr<const std::vector<api::Member>> members = directory.current();
  const VotersView view = View();
  SpareAnswer answer{.is_member = FindMember(*members, id) != nullptr,
                     .zone = storage::ZoneOf(*settings, id),
                     .serves = replica_.ready.load() && view.leader != raft::kNobody &&
                               reports.Judge({replica_.options.member_id}).able,
                     .failure_tolerance = static_cast<uint64_t>(std::max(0, ToleranceOf(view))),
                     .healing = storage::IsHealingOn(*settings),
                     .has_auth = replica_.seams.state_machine.auth()->enabled,
                     .is_downgraded = settings->contains(api::kDowngradeSetting),
                     .alarms = *directory.alarms(),
                     .history = *directory.history()};
  for (const MemberView& seen : view.members) {
    const api::Member* const member = FindMember(*members, seen.id.value);
    if (member == nullptr || member->key.empty() || member->id == id) continue;
    answer.members.push_back({member->id, member->name, seen.zone, member->key, member->peer_urls});
  }
  const auto in_sync = static_cast<size_t>(std::ranges::count_if(view.members, &MemberView::ready));
  if (report.has_former_data && answer.serves && in_sync >= view.voters_max) answer.terms = storage::TermsIn(*settings);
  return answer;
}

// As own_settings.h does for members. The next report repeats a proposal that has failed.
void Membership::AdoptZone(uint64_t spare, const std::string& zone) {
  if (zone.empty() || !events_.leads() || spare_reports.Judge(spare).has_twin) return;
  const std::shared_ptr<const storage::SettingMap> settings = directory.settings();
  api::SettingRequest setting{storage::MemberSetting(storage::kOwnZoneSettings, spare), zone};
  const auto found = settings->find(setting.name);
  if (found == settings->end() || found->second != zone) ChangeSetting(std::move(setting), [](const absl::Status&) {});
}

void Membership::AdoptBackupFlag(uint64_t spare, bool is_given) {
  if (!events_.leads() || spare_reports.Judge(spare).has_twin ||
      replica_.applier.command_format() < storage::kBackupsFormat)
    return;
  const BackupFlag flag{.node = spare, .is_given = is_given, .is_of_spare = true};
  if (std::optional<api::SettingRequest> missing = FindBackupSetting(*directory.settings(), flag))
    ChangeSetting(*std::move(missing), [](const absl::Status&) {});
}

void Membership::ObserveLoads() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (now < observe_loads_at_) return;
  observe_loads_at_ = now + kLoadInterval;
  const std::shared_ptr<const std::vector<api::Member>> members = directory.current();
  const std::shared_ptr<const std::vector<storage::Spare>> spares = directory.spares();
  const uint64_t data_bytes = replica_.log.store_bytes();
  std::set<uint64_t> ids;
  for (const api::Member& member : *members) {
    const MemberReports::Judgement judgement = reports.Judge({member.id});
    const bool is_known = judgement.state != MemberState::kUnreachable && judgement.details.has_value() &&
                          judgement.details->offer.has_value();
    loads.Observe(now, member.id, is_known ? judgement.details->offer->capacity : Capacity(), data_bytes,
                  judgement.state == MemberState::kCatchingUp);
    ids.insert(member.id);
  }
  for (const storage::Spare& spare : *spares) {
    const SpareReports::Judgement& judgement = spare_reports.Judge(spare.id);
    loads.Observe(now, spare.id, judgement.responds ? judgement.report.capacity : Capacity(), data_bytes,
                  /*is_copying=*/false);
    ids.insert(spare.id);
  }
  loads.KeepOnly([&ids](uint64_t id) { return ids.contains(id); });
  const std::shared_ptr<const storage::SettingMap> settings = directory.settings();
  if (!events_.leads() || !storage::IsHealingOn(*settings) ||
      replica_.applier.command_format() < storage::kSparesFormat)
    return;
  if (std::optional<api::SettingRequest> mark = loads.FindOutdatedMark(now, *settings)) {
    ChangeSetting(*std::move(mark), [](const absl::Status&) {});  // the next look repeats it
  }
}

std::optional<size_t> Membership::StandbysMax() const {
  return CountIn(*directory.settings(), storage::kStandbysSetting);
}

size_t Membership::CopiesWanted() const {
  const size_t voters = CountIn(*directory.settings(), storage::kVotersSetting).value_or(storage::kVotersDefault);
  return std::min(kMembersMax, voters + StandbysMax().value_or(kMembersMax));
}

PlacementView Membership::Placement(VotersView voters) const {
  const std::shared_ptr<const storage::SettingMap> settings = directory.settings();
  const std::shared_ptr<const std::vector<storage::Spare>> spares = directory.spares();
  PlacementView view{.voters = std::move(voters), .copies_wanted = CopiesWanted()};
  for (const storage::Spare& spare : *spares) {
    const SpareReports::Judgement& judgement = spare_reports.Judge(spare.id);
    const bool is_too_old = judgement.report.command_format < replica_.applier.command_format();
    view.spares.push_back({.id = {spare.id},
                           .able = judgement.responds && !is_too_old,
                           .ready = judgement.ready && !is_too_old,
                           .lost = judgement.lost,
                           .drained = settings->contains(storage::MemberSetting(storage::kDrainedSettings, spare.id)),
                           .zone = storage::ZoneOf(*settings, spare.id)});
    loads.Describe(*settings, view.spares.back());
  }
  return view;
}

CopyController::Environment Membership::ForCopies() {
  return {.leads = [this] { return events_.leads() && !replica_.stopping.load(); },
          .view = [this] { return Placement(View()); },
          .obstacle = [this] { return FindCopyObstacle(); },
          .name =
              [this](raft::NodeId id) {
                const std::shared_ptr<const std::vector<storage::Spare>> spares = directory.spares();
                const auto spare = std::ranges::find(*spares, id.value, &storage::Spare::id);
                return spare != spares->end() ? spare->name : NameOf(*directory.current(), id.value);
              },
          .propose = [this](const CopyChoice& choice, auto done) { ProposeCopy(choice, std::move(done)); }};
}

std::string Membership::FindCopyObstacle() const {
  if (!storage::IsHealingOn(*directory.settings())) return "healing is off";
  if (replica_.applier.command_format() < storage::kSparesFormat) return "some members need an upgrade";
  if (!reports.settled()) return "there is no leader, or a new one";
  if (ToleranceOf(View()) < 0) return "the quorum is lost";
  return changes.Idle() ? "" : "another change of the members is in progress";
}

void Membership::ProposeCopy(const CopyChoice& choice, absl::AnyInvocable<void(absl::Status)> done) {
  const uint64_t id = choice.id.value;
  if (choice.why == CopyChoice::Why::kSurplus) {
    return proposer_.ProposeOwn(api::MemberRemoveRequest{.id = id, .becomes_spare = true}, 0, std::move(done));
  }
  const std::shared_ptr<const std::vector<storage::Spare>> spares = directory.spares();
  const auto spare = std::ranges::find(*spares, id, &storage::Spare::id);
  if (spare == spares->end()) return done(absl::AbortedError("the spare was removed"));
  promoted_ = proposer_.random().Next() | 1;
  proposer_.ProposeOwn(api::MemberJoinRequest{.id = promoted_,
                                              .name = spare->name,
                                              .peer_urls = spare_reports.Judge(id).report.peer_urls,
                                              .key = spare->key,
                                              .unix_seconds = replica_.options.UnixSeconds(),
                                              .replaces = id},
                       0, std::move(done));
}

void Membership::AddSpares(const VotersView& view, ClusterStatus& status) const {
  const std::shared_ptr<const std::vector<storage::Spare>> spares = directory.spares();
  const PlacementView placement = Placement(view);
  CopyController::Plan plan = copy_controller.MakePlan(placement);
  status.standbys_max = StandbysMax();
  status.disk_bytes_needed = DiskBytesNeeded(replica_.log.store_bytes());
  status.next_copy_why = std::move(plan.why);
  status.next_copy_blocked_by = std::move(plan.blocked_by);
  const std::vector<std::string_view> reasons = WhyNoCopies(placement, plan.choice);
  for (size_t i = 0; i < placement.spares.size(); ++i) {
    const MemberView& seen = placement.spares[i];
    const auto spare = std::ranges::find(*spares, seen.id.value, &storage::Spare::id);
    if (spare == spares->end()) continue;
    const SpareReports::Judgement& judgement = spare_reports.Judge(spare->id);
    const Capacity capacity = loads.CapacityOf(spare->id);
    const uint8_t readable = spare_reports.Readable(spare->id), format = replica_.applier.command_format();
    const bool is_too_old = judgement.responds && readable < format;
    if (judgement.responds && readable < replica_.options.command_format_max)
      status.format_held_by.push_back(spare->id);
    status.spares.push_back(
        {.id = spare->id,
         .name = spare->name,
         .zone = seen.zone,
         .peer_urls = judgement.report.peer_urls,
         .role = MemberRole::kSpare,
         .state = StateOfSpare(judgement),
         .lost = seen.lost,
         .drained = seen.drained,
         .stoppable = true,
         .silence = std::chrono::duration_cast<std::chrono::milliseconds>(judgement.silence),
         .why_not = std::string(is_too_old ? "it needs an upgrade" : reasons[i]),
         .version = judgement.report.version,
         .free_bytes = capacity.disk_bytes,
         .problem = judgement.has_twin ? "a copy of this machine runs, too: run regent join there" : "",
         .capacity = capacity,
         .busy = seen.busy,
         .strained = seen.strained,
         .has_room = seen.has_room});
  }
  std::ranges::sort(status.spares, {}, [](const MemberStatus& spare) { return std::tie(spare.name, spare.id); });
}

}  // namespace regent::server
