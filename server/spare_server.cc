#include "server/spare_server.h"

#include <fstream>
#include <sstream>
#include <utility>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/control/certificate_watch.h"
#include "server/control/control_endpoints.h"
#include "server/front/front.h"
#include "server/life/spare_life.h"
#include "server/part_options.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/clock.h"
#include "server/runtime/metrics_process.h"
#include "server/runtime/pool.h"
#include "server/spare/spare_wire.h"

namespace regent::server {
namespace {

// Threads: any.
class SpareServer final : public NodeServer, public api::Health {
 public:
  SpareServer(const Parts& parts, Forwarder::Options forwarding);

  absl::Status Open(BoundAddresses addresses);
  bool Stop() override;

  bool HasLeader() const override;
  bool ShowsState() const override { return false; }  // a spare is alive, whatever the members do
  bool KeepsStandbys() const override { return true; }
  bool IsDowngraded() const override;
  std::shared_ptr<const api::AuthState> auth() const override;
  void Range(api::RangeRequest request, MonotonicTime deadline, api::Done<api::RangeResult> done) override;
  void Status(api::Done<api::StatusResult> done) override;

 private:
  void HandleControl(const HttpRequest& request, bool only_reads, HttpDone done);
  void RefreshMetrics();
  void StopThreads();

  const Parts parts_;
  const Settings& settings_ = parts_.settings;
  Metrics& metrics_ = parts_.metrics;
  Pool keeper_{"keeper", 1};  // waits for the disk
  Pool calls_{"calls", 1};
  CertificateWatch certificates_{settings_, calls_, UnixSeconds, metrics_};
  SpareLife life_;
  std::unique_ptr<Forwarder> forwarder_;
  std::unique_ptr<Front> front_;
};

SpareServer::SpareServer(const Parts& parts, Forwarder::Options forwarding)
    : parts_(parts),
      life_({settings_, parts.storage, parts.lifetime, keeper_, metrics_},
            {.on_serving = [this] { parts_.events.on_serving(LocalClientUrls(front_->client_addresses())); },
             .on_waiting_for_quorum = parts.events.on_waiting_for_quorum}) {
  forwarding.links = life_.Connect(MakeLinkOptions(settings_, parts.storage, parts.seed, MakeCapacityMeter()));
  forwarder_ = std::make_unique<Forwarder>(std::move(forwarding));
}

absl::Status SpareServer::Open(BoundAddresses addresses) {
  metrics_.regent_spare.Set(1);
  metrics_.registry.BeforeScrape([this] { RefreshMetrics(); });
  CollectProcessMetrics(metrics_);
  Front::Parts parts{.methods = forwarder_->Methods(),
                     .health = *this,
                     .calls = calls_,
                     .client_addresses = std::move(addresses.clients),
                     .metrics_addresses = std::move(addresses.metrics),
                     .response_memory = parts_.response_memory,
                     .request_memory = parts_.request_memory,
                     .status = [this](const HttpRequest& request, HttpDone done) {
                       HandleControl(request, /*only_reads=*/true, std::move(done));
                     }};
  absl::StatusOr<std::unique_ptr<Front>> front = Front::Open(settings_, std::move(parts), metrics_);
  if (!front.ok()) StopThreads();
  REGENT_RETURN_IF_ERROR(front.status());
  front_ = *std::move(front);
  life_.Start(forwarder_->links(), std::move(addresses.peers));
  front_->ServeMetrics();
  front_->ServeClients();
  if (parts_.control_socket == nullptr) return absl::OkStatus();
  parts_.control_socket->Serve([this](const HttpRequest& request, HttpDone done) {
    HandleControl(request, /*only_reads=*/false, std::move(done));
  });
  return absl::OkStatus();
}

// Calls in progress get a moment to end, because the client cannot know the outcome of a write that is cut off.
bool SpareServer::Stop() {
  if (parts_.control_socket != nullptr) parts_.control_socket->Stop();
  life_.Stop();
  front_->StopAccepting();
  forwarder_->EndStreams();
  front_->Shutdown();
  StopThreads();
  return true;
}

void SpareServer::StopThreads() {
  keeper_.Stop();
  forwarder_->Stop();
  calls_.Stop();
  parts_.storage.host->questions().Drain();
}

void SpareServer::HandleControl(const HttpRequest& request, bool only_reads, HttpDone done) {
  if (request.path == "/metrics") return done(HttpResponse::Text(200, metrics_.registry.Text()));
  if (request.path == "/recover" || request.path == "/backup") {
    return done(Answer({kExitNot, "this node is a spare, which has no data: run the command on a voter or a standby"}));
  }
  forwarder_->Ask(
      kControlPath, EncodeControlCall(request, only_reads), MonotonicTime::max(),
      [this, is_status = request.method != "POST",
       done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
        if (std::optional<HttpResponse> response = bytes.ok() ? DecodeControlResponse(*bytes) : std::nullopt)
          return done(*std::move(response));
        HttpResponse failure =
            Answer({is_status ? kExitNoQuorum : kExitNot,
                    forwarder_->links().answer() != nullptr
                        ? "this node is a spare, and the member that it has asked has failed: try again"
                        : "this node is a spare, and no member responds to it with the latest history that it has "
                          "seen: check the network, and run regent "
                          "status on a member. If all members have been replaced, run regent join"});
        failure.status = 503;
        done(std::move(failure));
      });
}

// ---- health and metrics --------------------------------------------------------------------------------------------

bool SpareServer::HasLeader() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_->links().answer();
  return answer != nullptr && answer->serves;
}

bool SpareServer::IsDowngraded() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_->links().answer();
  return answer != nullptr && answer->is_downgraded;
}

