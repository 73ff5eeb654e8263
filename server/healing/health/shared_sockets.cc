#include "server/healing/health/shared_sockets.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/contract/errors.h"

namespace regent::server {
namespace {

constexpr Duration kReportWaitMax = std::chrono::seconds(2);  // a member reports at least once a second

bool IsSocketUrl(const std::string& url) { return url.starts_with("unix:") || url.starts_with("unixs:"); }

std::set<uint64_t> MembersWithSharedSocket(const std::vector<api::Member>& members) {
  std::map<std::string, uint64_t> first_users;
  std::set<uint64_t> sharing;
  for (const api::Member& member : members) {
    for (const std::string& url : member.client_urls) {
      if (!IsSocketUrl(url)) continue;
      if (const uint64_t first = first_users.emplace(url, member.id).first->second; first != member.id)
        sharing.insert({first, member.id});
    }
  }
  return sharing;
}

std::vector<api::Member> WithUnusableSockets(std::vector<api::Member> members, const std::set<uint64_t>& silent) {
  for (api::Member& member : members) {
    if (!silent.contains(member.id)) continue;
    std::string name = member.name;
    std::ranges::replace_if(
        name, [](char c) { return !absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '.'; }, '-');
    for (std::string& url : member.client_urls) {
      if (IsSocketUrl(url)) url += "." + name + "-does-not-respond";
    }
  }
  return members;
}

// Owner: the raft loop.
struct SocketCheck {
  Replica& replica;
  const MemberReports& reports;
  std::vector<api::Member> members;
  std::set<uint64_t> unconfirmed;
  MonotonicTime deadline;
  api::Done<std::vector<api::Member>> done;
};

// Reports are evaluated at each heartbeat, so an evaluation may be one interval old.
void ContinueSocketCheck(std::unique_ptr<SocketCheck> check, Duration waited) {
  Replica& replica = check->replica;
  if (replica.stopping.load()) return check->done(api::ErrStopped());
  const Duration interval = replica.options.heartbeat_interval;
  const auto silence = [&check](uint64_t id) { return check->reports.Judge({id}).silence; };
  std::erase_if(check->unconfirmed, [&](uint64_t id) {
    return silence(id) + interval <= waited && check->reports.Judge({id}).state != MemberState::kUnreachable;
  });
  const bool may_report =
      std::ranges::any_of(check->unconfirmed, [&](uint64_t id) { return silence(id) < kReportWaitMax; });
  if (!may_report || waited >= kReportWaitMax + interval || replica.seams.raft_loop.Now() >= check->deadline)
    return check->done(WithUnusableSockets(std::move(check->members), check->unconfirmed));
  replica.seams.raft_loop.PostAfter(interval, [check = std::move(check), waited = waited + interval]() mutable {
    ContinueSocketCheck(std::move(check), waited);
  });
}

}  // namespace

void CheckSharedSockets(Replica& replica, const MemberReports& reports, std::vector<api::Member> members,
                        bool is_linearizable, MonotonicTime deadline, api::Done<std::vector<api::Member>> done) {
  std::set<uint64_t> unconfirmed = MembersWithSharedSocket(members);
  unconfirmed.erase(replica.options.member_id);
  if (is_linearizable) unconfirmed.erase(replica.driver.leader());
  if (unconfirmed.empty()) return done(std::move(members));
  const MonotonicTime now = replica.seams.raft_loop.Now();
  auto check = std::make_unique<SocketCheck>(SocketCheck{replica, reports, std::move(members), std::move(unconfirmed),
                                                         now + (replica.Bounded(deadline) - now) / 2, std::move(done)});
  replica.seams.raft_loop.Post([check = std::move(check)]() mutable { ContinueSocketCheck(std::move(check), {}); });
}

}  // namespace regent::server
