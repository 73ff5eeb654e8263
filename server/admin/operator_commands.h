// The commands with which operators change a cluster: drain, undrain, remove and set.
//
// Each command ends with an answer for the operator: what happened, or why it did not and what to do. Commands run on the
// loops of `control` and on `loop`; they block no thread. All functions may be called from any thread.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/loop.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// The exit codes of the commands. docs/reference/json.md explains them.
enum ExitCode : int {
  kExitDone = 0,      // the command succeeded; for the status: the cluster is highly available
  kExitNot = 1,       // the command did not succeed; for the status: the cluster serves, but is not highly available
  kExitNoQuorum = 2,  // only for the status
  kExitNoAnswer = 3,  // no server answered, or the arguments are wrong
};

// The HTTP status of a command that has not ended. The body tells the progress, and the client repeats its request.
inline constexpr int kHttpInProgress = 202;
// That of a failure which may pass by itself, as when a spare loses its member.
inline constexpr int kHttpTryAgain = 503;

struct CommandAnswer {
  int exit_code = kExitDone;
  std::string text;  // one or more lines, without the last line break
};

// `regent confirm` also ends the incident of the archive, which the archive keeps in its own state. From any thread.
struct ArchiveIncident {
  std::function<bool()> exists = [] { return false; };
  std::function<void(absl::AnyInvocable<void(absl::Status)> done)> confirm;
};

class OperatorCommands {
 public:
  using Done = absl::AnyInvocable<void(CommandAnswer)>;

  // `control` and `loop` must outlive all commands.
  OperatorCommands(ClusterControl& control, Loop& loop, ArchiveIncident archive_incident = {})
      : control_(control), loop_(loop), archive_incident_(std::move(archive_incident)) {}

  // `node` is a name or an ID in hexadecimal; empty means the member that runs the command.

  // Moves the node's vote and its leadership to other members, and answers when that is done. Without a standby that can
  // take over, the node keeps its vote; the command then succeeds if the quorum holds without the node. If it fails, the
  // node is not drained.
  void Drain(std::string node, Duration timeout, Done done);
  // Removes the records of all incidents, also that of the archive.
  void Confirm(Done done);
  void Undrain(std::string node, Done done);

  // Drains the node, then removes it from the cluster for good. Without `confirmed`, it refuses to do so if the cluster
  // would lose its high availability or its only second voter. A removal that would cost the quorum is always refused.
  // If the command fails, the node is not drained.
  enum class Confirmed : bool { kNo, kYes };
  void Remove(std::string node, Duration timeout, Confirmed confirmed, Done done);

  // Changes a setting of the cluster, such as "voters" or "healing". An empty value restores the default.
  void Set(std::string name, std::string value, Done done);
  // Changes the cluster's name. An empty name removes it.
  void SetName(std::string name, Done done);
  // Chooses when the cluster adopts the formats of a new version: "wait" (also if empty), "hold" or "finish".
  void SetUpgrade(const std::string& value, Done done);
  // Changes the node's zone. An empty zone removes the setting.
  void SetZone(std::string node, std::string zone, Done done);

 private:
  void RemoveRecords(std::vector<std::string> names, std::string text, Done done);
  void RemoveListed(std::string node, Duration timeout, Confirmed confirmed, Done done);
  struct Target;
  void Find(std::string node, Done done, absl::AnyInvocable<void(const ClusterStatus&, Target, Done)> found);
  // As Find. For a voter, the status counts only other voters that have reported since this call.
  void FindLeaving(std::string node, Duration timeout, Done done,
                   absl::AnyInvocable<void(const ClusterStatus&, Target, Done)> found);
  void ChangeSetting(api::SettingRequest setting, MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done);
  void Change(std::string name, std::string value, Done done, absl::AnyInvocable<void(Done)> changed);
  void AwaitDrained(uint64_t id, Duration timeout, absl::AnyInvocable<void(const ClusterStatus&, bool moved)> done);
  Done CancelOnFailure(const Target& target, Done done);
  // Refuses if the rest would have no quorum.
  void RemoveNow(const ClusterStatus& status, const Target& target, Done done);
  void RemoveMember(const Target& target, MonotonicTime deadline, Done done);

  ClusterControl& control_;
  Loop& loop_;
  const ArchiveIncident archive_incident_;
};

// Nothing can be changed without a quorum, and a write would only time out. Calls `then` when the cluster has one, which
// can take a moment after a start. Otherwise answers with what restores it.
void AwaitQuorum(ClusterControl& control, Loop& loop, OperatorCommands::Done done,
                 absl::AnyInvocable<void(const ClusterStatus&, OperatorCommands::Done)> then);

}  // namespace regent::server
