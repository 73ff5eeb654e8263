#include "tests/sim/move_run.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/direct_renewals.h"
#include "tests/sim/forgotten_users.h"
#include "tests/sim/kine_clients.h"
#include "tests/sim/site_faults.h"
#include "tests/sim/user_client.h"

namespace regent::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;
using storage::MovePhase;

template <typename Clients>
class MovingDays {
 public:
  MovingDays(uint64_t seed, const Mutants& mutants)
      : has_hung_disks_(seed % 8 == 0), lags_(seed % 8 == 3), site_(seed, mutants) {}
  ~MovingDays() { site_.Close(); }

  MoveResult Run() {
    const MonotonicTime begun = site_.now();
    Build();
    for (uint64_t round = 1; round <= 3 && GoesOn() && !(kIsKine && seen_.phase == MovePhase::kServing); ++round) {
      site_.BeginStep(10 * round);
      faults_.Begin();
      for (uint64_t left = 1 + site_.Draw(4); left > 0 && GoesOn(); --left) {
        site_.BeginStep(10 * round + left);
        Operate();
        site_.RunFor(microseconds(site_.Draw(site_.OneIn(4) ? 300'000 : 30'000)));
        if (!site_.OneIn(4)) Strike();
        if (has_hung_disks_) faults_.HangDisk();
        site_.RunFor(milliseconds(site_.Draw(6000)));
      }
      Settle();
    }
    if (GoesOn() && seen_.phase == MovePhase::kFollowing && site_.OneIn(4)) {
      RestoreOlderData();
    } else if (GoesOn()) {
      Finish();
    }
    counters_.clients = clients_.counters();
    counters_.late_alarms = etcd_.late_alarms();
    counters_.virtual_seconds = static_cast<uint64_t>((site_.now() - begun) / seconds(1));
    return {site_.verdict().what(), site_.trace_hash(), counters_};
  }

 private:
  static constexpr bool kIsKine = Clients::kSource == SourceKind::kKine;

  void Build() {
    site_.clients().SetPaused(true);
    site_.prepare = [this](Installation& machine) {
      machine.flags()["scrub-interval"] = "10s";
      machine.traits().move = [this, &machine](SimulatedHost& host) { return etcd_.OptionsFor(machine, host); };
    };
    Installation& first = site_.Init();
    if constexpr (!kIsKine) {
      if (site_.OneIn(2)) clients_.EnableUsers();
      if (site_.OneIn(4)) forgotten_.TakeLock();
    }
    site_.Command(first, absl::StrCat("/set?standbys=", site_.Draw(2)));
    const std::string token = site_.IssueToken(first);
    for (uint64_t more = 2 + site_.Draw(2); more > 0; --more) site_.Join(site_.Add(), token);
    Require(AwaitWhole(seconds(180)));
    person_.BackUp();
    if (Ask("POST /move/start", storage::EncodeMoveSource(SimulatedEtcd::Source())).status != 202)
      Require("the move does not start");
    clients_.UseCluster();
    Observe();
  }

  // Counts the transitions that last long enough to be seen.
  void Observe() {
    site_.loop().PostAfter(milliseconds(20), [this] { Observe(); });
    const Installation* const leader = FindLeader();
    if (leader == nullptr) return;
    const storage::MoveState before = std::exchange(seen_, RecordOf(*leader)->state);
    if (seen_.phase == MovePhase::kServing && leader->node()->ready())
      forgotten_.CheckServing(*leader->process()->storage()->state_machine);
    if (before == seen_) return;
    const bool has_left = before.phase == MovePhase::kLeaving;
    if (seen_.phase == MovePhase::kServing) ++(has_left ? counters_.cancels : counters_.switches);
    if (seen_.phase == MovePhase::kFollowing && has_left) ++counters_.returns;
    if (seen_.phase == MovePhase::kFollowing && before.phase == MovePhase::kHolding) ++counters_.abandoned;
    if (seen_.phase == MovePhase::kCopying) ++counters_.second_copies;
  }

