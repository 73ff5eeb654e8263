#include "server/transport/forward/member_links.h"

#include <algorithm>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/transport/forward/attempt_rules.h"
#include "server/transport/forward/spare_wire.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr int kHistoryLostAfter = 5;  // election timeouts in which every member that serves shows an earlier one

}  // namespace

std::vector<ListedMember> ToListed(const std::vector<api::Member>& members) {
  std::vector<ListedMember> listed;
  for (const api::Member& member : members) {
    if (!member.key.empty())
      listed.push_back({.id = member.id, .name = member.name, .key = member.key, .peer_urls = member.peer_urls});
  }
  return listed;
}

std::vector<api::Member> ToPeers(const std::vector<ListedMember>& members) {
  std::vector<api::Member> peers;
  peers.reserve(members.size());
  for (const ListedMember& member : members)
    peers.push_back({.id = member.id, .peer_urls = member.peer_urls, .key = member.key});
  return peers;
}

void MemberLinks::Start(Options options) {
  const MutexLock lock(mutex_);
  options_ = std::move(options);
  for (const ListedMember& member : options_.members) links_[member.id].member = member;
  if (options_.own.has_value()) links_[options_.own->id].member = *options_.own;
  history_ = options_.history;
  begun_ = loop_.Now();
  loop_.Post([this, run = ++runs_] { Tick(run); });
}

void MemberLinks::Stop() {
  std::map<uint64_t, Link> links;
  {
    const MutexLock lock(mutex_);
    ++runs_;
    chosen_ = 0;
    links.swap(links_);
  }
  for (const auto& [id, link] : links) {
    if (link.channel != nullptr) link.channel->Abort(Channel::Calls::kAll);
  }
}

void MemberLinks::SetMembers(std::vector<ListedMember> members) {
  loop_.Post([this, members = std::move(members)] { Adopt(members); });
}

void MemberLinks::Hurry() {
  const MutexLock lock(mutex_);
  if (loop_.Now() < hurried_at_ + options_.election_timeout / 20) return;
  hurried_at_ = loop_.Now();
  loop_.Post([this] { Report(/*only_to_new=*/false); });
}

// Each answer to a report looks for a better member.
MemberLinks::Target MemberLinks::Choose() {
  const MutexLock lock(mutex_);
  const auto current = links_.find(chosen_);
  const Link* link = current == links_.end() ? nullptr : &current->second;
  Service service = link == nullptr ? Service::kNone : ServiceOf(*link);
  if (service != Service::kServes) {
    link = ChooseLink();
    if (link == nullptr) return {};
    service = ServiceOf(*link);
    if (service < Service::kRecovers && AwaitsFirstAnswers()) return {};
  }
  return {link->member.id, link->channel, service, link->answer->applied, link->member.id == options_.self};
}

bool MemberLinks::AwaitsFirstAnswers() const {
  const auto is_due = [](const auto& one) { return one.second.answer == nullptr && one.second.asked_at.has_value(); };
  return loop_.Now() - begun_ < options_.election_timeout / 2 && std::ranges::any_of(links_, is_due);
}

Service MemberLinks::ServiceOf(const Link& link) const {
  if (link.answer == nullptr || link.has_other_history || !link.channel->is_connected()) return Service::kNone;
  if (PLANTED(options_.mutants.waits_for_hung_member)) return Service::kServes;
  const Duration timeout = std::max(options_.election_timeout / 2, 4 * link.round_trip);
  if (HasFailed({link.asked_at, link.channel->heard(), timeout}, loop_.Now())) return Service::kSilent;
  const bool recovers = link.answer->recovers && !PLANTED(options_.mutants.ignores_recovered);
  return link.answer->serves ? Service::kServes : recovers ? Service::kRecovers : Service::kResponds;
}

bool MemberLinks::HasServedLately(const Link& link) const {
  return !link.has_other_history && link.served_at.has_value() &&
         loop_.Now() - *link.served_at < kFailedAfter * options_.election_timeout;
}

