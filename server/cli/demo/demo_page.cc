#include "server/cli/demo/demo_page.h"

#include <utility>
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/cli/control_client.h"

namespace regent::server {
namespace {

constexpr uint16_t kDemoPagePort = 2390;
constexpr int kWaitingRelaysMax = 16;

HttpResponse NoDemoPage() {
  HttpResponse response = HttpResponse::Text(503, "No node of the demo answers at the moment.");
  response.headers.emplace_back("Refresh", "1");
  return response;
}

}  // namespace

absl::Status DemoPage::Open(std::optional<uint16_t> port) {
  ListenAddress address{{.host = "127.0.0.1", .port = port.value_or(kDemoPagePort)}};
  if (const absl::Status reserved = ReserveSocket(address); !reserved.ok()) {
    if (!port.has_value()) return Open(0);
    return absl::UnavailableError(absl::StrCat(reserved.message(), ". Choose another --port, or omit it"));
  }
  const auto handle = [this](const HttpRequest& request, HttpDone done) {
    if (waiting_count_ >= kWaitingRelaysMax || source_port_ == 0) return done(NoDemoPage());
    ++waiting_count_;
    relays_.Post([this, target = request.target, done = std::move(done)]() mutable {
      done(Relay(target));
      --waiting_count_;
    });
  };
  REGENT_ASSIGN_OR_RETURN(listener_, Listener::OpenHttp({.addresses = {address}}, handle, metrics_));
  listener_->Start();
  return absl::OkStatus();
}

HttpResponse DemoPage::Relay(const std::string& target) const {
  absl::StatusOr<ControlResponse> page =
      SendToServer({.host = "127.0.0.1", .port = source_port_}, {.method = "GET", .target = target},
                   std::chrono::seconds(2), "Accept: text/html\r\n");
  if (!page.ok()) return NoDemoPage();
  return {page->status,
          {{"Content-Type", page->content_type}, {"X-Content-Type-Options", "nosniff"}, {"Cache-Control", "no-store"}},
          std::move(page->body)};
}

}  // namespace regent::server
