// The HTTP paths for operators:
//
//   GET  /status     text, or JSON with ?format=json; one member with ?node=NAME
//                    ?wait=ha,synced,stoppable,settled&timeout=60s answers when the states are reached. All but `ha` are
//                    states of the member that is asked, or of the named one. Settled: it is ready, and no change of the
//                    voters is pending. Features add states, such as `kubernetes`
//   GET  /status/strict   the same, but any warning makes the exit code at least 1. An older server would ignore a
//                    parameter, whereas it refuses an unknown path
//   GET  /           the status page, for browsers
//   POST /drain      ?node=NAME&timeout=60s
//   POST /undrain    ?node=NAME
//   POST /remove     ?node=NAME&timeout=60s&yes
//   POST /recover    ?yes
//   POST /backup     makes a backup of the store of the member that is asked, and answers when it is complete
//   GET  /backup     ?format=json     lists its backups
//   POST /token      ?ttl=1h&uses=3&format=json   creates a join token; without uses, any number of nodes can use it
//   POST /token/revoke   revokes all join tokens
//   POST /confirm    removes the records of all incidents
//   POST /set        ?voters=5, ?healing=on, ?name=shop-17, ?upgrade=hold, or ?node=NAME&zone=b
//   GET  /metrics    those of the node that is asked, also on a spare
//   GET  /get, /token/list   see listing_endpoints.h
//   /witness/...     see witness_endpoints.h
//
// The features add further paths (feature.h).
//
// NAME is a member's name or its ID in hexadecimal. Without it, the node that is asked is meant: a spare passes requests on
// to a member, and names itself in the header kAskedNode. Only the control socket
// (control_socket.h) accepts POST and ?wait. The header Regent-Exit of a response is the exit code of the command.
#pragma once

#include <functional>

#include "server/admin/certificate_watch.h"
#include "server/admin/feature.h"
#include "server/admin/operator_commands.h"
#include "server/admin/routes.h"
#include "server/base/runtime/loop.h"
#include "server/healing/health/backup_control.h"
#include "server/healing/health/cluster_status.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

inline constexpr char kAskedNode[] = "regent-asked-node";
inline constexpr char kStrictStatusPath[] = "/status/strict";

// The response of a command.
HttpResponse Answer(const CommandAnswer& answer);
HttpResponse WithExit(int exit_code, std::string type, std::string body);  // `type` is the content type

class ControlEndpoints {
 public:
  // Restarts the server, which then continues the cluster alone (server/startup/start/forced_cluster.h). An error: nothing
  // happens.
  using Recover = std::function<void(absl::AnyInvocable<void(absl::Status)> done)>;

  // `control`, `loop`, `backups`, `certificates` and `features` must outlive the endpoints, and the endpoints all pending responses. `unix_seconds` is
  // the wall clock. `backups` is null if this member makes none.
  ControlEndpoints(ClusterControl& control, Loop& loop, std::function<double()> unix_seconds, Recover recover,
                   BackupControl* backups, const CertificateWatch* certificates = nullptr,
                   const FeatureList* features = nullptr, ArchiveIncident archive_incident = {})
      : control_(control),
        loop_(loop),
        unix_seconds_(std::move(unix_seconds)),
        recover_(std::move(recover)),
        backups_(backups),
        certificates_(certificates),
        features_(features),
        commands_(control, loop, std::move(archive_incident)),
        begun_(loop.Now()) {}

  void AddTo(Routes& routes);
  // Adds the backups and the certificates of this process. From any thread.
  void AddOwnFacts(ClusterStatus& status) const;

 private:
  void Status(const HttpRequest& request, HttpDone done);
  void StatusAfterStart(const HttpRequest& request, HttpDone done);
  void Await(const HttpRequest& request, HttpDone done);
  void AddCommands(Routes& routes);
  void Set(const HttpRequest& request, OperatorCommands::Done done);
  void Token(const HttpRequest& request, OperatorCommands::Done done);
  void Backup(const HttpRequest& request, HttpDone done);
  void BeginRecovery(OperatorCommands::Confirmed confirmed, OperatorCommands::Done done);
  // Formatting takes too long for the raft loop, so `done` gets the response on `loop_`.
  void RenderLater(const HttpRequest& request, const ClusterStatus& status, int exit_code, HttpDone done);
  HttpResponse Render(const HttpRequest& request, ClusterStatus status, int exit_code) const;

  ClusterControl& control_;
  Loop& loop_;
  const std::function<double()> unix_seconds_;
  const Recover recover_;
  BackupControl* const backups_;
  const CertificateWatch* const certificates_;
  const FeatureList* const features_;
  OperatorCommands commands_;
  const MonotonicTime begun_;
};

}  // namespace regent::server
