// The path of `regent usage`. Its responses name keys, so only the control socket has it.
//
//   GET /usage?job=ID&format=json&by=namespace&…    see ParseUsageQuery
//
// No request waits for a scan, so none meets a timeout. The first one starts the scan, and the client repeats it while the
// status is 202, whose body tells the progress. A job is known by its whole target; `job` only keeps clients apart. So if a
// spare turns to another member, the scan starts again there. A job that is not polled any more is cancelled.
//
// Owner: the usage loop.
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
  static constexpr size_t kJobsMax = 4;  // further clients wait
  static constexpr std::chrono::seconds kAbandonedAfter{10};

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
  std::map<std::string, Client> clients_;  // by target
};

}  // namespace regent::server