  static std::shared_ptr<const storage::MoveRecord> RecordOf(const Installation& machine) {
    auto record = machine.node() == nullptr ? nullptr : machine.process()->storage()->state_machine->move_record();
    return record != nullptr ? record : std::make_shared<storage::MoveRecord>();
  }

  Installation* FindLeader() {
    Installation* leader = nullptr;
    for (Installation* machine : site_.all()) {
      if (machine->node() != nullptr &&
          machine->node()->led_term() > (leader == nullptr ? 0 : leader->node()->led_term()))
        leader = machine;
    }
    return leader;
  }

  // ---- the operator ----

  // Status 0: no answer in time.
  server::HttpResponse Ask(const std::string& route, const std::string& body = "", Duration timeout = seconds(10)) {
    const auto response = std::make_shared<server::HttpResponse>(server::HttpResponse::Text(0, ""));
    if (asked_ == nullptr || asked_->node() == nullptr) asked_ = person_.FindServing();
    if (asked_ == nullptr || asked_->node() == nullptr) return *response;
    server::HttpRequest request{.method = route.substr(0, route.find(' ')), .body = body};
    CHECK(server::ParseHttpTarget(route.substr(route.find(' ') + 1), request));
    asked_->process()->Command(request, [response, route](const server::HttpResponse& answer) {
      LOG_IF(INFO, answer.status != 202 && !route.starts_with("POST /move/piece"))
          << "== " << route << ": " << answer.body.substr(0, 150);
      *response = answer;
    });
    for (const MonotonicTime until = site_.now() + timeout; response->status == 0 && site_.now() < until && GoesOn();)
      site_.RunFor(milliseconds(5));
    return *response;
  }

  // Returns when the decisive step is on its way.
  void Operate() {
    asked_ = nullptr;
    if (kIsKine && (seen_.phase != MovePhase::kFollowing || site_.OneIn(2))) return;
    if (seen_.phase == MovePhase::kFollowing && !site_.OneIn(4)) return Switch(/*is_calm=*/false);
    if (seen_.phase == MovePhase::kServing && !site_.OneIn(4)) return GoBack();
    if (seen_.phase == MovePhase::kLeaving) site_.OneIn(2) ? GoBack() : void(Ask("POST /move/cancel"));
  }

