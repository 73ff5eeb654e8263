#include "server/spare/forwarder.h"

#include <algorithm>
#include <set>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/permissions.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/spare/grpc_calls.h"
#include "server/spare/route.h"
#include "server/spare/spare_wire.h"

namespace regent::server {
namespace {

constexpr int kFailedAfter = 3;  // E
constexpr size_t kWaitingCallsMax = 10'000;

bool IsStream(std::string_view path) {
  return path.starts_with("/v3") || path.ends_with("/Watch") || path.ends_with("/RangeStream") ||
         path.ends_with("/LeaseKeepAlive") || path.ends_with("/Snapshot");
}

bool NeedsLeader(const api::Call& call) { return call.Metadata("hasleader") == "true"; }

// A call without a client.
class OwnCall final : public api::Call {
 public:
  OwnCall(MonotonicTime deadline, Forwarder::Done done) : deadline_(deadline), done_(std::move(done)) {}

  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return deadline_; }
  size_t unsent_bytes() const override { return 0; }
  void Send(api::WireMessage message) override {
    for (const api::SharedBytes& piece : message) response_ += *piece;
  }
  void Finish(absl::Status status) override { status.ok() ? done_(std::move(response_)) : done_(std::move(status)); }

 private:
  const MonotonicTime deadline_;
  Forwarder::Done done_;
  std::string response_;
};

}  // namespace

Forwarder::Forwarder(Options options)
    : options_(std::move(options)), begun_(SteadyNow()), client_(options_.certificate, options_.private_key) {
  loop_.Post([this] {
    Adopt(options_.members);
    Tick();
  });
}

std::vector<api::Method> Forwarder::Methods() {
  std::vector<api::Method> methods;
  for (const api::MethodRule& rule : api::AllMethodRules()) {
    api::Method& method = methods.emplace_back(api::Method{.path = std::string(rule.path)});
    if (IsStream(method.path)) {
      method.kind = api::Method::Kind::kStream;
      method.stream = [this, path = method.path](const std::shared_ptr<api::Call>& call) {
        ForwardedStream stream = ForwardStream(client_, path, call, *options_.response_memory);
        Send(std::move(stream.call), NeedsLeader(*call));
        return std::move(stream.handler);
      };
      continue;
    }
    method.watches_cancellation = true;
    method.unary = [this, path = method.path](const std::shared_ptr<api::Call>& call, std::string_view request) {
      Send(ForwardUnary(client_, path, call, request), NeedsLeader(*call));
    };
  }
  return methods;
}

void Forwarder::Ask(const char* path, std::string_view request, MonotonicTime deadline, Done done) {
  Send(ForwardUnary(client_, path, std::make_shared<OwnCall>(deadline, std::move(done)), request),
       /*needs_leader=*/false);
}

void Forwarder::Send(std::shared_ptr<Forwarded> call, bool needs_leader) {
  std::shared_ptr<GrpcChannel> channel;
  absl::Status refusal;
  {
    const MutexLock lock(mutex_);
    const auto current = links_.find(chosen_);
    if (stopped_) {
      refusal = api::ErrStopped();
    } else if (current != links_.end() && Serves(current->second) && current->second.channel->is_connected()) {
      channel = current->second.channel;  // each answer to a report looks for a better one
    } else if (const Link* const link = Choose()) {
      channel = link->channel;
    } else if (needs_leader && SteadyNow() - begun_ > kFailedAfter * options_.election_timeout) {
      refusal = api::ErrNoLeader();
    } else if (waiting_.size() >= kWaitingCallsMax) {
      refusal = api::ErrTooManyRequests();
    } else {
      return waiting_.push_back({std::move(call), SteadyNow() + options_.request_timeout});
    }
  }
  refusal.ok() ? call->Start(std::move(channel)) : call->Abort(refusal);
}

bool Forwarder::Serves(const Link& link) const {
  return !link.has_other_history && link.served_at.has_value() &&
         SteadyNow() - *link.served_at < kFailedAfter * options_.election_timeout;
}

