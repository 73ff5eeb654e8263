// The server's side of `regent witness start` and `regent witness stop`. The *witness* is an S3 bucket that acts as the
// tiebreaker in a cluster of two voters: when the two lose contact, the bucket decides which one continues alone. Both
// paths belong to the control socket, and respond as control_endpoints.h describes.
//
// POST /witness/start?timeout=60s
//   The body is a *place*: the address and the credentials of a bucket (server/base/bucket/place_bytes.h). The member
//   tests the bucket from all running members, stores the place in the cluster's settings, and waits until two
//   machines are highly available. If the place has no address (`to`), the command uses the current witness if that is
//   not in the archive's bucket, and otherwise the archive's place. Credentials in the body replace the stored ones.
// POST /witness/stop?timeout=60s
//   Removes the witness, and waits until Raft's configuration has no *pact*, the number under which the two voters
//   compete at the witness.
//
// A machine that is reset to an old disk image could still win at a former witness. So a command that stops or replaces
// a witness writes a last check-in to it (server/healing/witness/witness_control.h), and warns if that fails. No
// response and no log line contains a secret of the place.
//
// Threads: any.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "server/admin/operator_commands.h"
#include "server/admin/routes.h"
#include "server/base/bucket/place.h"
#include "server/healing/witness/witness_control.h"

namespace regent::server {

// How long both commands wait if the request has no ?timeout.
inline constexpr std::chrono::seconds kWitnessTimeout{60};

class WitnessEndpoints {
 public:
  using ReadPlace = std::function<BucketPlace()>;

  // The references must outlive the endpoints, and the endpoints all pending responses. `archive_place` returns the
  // bucket of the archive, or an empty place if the cluster has no archive.
  WitnessEndpoints(ClusterControl& control, WitnessControl& witness, ReadPlace archive_place, Loop& loop)
      : control_(control), witness_(witness), archive_place_(std::move(archive_place)), loop_(loop) {}

  void AddTo(Routes& routes);

 private:
  using Done = OperatorCommands::Done;

  absl::StatusOr<storage::WitnessRecord> MakeRecord(const std::string& body) const;
  void Start(const std::string& body, Duration timeout, Done done);
  void Begin(const storage::WitnessRecord& record, const std::string& text, Duration timeout, Done done);
  void Stop(const std::string& body, Duration timeout, Done done);
  Done CheckOutBefore(Done done, uint32_t next_witness);

  ClusterControl& control_;
  WitnessControl& witness_;
  const ReadPlace archive_place_;
  Loop& loop_;
};

}  // namespace regent::server
