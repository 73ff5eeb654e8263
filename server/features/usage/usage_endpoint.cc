#include "server/features/usage/usage_endpoint.h"

#include "server/admin/control_endpoints.h"
#include "server/admin/describe.h"
#include "server/features/usage/usage_output.h"

namespace regent::server {

HttpResponse UsageEndpoint::Handle(const HttpRequest& request) {
  const absl::StatusOr<UsageQuery> query = ParseUsageQuery(request.query);
  if (!query.ok()) return Answer({kExitNoAnswer, std::string(query.status().message())});
  const std::string_view format = request.Query("format");
  if (!format.empty() && format != "text" && format != "json")
    return Answer({kExitNoAnswer, "the format must be text or json"});
  if (clients_.size() == kJobsMax && !clients_.contains(request.target))
    return HttpResponse::Text(kHttpInProgress, "waiting for other scans");

  Client& client = clients_[request.target];
  if (client.job == nullptr) {
    client.job = scanner_.Start(
        *query, [&client](absl::StatusOr<StoreUsage> usage, Duration) { client.result = std::move(usage); });
  }
  loop_.Cancel(client.expiry);
  if (!client.result.has_value()) {
    client.expiry = loop_.PostAfter(kAbandonedAfter, [this, target = request.target] { clients_.erase(target); });
    return HttpResponse::Text(kHttpInProgress, CountText(client.job->scan->keys()) + " keys counted");
  }
  const absl::StatusOr<StoreUsage> usage = *std::move(client.result);
  clients_.erase(request.target);
  if (!usage.ok())
    return Answer({kExitNot, std::string(usage.status().message()) + ". Run the command on another member"});
  if (format == "json") return WithExit(kExitDone, "application/json", StoreUsageJson(*query, *usage, quota_bytes_()));
  return WithExit(kExitDone, "text/plain; charset=utf-8", StoreUsageText(*query, *usage, quota_bytes_()));
}

}  // namespace regent::server