// The first answers arrive in any order, so the choice is not kept at first.
const Forwarder::Link* Forwarder::Choose() {
  std::vector<Route> routes;
  routes.reserve(links_.size());
  for (const auto& [id, link] : links_) {
    routes.push_back({id, link.member.zone,
                      link.answer != nullptr && link.channel->is_connected() && !link.has_other_history, Serves(link)});
  }
  const bool is_settled = SteadyNow() - begun_ > options_.election_timeout;
  const uint64_t chosen = ChooseRoute(routes, options_.self, zone_, is_settled ? chosen_ : 0);
  if (std::exchange(chosen_, chosen) != chosen && is_settled) {
    LOG_IF(WARNING, chosen == 0) << "no member responds to this spare";
    LOG_IF(INFO, chosen != 0) << "forwarding calls to another member" << Field("member-id", Hexadecimal(chosen));
  }
  return chosen == 0 ? nullptr : &links_.at(chosen);
}

std::shared_ptr<const SpareAnswer> Forwarder::answer() {
  const MutexLock lock(mutex_);
  const Link* const link = Choose();
  return link == nullptr ? nullptr : link->answer;
}

std::vector<ListedMember> Forwarder::members() {
  const MutexLock lock(mutex_);
  std::vector<ListedMember> members;
  for (const bool responds : {true, false}) {
    for (const auto& [id, link] : links_) {
      if ((link.answer != nullptr) == responds) members.push_back(link.member);
    }
  }
  return members;
}

KnownHistory Forwarder::history() {
  const MutexLock lock(mutex_);
  return history_;
}

void Forwarder::SetMembers(std::vector<ListedMember> members) {
  loop_.Post([this, members = std::move(members)] { Adopt(members); });
}

void Forwarder::EndStreams() {
  client_.Abort([](const GrpcChannel&, const Forwarded& call) { return call.is_stream(); }, api::ErrStopped());
}

void Forwarder::Stop() {
  loop_.Stop();
  std::deque<Waiting> waiting;
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    waiting.swap(waiting_);
  }
  for (const Waiting& one : waiting) one.call->Abort(api::ErrStopped());
  client_.Stop();
  const MutexLock lock(mutex_);
  links_.clear();
}

// ---- on the forwarder's thread -------------------------------------------------------------------------------------

void Forwarder::Tick() {
  loop_.PostAfter(options_.election_timeout, [this] { Tick(); });
  Report(/*only_to_new=*/false);
  EndStrandedCalls();
  StartWaiting();
}

void Forwarder::Report(bool only_to_new) {
  const Duration patience = kFailedAfter * options_.election_timeout;
  std::vector<Link> due;
  {
    const MutexLock lock(mutex_);
    for (auto& [id, link] : links_) {
      if ((only_to_new && link.attempts > 0) || std::exchange(link.is_reporting, true)) continue;
      link.expected = history_.mark;
      due.push_back(link);
    }
  }
  if (due.empty()) return;
  SpareReport own = options_.describe();
  own.history = due.front().expected;
  const std::string report = EncodeSpareReport(own);
  for (Link& link : due) {
    const ListedMember& member = link.member;
    if (link.channel == nullptr) {
      const std::vector<PeerUrl> urls = ParsePeerUrls(member.peer_urls);
      if (urls.empty()) continue;
      link.channel = client_.Open(urls[link.attempts % urls.size()].address, member.key, patience);
      const MutexLock lock(mutex_);
      links_.at(member.id).channel = link.channel;
      ++links_.at(member.id).attempts;
    }
    const auto answered = [this, id = member.id, channel = link.channel](absl::StatusOr<std::string> bytes) {
      loop_.Post([this, id, channel, bytes = std::move(bytes)] { OnAnswer(id, channel, bytes); });
    };
    ForwardUnary(client_, kReportPath, std::make_shared<OwnCall>(SteadyNow() + patience, answered), report)
        ->Start(link.channel);
  }
}

