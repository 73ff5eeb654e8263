#include "tests/server/features/move/move_walk.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "server/base/runtime/random.h"
#include "server/features/move/move_routes.h"
#include "server/features/move/move_steps.h"
#include "tests/move/source_model.h"

namespace regent::server {
namespace {

using storage::MovePhase;
using storage::MoveState;

constexpr int kEventsInWalk = 3000;
constexpr int kCalmRounds = 100;
constexpr std::array kPhaseNames = {"none",    "first copy", "following", "copying",
                                    "differs", "holding",    "serving",   "leaving"};

std::string NameOf(MovePhase phase) { return kPhaseNames.at(static_cast<size_t>(phase)); }

class Walk {
 public:
  Walk(uint64_t seed, const MoveMutants& mutants, WalkCounters& counters)
      : random_(seed), mutants_(mutants), counters_(counters) {}

  std::string Run() {
    using Event = void (Walk::*)();
    std::vector<Event> urn;
    for (const Event event : {&Walk::Survey, &Walk::Lead, &Walk::Follow, &Walk::Operate, &Walk::Write, &Walk::Read})
      urn.insert(urn.end(), 1 + Draw(5), event);
    for (; now_ < kEventsInWalk && violation_.empty(); ++now_) {
      (this->*urn[Draw(urn.size())])();
      CheckSides();
      DeliverUntil(now_);
    }
    Settle();
    return violation_;
  }

 private:
  struct Entry {
    MoveState state;
    StoreContents store;
  };
  struct Leader {
    size_t applied = 0;
    std::optional<SourceFacts> survey;
  };

  size_t Draw(size_t count) { return random_.Next() % count; }
  bool OneIn(size_t count) { return !is_calm_ && Draw(count) == 0; }
  MoveState state() const { return log_.back().state; }
  void Require(bool holds, const char* otherwise) {
    if (!holds && violation_.empty()) violation_ = otherwise + (" in phase " + NameOf(state().phase));
  }

  // ---- the network ---------------------------------------------------------------------------------------------------

  void Later(const std::function<void()>& arrive) {
    if (OneIn(10)) return;
    if (OneIn(10)) Later(arrive);
    in_flight_.emplace(now_ + Draw(OneIn(6) ? 500 : 4), arrive);
  }
  void DeliverUntil(size_t time) {
    while (!in_flight_.empty() && in_flight_.begin()->first <= time) {
      in_flight_.extract(in_flight_.begin()).mapped()();
      CheckSides();
    }
  }
  size_t AnyMember() { return Draw(members_.size()); }
  SourceModel& SourceAt(size_t member) { return sources_[members_[member]]; }

  // ---- the cluster ---------------------------------------------------------------------------------------------------

  void Propose(MoveState from, MovePhase to) {
    Later([this, from, to] {
      const std::optional<MoveState> after = storage::AfterTransition(state(), {from, to});
      ++counters_[after.has_value() ? NameOf(from.phase) + " to " + NameOf(to) : "outdated proposals"];
      if (!after.has_value()) return;
      log_.push_back({*after, log_.back().store});
      if (to == MovePhase::kHolding) users_at_switch_ = SourceAt(0).contents.users;
      if (to == MovePhase::kServing) Require(log_.back().store.users >= users_at_switch_, "users are lost");
      if (to == MovePhase::kFollowing) used_files_ = files_.size();
      if (to == MovePhase::kLeaving) files_.push_back({{after->fence}, log_.back().store});
    });
  }

  void ProposeCopy(MoveState from, const std::function<void(StoreContents&)>& change) {
    Later([this, from, change] {
      if (state() == from && from.TakesCopies()) change(log_.emplace_back(log_.back()).store);
    });
  }

  void Survey() {
    const size_t member = AnyMember();
    Later([this, member, cluster = members_[member], fences = SourceAt(member).fences,
           is_whole = members_[0] == members_[1]] {
      // A restore of the member ends the connection.
      if (cluster == members_[member]) leaders_[Draw(2)].survey = {fences, SourceAt(member).contents, is_whole};
    });
  }

  void Lead() {
    const size_t which = Draw(2);
    Leader& leader = leaders_[which];
    if (is_calm_ || OneIn(which == 0 ? 2 : 30)) leader.applied = log_.size() - 1;
    if (OneIn(100)) leader = {.applied = Draw(log_.size())};  // a restart
    const Entry seen = log_[leader.applied];
    const MoveStep step = NextMoveStep({seen.state, seen.store, leader.survey, OneIn(15)}, mutants_);
    if (step.kind == MoveStep::Kind::kPropose) Propose(seen.state, step.to);
    if (step.kind == MoveStep::Kind::kCopyLeases)
      ProposeCopy(seen.state,
                  [leases = leader.survey->contents.leases](StoreContents& store) { store.leases = leases; });
    if (step.kind != MoveStep::Kind::kRaise && step.kind != MoveStep::Kind::kLift) return;
    Later([this, step] {
      const bool raises = step.kind == MoveStep::Kind::kRaise;
      raises ? SourceAt(AnyMember()).Raise(step.fence) : SourceAt(AnyMember()).Lift(step.fence);
      if (step.fence < state().fence) ++counters_[raises ? "late raises" : "late lifts"];
    });
  }

  void Follow() {
    const MoveState from = state();
    const bool has_snapshot = from.phase == MovePhase::kFirstCopy || from.phase == MovePhase::kCopying;
    ProposeCopy(from, [has_snapshot, read = SourceAt(0).contents](StoreContents& store) {
      if (has_snapshot && read.revision >= store.revision) store = read;
      store.revision = std::max(store.revision, read.revision);
    });
    if (has_snapshot) Propose(from, MovePhase::kFollowing);
    if (from.phase != MovePhase::kFollowing) return;
    if (OneIn(10)) Propose(from, OneIn(100) ? MovePhase::kDiffers : MovePhase::kCopying);
  }

