#include "server/members/directory.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "server/members/find_member.h"
#include "server/members/join_rules.h"
#include "server/replica/join_limits.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

constexpr Duration kPublishAgain = std::chrono::seconds(1);
constexpr uint8_t kKeysFormat = 2;  // the command format that has keys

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
      quota_bytes_(replica.options.quota_bytes),
      current_(std::make_shared<const std::vector<api::Member>>()),
      settings_(std::make_shared<const std::map<std::string, std::string>>()),
      voter_changes_(std::make_shared<const std::vector<api::VotersRequest>>()),
      admissions_(std::make_shared<const std::vector<api::Admission>>()),
      alarms_(std::make_shared<const std::vector<api::AlarmMember>>()),
      spares_(std::make_shared<const std::vector<storage::Spare>>()) {}

// If the store lists no members, its first entry is not applied yet, or the node is a single one that was created
// before members were stored.
void Directory::OnApplied() {
  const NodeOptions& options = replica_.options;
  std::vector<api::Member> members = replica_.seams.state_machine.Members();
  const bool awaits_members = members.empty() && expects_members_;
  if (members.empty()) {
    members.push_back({.id = options.member_id,
                       .name = options.name,
                       .peer_urls = options.peer_urls,
                       .client_urls = options.client_urls});
  }
  const api::Member* const own = FindMember(members, options.member_id);
  is_learner_.store(own != nullptr && own->is_learner);
  std::set<uint64_t> removed = replica_.seams.state_machine.RemovedMembers();
  const bool removed_here = removed.contains(options.member_id);
  Standing standing = removed_here ? Standing::kAdmitted : Standing::kBeforeAdmission;
  if (own != nullptr && !awaits_members)
    standing = HasPublished(*own, options.incarnation) ? Standing::kPublished : Standing::kAdmitted;
  const bool forgot =
      own != nullptr && own->incarnation != 0 && options.incarnation != 0 && own->incarnation != options.incarnation;
  const storage::StateMachine& store = replica_.seams.state_machine;
  auto settings = std::make_shared<const std::map<std::string, std::string>>(store.Settings());
  quota_bytes_.store(storage::QuotaOf(options.quota_bytes, options.quota_is_default, *settings));
  replica_.seams.metrics.server_quota_backend_bytes.Set(static_cast<double>(quota_bytes()));
  auto voter_changes = std::make_shared<const std::vector<api::VotersRequest>>(store.VoterChanges());
  auto admissions = std::make_shared<const std::vector<api::Admission>>(store.Admissions());
  auto history =
      std::make_shared<const KnownHistory>(MakeKnownHistory(store.configuration(), store.LeftBehind(), *admissions));
  auto spares = std::make_shared<const std::vector<storage::Spare>>(storage::SparesIn(*settings));
  const bool is_spare = storage::IsSpare(*settings, options.member_id);
  std::map<std::string, uint64_t, std::less<>> owners;
  for (const storage::Spare& spare : *spares) owners.emplace(spare.key, spare.id);
  for (const api::Member& member : members) owners.emplace(member.key, member.id);
  owners.erase("");
  if (standing == Standing::kBeforeAdmission) owners.clear();
  {
    const MutexLock lock(mutex_);
    spares_ = std::move(spares);
    owners_ = std::move(owners);
    settings_ = std::move(settings);
    admissions_ = std::move(admissions);
    voter_changes_ = std::move(voter_changes);
    current_ = std::make_shared<const std::vector<api::Member>>(std::move(members));
    removed_ = std::move(removed);
    history_ = std::move(history);
  }
  standing_.store(standing);
  if (is_spare && options.on_spare) options.on_spare();
  if (removed_here && !is_spare && !IsRetired(options.member_id) && options.on_removed) options.on_removed();
  if (forgot && options.on_forgot) options.on_forgot();
  replica_.seams.raft_loop.Post([this] { Announce(); });
}

void Directory::OnAlarms() {
  auto alarms = std::make_shared<const std::vector<api::AlarmMember>>(replica_.seams.state_machine.Alarms());
  const MutexLock lock(mutex_);
  alarms_ = std::move(alarms);
}

void Directory::OnConfigurationAppended(const raft::Entry& entry) {
  std::vector<NamedMember> named = MembersNamedIn(entry);
  if (named.empty()) return;
  std::move(named.begin(), named.end(), std::back_inserter(named_));
  Announce();
}

void Directory::Announce() {
  std::vector<api::Member> all = *current();
  const raft::Index applied = replica_.applier.applied();
  std::erase_if(named_, [&](const NamedMember& named) {
    const uint64_t id = named.member.id;
    const bool dropped = named.index <= applied && !raft::IsMember(replica_.driver.configuration(), {id});
    return FindMember(all, id) != nullptr || WasRemoved(id) || dropped;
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

std::shared_ptr<const std::vector<api::Member>> Directory::current() const {
  const MutexLock lock(mutex_);
  return current_;
}

std::shared_ptr<const std::map<std::string, std::string>> Directory::settings() const {
  const MutexLock lock(mutex_);
  return settings_;
}

std::shared_ptr<const std::vector<api::VotersRequest>> Directory::voter_changes() const {
  const MutexLock lock(mutex_);
  return voter_changes_;
}

std::shared_ptr<const std::vector<storage::Spare>> Directory::spares() const {
  const MutexLock lock(mutex_);
  return spares_;
}

std::shared_ptr<const KnownHistory> Directory::history() const {
  const MutexLock lock(mutex_);
  return history_;
}

uint64_t Directory::OwnerOf(std::string_view key) const {
  const MutexLock lock(mutex_);
  const auto found = owners_.find(key);
  return found == owners_.end() ? 0 : found->second;
}

std::shared_ptr<const std::vector<api::Admission>> Directory::admissions() const {
  const MutexLock lock(mutex_);
  return admissions_;
}

std::shared_ptr<const std::vector<api::AlarmMember>> Directory::alarms() const {
  const MutexLock lock(mutex_);
  return alarms_;
}

std::vector<api::Member> Directory::ForJoiners() const {
  const MutexLock lock(mutex_);
  return for_joiners_.empty() ? AsLearners(*current_) : for_joiners_;
}

bool Directory::WasRemoved(uint64_t member) const {
  const MutexLock lock(mutex_);
  return removed_.contains(member);
}

bool Directory::IsRetired(uint64_t member) const {
  return settings()->contains(storage::MemberSetting(storage::kRetiredRecords, member));
}

std::optional<raft::LogEnd> Directory::ContinuedWithout(uint64_t member) const {
  const MutexLock lock(mutex_);
  const auto found = history_->left_behind.find(member);
  return found == history_->left_behind.end() ? std::nullopt : std::optional(found->second);
}

void Directory::Publish(Loop::Task tried) {
  may_publish_ = true;
  tried_ = std::move(tried);
  Publish();
  if (!publishing_) std::exchange(tried_, nullptr)();
}

void Directory::Publish() {
  const NodeOptions& options = replica_.options;
  const std::shared_ptr<const std::vector<api::Member>> members = current();
  const api::Member* const own = FindMember(*members, options.member_id);
  if (publishing_ || replica_.stopping.load() || own == nullptr) return;
  const bool same_folder = options.incarnation == 0 || own->incarnation == options.incarnation;
  const bool can_publish_key = replica_.applier.command_format() >= kKeysFormat;
  const bool key_is_known = std::any_of(members->begin(), members->end(),
                                        [&options](const api::Member& member) { return member.key == options.key; });
  const std::string key = own->key.empty() && can_publish_key && !key_is_known ? options.key : "";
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
