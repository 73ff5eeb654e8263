// The one owner of the end of a process. It decides by ending_rules.h, and is the only code with which a running node leaves
// a message for its next start.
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

// What a node knows when it ends.
struct LastKnowledge {
  MemberFile member_file;
  std::vector<std::string> member_keys;
};

// Makes the message of `ending` durable. `last` is called only for a new role or a removal.
absl::Status Record(storage::Files& files, const Settings& settings, const Ending& ending,
                    const std::function<LastKnowledge()>& last, const NodeMutants& mutants = {});

// Thread-safe. The functions wait for the disk.
class Lifetime {
 public:
  // Told of each ending but kGoOn, after its message is durable. It must not return from kFail or kAbandon, or else silence the node.
  using OnEnd = std::function<void(const Ending&)>;
  // The node that this process has become.
  struct Role {
    uint64_t node_id = 0;
    bool is_spare = false;
    std::function<LastKnowledge()> last;  // a member writes its member file no more afterwards
  };

  Lifetime(const Settings& settings, storage::Files& files, OnEnd on_end, const NodeMutants& mutants = {})
      : settings_(settings), files_(files), on_end_(std::move(on_end)), mutants_(mutants) {}

  // Call it before the node reports an event. Until then, only the store can: a failed read.
  void SetRole(Role role);
  SelfHelp self_help() const;

  // Decides, records, and tells the owner.
  Ending Report(const Event& event);
  // Only the first two, for a caller that ends the process itself.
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
