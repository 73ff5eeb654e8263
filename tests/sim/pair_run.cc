#include "tests/sim/pair_run.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "server/admin/warnings.h"
#include "tests/sim/slow_pair_faults.h"

namespace regent::sim {
namespace {

class PairDays : public SlowPairFaults {
 public:
  struct Kind {
    const char* name;
    void (PairDays::*strike)();
  };
  static const std::array<Kind, PairCounters::kKinds> kTable;
  static const std::array<Kind, 4> kScriptedKinds;

  PairDays(uint64_t seed, const Mutants& mutants) : SlowPairFaults(seed, mutants) {}

  PairResult Run() {
    Build();
    for (uint64_t step = 1; step <= kFaults && !is_over_ && !site_.verdict().broken(); ++step) {
      site_.BeginStep(step);
      const size_t kind = site_.Draw(kTable.size());
      ++counters_.faults[kind];
      Strike(kTable[kind]);
    }
    return Result();
  }

  PairResult RunOnly(const Kind& kind) {
    Build();
    Mend();
    Strike(kind);
    return Result();
  }

 private:
  static constexpr uint64_t kFaults = 3;

  void Strike(const Kind& kind) {
    const Site::Machines both = site_.InOrder();
    const size_t first = site_.Draw(2);
    one_ = both[first];
    other_ = both[1 - first];
    fault_ = absl::StrCat(kind.name, " of ", one_->name());
    LOG(INFO) << "== " << fault_;
    (this->*kind.strike)();
    ++counters_.rounds;
    counters_.excused_rounds += is_over_ ? 1 : 0;
    if (!is_over_) Mend();
  }

  PairResult Result() {
    counters_.writes = site_.clients().counters().writes;
    counters_.requests = witness_.bucket().counters().requests;
    counters_.timeouts = witness_.bucket().counters().timeouts;
    counters_.limited_writes = witness_.bucket().counters().limited_writes;
    return {site_.verdict().what(), site_.trace_hash(), counters_};
  }

  // ---- one machine fails ----

  void Kill() {
    one_->Kill();
    ExpectService(*other_, kResumesWithin);
  }

  void Isolate() {
    CutLink();
    witness_.bucket().faults().down_for.insert(one_->name());
    witness_.bucket().faults().hangs = true;
    ExpectService(*other_, kResumesWithin, seconds(15));
  }

  // Both reach the bucket.
  void Part() {
    if (Status(*one_).leader == one_->id()) std::swap(one_, other_);
    CutLink();
    ExpectService(*other_, kResumesWithin);
    Expect(!Serves(*one_, seconds(10)), "both machines serve");
  }

  void HangDisk() {
    one_->process()->HangDisk(seconds(15));
    ExpectService(*other_, kResumesWithin, seconds(11));
  }

  void FillDisk() {
    one_->disks().Fill(Disks::Which::kData, site_.Draw(2000));
    site_.RunFor(seconds(10));
    ExpectService(*other_, seconds(7), seconds(10));
  }

  void WipeDisk() {
    site_.Destroy(*one_, [this] { one_->Erase(Disks::Which::kData); });
    one_->SwitchOn();
    ExpectService(*other_, kResumesWithin);
  }

  // ---- both fail ----

  void LoseAllPower() {
    for (Installation* machine : site_.all()) machine->SwitchOff();
    other_->SwitchOn();
    Expect(Serves(*other_, seconds(15)), "a machine alone does not serve");
    site_.RunFor(seconds(2));
    other_->SwitchOff();
    one_->SwitchOn();
    Expect(!Serves(*one_, seconds(20)), "the loser serves");
    Expect(absl::StartsWith(server::AdviceText(Status(*one_)), "start " + other_->name()),
           "the loser does not name the winner");
    one_->SwitchOff();
    witness_.bucket().faults().is_down = true;
    other_->SwitchOn();
    Expect(Serves(*other_, seconds(10)), "the winner needs the bucket for its restart");
  }

  // One machine has a battery, which shuts it down in order.
  void LosePowerAndShutDown() {
    one_->SwitchOff();
    site_.RunFor(milliseconds(site_.Draw(1500)));
    other_->Restart();
    Expect(Serves(*other_, seconds(35)), "the machine that has shut down does not serve again");
  }

  // ---- the bucket fails ----

  void MaintainWithoutBucket() {
    witness_.bucket().faults().is_down = true;
    for (int i = 0; i < 2; ++i, std::swap(one_, other_)) {
      one_->Restart();
      ExpectService(*other_, kResumesWithin, seconds(8));
    }
    Expect(site_.Command(*other_, "/drain?node=" + one_->name(), seconds(30)).has_value(), "a drain fails");
    one_->SwitchOff();
    ExpectService(*other_, kResumesWithin);
    other_->SwitchOff();
    for (Installation* machine : site_.all()) machine->SwitchOn();
    Expect(Serves(*one_, seconds(10)), "both machines do not start");
    site_.Command(*other_, "/undrain?node=" + one_->name());
  }

