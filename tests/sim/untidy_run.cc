#include "tests/sim/untidy_run.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <map>
#include <optional>
#include <vector>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/admin/describe.h"
#include "server/startup/start/stranded_recovery.h"
#include "tests/sim/site.h"
#include "tests/sim/site_operator.h"

namespace regent::sim {
namespace {

class Untidy {
 public:
  Untidy(uint64_t seed, const Mutants& mutants) : seed_(seed), site_(seed, mutants) {}

  UntidyResult Run() {
    const std::string token = site_.IssueToken(site_.Init());
    for (uint64_t more = 2 + seed_ % 2; more > 0; --more) site_.Join(site_.Add(), token);
    site_.AwaitWhole("the first start");
    for (uint64_t step = 0; step < 4 && !site_.verdict().broken(); ++step) {
      site_.BeginStep(step);
      ++counters_.rounds;
      if (step == 3) {
        StrandCluster();
      } else {
        site_.OneIn(2) ? MountLate() : CleanRunningLogs();
      }
    }
    counters_.writes = site_.clients().counters().writes;
    return {site_.verdict().what(), site_.trace_hash(), counters_};
  }

 private:
  using Cleaning = Installation::Cleaning;
  using Seconds = std::chrono::seconds;

  // ---- faults that need no operator ----

  void MountLate() {
    const Site::Machines machines = site_.all();
    const std::vector<uint64_t> ids = Ids();
    const size_t late = site_.OneIn(2) ? 1 : machines.size() - site_.Draw(2);
    for (Installation* machine : machines) machine->SwitchOff();
    for (size_t i = 0; i < late; ++i) Unmount(*machines[i]);
    for (Installation* machine : machines) machine->SwitchOn();
    RunUpTo(Seconds(40));
    std::vector<std::weak_ptr<void>> earlier;  // the processes that have read the directory below the mount
    if (late == 1 && machines[0]->node() != nullptr) ++counters_.hidden_repairs;
    const bool has_old_copies = std::exchange(has_hidden_data_, has_hidden_data_ || late == 1);
    for (size_t i = 0; i < late; ++i) {
      const Process* const process = machines[i]->process();
      if (process != nullptr && (process->storage() != nullptr || !process->obstacle().empty()))
        earlier.push_back(process->running());
      machines[i]->MountData();
      RunUpTo(Seconds(2));
    }
    site_.RunFor(Seconds(2));
    if (!std::ranges::all_of(earlier, &std::weak_ptr<void>::expired))
      site_.verdict().Broken("a process goes on although its data directory was replaced");
    site_.AwaitWhole("late mounts",
                     Seconds(700));  // a repair that the mount has hidden may hold the place for ten minutes
    if (late > 1 && machines.size() == 3 && !has_old_copies && Ids() != ids && !WasReplacedInTime(ids))
      site_.verdict().Broken("intact members were replaced after late mounts");
  }

  // The first two disks make a quorum, which may repair the third machine before its disk arrives.
  bool WasReplacedInTime(const std::vector<uint64_t>& before) {
    return std::ranges::count_if(Ids(), [&before](uint64_t id) { return std::ranges::count(before, id) > 0; }) >= 2;
  }

  void CleanRunningLogs() {
    const std::vector<uint64_t> ids = Ids();
    const bool is_idle = site_.OneIn(2);
    site_.clients().SetPaused(is_idle);
    RunUpTo(Seconds(3));
    const size_t cleaned = site_.OneIn(2) ? site_.all().size() : 1 + site_.Draw(site_.all().size());
    for (size_t i = 0; i < cleaned; ++i) site_.all()[i]->CleanLog(static_cast<Cleaning>(site_.Draw(4)));
    counters_.cleaned_running += cleaned;
    site_.RunFor(Seconds(5));
    for (Installation* machine : site_.all()) machine->SwitchOff();
    site_.clients().SetPaused(false);
    site_.AwaitWhole("lost segments of running members");
    if (Ids() != ids) site_.verdict().Broken("a running member has lost its ID with a segment");
  }

