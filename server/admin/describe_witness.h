// Describes the witness to operators. The *witness* is an S3 bucket that acts as the tiebreaker in a cluster of two
// voters: when the two lose contact, the bucket decides which one continues alone. The text status, the status page,
// the JSON status and the answers to commands all take their wording from here, so that they agree.
#pragma once

#include <string>
#include <vector>

#include "server/admin/status_part.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// The section warns of each running member that has trouble with the bucket, or that a restore has lost the witness.
StatusSection DescribeWitness(const ClusterStatus& status);
// What `regent witness status` prints. It is good if the witness is in use, or if there are too many voters to need it.
StatusPart WitnessStatusPart(const ClusterStatus& status);

// All other functions REQUIRE: the cluster has a witness.

// Whether the cluster has exactly two voters and is highly available, which only the witness makes possible.
bool IsWitnessInUse(const ClusterStatus& status);
// What the operator should do if both members run and are in sync, but the cluster is not highly available. Empty if
// there is nothing to do, because the cluster will be highly available in a moment.
std::string WitnessAdvice(const ClusterStatus& status);
// Whether repairing the access to the bucket might let this member continue alone. True if the member is one of two
// voters, has no quorum, and has trouble with the bucket. False if the member knows that the other voter has won the
// tie-break, or has applied entries that this member lacks.
bool CouldContinueWithBucket(const ClusterStatus& status);
// Returns advice on how to bring back `name`, the other of two machines, which does not respond. This member cannot
// tell whether that machine has stopped or is only unreachable, so the advice covers both.
std::string ReturnAdvice(const ClusterStatus& status, const std::string& name);
// Why this member, which has no quorum, does not continue alone: a sentence with its full stop, or empty.
std::string WhyNotAlone(const ClusterStatus& status);

}  // namespace regent::server
