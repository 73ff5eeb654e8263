#include "tests/sim/simulated_host.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "server/startup/restore/new_node.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/join_cluster.h"
#include "server/transport/peer/join_requests.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/log_bytes.h"

namespace regent::sim {
namespace {

constexpr char kKeyName[] = "key";
constexpr Duration kFrozenFor = std::chrono::hours(24 * 365);

class HostLoop final : public server::StoppableLoop {
 public:
  explicit HostLoop(std::shared_ptr<SimulatedLoop> loop) : loop_(std::move(loop)) {}

  void Post(Task task) override { loop_->Post(std::move(task)); }
  TimerId PostAfter(Duration delay, Task task) override { return loop_->PostAfter(delay, std::move(task)); }
  void Cancel(TimerId timer) override { loop_->Cancel(timer); }
  MonotonicTime Now() const override { return loop_->Now(); }
  void Stop() override { loop_->Kill(); }

 private:
  const std::shared_ptr<SimulatedLoop> loop_;
};

class Broadcasts final : public server::BroadcastSocket {
 public:
  Broadcasts(Wires& wires, Plug& plug) : wires_(wires), plug_(plug) { plug.broadcasts = inbox_; }

  void Send(const std::string& /*interface*/, const std::string& bytes) override { wires_.Broadcast(plug_, bytes); }
  std::optional<Datagram> Receive() override {
    if (inbox_->empty()) return std::nullopt;
    Datagram first = std::move(inbox_->front());
    inbox_->pop_front();
    return first;
  }

