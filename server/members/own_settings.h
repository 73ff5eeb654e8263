// Settings that a member proposes by itself, because its flags say so:
//
//   healing=on       --self-healing of the leader. It proposes it once: a setting that exists is never changed.
//   standbys=3       just before that, unless the cluster has standbys already.
//   own-zone/ID      --zone of this member. It follows the flag.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <optional>

#include "server/members/directory.h"
#include "server/replica/proposer.h"

namespace regent::server {

class OwnSettings {
 public:
  // `leads`: this member leads and has applied an entry of its term.
  OwnSettings(Replica& replica, Proposer& proposer, const Directory& directory, std::function<bool()> leads)
      : replica_(replica), proposer_(proposer), directory_(directory), leads_(std::move(leads)) {}

  // Call it at every heartbeat interval.
  void Tick();

 private:
  std::optional<api::SettingRequest> FindMissing() const;

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const std::function<bool()> leads_;
  bool proposing_ = false;
  MonotonicTime next_;
};

}  // namespace regent::server
