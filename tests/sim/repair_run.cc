#include "tests/sim/repair_run.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "tests/sim/repair_cluster.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class Repairs {
 public:
  Repairs(uint64_t seed, const Mutants& mutants) : cluster_(seed, 3 + seed % 3, mutants) {}

  RepairResult Run() {
    struct Fault {
      const char* name;
      void (Repairs::*inject)();
    };
    static constexpr Fault kFaults[] = {{"damaged stores", &Repairs::DamageStores},
                                        {"a damaged store beside an old one", &Repairs::DamageBesideOldStore},
                                        {"a damaged store of a former leader", &Repairs::DamageFormerLeader},
                                        {"a zeroed sector in a log", &Repairs::ZeroSector},
                                        {"a lost disk", &Repairs::LoseDisk},
                                        {"a disk back in time", &Repairs::RollBackOne},
                                        {"a disk back in time, seen by a voter", &Repairs::RollBackBesideVoter},
                                        {"a disk back in time, seen by a standby", &Repairs::RollBackBesideStandby},
                                        {"a full disk", &Repairs::FillOneDisk},
                                        {"full disks", &Repairs::FillAllDisks},
                                        {"a changed network", &Repairs::ChangeNetwork},
                                        {"a namesake", &Repairs::AddNamesake},
                                        {"different data", &Repairs::MakeOneDifferent}};
    cluster_.AwaitWhole("the first start");
    for (int i = 0; i < kFaultsOfRun && !broken(); ++i) {
      const Fault& fault = kFaults[cluster_.Draw(std::size(kFaults))];
      (this->*fault.inject)();
      cluster_.AwaitWhole(fault.name);
    }
    if (!broken()) TryClone();
    if (!broken()) OneIn(2) ? LoseWrites() : MakeTie();
    return cluster_.result();
  }

 private:
  static constexpr int kFaultsOfRun = 6;

  void DamageStores() {
    const size_t count = 1 + cluster_.Draw(cluster_.all().size() - 1);
    if (OneIn(2)) SwitchAllOff();
    for (size_t i = 0; i < count; ++i) Damage(*cluster_.all()[i]);
    BootAtRandom();
    if (!OneIn(3)) return;
    SwitchAllOff();
    BootAtRandom();
  }

  // The only source lacks entries, which the damaged member has acknowledged, or has even released.
  void DamageBesideOldStore() {
    RepairSite &old = Follower(0), &damaged = Follower(1);
    old.SwitchOff();
    if (OneIn(2)) {
      for (int i = 0; i < 12; ++i) WriteBallast();
      cluster_.RunFor(seconds(2));
    }
    Burst(cluster_.leader(), 5);
    RunUpTo(milliseconds(600));
    SwitchAllOff();
    Damage(damaged);
    Boot({&old, &damaged}, seconds(8));
  }

  // Its log ends with entries that were never committed.
  void DamageFormerLeader() {
    RepairSite& leader = cluster_.leader();
    cluster_.network().Isolate(leader.id());
    Burst(leader, 100);
    cluster_.RunFor(seconds(4));
    Damage(leader);
  }

  // One voter lags behind, and the leader boots last.
  void ZeroSector() {
    ++counters().damaged_logs;
    RepairSite &old = Follower(0), &damaged = Follower(1);
    old.SwitchOff();
    const std::string key = cluster_.Write(cluster_.leader());
    for (int i = 0; i < 3; ++i) Burst(cluster_.leader(), 3);
    SwitchAllOff();
    damaged.machine().ZeroLogAt(key);
    Boot({&old, &damaged}, seconds(8));
  }

  void LoseDisk() {
    ++counters().lost_disks;
    if (OneIn(2)) SwitchAllOff();
    cluster_.all()[0]->LoseData();
    BootAtRandom();
  }

  void RollBackOne() {
    RepairSite& site = *cluster_.all()[0];
    const Machine::Image image = site.machine().TakeImage();
    RunUpTo(seconds(10));
    if (OneIn(2)) SwitchAllOff();
    RollBack(site, image);
    BootAtRandom();
  }

  // The other voter knows what the member had applied, but only the leader has the last writes.
  void RollBackBesideVoter() {
    RepairSite &witness = Follower(0), &site = Follower(1);
    const Machine::Image image = site.machine().TakeImage();
    cluster_.RunFor(seconds(5));
    witness.SwitchOff();
    Burst(cluster_.leader(), 5);
    RunUpTo(seconds(2));
    SwitchAllOff();
    RollBack(site, image);
    Boot({&witness, &site}, seconds(8));
  }

  // Two voters are a majority without the last writes. The standby that has them boots a moment later.
  void RollBackBesideStandby() {
    if (cluster_.standbys().empty()) return;
    // Without its reports, nobody can tell the voter that its disk went back.
    if (OneIn(2)) cluster_.network().Cut(Follower(1).id(), cluster_.standbys()[0]->id());
    PrepareLoss();
    cluster_.network().Heal();
    Boot({&Follower(0), &Follower(1)}, milliseconds(1700));
    Boot({cluster_.standbys()[0]}, seconds(8));
  }

  void PrepareLoss() {
    Follower(0).SwitchOff();
    const Machine::Image image = Follower(1).machine().TakeImage();
    Burst(cluster_.leader(), 5);
    cluster_.RunFor(seconds(5));
    SwitchAllOff();
    RollBack(Follower(1), image);
  }

  // The same, but all members that know better are off.
  void LoseWrites() {
    ++counters().losses;
    RepairSite& leader = cluster_.leader();
    PrepareLoss();
    const int64_t revision = cluster_.AcceptLoss();
    Boot({&Follower(0), &Follower(1)}, seconds(5 + cluster_.Draw(20)));
    size_t kept = 0;
    RepairCluster::Sites knowing = cluster_.standbys();
    knowing.push_back(&leader);
    for (RepairSite* site : knowing) {
      site->SwitchOn();
      if (broken()) return;
      const raft::LogEnd end = site->machine().log_end();
      site->ExpectUniqueData([&kept, site, end] { kept += site->machine().log_end() == end ? 1 : 0; });
    }
    cluster_.AwaitWhole("a loss of writes");
    if (broken()) return;
    if (kept != knowing.size()) Broken("the only copy of lost writes is not kept");
    const std::optional<server::ClusterStatus> status = cluster_.StatusOf(cluster_.leader());
    const auto is_loss = [](const api::IncidentRequest& one) { return one.kind == api::IncidentRequest::Kind::kLoss; };
    if (std::none_of(status->incidents.begin(), status->incidents.end(), is_loss)) Broken("the loss is not reported");
    if (cluster_.leader().machine().state_machine().view()->revision().value < revision + 1'000'000)
      Broken("the revision is not raised after a loss");
  }

  void MakeOneDifferent() {
    if (counters().differences > 0) return;  // the second one needs an operator
    ++counters().differences;
    RepairSite& site = *cluster_.all()[0];
    const auto replaced = std::make_shared<bool>(false);
    site.ExpectUniqueData([replaced] { *replaced = true; });
    MakeDifferent(site);
    cluster_.RunFor(seconds(30));
    if (!*replaced) Broken("a member with different data is not replaced");
  }

  // Two members differ, and no third one answers: neither may give up its data.
  void MakeTie() {
    ++counters().ties;
    for (RepairSite* standby : cluster_.standbys()) standby->SwitchOff();
    Follower(0).SwitchOff();
    RepairSite& different = Follower(1);
    cluster_.RunFor(seconds(15));  // a comparison that has begun still counts the answers of those that are off
    MakeDifferent(different);
    cluster_.RunFor(seconds(40));
  }

  void FillOneDisk() {
    ++counters().full_disks;
    RepairSite& site = *cluster_.all()[0];
    RepairSite& other = *cluster_.all()[1];
    site.machine().FillDisk();
    for (int i = 0; i < 12; ++i) {
      WriteBallast();
      cluster_.RunFor(seconds(1));
      if (HasAlarm(other)) Broken("one full disk raises an alarm");
    }
    site.machine().FreeDisk();
  }

  void FillAllDisks() {
    ++counters().full_disks;
    for (RepairSite* site : cluster_.all()) site->machine().FillDisk();
    for (int i = 0; i < 6; ++i) WriteBallast();
    RunUpTo(seconds(10));
    for (RepairSite* site : cluster_.all()) site->machine().FreeDisk();
    cluster_.RunFor(seconds(2));
    cluster_.leader().node()->Propose(api::AlarmRequest{.action = api::AlarmAction::kActivate,
                                                        .member_id = cluster_.leader().id(),
                                                        .alarm = api::AlarmType::kNoSpace,
                                                        .automatic = true},
                                      MonotonicTime::max(), [this](const absl::StatusOr<api::WriteResult>& raised) {
                                        counters().alarms += raised.ok();
                                      });
  }

  // Raft sees changed addresses as a time without connections.
  void ChangeNetwork() {
    ++counters().network_faults;
    const size_t count = 1 + cluster_.Draw(cluster_.all().size());
    for (size_t i = 0; i < count; ++i) cluster_.network().Isolate(cluster_.all()[i]->id());
    RunUpTo(seconds(20));
    cluster_.network().Heal();
    cluster_.network().SetWeather({.loss_one_in = 30, .delay_min = milliseconds(100), .delay_max = milliseconds(300)});
    RunUpTo(seconds(10));
  }

  // It takes the name while the member is off. The member returns later.
  void AddNamesake() {
    if (counters().namesakes > 0) return;
    ++counters().namesakes;
    RepairSite& away = *cluster_.all()[0];
    const auto secret = std::make_shared<std::string>();
    cluster_.leader().node()->control().IssueToken({}, [secret](const absl::StatusOr<server::IssuedToken>& token) {
      if (token.ok()) *secret = token->secret;
    });
    cluster_.RunFor(seconds(1));
    away.SwitchOff();
    cluster_.Add({.secret = *secret,
                  .key = std::string(32, 'n'),
                  .name = away.request().name,
                  .peer_urls = {"https://10.0.2.1:2380"}});
    cluster_.RunFor(seconds(16 + cluster_.Draw(30)));
  }

  void TryClone() {
    cluster_.leader().node()->Join(cluster_.all()[0]->request(), [this](const absl::StatusOr<server::JoinAnswer>& id) {
      if (id.ok()) Broken("a copy of a running member gets a new ID");
      counters().clones_refused += absl::IsAlreadyExists(id.status()) ? 1 : 0;
    });
    cluster_.RunFor(seconds(1));
  }

  void Damage(RepairSite& site) {
    ++counters().damaged_stores;
    site.DamageStore();
  }
  void RollBack(RepairSite& site, const Machine::Image& image) {
    ++counters().rollbacks;
    site.SwitchOff();
    site.machine().RollBack(image);
  }
  static void MakeDifferent(RepairSite& site) {
    site.SwitchOff();
    site.machine().MakeDifferent();
    site.SwitchOn();
  }
  bool HasAlarm(RepairSite& site) {
    const std::optional<server::ClusterStatus> status = cluster_.StatusOf(site);
    return status.has_value() && !status->alarms.empty();
  }

  void Burst(RepairSite& site, int writes) {
    for (int i = 0; i < writes; ++i) cluster_.Write(site);
    cluster_.RunFor(milliseconds(50));
  }
  // Fills the log, but not the store.
  void WriteBallast() {
    cluster_.leader().node()->Propose(api::DeleteRangeRequest{.key = std::string(48 << 10, 'b')}, MonotonicTime::max(),
                                      [](const absl::StatusOr<api::WriteResult>&) {});
    Burst(cluster_.leader(), 5);
  }

  void SwitchAllOff() {
    for (RepairSite* site : cluster_.all()) site->SwitchOff();
    cluster_.RunFor(seconds(1));
  }
  void Boot(const RepairCluster::Sites& sites, Duration then) {
    for (RepairSite* site : sites) site->SwitchOn();
    cluster_.RunFor(then);
  }
  void BootAtRandom() {
    RepairCluster::Sites off = cluster_.all();
    while (!off.empty()) {
      const auto next = off.begin() + static_cast<ptrdiff_t>(cluster_.Draw(off.size()));
      (*next)->SwitchOn();
      off.erase(next);
      RunUpTo(OneIn(2) ? milliseconds(100) : milliseconds(4000));
    }
  }
  void RunUpTo(milliseconds most) { cluster_.RunFor(milliseconds(cluster_.Draw(static_cast<uint64_t>(most.count())))); }

  RepairSite& Follower(size_t number) { return *cluster_.followers()[number]; }
  RepairCounters& counters() { return cluster_.counters(); }
  bool OneIn(uint64_t times) { return cluster_.Draw(times) == 0; }
  bool broken() { return cluster_.verdict().broken(); }
  void Broken(const std::string& what) { cluster_.verdict().Broken(what); }

  RepairCluster cluster_;
};

}  // namespace

RepairResult RunRepairs(uint64_t seed, const Mutants& mutants) { return Repairs(seed, mutants).Run(); }

}  // namespace regent::sim
