#include "tests/sim/repair_run.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class Repairs {
 public:
  Repairs(uint64_t seed, const Mutants& mutants) : seed_(seed), cluster_(seed, mutants) {}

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
    Build();
    for (int i = 0; i < kFaultsOfRun && !broken(); ++i) {
      const Fault& fault = kFaults[cluster_.Draw(std::size(kFaults))];
      (this->*fault.inject)();
      cluster_.AwaitWhole(fault.name);
    }
    if (!broken()) TryClone();
    if (!broken()) OneIn(2) ? LoseWrites() : MakeTie();
    counters_.rounds = kFaultsOfRun + 1;
    const SiteClientCounters clients = cluster_.clients().counters();
    counters_.writes = clients.writes;
    counters_.permitted = clients.permitted;
    counters_.denied = clients.denied;
    return {cluster_.verdict().what(), cluster_.trace_hash(), counters_};
  }

 private:
  static constexpr int kFaultsOfRun = 6;

  void Build() {
    cluster_.prepare = [](Installation& machine) {
      machine.traits().adjust = [](server::NodeOptions& options) { options.comparison.healing_interval = seconds(10); };
    };
    cluster_.on_started = std::bind_front(&Repairs::OnStarted, this);
    cluster_.on_exit = std::bind_front(&Repairs::OnExit, this);
    const std::string token = cluster_.IssueToken(cluster_.Init());
    for (uint64_t more = 2 + seed_ % 3; more > 0; --more) cluster_.Join(cluster_.Add(), token);
    if (seed_ % 2 == 0) cluster_.clients().EnableUsers();
    cluster_.AwaitWhole("the first start");
  }

  void OnStarted(Installation& machine, const server::NodeStorage& storage) {
    const uint64_t repairs = storage.member_file.value_or(server::MemberFile()).repairs;
    if (repairs > 0 && !storage.joining.empty()) ++counters_.new_ids;
    const auto damaged = damaged_.extract(&machine);
    if (damaged.empty()) return;
    if (storage.joining.empty()) ++counters_.copies;
    if (repairs > damaged.mapped() + 1) Broken(machine.name() + " has taken a copy with which it cannot start");
  }

  void OnExit(Installation& machine, const server::Ending& ending) {
    const auto* const damage = std::get_if<server::DamageRecord>(&ending.message);
    if (&machine == namesake_ && ending.reason.contains("has a member with the name")) return;
    if (damage == nullptr) return Broken(machine.name() + " ends, and does not return: " + ending.reason);
    if (damage->kind != server::DamageRecord::Kind::kUnique) return;
    if (!may_give_up_.contains(&machine)) Broken(machine.name() + " gives up sound data");
    machine.traits().has_different_data = false;
  }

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
    Installation &old = Follower(0), &damaged = Follower(1);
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
    Installation& leader = cluster_.leader();
    leader.plug().is_isolated = true;
    Burst(leader, 100);
    cluster_.RunFor(seconds(4));
    Damage(leader);
  }

  // One voter lags behind, and the leader boots last.
  void ZeroSector() {
    ++counters_.damaged_logs;
    Installation &old = Follower(0), &damaged = Follower(1);
    old.SwitchOff();
    const std::string key = cluster_.clients().Write(cluster_.leader());
    for (int i = 0; i < 3; ++i) Burst(cluster_.leader(), 3);
    SwitchAllOff();
    cluster_.Destroy(damaged, [&] { damaged.ZeroLogAt(key); });
    Boot({&old, &damaged}, seconds(8));
  }

  void LoseDisk() {
    ++counters_.lost_disks;
    if (OneIn(2)) SwitchAllOff();
    Installation& machine = *cluster_.all()[0];
    cluster_.Destroy(machine, [&machine] { machine.Erase(Disks::Which::kData); });
    BootAtRandom();
  }

  void RollBackOne() {
    Installation& site = *cluster_.all()[0];
    const std::shared_ptr<Disks> image = site.disks().OnlySynced();
    RunUpTo(seconds(10));
    if (OneIn(2)) SwitchAllOff();
    RollBack(site, image);
    BootAtRandom();
  }

  // The other voter knows what the member had applied, but only the leader has the last writes.
  void RollBackBesideVoter() {
    Installation &bystander = Follower(0), &site = Follower(1);
    const std::shared_ptr<Disks> image = site.disks().OnlySynced();
    cluster_.RunFor(seconds(5));
    bystander.SwitchOff();
    Burst(cluster_.leader(), 5);
    RunUpTo(seconds(2));
    SwitchAllOff();
    RollBack(site, image);
    Boot({&bystander, &site}, seconds(8));
  }

  // Two voters are a majority without the last writes. The standby that has them boots a moment later.
  void RollBackBesideStandby() {
    if (cluster_.standbys().empty()) return;
    // Without its reports, nobody can tell the voter that its disk went back.
    if (OneIn(2)) cluster_.wires().Cut(Follower(1).plug(), cluster_.standbys()[0]->plug());
    PrepareLoss();
    cluster_.wires().Heal();
    Boot({&Follower(0), &Follower(1)}, milliseconds(1700));
    Boot({cluster_.standbys()[0]}, seconds(8));
  }

  // Returns a write that only the leader and the standbys have.
  uint64_t PrepareLoss() {
    Follower(0).SwitchOff();
    const std::shared_ptr<Disks> image = Follower(1).disks().OnlySynced();
    Burst(cluster_.leader(), 5);
    cluster_.RunFor(seconds(1));
    const uint64_t write = *cluster_.clients().ledger().kept().rbegin();
    cluster_.RunFor(seconds(4));
    SwitchAllOff();
    RollBack(Follower(1), image);
    return write;
  }

  // The same, but all members that know better are off.
  void LoseWrites() {
    ++counters_.losses;
    Installation& leader = cluster_.leader();
    const uint64_t last_write = PrepareLoss();
    const int64_t revision = cluster_.clients().ledger().revision();
    Boot({&Follower(0), &Follower(1)}, seconds(5 + cluster_.Draw(20)));
    // Nothing is lost until they have elected a leader, which split votes delay.
    const auto leads = [](Installation* machine) {
      return machine->node() != nullptr && machine->node()->led_term() != 0;
    };
    for (int waited = 0; std::ranges::none_of(cluster_.all(), leads); ++waited) {
      if (waited == 15) return Broken("two of three voters elect no leader");
      cluster_.RunFor(seconds(1));
    }
    Site::Machines knowing = cluster_.standbys();
    knowing.push_back(&leader);
    may_give_up_.insert(knowing.begin(), knowing.end());
    Boot(knowing, {});
    const std::string flaw = cluster_.Await([this] { return cluster_.FindLooseEnd(); }, seconds(60));
    if (!flaw.empty()) return Broken("after a loss of writes, " + flaw);
    for (Installation* machine : knowing) {
      Ledger::Numbers kept;
      Ledger::FindWrites(machine->disks(), kept);
      if (!kept.contains(last_write)) Broken("the only copy of lost writes is not kept");
    }
    cluster_.AcceptHistory();
    cluster_.AwaitWhole("a loss of writes");
    if (broken()) return;
    const std::optional<server::ClusterStatus> status = cluster_.StatusOf(cluster_.leader());
    const auto is_loss = [](const api::IncidentRequest& one) { return one.kind == api::IncidentRequest::Kind::kLoss; };
    if (std::none_of(status->incidents.begin(), status->incidents.end(), is_loss)) Broken("the loss is not reported");
    if (cluster_.leader().node()->CurrentHeader().revision.value < revision + 1'000'000)
      Broken("the revision is not raised after a loss");
  }

  void MakeOneDifferent() {
    if (counters_.differences > 0) return;  // the second one needs an operator
    ++counters_.differences;
    Installation& site = *cluster_.all()[0];
    may_give_up_.insert(&site);
    MakeDifferent(site);
    cluster_.RunFor(seconds(30));
    may_give_up_.erase(&site);
    if (site.traits().has_different_data) Broken("a member with different data is not replaced");
  }

  // Two members differ, and no third one answers: neither may give up its data.
  void MakeTie() {
    ++counters_.ties;
    for (Installation* standby : cluster_.standbys()) standby->SwitchOff();
    Follower(0).SwitchOff();
    Installation& different = Follower(1);
    cluster_.RunFor(seconds(15));  // a comparison that has begun still counts the answers of those that are off
    MakeDifferent(different);
    cluster_.RunFor(seconds(40));
  }

  void FillOneDisk() {
    ++counters_.full_disks;
    Installation& site = *cluster_.all()[0];
    Installation& other = *cluster_.all()[1];
    site.disks().Fill(Disks::Which::kData, cluster_.Draw(2000));
    for (int i = 0; i < 12; ++i) {
      WriteBallast();
      cluster_.RunFor(seconds(1));
      if (HasAlarm(other)) Broken("one full disk raises an alarm");
    }
    site.disks().Free(Disks::Which::kData);
  }

  void FillAllDisks() {
    ++counters_.full_disks;
    for (Installation* site : cluster_.all()) site->disks().Fill(Disks::Which::kData, cluster_.Draw(2000));
    for (int i = 0; i < 6; ++i) WriteBallast();
    RunUpTo(seconds(10));
    for (Installation* site : cluster_.all()) site->disks().Free(Disks::Which::kData);
    cluster_.RunFor(seconds(2));
    cluster_.leader().node()->Propose(api::AlarmRequest{.action = api::AlarmAction::kActivate,
                                                        .member_id = cluster_.leader().id(),
                                                        .alarm = api::AlarmType::kNoSpace,
                                                        .automatic = true},
                                      MonotonicTime::max(), [this](const absl::StatusOr<api::WriteResult>& raised) {
                                        counters_.alarms += raised.ok();
                                      });
  }

  void ChangeNetwork() {
    ++counters_.network_faults;
    const size_t count = 1 + cluster_.Draw(cluster_.all().size());
    for (size_t i = 0; i < count; ++i) {
      cluster_.all()[i]->plug().is_isolated = true;
    }
    RunUpTo(seconds(20));
    cluster_.wires().Heal();
    cluster_.wires().SetDelay(milliseconds(100), milliseconds(300));
    RunUpTo(seconds(10));
  }

  // It takes the name while the member is off. The member returns later.
  void AddNamesake() {
    if (counters_.namesakes > 0) return;
    ++counters_.namesakes;
    Installation& away = *cluster_.all()[0];
    const std::string token = cluster_.IssueToken(cluster_.leader());
    if (&away == &cluster_.leader()) return;  // the token leads to it
    away.SwitchOff();
    namesake_ = &cluster_.Add(away.name());
    cluster_.Join(*namesake_, token);
    cluster_.RunFor(seconds(16 + cluster_.Draw(30)));
  }

  void TryClone() {
    const api::Member original = cluster_.leader().node()->directory().view()->members.front();
    const server::JoinRequest request{.key = original.key, .name = original.name, .peer_urls = original.peer_urls};
    cluster_.leader().node()->Join(request, [this](const absl::StatusOr<server::JoinAnswer>& id) {
      if (id.ok()) Broken("a copy of a running member gets a new ID");
      counters_.clones_refused += absl::IsAlreadyExists(id.status()) ? 1 : 0;
    });
    cluster_.RunFor(seconds(1));
  }

  void Damage(Installation& site) {
    ++counters_.damaged_stores;
    damaged_[&site] = site.Look().member_file.value_or(std::nullopt).value_or(server::MemberFile()).repairs;
    site.SwitchOff();
    site.DamageStore(StoreDamage::kUnreadable);
  }
  void RollBack(Installation& site, const std::shared_ptr<Disks>& image) {
    ++counters_.rollbacks;
    cluster_.Destroy(site, [&] { site.RollBack(*image); });
  }
  static void MakeDifferent(Installation& site) {
    site.SwitchOff();
    site.traits().has_different_data = true;
    site.SwitchOn();
  }
  bool HasAlarm(Installation& site) {
    const std::optional<server::ClusterStatus> status = cluster_.StatusOf(site);
    return status.has_value() && !status->alarms.empty();
  }

  void Burst(Installation& site, int writes) {
    for (int i = 0; i < writes; ++i) cluster_.clients().Write(site);
    cluster_.RunFor(milliseconds(50));
  }
  // Fills the log, but not the store.
  void WriteBallast() {
    cluster_.leader().node()->Propose(api::DeleteRangeRequest{.key = std::string(48 << 10, 'b')}, MonotonicTime::max(),
                                      [](const absl::StatusOr<api::WriteResult>&) {});
    Burst(cluster_.leader(), 5);
  }

  void SwitchAllOff() {
    for (Installation* site : cluster_.all()) site->SwitchOff();
    cluster_.RunFor(seconds(1));
  }
  void Boot(const Site::Machines& sites, Duration then) {
    for (Installation* site : sites) site->SwitchOn();
    cluster_.RunFor(then);
  }
  void BootAtRandom() {
    Site::Machines off = cluster_.all();
    while (!off.empty()) {
      const auto next = off.begin() + static_cast<ptrdiff_t>(cluster_.Draw(off.size()));
      (*next)->SwitchOn();
      off.erase(next);
      RunUpTo(OneIn(2) ? milliseconds(100) : milliseconds(4000));
    }
  }
  void RunUpTo(milliseconds most) { cluster_.RunFor(milliseconds(cluster_.Draw(static_cast<uint64_t>(most.count())))); }

  Installation& Follower(size_t number) { return *cluster_.followers()[number]; }
  bool OneIn(uint64_t times) { return cluster_.Draw(times) == 0; }
  bool broken() { return cluster_.verdict().broken(); }
  void Broken(const std::string& what) { cluster_.verdict().Broken(what); }

  const uint64_t seed_;
  RepairCounters counters_;
  std::map<const Installation*, uint64_t> damaged_;  // with their number of repairs before
  std::set<const Installation*> may_give_up_;        // their data, which contradicts that of the cluster
  Installation* namesake_ = nullptr;                 // it is refused until the name is free
  Site cluster_;
};

}  // namespace

RepairResult RunRepairs(uint64_t seed, const Mutants& mutants) { return Repairs(seed, mutants).Run(); }

}  // namespace regent::sim
