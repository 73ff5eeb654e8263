#include "server/spare/member_links.h"

#include <algorithm>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "raft/planted_bug.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/json_log.h"
#include "server/spare/route.h"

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

MemberLinks::MemberLinks(Options options, Carrier carrier, Loop& loop)
    : options_(std::move(options)), carrier_(std::move(carrier)), loop_(loop) {
  for (const ListedMember& member : options_.members) links_[member.id].member = member;
}

void MemberLinks::Start() {
  loop_.Post([this] { Tick(); });
}

void MemberLinks::SetMembers(std::vector<ListedMember> members) {
  loop_.Post([this, members = std::move(members)] { Adopt(members); });
}

void MemberLinks::Close() {
  const MutexLock lock(mutex_);
  links_.clear();
}

// Each answer to a report looks for a better member.
MemberLinks::Channel MemberLinks::ChannelForCall() {
  const MutexLock lock(mutex_);
  const auto current = links_.find(chosen_);
  if (current != links_.end() && Serves(current->second) && current->second.channel->is_connected())
    return current->second.channel;
  const Link* const link = Choose();
  return link == nullptr ? nullptr : link->channel;
}

bool MemberLinks::Serves(const Link& link) const {
  return !link.has_other_history && link.served_at.has_value() &&
         loop_.Now() - *link.served_at < kFailedAfter * options_.election_timeout;
}

// The first answers arrive in any order, so the choice is not kept at first.
const MemberLinks::Link* MemberLinks::Choose() {
  std::vector<Route> routes;
  routes.reserve(links_.size());
  for (const auto& [id, link] : links_) {
    routes.push_back({id, link.member.zone,
                      link.answer != nullptr && link.channel->is_connected() && !link.has_other_history, Serves(link)});
  }
  const bool is_settled = loop_.Now() - begun_ > options_.election_timeout;
  const uint64_t chosen = ChooseRoute(routes, options_.self, zone_, is_settled ? chosen_ : 0);
  if (std::exchange(chosen_, chosen) != chosen && is_settled) {
    LOG_IF(WARNING, chosen == 0) << "no member responds to this spare";
    LOG_IF(INFO, chosen != 0) << "forwarding calls to another member" << Field("member-id", Hexadecimal(chosen));
  }
  return chosen == 0 ? nullptr : &links_.at(chosen);
}

std::shared_ptr<const SpareAnswer> MemberLinks::answer() {
  const MutexLock lock(mutex_);
  const Link* const link = Choose();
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

MemberLinks::Channels MemberLinks::channels() {
  Channels all;
  const MutexLock lock(mutex_);
  for (const auto& [id, link] : links_) {
    all.open.insert(link.channel.get());
    if (Serves(link)) all.serving.insert(link.channel.get());
  }
  return all;
}

// ---- on the loop ---------------------------------------------------------------------------------------------------

void MemberLinks::Tick() {
  loop_.PostAfter(options_.election_timeout, [this] { Tick(); });
  Report(/*only_to_new=*/false);
  carrier_.on_changed(/*may_have_failed=*/true);
}

void MemberLinks::Report(bool only_to_new) {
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
  for (Link& link : due) {
    const ListedMember& member = link.member;
    if (link.channel == nullptr) {
      const std::vector<PeerUrl> urls = ParsePeerUrls(member.peer_urls);
      if (urls.empty()) continue;
      link.channel = carrier_.open(urls[link.attempts % urls.size()].address, member.key, patience);
      const MutexLock lock(mutex_);
      links_.at(member.id).channel = link.channel;
      ++links_.at(member.id).attempts;
    }
    carrier_.report(link.channel, own, loop_.Now() + patience,
                    [this, id = member.id, channel = link.channel](absl::StatusOr<SpareAnswer> answer) {
                      loop_.Post([this, id, channel, answer = std::move(answer)]() mutable {
                        OnAnswer(id, channel, std::move(answer));
                      });
                    });
  }
}

void MemberLinks::OnAnswer(uint64_t member, const Channel& channel, absl::StatusOr<SpareAnswer> result) {
  const bool is_late = absl::IsDeadlineExceeded(result.status());
  const auto answer = result.ok() ? std::make_shared<const SpareAnswer>(*std::move(result)) : nullptr;
  bool is_chosen = false;
  {
    const MutexLock lock(mutex_);
    const auto found = links_.find(member);
    if (found == links_.end() || found->second.channel != channel) return;
    Link& link = found->second;
    link.is_reporting = false;
    // The answer may only have waited behind large responses.
    const bool is_alive = is_late && loop_.Now() - channel->heard() < options_.election_timeout;
    if (answer != nullptr) link.answer = answer;
    if (answer != nullptr) CompareHistory(link, *answer);
    if (answer != nullptr ? answer->serves : is_alive && link.answer != nullptr && link.answer->serves)
      link.served_at = loop_.Now();
    if (answer == nullptr && !is_alive) link = {.member = std::move(link.member), .attempts = link.attempts};
    is_chosen = Choose() == &link && answer != nullptr && !IsBehind(answer->history.mark, history_.mark);
    if (is_chosen) zone_ = answer->zone;
  }
  if (is_chosen && answer->serves) Adopt(answer->members);
  if (is_chosen) options_.on_answer(*answer);
  carrier_.on_changed(/*may_have_failed=*/answer == nullptr);
}

void MemberLinks::CompareHistory(Link& link, const SpareAnswer& answer) {
  if (PLANTED(options_.mutants.spare_follows_any_history)) {
    history_ = answer.history;
    return;
  }
  link.has_other_history = IsBehind(answer.history.mark, link.expected);
  for (const auto& [id, other] : links_) {
    if (answer.history.left_behind.contains(id) && Serves(other)) link.has_other_history = true;
  }
  if (link.has_other_history || !answer.serves) return;
  if (history_.mark.entry < answer.history.mark.entry || HasLostHistory(answer.history.mark)) history_ = answer.history;
}

// The disks of all members can go back to a time with the same voters. A mark of the lost history would stop them at their next
// change of the voters.
bool MemberLinks::HasLostHistory(const HistoryMark& shown) {
  const MonotonicTime now = loop_.Now();
  const bool is_earlier = shown.entry < history_.mark.entry && shown.voters == history_.mark.voters &&
                          shown.left_behind == history_.mark.left_behind;
  if (!is_earlier || now - earlier_at_ > kFailedAfter * options_.election_timeout) earlier_since_ = now;
  earlier_at_ = now;
  return now - earlier_since_ >= kHistoryLostAfter * options_.election_timeout;
}

void MemberLinks::Adopt(const std::vector<ListedMember>& members) {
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

}  // namespace regent::server