void Forwarder::OnAnswer(uint64_t member, const std::shared_ptr<GrpcChannel>& channel,
                         const absl::StatusOr<std::string>& bytes) {
  std::optional<SpareAnswer> decoded = bytes.ok() ? DecodeSpareAnswer(*bytes) : std::nullopt;
  const auto answer = decoded.has_value() ? std::make_shared<const SpareAnswer>(*std::move(decoded)) : nullptr;
  bool is_chosen = false;
  {
    const MutexLock lock(mutex_);
    const auto found = links_.find(member);
    if (found == links_.end() || found->second.channel != channel) return;
    Link& link = found->second;
    link.is_reporting = false;
    // The answer may only have waited behind large responses.
    const bool is_alive =
        absl::IsDeadlineExceeded(bytes.status()) && SteadyNow() - channel->heard() < options_.election_timeout;
    if (answer != nullptr) link.answer = answer;
    if (answer != nullptr) CompareHistory(link, *answer);
    if (answer != nullptr ? answer->serves : is_alive && link.answer != nullptr && link.answer->serves)
      link.served_at = SteadyNow();
    if (answer == nullptr && !is_alive) link = {.member = std::move(link.member), .attempts = link.attempts};
    is_chosen = Choose() == &link && answer != nullptr && !IsBehind(answer->history.mark, history_.mark);
    if (is_chosen) zone_ = answer->zone;
  }
  if (is_chosen && answer->serves) Adopt(answer->members);
  if (is_chosen) options_.on_answer(*answer);
  if (answer == nullptr) EndStrandedCalls();
  StartWaiting();
}

void Forwarder::CompareHistory(Link& link, const SpareAnswer& answer) {
  link.has_other_history = IsBehind(answer.history.mark, link.expected);
  for (const auto& [id, other] : links_) {
    if (answer.history.left_behind.contains(id) && Serves(other)) link.has_other_history = true;
  }
  if (!link.has_other_history && answer.serves && history_.mark.entry < answer.history.mark.entry)
    history_ = answer.history;
}

void Forwarder::Adopt(const std::vector<ListedMember>& members) {
  bool has_changed = false;
  {
    const MutexLock lock(mutex_);
    has_changed = std::erase_if(links_, [&members](const auto& link) {
                    return std::ranges::count(members, link.first, &ListedMember::id) == 0;
                  }) > 0;
    for (const ListedMember& member : members) {
      Link& link = links_[member.id];
      if (link.member == member) continue;
      has_changed = true;
      if (link.answer == nullptr && link.member.peer_urls != member.peer_urls) link = {};
      link.member = member;
    }
  }
  if (has_changed) Report(/*only_to_new=*/true);
}

void Forwarder::EndStrandedCalls() {
  std::set<const GrpcChannel*> open, serving;
  {
    const MutexLock lock(mutex_);
    for (const auto& [id, link] : links_) {
      open.insert(link.channel.get());
      if (Serves(link)) serving.insert(link.channel.get());
    }
  }
  client_.Abort(
      [&](const GrpcChannel& channel, const Forwarded& call) {
        return !open.contains(&channel) || (call.is_stream() && !serving.empty() && !serving.contains(&channel));
      },
      api::ErrTimeoutDueToConnectionLost());
}

void Forwarder::StartWaiting() {
  std::shared_ptr<GrpcChannel> channel;
  std::vector<std::shared_ptr<Forwarded>> due;
  {
    const MutexLock lock(mutex_);
    if (const Link* const link = waiting_.empty() ? nullptr : Choose()) channel = link->channel;
    for (; !waiting_.empty() && (channel != nullptr || waiting_.front().until <= SteadyNow()); waiting_.pop_front()) {
      due.push_back(std::move(waiting_.front().call));
    }
  }
  for (const std::shared_ptr<Forwarded>& call : due)
    channel != nullptr ? call->Start(channel) : call->Abort(api::ErrTimeout());
}

}  // namespace regent::server
