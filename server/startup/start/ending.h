// Decides and prepares the end of a node's process, in one place. Some changes need a restart, such as replacing
// damaged data, or turning a member into a spare (a node without data). The node then ends its process, and leaves a
// message on disk that tells the next start what to do. This is the only code with which a running node writes such a
// message.
//
// The parts of the node report events to Lifetime. The rules in ending_rules.h turn each event into an Ending: the exit
// reason, with the way to exit and the message for the next start.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/base/config/settings.h"
#include "server/base/planted/mutants.h"
#include "server/base/runtime/mutex.h"
#include "server/startup/start/ending_rules.h"
#include "storage/disk/files.h"

namespace regent::server {

// The node's latest view of its cluster, which some messages for the next start include.
struct LastKnowledge {
  MemberFile member_file;                // the up-to-date contents for the file with which the node rejoins
  std::vector<std::string> member_keys;  // the keys that identify the cluster's members
};

// Writes the message of `ending` to disk, durably. `last` is called only if the message announces the node's new role
// or its removal from the cluster.
absl::Status Record(storage::Files& files, const Settings& settings, const Ending& ending,
                    const std::function<LastKnowledge()>& last, const NodeMutants& mutants = {});

// Receives the events of one process. Thread-safe. The functions may block on the disk.
class Lifetime {
 public:
  // Ends the process. It is called for each Ending except kGoOn, after the message is durable. For kFail and kAbandon,
  // it must either not return, or make sure that the node sends nothing more.
  using OnEnd = std::function<void(const Ending&)>;
  // What the start has made of this process: a member, or a spare, which has no data.
  struct Role {
    uint64_t node_id = 0;
    bool is_spare = false;
    std::function<LastKnowledge()> last;  // after this call, a member no longer writes its member file
  };

  Lifetime(const Settings& settings, storage::Files& files, OnEnd on_end, const NodeMutants& mutants = {})
      : settings_(settings), files_(files), on_end_(std::move(on_end)), mutants_(mutants) {}

  // Call it before the node reports any event, except a failed read of the store, which may be reported without a role.
  void SetRole(Role role);
  // How far this node can recover without an operator, according to its settings and its member file.
  SelfHelp self_help() const;

  // Chooses the Ending for `event`, writes its message, and calls OnEnd unless the process goes on.
  Ending Report(const Event& event);
  // Like Report, but does not call OnEnd. For a caller that ends the process itself.
  Ending Prepare(const Event& event);

 private:
  const Settings settings_;
  storage::Files& files_;
  const OnEnd on_end_;
  const NodeMutants mutants_;
  Mutex mutex_;  // several threads can meet the same damage
  Role role_ ABSL_GUARDED_BY(mutex_);
  bool is_ending_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
