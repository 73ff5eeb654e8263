#include "server/core/membership/directory.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "server/core/membership/find_member.h"
#include "server/core/membership/join_rules.h"
#include "server/transport/messages/join_limits.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

constexpr Duration kPublishAgain = std::chrono::seconds(1);

// A member that does not vote yet is a learner for a new member.
std::vector<api::Member> AsLearners(std::vector<api::Member> members) {
  for (api::Member& member : members) member.is_learner = member.is_learner || member.awaits_vote;
  return members;
}

// Earlier versions published client URLs, but no incarnation.
bool HasPublished(const api::Member& own, uint64_t incarnation) {
  return own.incarnation == incarnation || (own.incarnation == 0 && !own.client_urls.empty());
}

}  // namespace

Directory::Directory(Replica& replica, Proposer& proposer, std::vector<NamedMember> named,
                     std::function<void()> on_changed)
    : replica_(replica),
      proposer_(proposer),
      on_changed_(std::move(on_changed)),
      named_(std::move(named)),
      expects_members_(!named_.empty()),
      quota_bytes_(replica.options.quota_bytes) {}

// If the store lists no members, its first entry is not applied yet, or the node is a single one that was created
// before members were stored.
void Directory::OnApplied() {
  const NodeOptions& options = replica_.options;
  const storage::StateMachine& store = replica_.seams.state_machine;
  ClusterView cluster = ReadClusterView(store);
  std::vector<api::Member>& members = cluster.members;
  const bool awaits_members = members.empty() && expects_members_;
  if (members.empty()) {
    members.push_back({.id = options.member_id,
                       .name = options.name,
                       .peer_urls = options.peer_urls,
                       .client_urls = options.client_urls});
  }
  const api::Member* const own = FindMember(members, options.member_id);
  is_learner_.store(own != nullptr && own->is_learner);
  const bool removed_here = cluster.WasRemoved(options.member_id);
  Standing standing = removed_here ? Standing::kAdmitted : Standing::kBeforeAdmission;
  if (own != nullptr && !awaits_members)
    standing = HasPublished(*own, options.incarnation) ? Standing::kPublished : Standing::kAdmitted;
  const bool forgot =
      own != nullptr && own->incarnation != 0 && options.incarnation != 0 && own->incarnation != options.incarnation;
  quota_bytes_.store(storage::QuotaOf(options.quota_bytes, options.quota_is_default, store.Settings()));
  replica_.seams.metrics.server_quota_backend_bytes.Set(static_cast<double>(quota_bytes()));
  const bool is_spare = cluster.IsSpare(options.member_id);
  const bool is_retired = cluster.IsRetired(options.member_id);
  if (standing == Standing::kBeforeAdmission) cluster.owners.clear();
  SetView(std::move(cluster));
  standing_.store(standing);
  if (is_spare) options.on_event(BecameSpare());
  if (removed_here && !is_spare && !is_retired) options.on_event(Removed());
  if (forgot) options.on_event(Forgot());
  replica_.seams.raft_loop.Post([this] { Announce(); });
}

void Directory::OnAlarms() {
  ClusterView cluster = *view();
  cluster.alarms = replica_.seams.state_machine.Alarms();
  SetView(std::move(cluster));
}

void Directory::SetView(ClusterView view) {
  auto published = std::make_shared<const ClusterView>(std::move(view));
  const MutexLock lock(mutex_);
  view_.swap(published);
}

void Directory::OnConfigurationAppended(const raft::Entry& entry) {
  std::vector<NamedMember> named = MembersNamedIn(entry);
  if (named.empty()) return;
  std::move(named.begin(), named.end(), std::back_inserter(named_));
  Announce();
}

void Directory::Announce() {
  const std::shared_ptr<const ClusterView> cluster = view();
  std::vector<api::Member> all = cluster->members;
  const raft::Index applied = replica_.applier.applied();
  std::erase_if(named_, [&](const NamedMember& named) {
    const uint64_t id = named.member.id;
    const bool dropped = named.index <= applied && !raft::IsMember(replica_.driver.configuration(), {id});
    return FindMember(all, id) != nullptr || cluster->WasRemoved(id) || dropped;
  });
  std::vector<api::Member> for_joiners = AsLearners(all);
  for (const NamedMember& named : named_) {
    if (FindMember(all, named.member.id) != nullptr) continue;
    all.push_back(named.member);
    for_joiners.push_back(named.member);
    // The initial members of a cluster vote from its first entry on. For members from NodeOptions::joining, is_learner
    // already says whether they vote.
    const bool votes = named.index == raft::Index{1} || named.index == kToldWhenJoining;
    for_joiners.back().is_learner = named.member.is_learner || !votes;
  }
  {
    const MutexLock lock(mutex_);
    for_joiners_ = std::move(for_joiners);
  }
  if (replica_.options.on_members) replica_.options.on_members(all);
  on_changed_();
  if (may_publish_) Publish();
}

std::shared_ptr<const ClusterView> Directory::view() const {
  const MutexLock lock(mutex_);
  return view_;
}

std::vector<api::Member> Directory::ForJoiners() const {
  const MutexLock lock(mutex_);
  return for_joiners_.empty() ? AsLearners(view_->members) : for_joiners_;
}

void Directory::Publish(Loop::Task tried) {
  may_publish_ = true;
  tried_ = std::move(tried);
  Publish();
  if (!publishing_) std::exchange(tried_, nullptr)();
}

void Directory::Publish() {
  const NodeOptions& options = replica_.options;
  const std::shared_ptr<const ClusterView> cluster = view();
  const api::Member* const own = FindMember(cluster->members, options.member_id);
  if (publishing_ || replica_.stopping.load() || own == nullptr) return;
  const bool same_folder = options.incarnation == 0 || own->incarnation == options.incarnation;
  const bool key_is_known = std::any_of(cluster->members.begin(), cluster->members.end(),
                                        [&options](const api::Member& member) { return member.key == options.key; });
  const std::string key = own->key.empty() && !key_is_known ? options.key : "";
  std::string name = options.name;  // with as many suffixes as the member has got
  while (name.size() < std::min(own->name.size(), kJoinNameBytesMax)) name = WithSuffix(name, options.key);
  name = name == own->name || own->name == WithSuffix(options.name, options.key) ? own->name : options.name;
  const bool same_facts = own->name == name && own->client_urls == options.client_urls && same_folder;
  if (same_facts && key.empty()) return;
  publishing_ = true;
  const api::MemberPublishRequest publish{.id = options.member_id,
                                          .name = name,
                                          .client_urls = options.client_urls,
                                          .incarnation = options.incarnation,
                                          .key = key};
  proposer_.ProposeOwn(publish, 0, [this](const absl::Status& status) {
    publishing_ = false;
    if (tried_) std::exchange(tried_, nullptr)();
    // FailedPrecondition: another data directory's incarnation is published already. OnApplied has reported it.
    if (status.ok() || status == api::ErrMemberNotFound() || status == api::ErrStopped()) return;
    if (absl::IsFailedPrecondition(status)) return;
    LOG(WARNING) << "failed to publish this member's name and client URLs, retrying: " << status;
    replica_.seams.raft_loop.PostAfter(kPublishAgain, [this] { Publish(); });
  });
}

}  // namespace regent::server
