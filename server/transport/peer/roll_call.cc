#include "server/transport/peer/roll_call.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/secrets.h"
#include "server/transport/peer/blocking_connection.h"
#include "storage/disk/row_reader.h"

namespace regent::server {
namespace {

constexpr size_t kProofBytes = SHA256_DIGEST_LENGTH;

}  // namespace

std::string EncodeRollAnswer(const RollAnswer& answer, const std::string& own_key, const std::string& file_hash) {
  std::string fields(1, static_cast<char>(answer.state));
  api::AppendVarint(fields, answer.process);
  api::AppendVarint(fields, answer.first);
  std::string frame = BeginFrame(FrameKind::kRollCall) + fields + HmacSha256(file_hash, own_key + fields);
  EndFrame(frame);
  return frame;
}

absl::StatusOr<RollReply> ExchangeRollCall(const JoinTarget& target, const TlsOptions& tls,
                                           std::chrono::milliseconds timeout) {
  const MonotonicTime deadline = SteadyNow() + timeout;
  const PeerUrl url{.secure = true, .address = {.host = target.host, .port = target.port}};
  REGENT_ASSIGN_OR_RETURN(BlockingConnection connection, BlockingConnection::Open(url, tls, deadline));
  std::string question = BeginFrame(FrameKind::kRollCall);
  EndFrame(question);
  REGENT_RETURN_IF_ERROR(connection.Send(question));
  REGENT_ASSIGN_OR_RETURN(const Frame frame, connection.Receive(deadline));
  return RollReply{.kind = frame.kind, .payload = std::string(frame.payload), .key = connection.key()};
}

absl::StatusOr<RollAnswer> ReadRollAnswer(JoinTarget asked, const RollReply& reply, const std::string& file_hash) {
  absl::Status foreign = absl::UnauthenticatedError("the answer does not prove the secret of the cluster file");
  if (reply.kind != FrameKind::kRollCall || reply.payload.size() <= kProofBytes || reply.key.size() != kIssuerKeyBytes)
    return foreign;
  const std::string fields = reply.payload.substr(0, reply.payload.size() - kProofBytes);
  if (!IsSameSecret(reply.payload.substr(fields.size()), HmacSha256(file_hash, reply.key + fields))) return foreign;
  storage::RowReader reader(std::string_view(fields).substr(1));
  asked.token = {.issuer_key = reply.key};
  RollAnswer answer{.state = static_cast<RollAnswer::State>(fields[0]),
                    .process = reader.Varint(),
                    .first = reader.Varint(),
                    .sender = std::move(asked)};
  if (reader.malformed()) return foreign;
  return answer;
}

}  // namespace regent::server