  // ---- a fault that may need one ----

  void StrandCluster() {
    site_.RunFor(Seconds(3));
    const Site::Machines machines = site_.all();
    for (Installation* machine : machines) {
      machine->SwitchOff();
      if (site_.OneIn(4)) RunUpTo(Seconds(2));
    }
    site_.ExpectHistories();
    const int64_t revision = site_.clients().ledger().revision();
    for (Installation* machine : machines) {
      const bool keeps_store = machine == machines[0] || !site_.OneIn(3);
      if (!keeps_store)
        site_.OneIn(2) ? machine->Erase(Disks::Which::kData) : machine->DamageStore(StoreDamage::kUnreadable);
      if (!site_.OneIn(5)) {
        machine->CleanLog(static_cast<Cleaning>(site_.Draw(4)));
        ++counters_.cleaned_stopped;
      }
      if (site_.OneIn(5) && !has_hidden_data_) Unmount(*machine);
      site_.lives().OnChanged(*machine);
      machine->SwitchOn();
    }
    std::string flaw;
    for (int round = 0; round < 8; ++round) {
      flaw = site_.Await([this] { return site_.FindFlaw(); }, Seconds(45));
      if (flaw.empty() || site_.verdict().broken()) break;
      FollowAdvice();
    }
    if (!flaw.empty()) return site_.verdict().Broken("a sound store exists, but after the advised commands, " + flaw);
    CheckRecovered(revision);
  }

  void CheckRecovered(int64_t former_revision) {
    if (has_ordered_) {
      const std::shared_ptr<const storage::View> store = site_.leader().process()->storage()->state_machine->view();
      if (!Ledger::MissingIn(*store, promised_).empty()) site_.verdict().Broken("writes of the chosen store are lost");
      if (store->revision().value < former_revision + 1'000'000) site_.verdict().Broken("revisions are used again");
      ++counters_.excused_rounds;
      site_.AcceptHistory();
    }
    if (const std::string flaw = site_.FindContradiction(); !flaw.empty())
      site_.verdict().Broken("after lost logs, " + flaw);
  }

  // What `regent status` or the journal says.
  std::string AdviceOf(Installation& machine) {
    if (const std::optional<server::ClusterStatus> status = site_.StatusOf(machine)) return server::AdviceText(*status);
    return machine.process() == nullptr ? machine.last_error() : machine.process()->obstacle();
  }

  void FollowAdvice() {
    const auto told = [this](const char* words) {
      Site::Machines machines = site_.InOrder();
      std::erase_if(machines,
                    [&](Installation* machine) { return AdviceOf(*machine).find(words) == std::string::npos; });
      return machines;
    };
    Site::Machines late = told("mount it");
    std::erase_if(late, [](Installation* machine) { return machine->disks().is_mounted(); });
    for (Installation* machine : late) machine->MountData();
    if (!late.empty()) return;
    if (operator_.FindServing() != nullptr) {
      for (Installation* machine : told("regent join --move-data-aside")) {
        if (const std::string token = operator_.IssueToken(); !token.empty()) operator_.JoinAgain(*machine, token);
      }
    } else {
      RecoverBest(told("regent recover"));
    }
  }

  // nullopt: `regent recover` does not offer to continue there.
  std::optional<raft::LogEnd> EndOfData(Installation& machine) {
    if (const std::optional<server::ClusterStatus> status = site_.StatusOf(machine)) {
      const auto own = std::ranges::find(status->members, status->member_id, &server::MemberStatus::id);
      return own == status->members.end() ? std::nullopt : std::optional(own->log);
    }
    const std::string text = Recover(machine, /*is_confirmed=*/false).text;
    if (!text.contains("regent recover --yes")) return std::nullopt;
    raft::LogEnd end;
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): the server has printed these numbers.
    CHECK_EQ(std::sscanf(&text[text.find("ends at term")], "ends at term %" SCNu64 ", index %" SCNu64, &end.term.value,
                         &end.index.value),
             2);
    return end;
  }

