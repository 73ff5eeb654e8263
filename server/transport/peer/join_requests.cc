#include "server/transport/peer/join_requests.h"

#include <utility>

#include "absl/strings/cord.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "raft/planted_bug.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/join_token.h"
#include "storage/disk/row_reader.h"

namespace regent::server {
namespace {

constexpr char kReferralPayload[] = "regent/referral";  // of a status: the complete frame

void AppendBytes(std::string& out, std::string_view bytes) {
  api::AppendVarint(out, bytes.size());
  out += bytes;
}

absl::Status CheckLimits(const JoinRequest& request) {
  REGENT_RETURN_IF_ERROR(CheckJoinName(request.name));
  if (request.zone.size() > kJoinNameBytesMax) {
    return absl::InvalidArgumentError("the zone of a member must have at most 255 bytes");
  }
  REGENT_RETURN_IF_ERROR(CheckJoinUrls(request.peer_urls));
  for (const std::string& url : request.peer_urls) {
    if (url.empty() || url.size() > kJoinUrlBytesMax) {
      return absl::InvalidArgumentError("a peer URL must have 1 to 300 bytes");
    }
  }
  return absl::OkStatus();
}

std::string EncodeSpare(uint64_t id) {
  std::string frame = BeginFrame(FrameKind::kSpare);
  api::AppendVarint(frame, id);
  EndFrame(frame);
  return frame;
}

std::string ReferralFrameOf(const absl::Status& error) {
  return std::string(error.GetPayload(kReferralPayload).value_or(absl::Cord()));
}

Refusal RefusalFor(const absl::Status& status, bool has_token) {
  if (status == KeyInUseError()) return {RefusalReason::kKeyInUse, std::string(status.message())};
  if (!has_token && absl::IsPermissionDenied(status)) return {RefusalReason::kRemoved, std::string(status.message())};
  if (absl::IsAlreadyExists(status)) return {RefusalReason::kCopy, std::string(status.message())};
  const bool passes = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
  return {.reason = passes ? RefusalReason::kTryAgain : RefusalReason::kOther, .text = std::string(status.message())};
}

}  // namespace

absl::StatusOr<std::string> EncodeJoin(const JoinRequest& request) {
  REGENT_RETURN_IF_ERROR(CheckLimits(request));
  std::string frame = BeginFrame(FrameKind::kJoin);
  AppendBytes(frame, request.secret);
  AppendBytes(frame, request.name);
  AppendBytes(frame, request.zone);
  api::AppendVarint(frame, request.peer_urls.size());
  for (const std::string& url : request.peer_urls) AppendBytes(frame, url);
  if (!request.problem.empty() || request.free_bytes > 0)
    AppendBytes(frame, request.problem.substr(0, kProblemBytesMax));
  if (request.free_bytes > 0) api::AppendVarint(frame, request.free_bytes);
  EndFrame(frame);
  return frame;
}

absl::StatusOr<JoinRequest> DecodeJoin(std::string_view payload, const PeerMutants& mutants) {
  storage::RowReader reader(payload);
  JoinRequest request;
  request.secret = reader.Text();
  request.name = reader.Text();
  request.zone = reader.Text();
  const uint64_t urls = reader.Varint();
  for (uint64_t i = 0; i < urls && i <= kJoinUrlsMax && !reader.malformed(); ++i) {
    request.peer_urls.emplace_back(reader.Text());
  }
  if (reader.malformed()) return absl::InvalidArgumentError("truncated request to join");
  if (!reader.rest().empty()) request.problem = reader.Text();
  if (!reader.rest().empty()) request.free_bytes = reader.Varint();
  const bool is_secret = request.secret.empty() || request.secret.size() == kJoinSecretBytes;
  if (!is_secret && !PLANTED(mutants.public_key_as_token)) {
    return absl::InvalidArgumentError("the request to join contains no valid token");
  }
  REGENT_RETURN_IF_ERROR(CheckLimits(request));
  return request;
}

absl::Status WithReferral(absl::Status error, const api::Member& member) {
  const ClusterMembers one{.members = {{.peer_urls = member.peer_urls, .key = member.key}}};
  error.SetPayload(kReferralPayload, absl::Cord(EncodeKeyedMembers(one)));
  return error;
}

std::optional<api::Member> ReferralOf(const absl::Status& error) {
  const std::string frame = ReferralFrameOf(error);
  if (frame.empty()) return std::nullopt;
  const absl::StatusOr<ClusterMembers> one = DecodeKeyedMembers(std::string_view(frame).substr(kFrameHeaderBytes + 1));
  return one.ok() ? std::optional(one->members.front()) : std::nullopt;
}

void HandleJoin(std::string_view payload, const std::string& key, const TransportOptions& options,
                const TransportEvents& events, std::function<void(std::string frame)> answer) {
  if (options.keys == nullptr || key.empty() || !events.on_join) {
    return answer(
        EncodeRefusal({.text = "nodes can join with a token only if the cluster's peer URLs are https and its "
                               "members generate their own certificates"}));
  }
  absl::StatusOr<JoinRequest> request = DecodeJoin(payload, options.mutants);
  if (!request.ok()) return answer(EncodeRefusal({.text = std::string(request.status().message())}));
  const bool has_token = !request->secret.empty();
  if (has_token && options.keys->IsInUse(key)) {
    return answer(EncodeRefusal(RefusalFor(KeyInUseError(), has_token)));
  }
  request->key = key;
  events.on_join(*std::move(request), [answer = std::move(answer), origin = options.origin,
                                       has_token](const absl::StatusOr<JoinAnswer>& joined) {
    if (!joined.ok())
      return answer(EncodeRefusal(RefusalFor(joined.status(), has_token)) + ReferralFrameOf(joined.status()));
    answer((joined->is_spare ? EncodeSpare(joined->member_id) : "") +
           EncodeKeyedMembers({.cluster_id = joined->cluster_id, .members = joined->members, .origin = origin}));
  });
}

}  // namespace regent::server