// The first answers arrive in any order, so the choice is not kept at first.
const MemberLinks::Link* MemberLinks::ChooseLink() {
  std::vector<Route> routes;
  routes.reserve(links_.size());
  for (const auto& [id, link] : links_) routes.push_back({id, link.member.zone, ServiceOf(link)});
  const bool is_settled = loop_.Now() - begun_ > options_.election_timeout;
  const uint64_t chosen = ChooseRoute(routes, options_.self, zone_, is_settled ? chosen_ : 0);
  if (std::exchange(chosen_, chosen) != chosen && is_settled) {
    LOG_IF(WARNING, chosen == 0) << "no member responds to this spare";
    LOG_IF(INFO, chosen != 0) << "forwarding calls to another member" << Field("member-id", Hexadecimal(chosen))
                              << Field("name", links_.at(chosen).member.name);
  }
  return chosen == 0 ? nullptr : &links_.at(chosen);
}

std::shared_ptr<const SpareAnswer> MemberLinks::answer() {
  const MutexLock lock(mutex_);
  const Link* const link = ChooseLink();
  return link == nullptr ? nullptr : link->answer;
}

std::vector<ListedMember> MemberLinks::members() {
  const MutexLock lock(mutex_);
  std::vector<ListedMember> members;
  for (const bool responds : {true, false}) {
    for (const auto& [id, link] : links_) {
      if ((link.answer != nullptr) == responds) members.push_back(link.member);
    }
  }
  return members;
}

KnownHistory MemberLinks::history() {
  const MutexLock lock(mutex_);
  return history_;
}

std::map<const Channel*, Service> MemberLinks::services() {
  std::map<const Channel*, Service> all;
  const MutexLock lock(mutex_);
  for (const auto& [id, link] : links_) all[link.channel.get()] = ServiceOf(link);
  return all;
}

bool MemberLinks::HasOtherServedLately() {
  const MutexLock lock(mutex_);
  for (const auto& [id, link] : links_) {
    if (id != options_.self && HasServedLately(link)) return true;
  }
  return false;
}

SpareReport MemberLinks::Describe() { return options_.describe(); }

Duration MemberLinks::age() {
  const MutexLock lock(mutex_);
  return loop_.Now() - begun_;
}

// ---- on the loop ---------------------------------------------------------------------------------------------------

void MemberLinks::Tick(uint64_t run) {
  if (const MutexLock lock(mutex_); run != runs_) return;
  loop_.PostAfter(options_.election_timeout, [this, run] { Tick(run); });
  Report(/*only_to_new=*/false);
  on_changed_();
}

void MemberLinks::Report(bool only_to_new) {
  const Duration timeout = kFailedAfter * options_.election_timeout;
  std::vector<Link> due;
  {
    const MutexLock lock(mutex_);
    for (auto& [id, link] : links_) {
      if ((only_to_new && link.attempts > 0) || link.asked_at.has_value()) continue;
      link.asked_at = loop_.Now();
      link.expected = history_.epoch;
      due.push_back(link);
    }
  }
  if (due.empty()) return;
  SpareReport own = options_.describe();
  own.history = due.front().expected;
  const std::string report = EncodeSpareReport(own);
  const CallHeader header{kReportPath, loop_.Now() + timeout, {{kCallerKey, EncodeCaller(nullptr)}}};
  for (Link& link : due) {
    const ListedMember& member = link.member;
    if (link.channel == nullptr) {
      const std::vector<PeerUrl> urls = ParsePeerUrls(member.peer_urls);
      if (urls.empty()) continue;
      link.channel = open_(urls[link.attempts % urls.size()].address, member.key, timeout);
      const MutexLock lock(mutex_);
      links_.at(member.id).channel = link.channel;
      ++links_.at(member.id).attempts;
    }
    auto done = [this, id = member.id, channel = link.channel](absl::StatusOr<api::WireMessage> bytes) {
      absl::StatusOr<SpareAnswer> result = bytes.ok() ? api::ErrMalformedRequest() : bytes.status();
      if (bytes.ok()) {
        if (std::optional<SpareAnswer> decoded = DecodeSpareAnswer(JoinPieces(*std::move(bytes))))
          result = *std::move(decoded);
      }
      loop_.Post(
          [this, id, channel, result = std::move(result)]() mutable { OnAnswer(id, channel, std::move(result)); });
    };
    link.channel->Unary(header, report, std::move(done));
  }
}

