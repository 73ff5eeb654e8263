// The paths of the control socket that start and stop the archive. Responses are as in control_endpoints.h.
//
//   POST /archive/test    the body is a site file. Answers whether the archive could start with it
//   POST /archive/start   the same, and starts the archive. If it runs with this key and place, its credentials are replaced
//   GET  /archive/base    ?key=FINGERPRINT (decimal)   succeeds if that archive can be restored; otherwise it says how far it is
//   POST /archive/stop    ?timeout=30s&yes   archives the last changes first. Without `yes`, it fails if that is impossible
//
// No response and no log line contains a secret of the site file.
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

// The HTTP status of a start that has certainly changed nothing. After any other failure, the cluster may use the key.
inline constexpr int kArchiveRefused = 412;
inline constexpr std::chrono::seconds kArchiveStopTimeout{30};

class ArchiveEndpoints {
 public:
  using Open = std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)>;

  // `control`, `archive` and `loop` must outlive the endpoints, and the endpoints all pending responses.
  ArchiveEndpoints(ClusterControl& control, ArchiveControl& archive, Loop& loop, Open open)
      : control_(control), archive_(archive), loop_(loop), open_(std::move(open)) {}

  void AddTo(Routes& routes);

  // As BucketTester::Stop. Call it before the member stops.
  bool Stop(Duration timeout) { return tester_.Stop(timeout); }

 private:
  struct StopTerms {
    Duration timeout;
    bool may_lose = false;
  };

  void Start(const HttpRequest& request, HttpDone done);
  void StopArchive(const HttpRequest& request, HttpDone done);
  void Check(const SiteFile& site, BucketTester::Done done);
  absl::Status CheckSameArchive(const SiteFile& site) const;
  // `text` is the answer after a success.
  void Begin(const SiteFile& site, const std::string& text, MonotonicTime deadline, HttpDone done);
  void Flush(StopTerms terms, OperatorCommands::Done done);
  // `obstacle`: why the last changes are not archived; empty: they are.
  void End(StopTerms terms, const std::string& obstacle, OperatorCommands::Done done);

  ClusterControl& control_;
  ArchiveControl& archive_;
  Loop& loop_;
  const Open open_;
  BucketTester tester_;
};

}  // namespace regent::server
