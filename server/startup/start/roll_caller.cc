#include "server/startup/start/roll_caller.h"

#include <algorithm>
#include <vector>

#include "api/contract/status_macros.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

class Roll : public std::enable_shared_from_this<Roll> {
 public:
  Roll(const ClusterFile& file, std::chrono::milliseconds timeout, Questions& questions, Loop& loop,
       absl::AnyInvocable<void(RollCall)> done)
      : file_hash_(file.Hash()),
        timeout_(timeout),
        questions_(questions),
        loop_(loop),
        answers_(file.nodes.size()),
        missing_(file.nodes.size()),
        done_(std::move(done)) {}

  void Ask(size_t index, const JoinTarget& node) {
    questions_.AskForRoll(node, timeout_, loop_,
                          [roll = shared_from_this(), index, node](const absl::StatusOr<RollReply>& reply) {
                            if (reply.ok() && reply->kind == FrameKind::kKeyedMembers)
                              return roll->AskReferred(index, reply->payload);
                            roll->Note(index, roll->Read(node, reply));
                          });
  }

 private:
  absl::StatusOr<RollAnswer> Read(const JoinTarget& node, const absl::StatusOr<RollReply>& reply) const {
    REGENT_RETURN_IF_ERROR(reply.status());
    return ReadRollAnswer(node, *reply, file_hash_);
  }

  // A referral proves nothing, so it must never make the spare count as a machine without a cluster.
  void AskReferred(size_t index, const std::string& referral) {
    const std::vector<api::Member> members = DecodeKeyedMembers(referral).value_or(ClusterMembers()).members;
    const std::vector<PeerUrl> urls =
        ParsePeerUrls(members.empty() ? std::vector<std::string>() : members[0].peer_urls);
    const absl::Status no_member = absl::UnavailableError("the spare names no member");
    if (urls.empty()) return Note(index, no_member);
    const JoinTarget member{.host = urls[0].address.host, .port = urls[0].address.port};
    questions_.AskForRoll(member, timeout_, loop_,
                          [=, roll = shared_from_this()](const absl::StatusOr<RollReply>& reply) {
                            const absl::StatusOr<RollAnswer> answer = roll->Read(member, reply);
                            answer.ok() && answer->state == RollAnswer::State::kWaiting ? roll->Note(index, no_member)
                                                                                        : roll->Note(index, answer);
                          });
  }

  void Note(size_t index, absl::StatusOr<RollAnswer> answer) {
    answers_[index] = std::move(answer);
    if (--missing_ == 0) done_(std::move(answers_));
  }

  const std::string file_hash_;
  const std::chrono::milliseconds timeout_;
  Questions& questions_;
  Loop& loop_;
  RollCall answers_;
  size_t missing_;
  absl::AnyInvocable<void(RollCall)> done_;
};

}  // namespace

std::chrono::milliseconds RollTimeout(const Settings& settings, uint64_t rolls) {
  return 6 * MemberListTimeout(settings) * std::min<uint64_t>(1 + rolls / 3, 5);
}

void CallRoll(const ClusterFile& file, std::chrono::milliseconds timeout, Questions& questions, Loop& loop,
              absl::AnyInvocable<void(RollCall)> done) {
  const auto roll = std::make_shared<Roll>(file, timeout, questions, loop, std::move(done));
  for (size_t i = 0; i < file.nodes.size(); ++i) roll->Ask(i, file.nodes[i]);
}

absl::StatusOr<std::unique_ptr<WaitingPort>> WaitingPort::Open(const Settings& settings, const StorageParts& parts,
                                                               Metrics& metrics, std::string file_hash,
                                                               uint64_t process) {
  auto port = std::make_unique<WaitingPort>(std::move(file_hash), process);
  TransportOptions options{.listen = parts.peer_addresses, .tls = PeerTls(settings), .keys = &port->keys_};
  for (PeerUrl& url : options.listen) url.address.bound = ShareSocket(url.address);
  REGENT_ASSIGN_OR_RETURN(const std::string key, parts.host->key().Digest());
  REGENT_ASSIGN_OR_RETURN(port->transport_, parts.host->OpenTransport(std::move(options), metrics));
  static constexpr char kWaits[] = "the machine at this address has no cluster yet";
  TransportEvents events;
  events.judge = [](const Hello&, KeyMatch) { return Refusal{.reason = RefusalReason::kNotMe, .text = kWaits}; };
  events.on_join = [](const JoinRequest&, JoinDone done) { done(absl::UnavailableError(kWaits)); };
  events.on_roll_call = [&own = *port, key] {
    return EncodeRollAnswer({.process = own.process_, .first = own.first_.load()}, key, own.file_hash_);
  };
  port->transport_->Start(std::move(events));
  return port;
}

WaitingPort::~WaitingPort() {
  if (transport_ != nullptr) transport_->Stop();
}

}  // namespace regent::server
