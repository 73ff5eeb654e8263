#include "tests/sim/disaster_run.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/transport/peer/gatekeeper.h"
#include "tests/sim/installation.h"
#include "tests/sim/narrator.h"
#include "tests/sim/truth.h"

namespace regent::sim {
namespace {

class Disasters {
 public:
  Disasters(uint64_t seed, const Mutants& mutants) : random_(seed), world_{scheduler_, wires_, random_, mutants} {
    scheduler_.SetStalls(60, std::chrono::milliseconds(4));
    wires_.on_heard = [this](const Plug& from, const Plug& to) { OnHeard(At(from), At(to)); };
    for (size_t number = 1; number <= (seed % 4 == 0 ? 5 : 3); ++number) {
      Installation& one = *owned_.emplace_back(std::make_unique<Installation>(world_, absl::StrCat("m", number)));
      one.flags()["name"] = one.name();
      one.flags()["initial-advertise-peer-urls"] = UrlOf(one);
      one.flags()["strict-reconfig-check"] = "false";
      one.on_exit = [this, &one](const server::Ending& ending) { OnExit(one, ending); };
      all_.push_back(&one);
    }
  }

  DisasterResult Run() {
    Choose(OneIn(2) ? 1 : all_.size());
    for (Installation* one : Chosen()) Start(*one);
    for (int round = 0; round < kRounds && !verdict_.broken(); ++round) {
      Grow();
      CheckService();
      const Backup older = TakeBackup();
      all_[random_() % all_.size()]->SwitchOff();
      StartTheRest();
      CheckService();
      const Backup newer = TakeBackup();
      CheckService();
      if (!verdict_.broken()) Strike(newer, older);
    }
    return {verdict_.what(), scheduler_.trace_hash(), counters_};
  }

 private:
  static constexpr int kRounds = 4;
  static constexpr Duration kSettle = std::chrono::seconds(8);

  struct Backup {
    storage::MemoryDisk rows;
    int64_t keys = 0;
  };

  void Strike(const Backup& newer, const Backup& older) {
    StopAll();
    if (OneIn(2)) Shuffle(all_);
    if (OneIn(3)) return Force();
    if (OneIn(3)) return RestoreAlone(newer);
    if (OneIn(4)) return RestoreTooFew(newer);
    RestoreMajority(newer, older);
    if (!OneIn(3)) return;
    ++counters_.repeated_restores;
    StopAll();
    is_repeated_ = true;
    RestoreMajority(newer, older);
    is_repeated_ = false;
  }

  void Force() {
    ++counters_.forced;
    Choose(1);
    all_[0]->flags()["force-new-cluster"] = "true";
    Start(*all_[0]);
    all_[0]->flags().erase("force-new-cluster");
    scheduler_.RunFor(kSettle);
    StartTheRest();
    if (CheckService() > 0) verdict_.Broken("both sides of --force-new-cluster acknowledge writes");
    for (Installation* one : all_) {
      if (!chosen_.contains(one) && one->node() != nullptr) verdict_.Broken(one->name() + " ignores its removal");
    }
  }

  void RestoreAlone(const Backup& backup) {
    ++counters_.lone_restores;
    Choose(1);
    Restore(*all_[0], backup);
    StartTheRest();
    CheckService();
  }

  void RestoreTooFew(const Backup& backup) {
    ++counters_.incomplete_restores;
    Choose(all_.size());
    chosen_ = {all_[0]};
    for (Installation* one : all_) one->Erase(Disks::Which::kData);
    Restore(*all_[0], backup);
    StartTheRest();
    scheduler_.RunFor(kSettle);
    if (chosen_.size() > 1) verdict_.Broken("empty members have joined a restored minority");
    RestoreTheRest(backup);
  }

  void RestoreMajority(const Backup& backup, const Backup& other) {
    ++counters_.restores;
    Choose(all_.size());
    for (size_t i = all_.size() / 2 + 1; i < all_.size(); ++i) {
      chosen_.erase(all_[i]);
      if (OneIn(2)) {
        ++counters_.with_old_data;
      } else if (OneIn(2)) {
        ++counters_.with_other_backup;
        Restore(*all_[i], other);
      } else {
        all_[i]->Erase(Disks::Which::kData);
      }
    }
    for (Installation* one : Chosen()) Restore(*one, backup);
    StartTheRest();
    if (CheckService() > 0) verdict_.Broken("a minority acknowledges writes");
    RestoreTheRest(backup);
  }

