// What the steps of a start (plan.h) share: the facts, and what they have opened so far. Only for starter.h.
//
// Owner: `loop`.
#pragma once

#include <string>
#include <vector>

#include "server/startup/start/join_client.h"
#include "server/startup/start/node_storage.h"
#include "server/startup/start/survey.h"

namespace regent::server {

// Called once, on the loop, when a step has ended. An error ends the start.
using StepDone = absl::AnyInvocable<void(absl::Status)>;

struct StartState {
  const Settings& settings;
  const StorageParts parts;
  Loop& loop;
  const uint64_t seed;
  Metrics& metrics;
  NodeStorage& opened;

  storage::Files& files = *parts.files;
  Host& host = *parts.host;
  const std::string data_dir = DataDirectory(settings);
  Surveyed found;  // before the step
  StartFacts facts;
  absl::Status damage;   // that opening the log or the store has found
  std::string obstacle;  // for which the step waits; empty: none
  std::string declined;  // why the last `regent recover` was not carried out; empty: there was none
  JoinClient join_client{{settings, files, host, loop, [this](const std::string& why) { obstacle = why + Advice(); }}};

  // Of the data directory. A new one gets a random number. So does one from before incarnations existed, which was not lost.
  uint64_t incarnation() const;
  uint64_t new_incarnation() const;
  int64_t unix_seconds() const { return static_cast<int64_t>(host.UnixSeconds()); }
  // Why the node cannot run with its data, and what to do.
  absl::Status Problem() const;
  // Sentences after the obstacle of a node that waits for its cluster: what else an operator can do on this machine.
  std::string Advice() const;

  // From the member file, if that belongs to this node. Otherwise, a missing key is generated.
  absl::Status RestoreKey() const;
  // Log and store. `first_members`: of a new cluster.
  absl::Status OpenData(const storage::NodeFacts& owner, const std::vector<api::Member>& first_members = {});
  void CloseData();
  // Gives up the lock and forgets what it has read, so that the start begins again.
  void Unlock();
};

}  // namespace regent::server
