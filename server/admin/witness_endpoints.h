// The paths of the control socket that start and stop the witness. Responses are as in control_endpoints.h.
//
//   POST /witness/start   ?timeout=60s   the body is a place (server/base/bucket/place_bytes.h). Tests it from all running members, stores it, and waits
//                         until two machines are highly available. A place without `to` stands for the archive's, or for that of a
//                         witness elsewhere; its credentials, if any, replace those
//   POST /witness/stop    ?timeout=60s   waits until no pact is left
//
// Both check out of a witness that they end (witness_control.h), and warn if that fails.
// No response and no log line contains a secret of the place.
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

inline constexpr std::chrono::seconds kWitnessTimeout{60};

class WitnessEndpoints {
 public:
  using ReadPlace = std::function<BucketPlace()>;

  // The references must outlive the endpoints, and the endpoints all pending responses. `archive_place` returns the bucket of the
  // archive, or an empty place if the cluster has no archive.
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
