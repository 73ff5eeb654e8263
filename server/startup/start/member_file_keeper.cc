#include "server/startup/start/member_file_keeper.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/startup/start/repair.h"

namespace regent::server {

MemberFileKeeper::MemberFileKeeper(const Settings& settings, const NodeStorage& storage)
    : settings_(settings),
      files_(*storage.files),
      key_(storage.host->key()),
      file_(storage.member_file.value_or(MemberFile())) {
  file_.role = MemberFile::Role::kMember;
  file_.cluster_id = storage.facts.identity.cluster_id;
  file_.origin = storage.facts.origin;
  file_.node_id = storage.facts.identity.node_id;
  file_.incarnation = storage.facts.incarnation;
  file_.separate_log = settings.wal_dir.empty() ? 0 : 1;
  file_.private_key = key_.Read();
  file_.token = TokenDigest(settings);
}

void MemberFileKeeper::Update(const std::function<Seen()>& look) {
  const MutexLock lock(mutex_);
  if (is_closed_ || file_.private_key.empty()) return;
  const absl::Status written = Write(look());
  LOG_IF(WARNING, !written.ok() && written != last_) << "cannot write the member file, without which damaged data is "
                                                        "not repaired: check --member-file-dir and the disk"
                                                     << Field("error", std::string(written.message()));
  last_ = written;
}

absl::Status MemberFileKeeper::Write(const Seen& seen) {
  const api::Member* const own = FindMember(seen.members, file_.node_id);
  if (own == nullptr || own->key.empty()) return absl::OkStatus();
  if (!std::exchange(has_deleted_, true)) {
    const absl::Status deleted = DeleteReplacedData(files_, settings_, DeleteWhen::kAlways, seen.terms);
    LOG_IF(WARNING, !deleted.ok()) << "cannot delete the data that a repair has replaced: " << deleted;
  }
  // A new cluster turns healing on in a moment, and must keep the file that the start has written.
  if (!seen.healing.has_value()) return absl::OkStatus();
  if (!*seen.healing) return RemoveMemberFile(files_, settings_);
  SetPeers(seen.members, file_);
  file_.spares = seen.spares;
  file_.history = seen.history;
  file_.interfaces.insert(seen.interfaces.begin(), seen.interfaces.end());
  REGENT_RETURN_IF_ERROR(key_.Restore(file_.private_key));
  REGENT_RETURN_IF_ERROR(key_.Ensure());
  return WriteMemberFile(files_, settings_, file_);
}

MemberFile MemberFileKeeper::Close() {
  const MutexLock lock(mutex_);
  is_closed_ = true;
  return file_;
}

}  // namespace regent::server
