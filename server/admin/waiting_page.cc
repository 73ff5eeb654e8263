#include "server/admin/waiting_page.h"

#include <utility>

#include "glog/logging.h"
#include "server/base/runtime/printable.h"

namespace regent::server {

WaitingPage::WaitingPage(const std::vector<ListenAddress>& addresses, Metrics& metrics) {
  Listener::Options options;
  for (ListenAddress address : addresses) {
    // A listener removes its unix sockets when it stops.
    if (address.is_unix || address.security != ListenAddress::Security::kPlain) continue;
    address.bound = ShareSocket(address);
    options.addresses.push_back(std::move(address));
  }
  if (options.addresses.empty()) return;
  const auto handle = [this](const HttpRequest& request, HttpDone done) { done(Answer(request)); };
  absl::StatusOr<std::unique_ptr<Listener>> opened = Listener::OpenHttp(std::move(options), handle, metrics);
  LOG_IF(WARNING, !opened.ok()) << "/livez does not answer until the node runs: " << opened.status();
  if (!opened.ok()) return;
  listener_ = *std::move(opened);
  listener_->Start();
}

void WaitingPage::SetObstacle(const std::string& why) {
  const MutexLock lock(mutex_);
  obstacle_ = Printable(why);
}

HttpResponse WaitingPage::Answer(const HttpRequest& request) {
  if (request.path == "/livez") return HttpResponse::Text(200, "ok");
  const MutexLock lock(mutex_);
  HttpResponse response = HttpResponse::Text(503, "The node is starting: " + obstacle_ + ".");
  response.headers.emplace_back("Refresh", "5");
  return response;
}

}  // namespace regent::server