  void RevokeKey() {
    const size_t changes = Status(*one_).changes.size();
    witness_.bucket().faults().down_for.insert(one_->name());
    ExpectService(*one_, milliseconds(500), seconds(65));
    for (Installation* machine : site_.all()) {
      const server::ClusterStatus status = Status(*machine);
      Expect(!server::IsHighlyAvailable(status) && !server::DescribeCluster(status).warnings.empty(),
             "the status hides it");
      Expect(status.has_pact && status.changes.size() == changes, "the pact has ended");
    }
  }

  void LoseBucketAndMachine() {
    witness_.bucket().faults().is_down = true;
    one_->SwitchOff();
    Expect(!Serves(*other_, seconds(15)), "a machine serves without the bucket");
    Expect(absl::StrContains(server::AdviceText(Status(*other_)), "bucket"), "the advice omits the bucket");
    witness_.Mend();
    Expect(Serves(*other_, seconds(10)), "the return of the bucket does not help");
  }

  void DelayBid() {
    witness_.bucket().faults().delays_puts = seconds(5 + site_.Draw(10));
    CutLink();
    site_.RunFor(seconds(4));
    if (site_.OneIn(2)) {
      for (Installation* machine : site_.all()) machine->Kill();
    }
    site_.wires().Heal();
    witness_.Mend();
    site_.RunFor(seconds(75));
    Mend();
    LosePower();
  }

  void EmptyBucket() {
    Part();
    witness_.bucket().objects().clear();
    one_->Kill();
    Expect(!Serves(*one_, seconds(80)), "the loser serves");
  }

  // ---- old images ----

  void StartOldImage() {
    const std::shared_ptr<Disks> image = one_->disks().OnlySynced();
    other_->SwitchOff();
    ExpectService(*one_, kResumesWithin);
    ExpectHeldBack(*image);
  }

  // The image still has a pact, for which nobody has bid.
  void StartImageOfFormerWitness() {
    site_.clients().SetPaused(site_.OneIn(2));
    site_.RunFor(seconds(1));
    const std::shared_ptr<Disks> image = one_->disks().OnlySynced();
    Installation& asked = *site_.InOrder()[site_.Draw(2)];
    if (site_.OneIn(2)) {
      place_ += "/moved";
    } else {
      const bool is_down = witness_.bucket().faults().is_down = site_.OneIn(3);
      const std::optional<std::string> answer = site_.Command(asked, "/witness/stop", seconds(80));
      Expect(answer.has_value() && absl::StrContains(*answer, "Warning:") == is_down, "the stop has a wrong answer");
      is_over_ = is_down;
      if (is_over_) return;
    }
    Start(asked);
    site_.clients().SetPaused(false);
    ExpectHeldBack(*image);
  }

  // The link and the bucket work, but the image knows of no other member.
  void StartLoneImage() {
    if (lone_image_.first == other_) std::swap(one_, other_);
    if (lone_image_.first != one_) return;
    site_.Destroy(*one_, [this] { one_->RollBack(*lone_image_.second); });
    ExpectService(*other_, kResumesWithin);
    if (site_.OneIn(2)) witness_.bucket().faults().delay = milliseconds(600);
    one_->SwitchOn();
    Expect(!Serves(*one_, seconds(25)), "the image of the single machine serves");
    one_->SwitchOff();
    witness_.bucket().faults().down_for.insert(one_->name());
    one_->SwitchOn();
    Expect(!Serves(*one_, seconds(25)), "the image serves after a restart without the bucket");
    is_over_ = true;
  }

  // Without the bucket, the images elect a leader, in the same term as the history that they lack.
  void StartBothImages() {
    const std::shared_ptr<Disks> image = one_->disks().OnlySynced(), other_image = other_->disks().OnlySynced();
    const MonotonicTime taken = site_.now();
    for (Installation* machine : site_.all()) machine->Kill();
    Mend();
    ExpectService(*one_, kResumesWithin, seconds(20));
    site_.RunFor(seconds(45));
    const auto term = [this] { return one_->node() == nullptr ? 0 : one_->node()->CurrentHeader().raft_term; };
    const uint64_t lost_term = term();
    is_over_ = true;
    site_.ExpectHistories();
    site_.clients().ledger().OnRolledBack(taken);
    const bool is_down = site_.OneIn(2);
    witness_.bucket().faults() = {.is_down = is_down, .delay = milliseconds(900)};
    RollBack(*one_, *image);
    RollBack(*other_, *other_image);
    Expect(Serves(*one_, seconds(15)) == is_down, "the images need the bucket, or do not wait for a slow one");
    witness_.Mend();
    site_.RunFor(seconds(17));
    // After a split vote, their log has passed the check-ins.
    if (is_down && term() > lost_term) return Kill();
    Expect(!Serves(*one_, seconds(10)), "the images serve although they have read newer check-ins");
    if (!site_.Command(*one_, "/recover?yes").has_value()) site_.Command(*other_, "/recover?yes");
    Expect(Serves(*one_, seconds(30)), "a recovery does not help");
  }

