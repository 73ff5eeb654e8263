#include "tests/sim/repair_cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/cluster/healing_records.h"

namespace regent::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

RepairCluster::RepairCluster(uint64_t seed, size_t size, const Mutants& mutants, std::string standbys)
    : random_(seed),
      mutants_(mutants),
      standbys_setting_(std::move(standbys)),
      scheduler_(random_()),
      network_(scheduler_, random_()) {
  scheduler_.SetStalls(60, milliseconds(4));
  network_.OnEnd([this](uint64_t id, server::Reaction reaction) { OnEnd(id, reaction); });
  for (uint64_t id = 1; id <= size; ++id) {
    owned_.push_back(std::make_unique<RepairSite>(MakeWorld(), id, FirstMembers(size)));
    all_.push_back(owned_.back().get());
  }
  if (seed % 2 == 0) users_.emplace(seed, counters_.permitted, counters_.denied);
  loop_->Post([this] { Act(); });
}

RepairSite::World RepairCluster::MakeWorld() {
  const auto any_node = [this] {
    RepairSite* const site = AnyRunning();
    return site == nullptr ? nullptr : site->node();
  };
  const auto all_ids = [this] {
    std::vector<raft::NodeId> ids;
    for (const RepairSite* site : all_) ids.push_back({site->id()});
    return ids;
  };
  const auto node_of = [this](uint64_t id) {
    const auto site = std::ranges::find(all_, id, &RepairSite::id);
    return site == all_.end() ? nullptr : (*site)->node();
  };
  return {scheduler_, *loop_,    network_, random_, truth_,  verdict_,
          mutants_,   counters_, any_node, all_ids, node_of, standbys_setting_};
}

RepairSite& RepairCluster::Add(server::JoinRequest request, const std::function<void(RepairSite&)>& prepare) {
  owned_.push_back(std::make_unique<RepairSite>(MakeWorld(), std::move(request)));
  all_.push_back(owned_.back().get());
  prepare(*all_.back());
  all_.back()->SwitchOn();
  return *all_.back();
}

void RepairCluster::Discard(RepairSite& site) {
  site.SwitchOff();
  std::erase(all_, &site);
  ++discarded_members_;
}

RepairSite* RepairCluster::AnyRunning() {
  Sites running = all_;
  std::erase_if(running, [](const RepairSite* site) { return site->node() == nullptr; });
  return running.empty() ? nullptr : running[Draw(running.size())];
}

void RepairCluster::Act() {
  loop_->PostAfter(milliseconds(50 + Draw(300)), [this] { Act(); });
  RepairSite* const site = AnyRunning();
  if (site == nullptr) return;
  RepairSite& entry = *all_[standbys_setting_.empty() ? 0 : Draw(all_.size())];
  Write(entry.is_spare() ? entry : *site);
  if (users_.has_value()) users_->Act(*site->node());
  network_.Greet(site->id(), all_[Draw(all_.size())]->id());
}

std::string RepairCluster::Write(RepairSite& site) {
  std::string key = absl::StrCat("key", ++counters_.writes, ".");
  server::Node* const node = site.server();
  if (node == nullptr) return key;
  const bool has_users = !node->auth()->users.empty();
  node->ProposeAs(has_users ? UserClient::Root() : api::Identity(), api::PutRequest{.key = key, .value = key},
                  scheduler_.now() + seconds(2), [this, key](const absl::StatusOr<api::WriteResult>& put) {
                    if (!put.ok()) return;
                    acknowledged_.insert(key);
                    revision_ = std::max(revision_, std::get<api::PutResult>(*put).revision.value);
                  });
  return key;
}

void RepairCluster::OnEnd(uint64_t id, server::Reaction reaction) {
  const auto site = std::find_if(all_.begin(), all_.end(), [id](const RepairSite* one) { return one->id() == id; });
  if (site == all_.end()) return;
  if (reaction == server::Reaction::kBeSpare) return (*site)->BecomeSpare();
  if (reaction != server::Reaction::kReturn && reaction != server::Reaction::kRepair)
    return verdict_.Broken((*site)->request().name + " ends, and does not return");
  loop_->Post([this, &site = **site, id] {
    if (site.id() != id || site.node() == nullptr) return;
    const auto applied_term = [](RepairSite* one) {
      return one->node() == nullptr ? uint64_t{0} : one->machine().state_machine().applied_term().value;
    };
    site.Return(storage::TermsIn(std::ranges::max(all_, {}, applied_term)->machine().state_machine().Settings()));
  });
}