  // ---- the operator --------------------------------------------------------------------------------------------------

  void Operate() {
    const MoveState from = state();
    if (from.phase == MovePhase::kFollowing && OneIn(30)) SourceAt(0).ChangeUsers();
    if (from.phase == MovePhase::kFollowing && OneIn(8)) Propose(from, MovePhase::kHolding);
    if (from.phase == MovePhase::kServing && OneIn(8))
      Propose(from, OneIn(50) ? MovePhase::kNone : MovePhase::kLeaving);
    if (from.phase != MovePhase::kLeaving) return;
    if (OneIn(30)) Propose(from, MovePhase::kServing);
    if (OneIn(3)) Restore(AnyMember(), OneIn(5) ? used_files_ + Draw(files_.size() - used_files_) : files_.size() - 1);
  }

  // Members that were restored from the same file form a cluster. The operator leaves those with the right file alone.
  void Restore(size_t member, size_t file) {
    if (restored_from_[member] == files_.size() - 1) return;
    const size_t other = 1 - member;
    sources_.push_back(files_[file]);
    members_[member] = restored_from_[other] == file ? members_[other] : sources_.size() - 1;
    restored_from_[member] = file;
    ++counters_[file + 1 == files_.size() ? "restores" : "restores of old files"];
  }

  // ---- clients -------------------------------------------------------------------------------------------------------

  MoveState AnyView() { return OneIn(2) ? log_[Draw(log_.size())].state : state(); }

  void Write() {
    const MoveRoute route = RouteOfWrite(AnyView());
    const bool of_keys = !OneIn(4);
    if (route == MoveRoute::kSource) {
      SourceModel& source = SourceAt(AnyMember());
      if (of_keys ? source.ChangeKeys() : source.ChangeLeases()) acknowledged_ = source.contents;
    } else if (route == MoveRoute::kStore && state().TakesWrites()) {
      StoreContents& store = log_.emplace_back(log_.back()).store;
      store.revision += of_keys ? 1 : 0;
      store.leases += of_keys ? 0 : 1;
      acknowledged_ = store;
    }
  }

  void Read() {
    const MoveState routed = AnyView();
    const MoveRoute route = RouteOfRead(routed);
    const size_t member = AnyMember();
    const auto answer = [this, least = acknowledged_.revision](int64_t revision, const char* counter) {
      Require(revision >= least, "a read is stale");
      ++counters_[counter];
    };
    if (route == MoveRoute::kStore) {
      if (MayAnswer(routed, state(), mutants_)) answer(log_.back().store.revision, "reads of the store");
    } else if (route == MoveRoute::kSource && OneIn(2)) {
      Later([this, routed, answer, revision = SourceAt(member).contents.revision] {
        if (MayAnswer(routed, state(), mutants_)) answer(revision, "reads before their arbiter");
      });
    } else if (route == MoveRoute::kSource) {
      const bool has_quorum = OneIn(2);
      if (has_quorum ? !MayAnswer(routed, state(), mutants_) : !MayReadFromSource(SourceAt(member).fences, mutants_))
        return;
      Later([this, answer, has_quorum, cluster = members_[member]] {
        answer(sources_[cluster].contents.revision,
               has_quorum ? "reads after their arbiter" : "reads without a quorum");
      });
    }
  }

  // ---- checks --------------------------------------------------------------------------------------------------------

  std::vector<StoreContents> WritableSides() {
    std::vector<StoreContents> sides;
    if (state().TakesWrites()) sides.push_back(log_.back().store);
    if (SourceAt(0).TakesWrites()) sides.push_back(SourceAt(0).contents);
    if (SourceAt(1).TakesWrites() && members_[0] != members_[1]) sides.push_back(SourceAt(1).contents);
    return sides;
  }

  void CheckSides() {
    const std::vector<StoreContents> sides = WritableSides();
    Require(sides.size() <= 1, "two sides accept writes");
    for (const StoreContents& side : sides)
      Require(side.revision == acknowledged_.revision && side.leases == acknowledged_.leases, "writes are lost");
  }

  void Settle() {
    is_calm_ = true;
    DeliverUntil(SIZE_MAX);
    for (int round = 0; round < kCalmRounds; ++round) {
      if (state().phase == MovePhase::kLeaving) Restore(round % 2, files_.size() - 1);
      Survey();
      Follow();
      Lead();
      DeliverUntil(SIZE_MAX);
    }
    Require(!WritableSides().empty(), "no side accepts writes");
  }

  Random random_;
  const MoveMutants mutants_;
  WalkCounters& counters_;
  size_t now_ = 0;
  bool is_calm_ = false;
  std::multimap<size_t, std::function<void()>> in_flight_;  // by the time of arrival

  std::vector<Entry> log_ = {{{MovePhase::kFirstCopy}, {.revision = 1}}};
  std::array<Leader, 2> leaders_;
  std::vector<SourceModel> sources_ = {SourceModel()};  // every cluster of etcd that has existed
  std::array<size_t, 2> members_{};                     // the cluster of each member
  std::array<std::optional<size_t>, 2> restored_from_;
  std::vector<SourceModel> files_;  // the snapshots for the way back
  size_t used_files_ = 0;           // the log has given up their fences

  StoreContents acknowledged_{.revision = 1};
  uint64_t users_at_switch_ = 0;
  std::string violation_;
};

}  // namespace

std::string WalkThroughMoves(uint64_t seed, const MoveMutants& mutants, WalkCounters& counters) {
  return Walk(seed, mutants, counters).Run();
}

}  // namespace regent::server