  // The leader sleeps, while the other machine goes on alone and then back in time. Only a recovery would help.
  void WakeOldLeader() {
    if (Status(*one_).leader != one_->id()) std::swap(one_, other_);
    site_.clients().SetPaused(true);
    site_.RunFor(seconds(3));
    const std::shared_ptr<Disks> image = other_->disks().OnlySynced();
    one_->process()->loop(Process::MemberLoop::kRaft).Stall(seconds(25));
    witness_.bucket().faults().down_for.insert(one_->name());
    other_->Kill();  // closes the connections: on dead ones, the leader would step down before it is heard
    site_.RunFor(milliseconds(50));
    CutLink();
    Expect(Serves(*other_, seconds(15)), "the other machine does not take over");
    ExpectService(*other_, kResumesWithin);
    RollBack(*other_, *image);
    site_.RunFor(seconds(3));
    site_.wires().Heal();
    Expect(!Serves(*one_, seconds(20)), "the old leader serves");
    is_over_ = true;
  }

  // ---- a third machine ----

  void Grow() {
    Installation& third = site_.Add();
    site_.Join(third, site_.IssueToken(*one_));
    Expect(site_
               .Await([this] { return site_.FindFlaw().empty() && site_.followers().size() == 2 ? "" : "two"; },
                      seconds(60))
               .empty(),
           "the third machine gets no vote");
    Expect(site_.Command(third, "/remove?node=" + one_->name(), seconds(60)).has_value(), "the removal fails");
    site_.Discard(*one_);
  }

  PairCounters counters_;
};

const std::array<PairDays::Kind, PairCounters::kKinds> PairDays::kTable = {{
    {"kills", &PairDays::Kill},
    {"power-losses", &PairDays::LosePower},
    {"isolations", &PairDays::Isolate},
    {"cut-links", &PairDays::Part},
    {"hung-disks", &PairDays::HangDisk},
    {"full-disks", &PairDays::FillDisk},
    {"wiped-disks", &PairDays::WipeDisk},
    {"all-power-losses", &PairDays::LoseAllPower},
    {"shutdowns", &PairDays::LosePowerAndShutDown},
    {"maintenances", &PairDays::MaintainWithoutBucket},
    {"revoked-keys", &PairDays::RevokeKey},
    {"double-outages", &PairDays::LoseBucketAndMachine},
    {"late-bids", &PairDays::DelayBid},
    {"emptied-buckets", &PairDays::EmptyBucket},
    {"slow-buckets", &PairDays::SlowDownBucket},
    {"refused-requests", &PairDays::RefuseOneRequest},
    {"troubled-buckets", &PairDays::TroubleBucket},
    {"write-limits", &PairDays::LimitWrites},
    {"deleted-keys", &PairDays::DeleteKey},
    {"old-images", &PairDays::StartOldImage},
    {"former-witnesses", &PairDays::StartImageOfFormerWitness},
    {"lone-images", &PairDays::StartLoneImage},
    {"two-images", &PairDays::StartBothImages},
    {"old-leaders", &PairDays::WakeOldLeader},
    {"third-machines", &PairDays::Grow},
}};

const std::array<PairDays::Kind, 4> PairDays::kScriptedKinds = {{
    {"mediocre-disks", &PairDays::SlowDownOneOfMediocreDisks},
    {"ties", &PairDays::TieRace},
    {"sole-images", &PairDays::StartImageBesideSlowBucket},
    {"new-names", &PairDays::PassToNewNames},
}};

}  // namespace

const char* PairCounters::NameOf(size_t kind) { return PairDays::kTable[kind].name; }

PairResult RunPair(uint64_t seed, const Mutants& mutants) { return PairDays(seed, mutants).Run(); }

PairResult RunPairFault(uint64_t seed, std::string_view name) {
  for (const auto kinds :
       {std::span<const PairDays::Kind>(PairDays::kTable), std::span<const PairDays::Kind>(PairDays::kScriptedKinds)}) {
    const auto kind = std::ranges::find_if(kinds, [name](const PairDays::Kind& one) { return one.name == name; });
    if (kind != kinds.end()) return PairDays(seed, {}).RunOnly(*kind);
  }
  return {.broken = "there is no such fault", .counters = {}};
}

}  // namespace regent::sim