 private:
  Wires& wires_;
  const Plug& plug_;
  const std::shared_ptr<std::deque<Datagram>> inbox_ = std::make_shared<std::deque<Datagram>>();
};

// Takes the first frame off `bytes`.
absl::StatusOr<server::Frame> TakeFrame(std::string_view& bytes) {
  if (bytes.size() <= server::kFrameHeaderBytes) return absl::UnavailableError("the connection has closed");
  const std::string_view body = bytes.substr(server::kFrameHeaderBytes, storage::GetU32(&bytes.front()));
  bytes.remove_prefix(server::kFrameHeaderBytes + body.size());
  return server::Frame{static_cast<server::FrameKind>(body[0]), body.substr(1)};
}

std::string PayloadOf(std::string_view frame) { return std::string(TakeFrame(frame).value().payload); }

}  // namespace

void SimulatedHost::Freeze() {
  running_ = nullptr;
  if (parts_.plug.port != nullptr) parts_.plug.port->Stop();
  for (const auto& weak : loops_) {
    if (const auto loop = weak.lock()) loop->Stall(kFrozenFor);
  }
}

void SimulatedHost::KillLoops() {
  for (const auto& weak : std::vector(loops_)) {
    if (const auto loop = weak.lock()) loop->Kill();
  }
}

std::shared_ptr<SimulatedLoop> SimulatedHost::NewSimulatedLoop(const std::string& name, LoopOptions options) {
  options.machine = parts_.settings.name;
  std::shared_ptr<SimulatedLoop> loop = parts_.scheduler.NewLoop(name, std::move(options));
  if (running_ == nullptr) loop->Stall(kFrozenFor);
  loops_.push_back(loop);
  return loop;
}

std::unique_ptr<server::StoppableLoop> SimulatedHost::NewLoop(const std::string& name) {
  return std::make_unique<HostLoop>(NewSimulatedLoop(name));
}

double SimulatedHost::UnixSeconds() {
  return std::chrono::duration<double>(parts_.scheduler.now().time_since_epoch() + parts_.clock_offset()).count();
}

absl::StatusOr<std::unique_ptr<server::TcpTransport>> SimulatedHost::OpenTransport(server::TransportOptions options,
                                                                                   server::Metrics& /*metrics*/) {
  options.command_format = parts_.command_format;
  auto port = std::make_unique<PeerPort>(parts_.wires, parts_.plug, Read(), std::move(options));
  if (running_ == nullptr) port->Stop();
  return port;
}

absl::StatusOr<std::unique_ptr<server::BroadcastSocket>> SimulatedHost::OpenBroadcasts(uint16_t /*port*/) {
  return std::make_unique<Broadcasts>(parts_.wires, parts_.plug);
}

// ---- the key -------------------------------------------------------------------------------------------------------

absl::Status SimulatedHost::Ensure() {
  if (!server::MakesPeerCertificate(parts_.settings) || !Read().empty()) return absl::OkStatus();
  std::string key(server::kIssuerKeyBytes, '\0');
  for (char& letter : key) letter = static_cast<char>('a' + random_() % 26);
  return Restore(key);
}

std::string SimulatedHost::Read() {
  const auto line = storage::PeekCheckedFile(parts_.files, server::PeerFixtures(parts_.settings), kKeyName);
  return line.value_or(std::nullopt).value_or("").substr(0, server::kIssuerKeyBytes);
}

absl::Status SimulatedHost::Restore(const std::string& private_key) {
  if (private_key == Read()) return absl::OkStatus();
  const std::string folder = server::PeerFixtures(parts_.settings);
  REGENT_RETURN_IF_ERROR(parts_.files.CreateFolder(storage::ParentOf(folder)));
  REGENT_RETURN_IF_ERROR(parts_.files.CreateFolder(folder));
  return storage::ReplaceCheckedFile(parts_.files, folder, kKeyName, private_key + "\n");
}

absl::Status SimulatedHost::Remove() { return server::RemoveTree(parts_.files, server::PeerFixtures(parts_.settings)); }

absl::StatusOr<std::string> SimulatedHost::Digest() {
  if (std::string key = Read(); !key.empty()) return key;
  return absl::NotFoundError("this node has no key");
}

// ---- questions -----------------------------------------------------------------------------------------------------

template <typename Answer>
std::function<void(Answer)> SimulatedHost::OnLoop(Loop& loop, absl::AnyInvocable<void(Answer)> done) {
  return [running = running(), &loop, done = std::make_shared<decltype(done)>(std::move(done))](Answer answer) {
    if (!running.expired()) loop.Post([done, answer = std::move(answer)]() mutable { (*done)(std::move(answer)); });
  };
}

template <typename Answer>
void SimulatedHost::AskInOrder(std::vector<std::string> urls, Duration timeout_each,
                               const std::function<std::optional<Answer>(PeerPort&)>& serve,
                               const std::function<void(std::optional<Answer>)>& done) {
  const std::vector<server::PeerUrl> parsed = server::ParsePeerUrls(urls);
  if (parsed.empty() || running_ == nullptr) return done(std::nullopt);
  urls.erase(urls.begin());
  const auto next = [=, this, running = running()] {
    if (!running.expired()) AskInOrder(urls, timeout_each, serve, done);
  };
  parts_.wires.Ask(
      parts_.plug, parsed.front().address.host, timeout_each,
      [=](PeerPort& port, const Wires::Reply& reply) {
        const std::optional<Answer> answer = serve(port);
        answer.has_value() ? reply([=] { done(answer); }) : reply(next);
      },
      next);
}

void SimulatedHost::AskForMembers(api::Member node, std::chrono::milliseconds timeout_each, Loop& loop,
                                  MembersDone done) {
  const auto serve = [expected = node.key, own = Read()](PeerPort& port) -> std::optional<server::ClusterMembers> {
    const server::TransportOptions& options = port.options();
    const bool may_ask = options.keys == nullptr || own.empty() || options.keys->MayListMembers(own);
    if (!may_ask || !port.events().members || (!expected.empty() && port.key() != expected)) return std::nullopt;
    return server::ClusterMembers{options.cluster_id, port.events().members(), options.origin};
  };
  AskInOrder<server::ClusterMembers>(
      std::move(node.peer_urls), timeout_each, serve,
      [done = OnLoop(loop, std::move(done))](std::optional<server::ClusterMembers> members) {
        members.has_value() ? done(*std::move(members)) : done(absl::UnavailableError("no member answers"));
      });
}

void SimulatedHost::AskForHistory(api::Member node, server::HistorySummary question,
                                  std::chrono::milliseconds timeout_each, Loop& loop, HistorySummaryDone done) {
  const auto serve = [expected = node.key, own = Read(), asked = PayloadOf(server::EncodeHistorySummary(question))](
                         PeerPort& port) -> std::optional<server::HeardHistorySummary> {
    const std::string frame = port.events().on_history_summary ? port.events().on_history_summary(asked, own) : "";
    if (frame.empty()) return std::nullopt;
    return server::HeardHistorySummary{server::DecodeHistorySummary(PayloadOf(frame)).value(),
                                       !expected.empty() && port.key() == expected};
  };
  AskInOrder<server::HeardHistorySummary>(std::move(node.peer_urls), timeout_each, serve,
                                          OnLoop(loop, std::move(done)));
}

void SimulatedHost::AskForRoll(server::JoinTarget target, std::chrono::milliseconds timeout, Loop& loop,
                               RollDone done) {
  const auto serve = [](PeerPort& port) -> std::optional<server::RollReply> {
    const std::string frames = port.events().on_roll_call ? port.events().on_roll_call() : "";
    std::string_view rest = frames;
    const absl::StatusOr<server::Frame> frame = TakeFrame(rest);
    if (!frame.ok()) return std::nullopt;
    return server::RollReply{frame->kind, std::string(frame->payload), port.key()};
  };
  AskInOrder<server::RollReply>({"https://" + target.host + ":" + std::to_string(target.port)}, timeout, serve,
                                [done = OnLoop(loop, std::move(done))](std::optional<server::RollReply> reply) {
                                  reply.has_value() ? done(*std::move(reply))
                                                    : done(absl::UnavailableError("no answer"));
                                });
}

void SimulatedHost::AskToJoin(server::JoinTarget target, server::JoinRequest request, std::chrono::milliseconds timeout,
                              Loop& loop, server::JoinDone done) {
  const auto answer = OnLoop(loop, std::move(done));
  request.secret = target.token.secret;
  const absl::StatusOr<std::string> frame = server::EncodeJoin(request);
  if (!frame.ok() || running_ == nullptr) return answer(frame.ok() ? absl::CancelledError("") : frame.status());
  const auto serve = [=, own = Read(), format = parts_.command_format](PeerPort& port, const Wires::Reply& reply) {
    if (port.key() != target.token.issuer_key) return reply([=] { answer(server::OtherIssuerError(target)); });
    const auto send = [=, running = port.running()](const std::string& frames) {
      if (running.expired()) return;
      reply([=] {
        std::string_view rest = frames;
        answer(server::ReadJoinAnswer(target, own, [&rest] { return TakeFrame(rest); }));
      });
    };
    if (port.events().check_format && !port.events().check_format(raft::kNobody, format).ok())
      return send(server::EncodeRefusal({server::RefusalReason::kVersion, "upgrade this node"}));
    server::HandleJoin(PayloadOf(*frame), own, port.options(), port.events(), send);
  };
  parts_.wires.Ask(parts_.plug, target.host, timeout, serve,
                   [answer] { answer(absl::UnavailableError("cannot reach the cluster")); });
}

}  // namespace regent::sim
