// Decides what `regent init` does with the data and the member file that it finds. A playbook repeats the command, also
// while the machine's disk is missing or new, so the command begins a cluster only on a machine without a trace of one.
// The functions are pure.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "server/startup/start/survey.h"

namespace regent::server {

enum class InitAction : uint8_t {
  kCreate,  // begin a new cluster
  kStart,   // start the node with its data
  kReturn,  // start the node without data; its member file leads it to its cluster
};

// `settings` are the service's directories and its --join. FailedPrecondition says why the command is wrong on this
// machine, and what to do.
absl::StatusOr<InitAction> DecideOnInit(const Surveyed& found, const Settings& settings);

// Whether the data directory has no data of a member that has run.
bool LacksData(const Surveyed& found);

}  // namespace regent::server
