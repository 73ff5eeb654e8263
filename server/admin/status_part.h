// What the commands have in common that show one part of the cluster's state, such as `regent archive status` and
// `regent get`. Each reads the status once, answers with text or JSON, and must not call an unknown state good.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/admin/status_document.h"
#include "server/base/runtime/loop.h"
#include "server/healing/health/cluster_status.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

struct StatusPart {
  std::string text;                          // whole printable lines
  std::string json;                          // one encoded value
  std::vector<StatusWarning> warnings = {};  // they follow the text
  bool is_good = true;                       // apart from the warnings
};

// Answers with the text, or with the JSON if the request has ?format=json. The exit code is 0 only if the part is good,
// has no warning, and the member has a quorum. Without a quorum, the text says that it may be outdated.
HttpResponse AnswerWith(const HttpRequest& request, const ClusterStatus& status, const StatusPart& part);

// Returns a handler that reads the status, and then runs `answer` on `loop`. If the member has not got the cluster's data
// yet, the handler refuses the request instead. `control` and `loop` must outlive the handler's responses.
HttpHandler HandleWithStatus(ClusterControl& control, Loop& loop,
                             std::function<HttpResponse(const HttpRequest&, const ClusterStatus&)> answer);

}  // namespace regent::server
