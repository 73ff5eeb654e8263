// Settings that a member proposes by itself, because its flags say so:
//
//   healing=on       --self-healing of the leader. It proposes it once: a setting that exists is never changed.
//   standbys=3       just before that, unless the cluster has standbys already.
//   own-zone/ID      --zone of this member. It follows the flag.
//   backup-dir/ID    --backup-dir of this member. It follows the flag.
//   expect-backups=on  as long as this member has that flag. The setting outlasts the member.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <optional>

#include "server/members/directory.h"
#include "server/replica/proposer.h"

namespace regent::server {

// The next setting that must change because a node has --backup-dir or not. A spare makes no backups, so it does not overrule
// an operator's expect-backups=off.
struct BackupFlag {
  uint64_t node = 0;
  bool is_given = false;
  bool is_of_spare = false;
};
std::optional<api::SettingRequest> FindBackupSetting(const storage::SettingMap& settings, BackupFlag flag);

class OwnSettings {
 public:
  // `leads`: this member leads and has applied an entry of its term.
  OwnSettings(Replica& replica, Proposer& proposer, const Directory& directory, std::function<bool()> leads)
      : replica_(replica), proposer_(proposer), directory_(directory), leads_(std::move(leads)) {}

  // Call it at every heartbeat interval.
  void Tick();
  // Proposes an operator's setting. No default is proposed until it is applied, because that would overwrite it.
  void Change(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done);

 private:
  std::optional<api::SettingRequest> FindMissing() const;

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const std::function<bool()> leads_;
  int proposals_ = 0;  // that are not answered yet
  MonotonicTime next_;
};

}  // namespace regent::server
