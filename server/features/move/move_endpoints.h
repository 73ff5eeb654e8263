// The paths of the control socket for `regent move`. Responses are as in server/admin/control_endpoints.h. The HTTP status 202
// says how far something is, and asks for the same request again.
//
//   GET  /move/status     ?format=json
//   POST /move/start      the body is a storage::MoveSource
//   GET  /move/following  succeeds when the cluster follows the source, and that takes writes
//   POST /move/check      ?quiet=SECONDS   asks the leader whether the cluster may switch; answers with the number of this check
//   GET  /move/verdict    ?check=NUMBER    says what the switch will do, or why it is refused
//   POST /move/switch     ?check=NUMBER, or ?source-is-gone, perhaps with &ignore-other-members
//   POST /move/way-back   ?free=BYTES      checks the way back, and says how to restore the file that the body names
//   POST /move/back       ?name=WORD       stops the writes, and begins a snapshot. With &again, they must have been stopped
//   POST /move/piece      ?name=WORD&offset=BYTES   the next bytes of it; the last ones have the status 200. After 503, begin again:
//                                          a spare may have changed its member, and each member has a snapshot of its own
//   POST /move/cancel     of the way back
//   POST /move/finish
//
// After compared reads have differed, a verdict and its switch need &ignore-different-reads. With kine, a check needs
// &no-fence or &dry-run, and its switch needs &no-fence.
//
// Owner: one worker.
#pragma once

#include <memory>
#include <string>

#include "server/features/move/move_job.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class MoveEndpoints {
 public:
  MoveEndpoints(MoveContext& context, std::shared_ptr<Worker> worker)
      : context_(context), job_(context, std::move(worker), context.is_stopped, 0) {}

  HttpResponse Handle(const HttpRequest& request);

 private:
  using Result = absl::StatusOr<HttpResponse>;

  Result Dispatch(const HttpRequest& request);
  Result Status(const HttpRequest& request);
  Result Start(const HttpRequest& request);
  Result Following();
  Result Check(const HttpRequest& request);
  Result CheckResult(const HttpRequest& request);
  Result Switch(const HttpRequest& request);
  Result SwitchWithoutSource(const HttpRequest& request);
  Result Finish();
  Result WayBack(const HttpRequest& request);
  Result Back(const HttpRequest& request);
  Result Piece(const HttpRequest& request);
  Result Change(storage::MovePhase from, storage::MovePhase to, const std::string& text);
  absl::Status Require(storage::MovePhase phase) const;
  absl::Status CheckConsent(const HttpRequest& request) const;
  std::string Named(const std::string& text) const;  // as AboutSource
  absl::StatusOr<ClusterStatus> CheckCluster(storage::MovePhase phase);
  absl::Status CheckWayBack();
  bool AwaitEvaluation(Duration timeout);
  absl::Status CheckFindings();

  MoveContext& context_;
  MoveJob job_;
  std::shared_ptr<const storage::MoveRecord> record_;  // when the request began
  std::unique_ptr<api::SnapshotStream> snapshot_;      // of the way back
  storage::MoveState snapshot_state_;
  std::string snapshot_name_;
  uint64_t snapshot_offset_ = 0;
};

}  // namespace regent::server