int64_t RepairCluster::AcceptLoss() {
  has_lost_writes_ = true;
  acknowledged_.clear();
  return revision_;
}

void RepairCluster::RunFor(Duration duration) {
  if (!verdict_.broken()) scheduler_.RunFor(duration);
  if (history_.broken() && !has_lost_writes_) verdict_.Broken(history_.what());
}

std::optional<server::ClusterStatus> RepairCluster::StatusOf(RepairSite& site) {
  if (site.node() == nullptr) return std::nullopt;
  const auto status = std::make_shared<std::optional<server::ClusterStatus>>();
  site.node()->control().ReadStatus([status](server::ClusterStatus read) { *status = std::move(read); });
  RunFor(milliseconds(30));
  return *status;
}

// Also notes the roles.
std::string RepairCluster::FindFlaw() {
  std::optional<server::ClusterStatus> status;
  const auto spares = static_cast<size_t>(std::ranges::count_if(all_, &RepairSite::is_spare));
  for (RepairSite* site : all_) {
    const std::string& name = site->request().name;
    if (site->is_spare() && site->server() == nullptr) return name + " finds no member";
    if (site->is_spare()) continue;
    status = StatusOf(*site);
    if (!status.has_value() || site->node() == nullptr || !site->node()->ready()) return name + " does not serve";
    if (!status->quorum || status->failure_tolerance == 0) return name + " reports no high availability";
    if (!status->alarms.empty()) return name + " reports an alarm";
    if (status->members.size() != all_.size() - spares + discarded_members_) return name + " lists other members";
    if (static_cast<size_t>(
            std::ranges::count(status->spares, server::MemberState::kReady, &server::MemberStatus::state)) != spares)
      return name + " lists other spares";
    if (!status->next_copy_why.empty()) return name + " wants a change: " + status->next_copy_why;
    if (!status->next_voters.empty()) return name + " wants other voters";
  }
  leader_ = nullptr;
  followers_.clear();
  standbys_.clear();
  spares_.clear();
  for (size_t i = all_.size(); i > 1; --i) std::swap(all_[i - 1], all_[Draw(i)]);
  for (RepairSite* site : all_) {
    if (site->is_spare()) {
      spares_.push_back(site);
      continue;
    }
    const auto member = std::find_if(status->members.begin(), status->members.end(),
                                     [site](const server::MemberStatus& one) { return one.id == site->id(); });
    if (member == status->members.end() || member->lost || member->outdated)
      return site->request().name + " is no sound member";
    if (site->id() == status->leader) {
      leader_ = site;
    } else {
      (member->role == server::MemberRole::kStandby ? standbys_ : followers_).push_back(site);
    }
  }
  return leader_ != nullptr && followers_.size() == 2 ? "" : "the cluster has not three voters";
}

void RepairCluster::AwaitWhole(const std::string& fault, Duration patience) {
  network_.Heal();
  network_.SetWeather({.delay_max = milliseconds(2)});
  for (RepairSite* site : all_) site->SwitchOn();
  const MonotonicTime until = scheduler_.now() + patience;
  std::string flaw;
  // What the members know of each other is a few seconds old, so one good look proves little.
  for (int good = 0; good < 4 && !verdict_.broken(); good = flaw.empty() ? good + 1 : 0) {
    if (good == 0 && scheduler_.now() > until) return verdict_.Broken(absl::StrCat("after ", fault, ", ", flaw));
    RunFor(seconds(1));
    flaw = FindFlaw();
  }
  CheckWrites(fault);
}

void RepairCluster::CheckWrites(const std::string& fault) {
  for (RepairSite* site : all_) {
    if (verdict_.broken()) return;
    const std::set<std::string> expected = acknowledged_;
    const int64_t revision = revision_;
    if (!site->is_spare()) RunFor(milliseconds(300));
    if (site->node() == nullptr) continue;
    const auto now = site->machine().state_machine().view();
    const auto is_missing = [&now](const std::string& key) {
      const absl::StatusOr<api::RangeResult> found = now->Range({.key = key});
      return !found.ok() || found->count != 1;
    };
    if (now->revision().value < revision || std::any_of(expected.begin(), expected.end(), is_missing))
      verdict_.Broken(absl::StrCat("after ", fault, ", ", site->request().name, " lacks an acknowledged write"));
  }
  const size_t before = acknowledged_.size();
  RunFor(seconds(1));
  if (acknowledged_.size() == before) verdict_.Broken(absl::StrCat("after ", fault, ", no write succeeds"));
}

}  // namespace regent::sim
