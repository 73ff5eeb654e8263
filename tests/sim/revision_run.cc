#include "tests/sim/revision_run.h"

#include <algorithm>
#include <format>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/membership/bootstrap.h"
#include "server/startup/restore/restored_state.h"
#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;

class Revisions {
 public:
  Revisions(uint64_t seed, const Mutants& mutants) : mutants_(mutants), site_(seed, mutants) {
    site_.ExpectHistories();
    site_.clients().SetPaused(true);
    site_.prepare = [](Installation& machine) { machine.traits().clock_offset = kEpoch; };
  }

  RevisionResult Run() {
    serving_ = &site_.Init();
    bool has_recovered = false;
    for (uint64_t round = 0; round < kRounds && !site_.verdict().broken(); ++round) {
      site_.BeginStep(round);
      Write();
      if (serving_->node() != nullptr && (backups_.empty() || site_.OneIn(2)))
        backups_.push_back({.rows = serving_->Backup(), .time = static_cast<int64_t>(Now())});
      Write();
      const bool recovers = site_.OneIn(2);
      counters_.restores_after_recovery += std::exchange(has_recovered, recovers) && !recovers ? 1 : 0;
      if (!site_.verdict().broken()) recovers ? LoseQuorum() : Restore(backups_[site_.Draw(backups_.size())]);
    }
    Write();
    return {site_.verdict().what(), site_.trace_hash(), counters_};
  }

 private:
  static constexpr uint64_t kRounds = 6;
  static constexpr seconds kEpoch{1'800'000'000};

  struct Backup {
    storage::MemoryDisk rows;
    int64_t time = 0;
    bool was_restored = false;
  };

  double Now() const { return std::chrono::duration<double>(site_.now().time_since_epoch() + kEpoch).count(); }

  void Write() {
    const MonotonicTime deadline = site_.now() + seconds(60);
    for (uint64_t left = 1 + site_.Draw(5); left > 0 && !site_.verdict().broken();) {
      if (site_.now() > deadline) return site_.verdict().Broken(serving_->name() + " accepts no write");
      const auto revision = std::make_shared<std::optional<int64_t>>();
      if (serving_->node() != nullptr && serving_->node()->ready()) {
        serving_->node()->Propose(api::PutRequest{.key = "written"}, site_.now() + seconds(1),
                                  [revision](const absl::StatusOr<api::WriteResult>& put) {
                                    if (put.ok()) *revision = std::get<api::PutResult>(*put).revision.value;
                                  });
      }
      site_.RunFor(std::chrono::milliseconds(200));
      if (!revision->has_value()) continue;
      if (**revision <= highest_)
        site_.verdict().Broken(std::format("a write gets revision {}, but clients have seen {}", **revision, highest_));
      highest_ = **revision;
      ++counters_.writes;
      --left;
    }
  }

  void LoseQuorum() {
    const std::string token = site_.IssueToken(*serving_);
    for (int i = 0; i < 2; ++i) site_.Join(site_.Add(), token);
    const auto find_flaw = [this] { return site_.FindFlaw(); };
    if (const std::string flaw = site_.Await(find_flaw, seconds(120)); !flaw.empty())
      return site_.verdict().Broken(flaw);
    const Site::Machines members = site_.InOrder();
    members.back()->SwitchOff();  // it misses the next writes
    Write();
    const size_t first = site_.Draw(members.size());
    Recover(*members[first]);
    if (site_.OneIn(2)) {
      ++counters_.second_recoveries;
      Write();
      Recover(*members[(first + 1) % members.size()]);
    }
    WithdrawOthers();
  }

  void Recover(Installation& machine) {
    ++counters_.recoveries;
    for (Installation* one : site_.all()) one->SwitchOff();
    serving_ = &machine;
    if (mutants_.recovery_ignores_clock) machine.traits().clock_offset = {};
    machine.SwitchOn();
    site_.RunFor(seconds(15));
    site_.Command(machine, "/recover?yes");  // its answer can be lost, and Write notices a refusal
    site_.RunFor(seconds(5));
    machine.traits().clock_offset = kEpoch;
  }

  void Restore(Backup& backup) {
    ++counters_.restores;
    counters_.repeated_restores += std::exchange(backup.was_restored, true) ? 1 : 0;
    // A snapshot file does not say when it was saved.
    server::RevisionFacts facts{.highest = RevisionOf(backup.rows), .time = site_.OneIn(2) ? backup.time : 0};
    server::RevisionFlags flags;
    if (mutants_.restore_ignores_clock) flags = {.keeps = true, .bump = server::kRevisionsSkipped};
    if (site_.OneIn(3)) {
      ++counters_.wrong_clocks;
      facts.now = facts.time == 0 || site_.OneIn(2) ? 0 : static_cast<double>(facts.time - 3600);
      if (mutants_.restore_trusts_clock) facts = {.now = static_cast<double>(backup.time - 3600)};
      if (server::ChooseRestoredRevision(facts, {}).ok())
        return site_.verdict().Broken("a restore trusts a wrong clock");
    }
    facts.now = Now();
    const absl::StatusOr<int64_t> revision = server::ChooseRestoredRevision(facts, flags);
    const absl::Status restored = revision.ok() ? serving_->Restore(backup.rows, *revision) : revision.status();
    if (!restored.ok()) return site_.verdict().Broken("a restore fails: " + restored.ToString());
    serving_->flags().erase("join");
    serving_->flags()["self-healing"] = "true";
    site_.lives().OnChanged(*serving_);
    serving_->Enable();
  }

  void WithdrawOthers() {
    for (Installation* machine : site_.InOrder()) {
      if (machine != serving_) site_.Withdraw(*machine);
    }
  }

  const Mutants mutants_;
  Site site_;
  Installation* serving_ = nullptr;  // between the rounds, the only machine
  std::vector<Backup> backups_;
  int64_t highest_ = 0;  // of all acknowledged writes
  RevisionCounters counters_;
};

}  // namespace

RevisionResult RunRevisions(uint64_t seed, const Mutants& mutants) { return Revisions(seed, mutants).Run(); }

}  // namespace regent::sim
