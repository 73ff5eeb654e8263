#include "server/startup/start/ending.h"

#include <optional>
#include <utility>

#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/data_folder.h"

namespace regent::server {
namespace {

// An earlier record stays if its kind is stronger than that of the new record.
absl::Status RecordDamage(storage::Files& files, const std::string& folder, const DamageRecord& record) {
  const std::optional<DamageRecord> earlier = ReadDamageRecord(files, folder).value_or(std::nullopt);
  if (earlier.has_value() && earlier->kind > record.kind) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(WriteDamageRecord(files, folder, record));
  LOG(WARNING) << "the next start repairs this node";
  return absl::OkStatus();
}

}  // namespace

absl::Status Record(storage::Files& files, const Settings& settings, const Ending& ending,
                    const std::function<LastKnowledge()>& last, const NodeMutants& mutants) {
  const std::string data_dir = DataDirectory(settings);
  storage::DataFolder folder(files, {.data_dir = data_dir, .wal_dir = settings.wal_dir});
  if (const auto* damage = std::get_if<DamageRecord>(&ending.message))
    return RecordDamage(files, layout::MemberFolder(data_dir), *damage);
  if (const auto* request = std::get_if<ReturnRequest>(&ending.message))
    return WriteReturnRequest(files, data_dir, *request);
  if (const auto* recovery = std::get_if<RecoveryRequested>(&ending.message))
    return folder.RequestRecovery(recovery->unix_seconds, recovery->responding_voters);
  if (const auto* role = std::get_if<MemberFile::Role>(&ending.message)) {
    MemberFile file = last().member_file;
    file.role = *role;
    file.spares.clear();
    if (PLANTED(mutants.role_needs_both_member_files)) return WriteMemberFile(files, settings, file);
    return CommitMemberFile(files, settings, file);
  }
  if (!std::holds_alternative<RemovalRecord>(ending.message)) return absl::OkStatus();
  const std::vector<std::string> keys = last().member_keys;
  absl::Status recorded = RepairsItself(settings) ? RemoveMemberFile(files, settings) : absl::OkStatus();
  recorded.Update(folder.RecordRemoval(keys));
  return recorded;
}

void Lifetime::SetRole(Role role) {
  const MutexLock lock(mutex_);
  role_ = std::move(role);
}

SelfHelp Lifetime::self_help() const {
  if (!RepairsItself(settings_)) return IsKeyed(settings_) ? SelfHelp::kReturns : SelfHelp::kNone;
  const MemberFile file = ReadMemberFile(files_, settings_).value_or(std::nullopt).value_or(MemberFile());
  return file.peers.empty() && !PLANTED(mutants_.repair_without_healing) ? SelfHelp::kChangesRoles : SelfHelp::kRepairs;
}

Ending Lifetime::Report(const Event& event) {
  // The disk may hang, and another thread with it. Or the disk is another one, and must not get a record.
  const bool avoids_disk = std::holds_alternative<Failed>(event) || std::holds_alternative<Displaced>(event);
  Ending ending = avoids_disk ? OnEvent(ProcessFacts(), event) : Prepare(event);
  if (ending.kind != Ending::Kind::kGoOn) on_end_(ending);
  return ending;
}

Ending Lifetime::Prepare(const Event& event) {
  const MutexLock lock(mutex_);
  const ProcessFacts facts{role_.node_id, role_.is_spare, self_help(), is_ending_};
  Ending ending = OnEvent(facts, event);
  while (!std::holds_alternative<std::monostate>(ending.message)) {
    const absl::Status recorded = Record(files_, settings_, ending, role_.last, mutants_);
    if (recorded.ok()) break;
    LOG(WARNING) << "cannot leave a record for the next start" << Field("reason", ending.reason)
                 << Field("error", std::string(recorded.message()));
    ending = OnUnrecorded(facts, std::move(ending), recorded);
  }
  LOG_IF(ERROR, ending.kind == Ending::Kind::kGoOn && !ending.reason.empty()) << ending.reason;
  LOG_IF(WARNING, ending.kind == Ending::Kind::kLeave) << ending.reason;
  LOG_IF(INFO, ending.kind == Ending::Kind::kRestart) << "restarting: " << ending.reason;
  is_ending_ = is_ending_ || ending.kind != Ending::Kind::kGoOn;
  return ending;
}

}  // namespace regent::server
