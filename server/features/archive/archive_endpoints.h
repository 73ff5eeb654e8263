// The server side of `regent archive start` and `regent archive stop`: the HTTP handlers on the control socket that
// start and stop the archive, which is the cluster's continuous backup to a bucket. A site file holds the bucket's
// address, its credentials and the encryption key.
//
//   POST /archive/test?new-history
//       The body is a site file. Tests the cluster and the bucket, and answers whether the archive could start. Without
//       `new-history`, a bucket that has an archive is refused unless the cluster's data descends from that archive.
//   POST /archive/start?new-history
//       Runs the same test, and then starts the archive. If the archive already runs with this key and destination,
//       its credentials are replaced.
//   POST /archive/site-file
//       Returns the site file of the running archive, for an operator who has lost that file.
//   GET /archive/base?key=FINGERPRINT
//       Succeeds if the archive with this key (ArchiveKey::Fingerprint, in decimal) can be restored. Otherwise
//       reports the progress of the base, the full copy of the keys that a restore needs.
//   GET /archive/status?format=json
//       The archive's part of the status (server/admin/status_part.h).
//   POST /archive/stop?timeout=30s&yes
//       Uploads the last changes, and stops the archive. If the upload fails or times out, stops only with `yes`.
//
// A response is a text for the operator, with the command's exit code in the header Regent-Exit
// (server/admin/control_endpoints.h). No other response and no log line contains a secret of the site file.
//
// Threads: any. Only Stop blocks.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "server/admin/operator_commands.h"
#include "server/admin/routes.h"
#include "server/features/archive/archive_control.h"
#include "server/features/archive/bucket_tester.h"

namespace regent::server {

// The HTTP status of a refused start, which has certainly changed nothing. After any other failure, the outcome is
// unknown, and the cluster may be using the key.
inline constexpr int kArchiveRefused = 412;
// The default for `timeout` in /archive/stop.
inline constexpr std::chrono::seconds kArchiveStopTimeout{30};

class ArchiveEndpoints {
 public:
  using Open = std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)>;

  // Requests wait on `loop`, and `open` opens the buckets to test. `control`, `archive` and `loop` must outlive this
  // object, and this object must outlive all pending responses.
  ArchiveEndpoints(ClusterControl& control, ArchiveControl& archive, Loop& loop, Open open)
      : control_(control), archive_(archive), loop_(loop), open_(std::move(open)) {}

  void AddTo(Routes& routes);

  // Cancels the running bucket tests; the archive itself continues. Call it before the member stops. Returns false if a
  // test still hangs after `timeout`; the process must then exit without destroying this object.
  bool Stop(Duration timeout) { return tester_.Stop(timeout); }

 private:
  enum class OtherArchives : uint8_t { kRefused, kAllowed };  // those from which the cluster does not descend

  struct StopTerms {
    Duration timeout;
    bool may_lose = false;  // `yes`: stop even if the last changes are not archived
  };

  void Start(const HttpRequest& request, HttpDone done);
  void StopArchive(const HttpRequest& request, HttpDone done);
  void Check(const SiteFile& site, OtherArchives others, BucketTester::Done done);
  absl::Status CheckSameArchive(const SiteFile& site) const;
  // Proposes the start. `text` is the response after a success.
  void Begin(const SiteFile& site, const std::string& text, HttpDone done);
  // Stores the settings that outlive the archive, and then calls Flush.
  void RecordStop(const ClusterStatus& status, StopTerms terms, OperatorCommands::Done done);
  void Flush(StopTerms terms, OperatorCommands::Done done);
  // Proposes the stop. `obstacle` says why the last changes are not archived, and is empty if they are.
  void End(StopTerms terms, const std::string& obstacle, OperatorCommands::Done done);

  ClusterControl& control_;
  ArchiveControl& archive_;
  Loop& loop_;
  const Open open_;
  BucketTester tester_;
};

}  // namespace regent::server