  // The operator follows the advice in the logs.
  void RestoreTheRest(const Backup& backup) {
    // The others have met a member that was stopped afterwards, so they would refuse its next data directory.
    const auto was_refused = [this](Installation* one) {
      return may_be_refused_.contains(one) && !chosen_.contains(one);
    };
    if (std::ranges::any_of(all_, was_refused)) {
      StopAll();
      chosen_.clear();
      keys_ = backup.keys;
    }
    may_be_refused_.clear();
    for (Installation* one : all_) {
      if (!chosen_.contains(one)) Require(*one, RestoreWhileOff(*one, backup));
    }
    scheduler_.RunFor(std::chrono::seconds(1));
    Choose(all_.size());
    StartTheRest();
    CheckService();
  }

  // Adds the other machines as new members.
  void Grow() {
    for (Installation* one : all_) {
      if (!chosen_.contains(one)) one->Erase(Disks::Which::kData);
    }
    for (size_t size = chosen_.size(); size < all_.size(); ++size) {
      scheduler_.RunFor(kSettle);
      if (verdict_.broken()) return;
      Installation& added = *all_[size];
      all_[0]->node()->Propose(api::MemberAddRequest{.peer_urls = {UrlOf(added)}}, scheduler_.now() + kSettle,
                               [](const absl::StatusOr<api::WriteResult>&) {});
      scheduler_.RunFor(std::chrono::seconds(1));
      Choose(size + 1);
      added.flags()["initial-cluster-state"] = "existing";
      Start(added);
    }
  }

  // Writes through every member, and reads through the chosen ones. Returns how many writes the others acknowledge.
  int CheckService() {
    scheduler_.RunFor(kSettle);
    if (verdict_.broken()) return 0;
    const auto acknowledged = std::make_shared<std::set<Installation*>>();
    for (Installation* one : all_) {
      if (one->node() == nullptr) continue;
      one->node()->Propose(api::PutRequest{.key = absl::StrCat("key", ++counters_.writes)},
                           scheduler_.now() + std::chrono::seconds(1),
                           [=](const absl::StatusOr<api::WriteResult>& put) {
                             if (put.ok()) acknowledged->insert(one);
                           });
    }
    scheduler_.RunFor(std::chrono::seconds(2));
    keys_ += std::ssize(chosen_);
    for (Installation* one : Chosen()) {
      if (acknowledged->erase(one) == 0) verdict_.Broken(one->name() + " accepts no write");
      const int64_t keys = CountKeys(*one);
      if (keys != keys_) verdict_.Broken(absl::StrCat(one->name(), " has ", keys, " keys instead of ", keys_));
    }
    return static_cast<int>(acknowledged->size());
  }

  int64_t CountKeys(Installation& one) {
    const auto count = std::make_shared<int64_t>(-1);
    one.node()->Range({.key = "k", .range_end = "l"}, scheduler_.now() + kSettle,
                      [count](const absl::StatusOr<api::RangeResult>& range) {
                        if (range.ok()) *count = range->count;
                      });
    scheduler_.RunFor(std::chrono::milliseconds(300));
    return *count;
  }

  // The first `size` machines are to form the cluster.
  void Choose(size_t size) {
    chosen_ = {all_.begin(), all_.begin() + static_cast<ptrdiff_t>(size)};
    std::string list;
    for (Installation* one : Chosen()) absl::StrAppend(&list, list.empty() ? "" : ",", one->name(), "=", UrlOf(*one));
    for (Installation* one : Chosen()) {
      one->flags()["initial-cluster"] = list;
      one->flags()["initial-cluster-state"] = "new";
    }
  }
  std::vector<Installation*> Chosen() const {
    std::vector<Installation*> chosen = all_;
    std::erase_if(chosen, [this](Installation* one) { return !chosen_.contains(one); });
    return chosen;
  }

