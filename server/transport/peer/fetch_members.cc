#include "server/transport/peer/fetch_members.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/runtime/clock.h"
#include "server/transport/peer/blocking_connection.h"

namespace regent::server {
namespace {

absl::StatusOr<ClusterMembers> Ask(const PeerUrl& url, const std::optional<TlsOptions>& tls, MonotonicTime deadline,
                                   const std::string& key) {
  REGENT_ASSIGN_OR_RETURN(BlockingConnection connection, BlockingConnection::Open(url, tls, deadline));
  if (!key.empty() && connection.key() != key) return absl::UnavailableError("another member or program answers there");
  REGENT_RETURN_IF_ERROR(connection.Send(EncodeHello({.lane = Lane::kMembers})));
  REGENT_ASSIGN_OR_RETURN(const Frame frame, connection.Receive(deadline));
  if (frame.kind == FrameKind::kKeyedMembers) return DecodeKeyedMembers(frame.payload);
  if (frame.kind == FrameKind::kRestoredMembers) return DecodeRestoredMembers(frame.payload);
  return absl::UnavailableError("unexpected answer");
}

}  // namespace

absl::StatusOr<ClusterMembers> FetchMembers(const std::vector<PeerUrl>& urls, const std::optional<TlsOptions>& tls,
                                            std::chrono::milliseconds patience_each, const std::string& key) {
  absl::Status last = absl::UnavailableError("no peer URL of another member is known");
  for (const PeerUrl& url : urls) {
    absl::StatusOr<ClusterMembers> answer = Ask(url, tls, SteadyNow() + patience_each, key);
    if (answer.ok()) return answer;
    last = absl::UnavailableError(ToText(url.address) + ": " + std::string(answer.status().message()));
  }
  return last;
}

}  // namespace regent::server
