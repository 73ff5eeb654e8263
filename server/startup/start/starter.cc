#include "server/startup/start/starter.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/startup/restore/new_node.h"
#include "server/startup/restore/take_over.h"
#include "server/startup/start/open_data.h"
#include "server/startup/start/watched_files.h"
#include "storage/disk/stored_mode.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kLockRetry{50};  // as in etcd
constexpr std::chrono::seconds kLockReport{5};

absl::Status WarnOfUnknownNames(const storage::DataFolder& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, folder.UnknownNames());
  LOG_IF(WARNING, !names.empty())
      << "the data directory is new, but it contains files that are not Regent's: check that --data-dir is right"
      << Field("data-dir", folder.places().data) << Field("files", absl::StrJoin(names, " "));
  return absl::OkStatus();
}

// An error of the file system names only the path and the reason.
absl::Status WithAdvice(const absl::Status& status) {
  if (!absl::IsPermissionDenied(status) && !absl::IsNotFound(status)) return status;
  return absl::Status(status.code(), std::string(status.message()) + kDirectoryAdvice);
}

}  // namespace

Starter::Starter(const Settings& settings, StorageParts parts, Loop& loop, uint64_t seed, Metrics& metrics)
    : state_{settings, std::move(parts), loop, seed, metrics, *storage_} {
  opened_.files = state_.parts.files;
  opened_.host = state_.parts.host;
}

void Starter::Start(Done done) {
  done_ = std::move(done);
  earlier_names_ = files_.List(data_dir_).value_or(std::vector<std::string>());
  state_.loop.Post([this] { TakeStep(); });
}

void Starter::Cancel() {
  repairs_.Cancel();
  Fail(lock_error_.ok() ? absl::CancelledError(state_.obstacle.text) : lock_error_);
}

void Starter::TakeStep() {
  state_.found = Survey(files_, settings_);
  // An operator may have copied a member's data into the directory while the last step waited.
  if (facts_.stage >= Stage::kPrepared && found_.owner.has_value() && found_.owner != opened_.folder->facts())
    state_.Unlock();
  UpdateFacts(found_, settings_, state_.unix_seconds(), facts_);
  if (PLANTED(state_.parts.mutants.new_token_outdates_member_file) &&
      facts_.remembered == Remembered::kPeersAndNewToken)
    facts_.remembered = Remembered::kAnotherMember;
  step_ = NextStep(facts_);
  if (step_ != StartStep::kJoinWithToken) joins_.StopWaiting();
  Begin(step_, [this](const absl::Status& status) {
    state_.obstacle = {};
    if (!status.ok()) return Fail(status);
    if (step_ == StartStep::kRun || step_ == StartStep::kServeAsSpare) return done_(std::move(storage_));
    state_.loop.Post([this] { TakeStep(); });
  });
}

void Starter::Fail(const absl::Status& why) {
  joins_.StopWaiting();
  if (facts_.stage < Stage::kPrepared) return done_(WithAdvice(why));
  const absl::Status removed = RemoveFailedStart();
  LOG_IF(WARNING, !removed.ok()) << "the failed start leaves files in the data directory: " << removed;
  done_(why);
}

// Some supervisors pass the flags for joining only while the data directory is empty. Without them, the next start would begin a
// new cluster. The key of a join with a token stays, because the cluster may have registered it. REQUIRES: the locks are held.
absl::Status Starter::RemoveFailedStart() {
  const Surveyed found = Survey(files_, settings_);
  if (found.contents != Contents::kNothing || found.damage.has_value()) return absl::OkStatus();
  if (state_.parts.watched != nullptr) state_.parts.watched->ReleaseMemberFolder();
  const bool keeps_key = facts_.has_token || facts_.remembered != Remembered::kNothing || found.returning.has_value();
  for (const std::string_view name : {layout::kControlSocket, layout::kMode, layout::kFixtures}) {
    if (std::ranges::count(earlier_names_, name) > 0 || (keeps_key && name == layout::kFixtures)) continue;
    REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(data_dir_, name)));
  }
  REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(opened_.folder->wal_path(), layout::kLock)));
  for (const std::string& folder : {layout::DefaultLogFolder(data_dir_), opened_.folder->snap_path()})
    files_.RemoveEmptyFolder(folder).IgnoreError();  // if one remains, so does member/
  REGENT_RETURN_IF_ERROR(RemoveTree(files_, layout::In(layout::MemberFolder(data_dir_), layout::kLock)));
  REGENT_RETURN_IF_ERROR(files_.RemoveEmptyFolder(layout::MemberFolder(data_dir_)));
  return files_.SyncFolder(data_dir_);
}

