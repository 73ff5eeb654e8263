#include "server/admin/status_part.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/admin/await_status.h"
#include "server/admin/control_endpoints.h"

namespace regent::server {

HttpResponse AnswerWith(const HttpRequest& request, const ClusterStatus& status, const StatusPart& part) {
  const int exit_code = part.is_good && part.warnings.empty() && status.quorum ? kExitDone : kExitNot;
  if (request.Query("format") == "json") return WithExit(exit_code, "application/json", part.json + "\n");
  std::string text = part.text;
  for (const StatusWarning& warning : part.warnings) absl::StrAppend(&text, "Warning: ", warning.Line(), "\n");
  if (!status.quorum) text += "This node has no quorum, so the answer may be outdated. See regent status.\n";
  return WithExit(exit_code, "text/plain; charset=utf-8", std::move(text));
}

HttpHandler HandleWithStatus(ClusterControl& control, Loop& loop,
                             std::function<HttpResponse(const HttpRequest&, const ClusterStatus&)> answer) {
  return [&control, &loop, answer = std::move(answer)](const HttpRequest& request, HttpDone done) {
    constexpr std::chrono::seconds kQuorumTimeout{3};  // a node that has just started has not heard from the others yet
    const auto is_known = [](const ClusterStatus& status) { return status.quorum && !status.lacks_data; };
    auto respond = [&loop, answer, request, done = std::move(done)](const ClusterStatus& status, bool) mutable {
      if (status.lacks_data)
        return done(Answer({kExitNot, "this node has not copied the cluster's data yet: wait, or use another node"}));
      loop.Post([answer, request, status, done = std::move(done)]() mutable { done(answer(request, status)); });
    };
    AwaitStatus(control, loop, kQuorumTimeout, is_known, std::move(respond));
  };
}

}  // namespace regent::server
