#include "server/transport/peer/join_cluster.h"

#include <algorithm>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/net/public_key.h"
#include "server/base/runtime/clock.h"
#include "server/transport/peer/blocking_connection.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/join_requests.h"
#include "storage/disk/row_reader.h"

namespace regent::server {
namespace {

absl::Status FromRefusal(const Refusal& refusal) {
  if (refusal.reason == RefusalReason::kTryAgain) return absl::UnavailableError(refusal.text);
  if (refusal.reason == RefusalReason::kCopy) return absl::AbortedError(refusal.text);
  if (refusal.reason == RefusalReason::kKeyInUse) return absl::AlreadyExistsError(refusal.text);
  return {
      refusal.reason == RefusalReason::kRemoved ? absl::StatusCode::kNotFound : absl::StatusCode::kFailedPrecondition,
      "the cluster refuses this node: " + refusal.text};
}

// `spare`: the ID of this node if it is a spare; otherwise 0.
absl::StatusOr<JoinAnswer> ReadAnswer(const Frame& frame, const std::string& own_key, uint64_t spare) {
  if (frame.kind == FrameKind::kRefusal) return FromRefusal(DecodeRefusal(frame.payload));
  const bool is_restored = frame.kind == FrameKind::kRestoredMembers;
  if (frame.kind != FrameKind::kKeyedMembers && !is_restored)
    return absl::FailedPreconditionError("the member sent an unexpected answer");
  REGENT_ASSIGN_OR_RETURN(ClusterMembers all,
                          is_restored ? DecodeRestoredMembers(frame.payload) : DecodeKeyedMembers(frame.payload));
  // Its predecessors have the same key, but they have started.
  const auto own = std::find_if(all.members.begin(), all.members.end(), [&](const api::Member& member) {
    return member.key == own_key && member.incarnation == 0;
  });
  if (spare == 0 && own == all.members.end()) {
    return absl::FailedPreconditionError("the member sent a list without this node");
  }
  const uint64_t id = spare != 0 ? spare : own->id;
  return JoinAnswer{.cluster_id = all.cluster_id,
                    .member_id = id,
                    .members = std::move(all.members),
                    .origin = all.origin,
                    .is_spare = spare != 0};
}

// Without a referral, the connection closes after the refusal.
absl::Status ReadReferral(const absl::Status& refusal, const absl::StatusOr<Frame>& frame) {
  if (!frame.ok() || frame->kind != FrameKind::kKeyedMembers) return refusal;
  const absl::StatusOr<ClusterMembers> list = DecodeKeyedMembers(frame->payload);
  return list.ok() && !list->members.empty() ? WithReferral(refusal, list->members.front()) : refusal;
}

std::string AddressOf(const JoinTarget& target) {
  return ToText(SocketAddress{.host = target.host, .port = target.port});
}

}  // namespace

absl::StatusOr<JoinAnswer> JoinCluster(const JoinTarget& target, const TlsOptions& tls, JoinRequest request,
                                       std::chrono::milliseconds patience, const OfferUrls& offer) {
  const PeerUrl url{.secure = true, .address = {.host = target.host, .port = target.port}};
  const MonotonicTime deadline = SteadyNow() + patience;
  REGENT_ASSIGN_OR_RETURN(const std::string own_key, FileKeyDigest(tls.certificate_file));
  request.secret = target.token.secret;
  REGENT_RETURN_IF_ERROR(EncodeJoin(request).status());  // also if the cluster cannot be reached
  absl::StatusOr<BlockingConnection> connection = BlockingConnection::Open(url, tls, deadline);
  if (!connection.ok()) {
    return absl::UnavailableError("cannot reach the cluster at " + AddressOf(target) + ": " +
                                  std::string(connection.status().message()));
  }
  if (connection->key() != target.token.issuer_key) return OtherIssuerError(target);
  if (offer) request.peer_urls = offer(connection->remote_host());
  REGENT_ASSIGN_OR_RETURN(const std::string join, EncodeJoin(request));
  REGENT_RETURN_IF_ERROR(connection->Send(EncodeHello({.lane = Lane::kJoin}) + join));
  return ReadJoinAnswer(target, own_key, [&] { return connection->Receive(deadline); });
}

absl::Status OtherIssuerError(const JoinTarget& target) {
  return absl::UnauthenticatedError("the member at " + AddressOf(target) +
                                    " did not issue this token: the address is wrong, or the member was set up anew. "
                                    "Nothing was sent to it. Run `regent token` on a member for a new join command");
}

absl::StatusOr<JoinAnswer> ReadJoinAnswer(const JoinTarget& target, const std::string& own_key,
                                          absl::FunctionRef<absl::StatusOr<Frame>()> next_frame) {
  absl::StatusOr<Frame> frame = next_frame();
  uint64_t spare = 0;
  if (frame.ok() && frame->kind == FrameKind::kSpare) {
    spare = storage::RowReader(frame->payload).Varint();
    frame = next_frame();
  }
  if (!frame.ok()) return absl::UnavailableError(AddressOf(target) + ": " + std::string(frame.status().message()));
  absl::StatusOr<JoinAnswer> answer = ReadAnswer(*frame, own_key, spare);
  if (absl::IsUnavailable(answer.status())) return ReadReferral(answer.status(), next_frame());
  return answer;
}

}  // namespace regent::server