void Starter::Begin(StartStep step, StepDone done) {
  const TakeOverOptions take_over{data_dir_, settings_.wal_dir, settings_.name, state_.new_incarnation()};
  switch (step) {
    case StartStep::kRefuse:
      return done(state_.Problem());
    case StartStep::kTakeOver:
      return done(TakeOverEtcd(files_, state_.parts.open_engine, take_over));
    case StartStep::kFinishTakeOver:
      return done(FinishTakeOver(files_, take_over));
    case StartStep::kLock:
      return Lock(Duration::zero(), std::move(done));
    case StartStep::kMoveAside:
      return done(repairs_.MoveAside());
    case StartStep::kDiscardMemberFile:
      return done(RemoveMemberFile(files_, settings_));
    case StartStep::kCopyStore:
      return repairs_.CopyStore(std::move(done));
    case StartStep::kAskForRepair:
      return repairs_.AskForRepair(std::move(done));
    case StartStep::kDropSuspicion:
      LOG(WARNING) << "no repair is possible now, so this member continues until it meets the damage again";
      return done(files_.Remove(layout::In(layout::MemberFolder(data_dir_), layout::kDamage)));
    case StartStep::kPrepare:
      return done(Prepare());
    case StartStep::kOpen:
      return done(Reopen());
    case StartStep::kRemoveTakeOverRemains:
      return done(RemoveTree(files_, layout::In(data_dir_, layout::kTakingOver)));
    case StartStep::kAskPeers:
      return joins_.AskPeers(std::move(done));
    case StartStep::kCreate:
      return done(joins_.Create());
    case StartStep::kJoinNamed:
      return joins_.JoinNamed(std::move(done));
    case StartStep::kJoinWithToken:
      return joins_.JoinWithToken(std::move(done));
    case StartStep::kJoinEither:
      return joins_.JoinEither(std::move(done));
    case StartStep::kJoinAsSuccessor:
      return joins_.JoinAsSuccessor(std::move(done));
    case StartStep::kReturn:
      return joins_.Return(std::move(done));
    case StartStep::kEndReturn:
      return done(RemoveReturnRequest(files_, data_dir_));
    case StartStep::kAskVoters:
      return recoveries_.AskVoters(std::move(done));
    case StartStep::kRecover:
      return done(recoveries_.Recover());
    case StartStep::kDropRecovery:
      return done(recoveries_.DropRequest(facts_.recovery == RecoveryWish::kOld ? "it was requested too long ago"
                                                                                : "most voters respond"));
    case StartStep::kContinueAlone:
      return done(recoveries_.ContinueAlone());
    case StartStep::kSalvage:
      return recoveries_.Salvage(std::move(done));
    case StartStep::kGiveUpData:
      return done(repairs_.GiveUpData());
    case StartStep::kServeAsSpare:
      return done(ServeAsSpare());
    case StartStep::kRun:
      opened_.member_file = found_.member_file.value_or(std::nullopt);
      opened_.first_settings = joins_.SettingsOfFounding();
      LOG_IF(WARNING, facts_.forces && !facts_.has_forced) << "--force-new-cluster has no effect: there is no data yet";
      return done(absl::OkStatus());
  }
}

// Like etcd, it waits for the process that uses the data directory, and logs that regularly.
void Starter::Lock(Duration waited, StepDone done) {
  held_lock_.clear();
  const auto note_holder = [this](const std::string& lock) {
    held_lock_ = lock;
    return false;
  };
  opened_.folder = std::make_unique<storage::DataFolder>(
      files_, storage::DataFolderOptions{data_dir_, settings_.wal_dir, note_holder});
  lock_error_ = opened_.folder->TakeLocks();
  if (held_lock_.empty()) {
    facts_.stage = Stage::kLocked;
    if (lock_error_.ok() && state_.parts.watched != nullptr && !PLANTED(state_.parts.mutants.ignores_late_mount))
      lock_error_ = state_.parts.watched->Watch(opened_.folder->places());
    if (lock_error_.ok()) state_.parts.on_locked();
    return done(lock_error_);
  }
  LOG_IF(WARNING, waited % kLockReport == Duration::zero())
      << "waiting for another process to release the data directory" << Field("data-dir", data_dir_)
      << Field("lock", held_lock_) << Field("waited", std::to_string(waited / std::chrono::seconds(1)) + "s");
  state_.obstacle = {"another process uses the data directory " + data_dir_};
  state_.loop.PostAfter(
      kLockRetry, [this, waited, done = std::move(done)]() mutable { Lock(waited + kLockRetry, std::move(done)); });
}

absl::Status Starter::Prepare() {
  REGENT_RETURN_IF_ERROR(opened_.folder->Read());
  REGENT_RETURN_IF_ERROR(opened_.folder->ForgetRemoval());
  facts_.stage = Stage::kPrepared;
  if (!found_.owner.has_value()) REGENT_RETURN_IF_ERROR(WarnOfUnknownNames(*opened_.folder));
  state_.has_found_key = facts_.remembered != Remembered::kNothing || !state_.host.key().Read().empty();
  REGENT_RETURN_IF_ERROR(state_.RestoreKey());
  const absl::Status stored = storage::StoreSelfHealing(files_, data_dir_, settings_.self_healing);
  // A member must also start on a full disk, and where it may write only in its own folder.
  if (!absl::IsResourceExhausted(stored) && !absl::IsPermissionDenied(stored)) REGENT_RETURN_IF_ERROR(stored);
  LOG_IF(WARNING, !stored.ok()) << "the data directory cannot remember --self-healing"
                                << Field("error", std::string(stored.message()));
  return absl::OkStatus();
}

absl::Status Starter::Reopen() {
  absl::Status opened = state_.OpenData(*found_.owner);
  if (opened.ok()) return WarnOfIgnoredCluster(settings_, opened_);
  if (!absl::IsDataLoss(opened)) return opened;
  state_.damage = std::move(opened);
  facts_.repair = Repair::kNeeded;
  state_.is_damage_in_log = opened_.log == nullptr || (opened_.state_machine != nullptr &&
                                                       opened_.state_machine->applied() > opened_.recovered.last_index);
  facts_.has_tried_copy = facts_.has_tried_copy || state_.is_damage_in_log;
  return absl::OkStatus();
}

absl::Status Starter::ServeAsSpare() {
  opened_.member_file = *found_.member_file;
  opened_.is_spare = true;
  LOG_IF(WARNING, facts_.forces) << "--force-new-cluster has no effect: a spare has no data";
  return found_.returning.has_value() ? RemoveReturnRequest(files_, data_dir_) : absl::OkStatus();
}

}  // namespace regent::server