void MemberLinks::OnAnswer(uint64_t member, const std::shared_ptr<Channel>& channel,
                           absl::StatusOr<SpareAnswer> result) {
  const bool is_late = absl::IsDeadlineExceeded(result.status());
  const auto answer = result.ok() ? std::make_shared<const SpareAnswer>(*std::move(result)) : nullptr;
  bool is_chosen = false, has_failed = false;
  {
    const MutexLock lock(mutex_);
    const auto found = links_.find(member);
    if (found == links_.end() || found->second.channel != channel) return;
    Link& link = found->second;
    const std::optional<MonotonicTime> asked_at = std::exchange(link.asked_at, std::nullopt);
    // The answer may only have waited behind large responses.
    const bool is_alive = is_late && !HasFailed({asked_at, channel->heard(), options_.election_timeout}, loop_.Now());
    if (answer != nullptr) {
      link.round_trip = std::min(loop_.Now() - *asked_at, link.answer == nullptr ? options_.election_timeout / 8
                                                                                 : 2 * link.round_trip + Duration(1));
      link.answer = answer;
      CompareHistory(link, *answer);
    }
    if (answer != nullptr ? answer->serves : is_alive && link.answer != nullptr && link.answer->serves)
      link.served_at = loop_.Now();
    has_failed = answer == nullptr && !is_alive;
    if (has_failed) link = {.member = std::move(link.member), .attempts = link.attempts};
    is_chosen = ChooseLink() == &link && answer != nullptr && !IsBehind(answer->history.epoch, history_.epoch);
    if (is_chosen) zone_ = answer->zone;
  }
  if (has_failed) channel->Abort(Channel::Calls::kAll);
  if (is_chosen && answer->serves) Adopt(answer->members);
  if (is_chosen) options_.on_answer(*answer);
  on_changed_();
}

void MemberLinks::CompareHistory(Link& link, const SpareAnswer& answer) {
  if (PLANTED(options_.mutants.spare_follows_any_history)) {
    history_ = answer.history;
    return;
  }
  link.has_other_history = IsBehind(answer.history.epoch, link.expected);
  for (const auto& [id, other] : links_) {
    if (answer.history.left_behind.contains(id) && HasServedLately(other)) link.has_other_history = true;
  }
  if (link.has_other_history || !answer.serves) return;
  if (history_.epoch.entry < answer.history.epoch.entry || HasLostHistory(answer.history.epoch))
    history_ = answer.history;
}

// The disks of all members can go back to a time with the same voters. A configuration epoch of the lost history would
// stop them at their next change of the voters.
bool MemberLinks::HasLostHistory(const ConfigurationEpoch& shown) {
  const MonotonicTime now = loop_.Now();
  const bool is_earlier = shown.entry < history_.epoch.entry && shown.voters == history_.epoch.voters &&
                          shown.left_behind == history_.epoch.left_behind;
  if (!is_earlier || now - earlier_at_ > kFailedAfter * options_.election_timeout) earlier_since_ = now;
  earlier_at_ = now;
  return now - earlier_since_ >= kHistoryLostAfter * options_.election_timeout;
}

void MemberLinks::Adopt(const std::vector<ListedMember>& members) {
  bool has_changed = false;
  std::vector<std::shared_ptr<Channel>> dropped;
  {
    const MutexLock lock(mutex_);
    has_changed = std::erase_if(links_, [&](const auto& link) {
                    const bool stays = std::ranges::count(members, link.first, &ListedMember::id) > 0 ||
                                       (options_.own.has_value() && link.first == options_.own->id);
                    if (!stays && link.second.channel != nullptr) dropped.push_back(link.second.channel);
                    return !stays;
                  }) > 0;
    for (const ListedMember& member : members) {
      Link& link = links_[member.id];
      if (link.member == member) continue;
      has_changed = true;
      if (link.answer == nullptr && link.member.peer_urls != member.peer_urls) link = {};
      link.member = member;
    }
  }
  for (const std::shared_ptr<Channel>& channel : dropped) channel->Abort(Channel::Calls::kAll);
  if (has_changed) Report(/*only_to_new=*/true);
}

}  // namespace regent::server
