// The state that all steps of a node's start (plan.h) share: what they know about the data directory, and what they
// have opened so far. Only starter.h and its steps use this struct.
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
  NodeStorage& opened;  // the result of the start, which the steps fill in

  storage::Files& files = *parts.files;
  Host& host = *parts.host;
  const std::string data_dir = DataDirectory(settings);
  Surveyed found;                 // what the data directory held before the current step
  StartFacts facts;               // the input from which NextStep chooses the step
  absl::Status damage;            // the damage that opening the log or the store has found
  Obstacle obstacle;              // of the current step
  bool is_damage_in_log = false;  // as opposed to the store
  std::string declined;           // why the last `regent recover` was not carried out; empty: there was none
  bool has_found_key = false;     // the node's key may be older than this process
  JoinClient join_client{
      {settings, files, host, loop, [this](const std::string& why) { obstacle = {why + Advice()}; }}};

  // The *incarnation* is a random number that identifies a data directory, so that peers notice when a member has lost
  // its data. incarnation() returns the stored number. If the directory is new, or an older version of Regent has
  // stored no number, it returns new_incarnation(), the number that this start would assign.
  uint64_t incarnation() const;
  uint64_t new_incarnation() const;
  int64_t unix_seconds() const { return static_cast<int64_t>(host.UnixSeconds()); }
  // An error that tells the operator why the node cannot run with its data, and what to do.
  absl::Status Problem() const;
  // Sentences to append to `obstacle` while a damaged node waits for its cluster. They say what else an operator can do
  // on this machine. Empty if the data is not damaged.
  std::string Advice() const;

  // Restores the node's private key from the member file (member_file.h), if that file belongs to this node. Otherwise,
  // generates a key if there is none.
  absl::Status RestoreKey() const;
  // A key that a machine without data finds may come from an image that many machines share, or belong to a former
  // cluster, whose nodes would take the new cluster's tokens for their own. So call one of these before the node enters a
  // cluster. RenewKey replaces such a key. RenewKeyToJoin keeps it only if a node of this name has already offered it to
  // the same `issuer` (a member's key, or the hash of a cluster file), whose cluster may have spent a token on it.
  absl::Status RenewKey();
  absl::Status RenewKeyToJoin(const std::string& issuer);
  // Opens the log and the store for the member `owner`. `first_members` are the members of a new cluster, if this start
  // creates one.
  absl::Status OpenData(const storage::NodeFacts& owner, const std::vector<api::Member>& first_members = {});
  void CloseData();
  // Closes the data, releases the directory's lock and resets `facts`, so that the start begins again.
  void Unlock();
};

}  // namespace regent::server
