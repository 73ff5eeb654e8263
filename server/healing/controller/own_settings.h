// Settings that a member proposes by itself, because its flags say so:
//
//   healing=on       --self-healing of the leader. It proposes it once: a setting that exists is never changed.
//   standbys=3       just before that, unless the cluster has standbys already.
//   event-guard=on   also before that, unless the setting exists. So an upgrade does not switch it on.
//   own-zone/ID      --zone of this member. It follows the flag.
//   backup-dir/ID    --backup-dir of this member. It follows the flag.
//   expect-backups=on  as long as this member has that flag. The setting outlasts the member.
//
// The only member of a cluster that knows no cluster file then proposes the settings of the file from which it has
// created that cluster, if any. The file's hash comes last, so a crash before that makes the member begin again.
//
// Owner: the raft loop, except where a function says otherwise.
#pragma once

#include <optional>

#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/core/replica/proposer.h"

namespace regent::server {

// The next setting that must change because a node has --backup-dir or not. A spare makes no backups, so it does not overrule
// an operator's expect-backups=off.
struct BackupFlag {
  uint64_t node = 0;
  bool is_given = false;
  bool is_of_spare = false;
};
std::optional<api::SettingRequest> FindBackupSetting(const storage::ClusterSettings& settings, BackupFlag flag);

class OwnSettings {
 public:
  OwnSettings(Replica& replica, Proposer& proposer, const Directory& directory, const Leadership& leadership)
      : replica_(replica), proposer_(proposer), directory_(directory), leadership_(leadership) {}

  // Call it at every heartbeat interval.
  void Tick();
  // Checks and proposes any setting, such as an operator's. No default is proposed until it is applied, because that would
  // overwrite it. From any thread; errors as in ClusterControl::ChangeSetting.
  void Change(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done);

 private:
  std::optional<api::SettingRequest> FindMissing() const;
  void ProposeFirstSettings(size_t from);
  void Propose(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done);

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const Leadership& leadership_;
  int proposals_ = 0;  // that are not answered yet
  MonotonicTime next_;
};

}  // namespace regent::server