  // Without a quiet time, so that the fence must stop the direct writers.
  void Switch(bool is_calm) {
    const std::string consent = kIsKine ? "&no-fence" : "";
    const server::HttpResponse number = Ask("POST /move/check?quiet=0" + consent);
    if (number.status != 200) return;
    const std::string check = absl::StrCat("?check=", std::stoi(number.body), consent);
    server::HttpResponse verdict;
    for (int left = 40; left > 0 && (verdict = Ask("GET /move/verdict" + check)).status == 202; --left)
      site_.RunFor(milliseconds(300));
    if (forgotten_.is_holding() && absl::StrContains(verdict.body, "Its keys: lock")) {
      ++counters_.refused_for_lock;
      if (!site_.OneIn(3)) forgotten_.StopHolder();
    }
    if (!kIsKine && !is_calm && verdict.status == 200 && site_.OneIn(6)) {
      ++counters_.rivals;
      forgotten_.SwitchRivalAfter(microseconds(site_.Draw(20'000)));
    }
    has_switched_ = true;
    if (!is_calm && site_.OneIn(3)) site_.OneIn(3) ? ChangeUsers() : void(etcd_.faults().delays_alarms = true);
    clients_.Hurry();
    if (kIsKine) {
      etcd_.faults().delays_puts = !site_.OneIn(4);
      etcd_.faults().stalls_watches = !is_calm && site_.OneIn(4);
      site_.RunFor(milliseconds(50));
    } else if (lags_ && !is_calm) {
      etcd_.faults().stalls_watches = true;
      site_.RunFor(milliseconds(50));
    }
    Ask("POST /move/switch" + check, "", seconds(is_calm ? 10 : 0));
  }

  // Each file is restored at most once, as the manual demands.
  void GoBack() {
    if (Ask("POST /move/back").status != 200 || site_.OneIn(5)) return;
    const uint32_t fence = RecordOf(*asked_)->state.fence;
    std::string file;
    for (int status = 202; status != 200;) {
      const server::HttpResponse piece = Ask(absl::StrCat("POST /move/piece?offset=", file.size()));
      status = piece.status;
      if (status / 100 != 2) return;
      file += piece.body;
    }
    if (fence <= restored_fence_) return;
    restored_fence_ = fence;
    if (site_.OneIn(3)) RestoreApart(file);
    if (const absl::Status restored = etcd_.Restore(file); !restored.ok())
      Require("the file cannot be restored: " + restored.ToString());
    site_.RunFor(milliseconds(site_.Draw(1000)));
    if (site_.OneIn(6)) Ask("POST /move/cancel", "", seconds(0));
  }

  // Then the member in use restarts. The operator notices the mistake, and restores the file again.
  void RestoreApart(const std::string& file) {
    ++counters_.restores_apart;
    CHECK(etcd_.Restore(file, SimulatedEtcd::Members::kApart).ok());
    site_.RunFor(seconds(4));
    etcd_.SwitchOff();
    site_.RunFor(seconds(4));
    etcd_.SwitchOn();
    site_.RunFor(seconds(2));
    Require(etcd_.TakesWritesTwice() ? "two copies of etcd take writes" : "");
  }

  // The clients see lost writes afterwards, so nothing else is checked.
  void RestoreOlderData() {
    constexpr int64_t kBump = 1'000'000;
    const auto put = [this](const char* value) {
      etcd_.node()->ProposeAs(UserClient::Root(), api::PutRequest{.key = "/setting", .value = value},
                              MonotonicTime::max(), [](const auto&) {});
      site_.RunFor(seconds(3));
    };
    ++counters_.older_restores;
    put("old");
    const storage::MemoryDisk backup = etcd_.Backup();
    put("new");
    const int64_t revision = etcd_.store().view()->revision().value;
    const auto copied = [this] { return site_.leader().process()->storage()->state_machine->view()->revision().value; };
    Require(site_.Await([&] { return std::string(copied() < revision ? "the copy lags" : ""); }, seconds(90)));
    CHECK(etcd_.Restore(backup, kBump).ok());
    const auto find = [this] {
      return std::string(seen_.phase == MovePhase::kDiffers ? "" : "a restore stays unnoticed");
    };
    Require(site_.Await(find, seconds(90)));
    Require(copied() > revision + kBump / 2 ? "the copy has mixed two histories" : "");
  }

  // ---- faults ----

  void Strike() {
    const uint64_t kind = site_.Draw(16);
    LOG(INFO) << "== strike " << kind;
    ++(kind < 6 ? counters_.source_faults : counters_.site_faults);
    if (kind < 6) return StrikeSource(kind);
    reports_expire_at_ = site_.now() + server::DirectRenewals::kMemory + seconds(15);
    if (kind >= 11) return faults_.InjectOne();
    faults_.NoteOutage();
    for (Installation* machine : kind == 6 ? site_.all() : Site::Machines{kind < 9 ? FindLeader() : site_.all()[0]}) {
      if (machine != nullptr) kind % 2 == 0 ? machine->Kill() : void(machine->plug().is_isolated = true);
    }
  }

  void ChangeUsers() {
    if constexpr (!kIsKine) clients_.AddRole();
  }

  void StrikeSource(uint64_t kind) {
    SimulatedEtcd::Faults& faults = etcd_.faults();
    if (kind == 0) etcd_.SwitchOff();
    if (kind == 0 && site_.OneIn(2)) etcd_.SwitchOn();
    if (kind == 1) faults.is_silent[site_.Draw(2)] = true;
    if (kind == 2) faults.cut_off = FindLeader();
    if (kind == 3) faults.loses_responses = true;
    if (kind == 4) ChangeUsers();
    if (kind != 5) return;
    faults.stalls_watches = true;
    site_.RunFor(seconds(4));
    if (etcd_.node() != nullptr) clients_.Compact(*etcd_.node(), 1);
    site_.RunFor(milliseconds(50));
    faults.stalls_watches = false;
    for (int left = 100; left > 0 && seen_.phase != MovePhase::kCopying; --left) site_.RunFor(milliseconds(5));
    Strike();
  }

  // ---- afterwards ----

  std::string AwaitWhole(Duration timeout) {
    const auto find = [this] {
      const std::string left = person_.EndMaintenance();
      return left.empty() ? site_.FindFlaw() : left;
    };
    return site_.Await(find, timeout);
  }

  void Settle() {
    LOG(INFO) << "== the faults end";
    missed_switch_ |= has_switched_ && std::ranges::any_of(site_.all(), [](Installation* machine) {
                        return machine->plug().is_isolated && RecordOf(*machine)->state.phase == MovePhase::kFollowing;
                      });
    etcd_.faults() = {};
    etcd_.SwitchOn();
    faults_.End(/*keep_handicap=*/false);
    std::string flaw = AwaitWhole(seconds(50));
    for (int left = 4; left > 0 && !flaw.empty() && GoesOn(); --left) {
      person_.Mend();
      flaw = AwaitWhole(seconds(50));
    }
    ++counters_.rounds;
    const Harm& harm = faults_.harm();
    if (person_.TakeOrders() || harm.MayLoseWrites() || harm.undoes_order) {
      const bool may_lack_move = person_.restores() > 0 || harm.old_images > 0 || seen_.phase == MovePhase::kNone;
      ++(has_switched_ || may_lack_move ? counters_.ended_by_loss : counters_.losses_survived);
      if constexpr (kIsKine) clients_.OnClusterLoss();
    }
    Require(clients_.violation());
    Require(forgotten_.violation());
    Require(flaw);
    Require(site_.Await([this] { return std::string(forgotten_.StopRival() ? "" : "the rival's fence stays"); },
                        seconds(30)));
    asked_ = nullptr;
    if (seen_.phase == MovePhase::kLeaving && seen_.fence != restored_fence_) Ask("POST /move/cancel");
    if (GoesOn()) Require(site_.Await([this] { return FindUnrest(); }, seconds(90)));
    if (GoesOn()) CheckData();
  }

  std::string FindUnrest() {
    if (etcd_.node() == nullptr || FindLeader() == nullptr) return "a side does not serve";
    const auto record = RecordOf(*FindLeader());
    // A forwarded write that reaches kine after the switch looks like a direct one if no member reports it.
    const bool is_late_write =
        record->evidence.difference.starts_with("a client has written to kine") && record->different == 0;
    if (server::MoveDiffers(*record) && !is_late_write)
      return "the copy differs: " + record->evidence.difference + record->different_key;
    if (seen_.phase == MovePhase::kServing)
      return !kIsKine && etcd_.store().Alarms().empty() ? "both sides take writes" : "";
    const std::vector<std::string> warnings = server::MoveWarnings(*record, server::KeyNames::kShown);
    if (seen_.phase != MovePhase::kFollowing || !warnings.empty())
      return "the move is stuck: " + server::MovePhaseText(*record) + ". " + (warnings.empty() ? "" : warnings[0]);
    return etcd_.store().Alarms().empty() ? "" : "a fence is left";
  }

  void CheckData() {
    const uint64_t writes = clients_.counters().writes;
    for (int left = 200; left > 0 && clients_.counters().writes == writes; --left) site_.RunFor(milliseconds(200));
    Require(clients_.counters().writes == writes ? "no write succeeds" : clients_.violation());
    // The leader may apply a moment after the member that has answered.
    std::string loss = "there is no leader";
    for (int left = 100; left > 0 && !loss.empty(); --left) {
      site_.RunFor(milliseconds(30));
      if (const Installation* const leader = FindLeader())
        loss = clients_.FindLoss(seen_.TakesWrites() ? *leader->process()->storage()->state_machine : etcd_.store());
    }
    Require(loss);
  }

  // A dead member prevents the switch. The operator removes it once it counts as lost, which a new leader cannot tell yet.
  void AwaitVerdictOnSilentMembers() {
    const auto is_in_doubt = [](const server::MemberStatus& member) {
      return member.state == server::MemberState::kUnreachable && !member.lost;
    };
    for (int left = 15; left > 0; --left) {
      const std::optional<server::ClusterStatus> status = site_.StatusOf(site_.leader());
      if (!status.has_value() || std::ranges::none_of(status->members, is_in_doubt)) return;
      site_.RunFor(seconds(1));
    }
  }

  void Finish() {
    forgotten_.StopHolder();
    site_.RunFor(seconds(kIsKine ? 0 : 9));  // until its lease and other forgotten ones have ended
    Require(forgotten_.violation());
    for (int left = 3; left > 0 && seen_.phase != MovePhase::kServing; --left) {
      AwaitVerdictOnSilentMembers();
      person_.RemoveLostNodes(site_.leader());
      asked_ = nullptr;
      Switch(/*is_calm=*/true);
      site_.RunFor(seconds(2));
    }
    Require(site_.Await([this] { return FindUnrest(); }, seconds(30)));
    const auto record = RecordOf(site_.leader());
    counters_.equal_hashes = static_cast<uint64_t>(record->evidence.equal_hashes);
    counters_.compared_reads = static_cast<uint64_t>(record->compared);
    server::HttpResponse finished = Ask("POST /move/finish");
    if (site_.now() < reports_expire_at_ && finished.body.starts_with("A client renews a lease")) {
      site_.RunFor(reports_expire_at_ - site_.now());
      finished = Ask("POST /move/finish");
    }
    // A former leader may have renewed the leases for a way back that was cancelled, and a member that missed the switch could
    // not report its renewals. The operator does as the refusal says.
    if ((counters_.cancels > 0 || missed_switch_) && finished.body.starts_with("A client renews a lease")) {
      etcd_.SwitchOff();
      site_.RunFor(seconds(15));
      finished = Ask("POST /move/finish");
    }
    Require(finished.status == 200 ? "" : "the move cannot be finished: " + finished.body);
    if (GoesOn()) CheckData();
    ++counters_.finished;
  }

  bool GoesOn() { return !site_.verdict().broken() && counters_.ended_by_loss == 0; }
  void Require(const std::string& flaw) {
    if (!flaw.empty() && GoesOn()) site_.verdict().Broken(flaw);
  }

  const bool has_hung_disks_;
  const bool lags_;  // the copy, at a switch from etcd
  MoveCounters counters_;
  Site site_;
  SimulatedEtcd etcd_{site_, Clients::kSource};
  Clients clients_{site_, etcd_};
  ForgottenUsers forgotten_{site_, etcd_};
  SiteOperator person_{site_};
  SiteFaults faults_{site_, person_};
  Installation* asked_ = nullptr;
  storage::MoveState seen_;  // on the leader
  bool has_switched_ = false;
  bool missed_switch_ = false;       // a member that was cut off
  MonotonicTime reports_expire_at_;  // until then, a renewal whose report the last fault has lost counts as direct
  uint32_t restored_fence_ = 0;
};

}  // namespace

MoveResult RunMove(SourceKind source, uint64_t seed, const Mutants& mutants) {
  return source == SourceKind::kKine ? MovingDays<KineClients>(seed, mutants).Run()
                                     : MovingDays<MoveClients>(seed, mutants).Run();
}

}  // namespace regent::sim