  void RecoverBest(const Site::Machines& machines) {
    std::multimap<raft::LogEnd, Installation*, std::greater<>> ends;
    for (Installation* machine : machines) {
      if (const std::optional<raft::LogEnd> end = EndOfData(*machine)) ends.emplace(*end, machine);
    }
    if (ends.empty()) return;
    Installation& best = *ends.begin()->second;
    promised_ = WritesInStore(best);
    if (best.node() != nullptr) {
      const bool is_ordered = operator_.Recover();
      counters_.recoveries += is_ordered;
      has_ordered_ |= is_ordered;
      return;
    }
    has_ordered_ |= Recover(best, /*is_confirmed=*/true).is_requested;
    ++counters_.recoveries_without_log;
    if (site_.OneIn(2)) return;
    best.FailPowerAfter(1 + site_.Draw(60),
                        Seconds(site_.OneIn(2) ? 1 : 400));  // the longer pause outlasts the request
    ++counters_.interrupted_recoveries;
    site_.RunFor(Seconds(30));
    while (!best.is_on() && !site_.verdict().broken()) site_.RunFor(Seconds(1));
  }

  server::StrandedRecovery Recover(Installation& machine, bool is_confirmed) {
    Disks& disks = machine.disks();
    const auto read_rows = [&disks](const std::string& store, server::RowVisitor visit) -> absl::Status {
      REGENT_RETURN_IF_ERROR(OpenFileEngine(*disks.AfterKill(), store, 1).status());
      REGENT_ASSIGN_OR_RETURN(const auto stored, ReadFileEngine(disks, store));
      for (const auto& [row, value] : stored->rows) REGENT_RETURN_IF_ERROR(visit(row, value));
      return absl::OkStatus();
    };
    server::StrandedRecovery result = server::RecoverStranded(disks, {.data_dir = kDataDir}, read_rows, is_confirmed,
                                                              site_.now().time_since_epoch() / Seconds(1))
                                          .value_or(server::StrandedRecovery());
    LOG(INFO) << "== " << machine.name() << ": regent recover says: " << result.text;
    return result;
  }

  Ledger::Numbers WritesInStore(Installation& machine) {
    const std::shared_ptr<Disks> copy = machine.disks().AfterKill();
    storage::DataFolder folder(*copy, {.data_dir = kDataDir});
    CHECK(folder.ReadStorePointer().ok());
    const auto store = storage::StateMachine::Open(OpenFileEngine(*copy, folder.store_path(), 1).value(), {}).value();
    Ledger::Numbers writes = site_.clients().ledger().kept();
    for (const uint64_t missing : Ledger::MissingIn(*store->view(), writes)) writes.erase(missing);
    return writes;
  }

  void Unmount(Installation& machine) {
    ++counters_.late_mounts;
    machine.UnmountData();
    site_.lives().OnChanged(machine);
  }
  std::vector<uint64_t> Ids() const {
    std::vector<uint64_t> ids;
    for (const Installation* machine : site_.InOrder()) ids.push_back(machine->id());
    return ids;
  }
  void RunUpTo(std::chrono::milliseconds most) {
    site_.RunFor(std::chrono::milliseconds(site_.Draw(static_cast<uint64_t>(most.count()))));
  }

  const uint64_t seed_;
  UntidyCounters counters_;
  bool has_hidden_data_ = false;  // below a mount point, from a repair onto the root disk
  bool has_ordered_ = false;
  Ledger::Numbers promised_;  // the acknowledged writes in the store that the operator has chosen
  Site site_;
  SiteOperator operator_{site_};
};

}  // namespace

UntidyResult RunUntidy(uint64_t seed, const Mutants& mutants) { return Untidy(seed, mutants).Run(); }

}  // namespace regent::sim
