// The server's side of the command `regent move`, as HTTP paths on the control socket. That command controls a live
// move, an online migration from a running etcd or kine (the *source*). The cluster first *follows* the source: it
// copies the data and forwards its clients' calls there. At the *switch*, the cluster takes over. The *way back*
// returns to etcd, which the operator restores from a snapshot of this cluster.
//
// Responses have the form of server/admin/control_endpoints.h. The HTTP status 202 reports progress, and asks the
// client to repeat its request.
//
//   GET  /move/status     ?format=json     describes the move
//   POST /move/start      starts a move, or replaces its URLs and credentials. The body is a storage::MoveSource
//   GET  /move/following  succeeds when the cluster follows the source, and the source accepts writes
//   POST /move/check      ?quiet=SECONDS   asks the leader whether the cluster may switch, and returns the number of
//                                          this check. The check passes only if no client has used the source directly,
//                                          bypassing Regent, in the last SECONDS
//   GET  /move/verdict    ?check=NUMBER    the result of that check: what the switch will do, or why it is refused
//   POST /move/switch     ?check=NUMBER    switches after a check that has passed
//                         ?source-is-gone  switches although the source no longer answers. If the move's URLs do not
//                                          cover all members of etcd, &ignore-other-members must confirm that the
//                                          other members are gone too
//   POST /move/way-back   ?free=BYTES      checks the way back, and says how to restore the file that the body names.
//                                          BYTES is the free disk space for that file
//   POST /move/back       ?name=WORD       stops the cluster's writes, and begins a snapshot with this name. With
//                                          &again, it only restarts the snapshot; the way back must have begun
//   POST /move/piece      ?name=WORD&offset=BYTES   the next bytes of that snapshot; the last piece has the status 200
//   POST /move/cancel     cancels the way back
//   POST /move/finish     has the leader test etcd's fence once more, ends the move, and deletes the credentials
//
// After the status 503 for a piece, the client must begin the snapshot again. Only the member that began a snapshot can
// continue it, and a piece's request may reach another member if the client talks to a spare (a node without data,
// which forwards requests).
//
// Members repeat a sample of the forwarded reads on their own copy. If any answer has differed from the source's,
// /move/verdict and /move/switch need &ignore-different-reads.
//
// The switch stops etcd's writes with an alarm (the *fence*), but nothing can stop kine's writes. With kine, the
// operator must accept that: /move/check needs either &no-fence or &dry-run, and the switch after it needs &no-fence.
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

  // Executes one request, and blocks until it is answered. Call it on the constructor's `worker`.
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
  std::string Named(const std::string& text) const;  // replaces "etcd" in `text` with the source's name
  absl::StatusOr<ClusterStatus> CheckCluster(storage::MovePhase phase);
  absl::Status CheckWayBack();
  bool AwaitEvaluation(Duration timeout);
  absl::Status CheckFindings();
  absl::StatusOr<bool> SurveyAgain();

  MoveContext& context_;
  MoveJob job_;
  std::shared_ptr<const storage::MoveRecord> record_;  // as it was when the request began
  std::unique_ptr<api::SnapshotStream> snapshot_;      // the snapshot for the way back
  storage::MoveState snapshot_state_;
  std::string snapshot_name_;
  uint64_t snapshot_offset_ = 0;
};

}  // namespace regent::server
