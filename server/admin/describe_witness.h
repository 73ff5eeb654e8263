// The sentences and facts about the witness that the text, the page, JSON and the answers to commands share.
#pragma once

#include <string>
#include <vector>

#include "server/healing/health/cluster_status.h"

namespace regent::server {

// All functions REQUIRE: the cluster has a witness.

// "in use: either machine may fail"
std::string WitnessStateText(const ClusterStatus& status);
bool IsWitnessInUse(const ClusterStatus& status);
// "n2 has trouble with the witness: …", for each member that runs.
std::vector<std::string> WitnessWarnings(const ClusterStatus& status);
// Why two members that run and are in sync are not highly available. Empty: they will be in a moment.
std::string WitnessAdvice(const ClusterStatus& status);
// Whether this member, one of two voters, may lack its quorum only because it cannot use the bucket.
bool CouldContinueWithBucket(const ClusterStatus& status);
// For the other of two machines, which does not respond. Nobody can tell whether it runs.
std::string ReturnAdvice(const ClusterStatus& status, const std::string& name);
// Why this member, which has no quorum, does not continue alone: a sentence with its full stop, or empty.
std::string WhyNotAlone(const ClusterStatus& status);
std::string WitnessJson(const ClusterStatus& status);

}  // namespace regent::server