std::shared_ptr<const api::AuthState> SpareServer::auth() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_->links().answer();
  auto state = std::make_shared<api::AuthState>();
  state->enabled = answer != nullptr && answer->has_auth;
  return state;
}

void SpareServer::Range(api::RangeRequest, MonotonicTime deadline, api::Done<api::RangeResult> done) {
  forwarder_->Ask(kCheckPath, "", deadline, [done = std::move(done)](const absl::StatusOr<std::string>& read) mutable {
    read.ok() ? done(api::RangeResult()) : done(read.status());
  });
}

// The last answer may be an election timeout old, so it asks for a new one.
void SpareServer::Status(api::Done<api::StatusResult> done) {
  const std::shared_ptr<const SpareAnswer> last = forwarder_->links().answer();
  if (last == nullptr) return done(api::StatusResult());
  forwarder_->Ask(kReportPath, EncodeSpareReport(forwarder_->links().options().describe()),
                  SteadyNow() + settings_.election_timeout,
                  [last, done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
                    api::StatusResult status;
                    status.alarms = (bytes.ok() ? DecodeSpareAnswer(*bytes) : std::nullopt).value_or(*last).alarms;
                    done(std::move(status));
                  });
}

void SpareServer::RefreshMetrics() {
  const std::shared_ptr<const SpareAnswer> known = forwarder_->links().answer();
  const SpareAnswer answer = known != nullptr ? *known : SpareAnswer();
  metrics_.server_has_leader.Set(answer.serves ? 1 : 0);
  metrics_.regent_highly_available.Set(answer.serves && answer.failure_tolerance > 0 && answer.alarms.empty() ? 1 : 0);
  metrics_.regent_failure_tolerance.Set(static_cast<double>(answer.failure_tolerance));
  metrics_.regent_healing.Set(answer.healing ? 1 : 0);
}

}  // namespace

absl::StatusOr<Forwarder::Options> MakeForwarderOptions(const NodeServer::Parts& parts) {
  const std::string path = SelfCertificatePath(PeerFixtures(parts.settings));
  std::ostringstream certificate;
  if (!(certificate << std::ifstream(path).rdbuf()))
    return absl::FailedPreconditionError("cannot read the certificate " + path);
  return Forwarder::Options{.links = {},
                            .certificate = certificate.str(),
                            .private_key = parts.storage.host->key().Read(),
                            .request_timeout = api::kRequestTimeoutBase + 2 * parts.settings.election_timeout,
                            .response_memory = parts.response_memory};
}

absl::StatusOr<std::unique_ptr<NodeServer>> OpenSpareServer(const NodeServer::Parts& parts, BoundAddresses addresses) {
  REGENT_ASSIGN_OR_RETURN(Forwarder::Options forwarding, MakeForwarderOptions(parts));
  auto server = std::make_unique<SpareServer>(parts, std::move(forwarding));
  REGENT_RETURN_IF_ERROR(server->Open(std::move(addresses)));
  return server;
}

}  // namespace regent::server