  Backup TakeBackup() { return verdict_.broken() ? Backup{} : Backup{all_[0]->Backup(), keys_}; }
  void Restore(Installation& one, const Backup& backup) {
    Require(one, RestoreWhileOff(one, backup));
    if (chosen_.contains(&one)) keys_ = backup.keys;
  }

  static absl::Status RestoreWhileOff(Installation& one, const Backup& backup) {
    one.Erase(Disks::Which::kData);
    return one.Restore(backup.rows, /*revision=*/0);
  }

  // Returns when the start has ended.
  void Start(Installation& one) {
    one.SwitchOn();
    one.Enable();
    do {
      scheduler_.RunFor(std::chrono::milliseconds(1));
    } while (one.process() != nullptr && one.node() == nullptr);
    if (chosen_.contains(&one)) return;
    counters_.starts_refused += one.node() == nullptr ? 1 : 0;
    if (one.node() == nullptr || one.process()->storage()->joining.empty()) return;
    ++counters_.empty_joined;
    if (is_repeated_) may_be_refused_.insert(&one);
    chosen_.insert(&one);
  }
  void StartTheRest() {
    std::vector<Installation*> order = all_;
    Shuffle(order);
    for (Installation* one : order) {
      if (one->node() == nullptr) Start(*one);
      if (OneIn(2)) scheduler_.RunFor(std::chrono::milliseconds(random_() % 5000));
    }
  }
  void StopAll() {
    for (Installation* one : all_) one->SwitchOff();
    scheduler_.RunFor(std::chrono::seconds(1));
  }
  // No supervisor starts it again.
  void OnExit(Installation& one, const server::Ending& ending) {
    // It cannot tell a member that is left over from the same restore from one that knows of data that it has lost.
    if (may_be_refused_.contains(&one) && absl::StrContains(ending.reason, "already been bootstrapped"))
      chosen_.erase(&one);
    if (chosen_.contains(&one)) verdict_.Broken(one.name() + " ends: " + ending.reason);
    one.Disable();
  }

  void OnHeard(Installation* from, Installation* to) {
    if (chosen_.contains(from) == chosen_.contains(to)) return;
    // The gatekeeper stands behind the port.
    const storage::NodeFacts& facts = to->process()->storage()->facts;
    const server::Gatekeeper gatekeeper({.origin = facts.origin, .restored = facts.restored});
    if (!gatekeeper.ListensTo([&] { return to->plug().port->ConnectedSince({from->id()}).has_value(); })) return;
    verdict_.Broken(to->name() + " accepts messages from " + from->name() + ", which has other data");
  }
  Installation* At(const Plug& plug) const {
    return *std::ranges::find_if(all_, [&plug](const Installation* one) { return &one->plug() == &plug; });
  }
  static std::string UrlOf(const Installation& one) { return "http://" + one.plug().address + ":2380"; }

  void Require(const Installation& one, const absl::Status& status) {
    if (!status.ok()) verdict_.Broken(one.name() + ": " + status.ToString());
  }
  bool OneIn(uint64_t times) { return random_() % times == 0; }
  void Shuffle(std::vector<Installation*>& list) {  // std::shuffle differs between libraries
    for (size_t i = list.size(); i > 1; --i) std::swap(list[i - 1], list[random_() % i]);
  }

  std::mt19937_64 random_;
  Scheduler scheduler_{random_()};
  Narrator narrator_{scheduler_};
  Wires wires_{scheduler_, random_()};
  World world_;
  Verdict verdict_;
  DisasterCounters counters_;
  std::vector<std::unique_ptr<Installation>> owned_;
  std::vector<Installation*> all_;
  std::set<Installation*> chosen_;  // never iterated: its order differs between runs
  int64_t keys_ = 0;                // that the chosen ones must have
  bool is_repeated_ = false;        // the backup is restored for the second time
  // Those that have then started without data (docs/reference/limits.md).
  std::set<Installation*> may_be_refused_;
};

}  // namespace

DisasterResult RunDisasters(uint64_t seed, const Mutants& mutants) { return Disasters(seed, mutants).Run(); }

}  // namespace regent::sim
