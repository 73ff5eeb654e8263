// The HTTP handler behind `regent usage`, which shows what fills the store. The responses contain names of keys, so the
// path is served only on the control socket, the local socket for operators' commands.
//
//   GET /usage?job=ID&format=json&by=namespace&…    see ParseUsageQuery in usage_query.h
//
// A scan of a large store could outlast a request's timeout, so the client polls. The first request starts a scan,
// called a job. The client repeats the same request while the status is 202, whose body reports the progress. A job is
// identified by the whole request target (path and query); the parameter `job` only keeps clients apart. So if a spare,
// a node that forwards requests, switches to another member, the scan simply starts again there. A job that is no
// longer polled is cancelled.
//
// Owner: the usage loop, the low-priority task queue on which the scans run.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/features/usage/usage_scanner.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class UsageEndpoint {
 public:
  static constexpr size_t kJobsMax = 4;                       // further clients get status 202 until a job ends
  static constexpr std::chrono::seconds kAbandonedAfter{10};  // a job is cancelled after this time without a poll

  UsageEndpoint(UsageScanner& scanner, Loop& loop, std::function<int64_t()> quota_bytes)
      : scanner_(scanner), loop_(loop), quota_bytes_(std::move(quota_bytes)) {}

  HttpResponse Handle(const HttpRequest& request);

 private:
  struct Client {
    std::shared_ptr<const UsageScanner::Job> job;
    std::optional<absl::StatusOr<StoreUsage>> result;
    Loop::TimerId expiry = Loop::TimerId::kNone;
  };

  UsageScanner& scanner_;
  Loop& loop_;
  const std::function<int64_t()> quota_bytes_;
  std::map<std::string, Client> clients_;  // by request target
};

}  // namespace regent::server
