#include "server/healing/repair/scrub.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr int kScrubPause = 64;  // times as long as a step took
constexpr std::chrono::seconds kFirstScrub = std::chrono::minutes(5);
constexpr Duration kBetweenHurried = std::chrono::minutes(10);
constexpr uint64_t kScrubbedCheckpoint = UINT64_MAX - 1;  // a number that no snapshot gets
constexpr int kRetreatAgainAfter = 10;                    // election timeouts; writes pause during an attempt

}  // namespace

Scrub::Scrub(Replica& replica, uint64_t seed, Cluster cluster)
    : replica_(replica),
      seams_(replica.seams),
      cluster_(std::move(cluster)),
      repairable_at_(seams_.raft_loop.Now() + replica.options.repair_delay) {
  const Duration first = kFirstScrub + std::chrono::seconds(seed % kFirstScrub.count());
  next_ = seams_.raft_loop.Now() + std::min(first, replica.options.scrub_interval);
}

void Scrub::Hurry() {
  if (next_ == MonotonicTime::max()) return;
  next_ = std::min(next_, finished_.has_value() ? *finished_ + kBetweenHurried : MonotonicTime());
}

void Scrub::Tick() {
  const NodeOptions& options = replica_.options;
  if (options.scrub_interval <= Duration::zero() || replica_.stopping.load()) return;
  if (unreported_.has_value() && options.repairs_itself) Retreat();
  if (!problem_.empty() || seams_.raft_loop.Now() < next_) return;
  next_ = MonotonicTime::max();
  seams_.log_loop.Post([this] { CheckLog(); });
}

void Scrub::Retreat() {
  const NodeOptions& options = replica_.options;
  const MonotonicTime now = seams_.raft_loop.Now();
  if (now >= repairable_at_ && cluster_.can_leave())
    return options.on_event(Damaged{*std::exchange(unreported_, std::nullopt), problem_});
  if (replica_.driver.role() != raft::Role::kLeader || now < hand_over_at_) return;
  const raft::NodeId successor = cluster_.sound_voter();
  if (successor == raft::kNobody) return;
  hand_over_at_ = now + kRetreatAgainAfter * options.election_timeout;
  LOG(WARNING) << "this leader's data is damaged: transferring leadership to another member";
  replica_.HandOverTo(successor, [] {});
}

// On the log loop.
void Scrub::CheckLog() {
  const absl::StatusOr<bool> mended = seams_.log.MendHardState();
  LOG_IF(WARNING, mended.value_or(false)) << "wrote a damaged copy of term and vote again";
  LOG_IF(WARNING, !mended.ok()) << "cannot check the copies of term and vote: " << mended.status();
  RunSteps(seams_.log.Check(), [this, base = seams_.log.base_index()](absl::Status status) {
    seams_.log_loop.Post([this, base, status = std::move(status)] {
      if (!status.ok() && base == seams_.log.base_index()) return Finish(Damage::kLog, status);
      seams_.apply_loop.Post([this] { CheckStore(); });
    });
  });
}

// On the apply loop.
void Scrub::CheckStore() {
  const absl::Status mended = replica_.options.mend_files ? replica_.options.mend_files() : absl::OkStatus();
  const bool has_data = seams_.snapshots != nullptr && seams_.state_machine.configuration().has_value();
  if (absl::IsDataLoss(mended) || !has_data || replica_.log.room_low()) return Finish(Damage::kStore, mended);
  seams_.background.Post([this] {
    const std::string folder = seams_.snapshots->OutgoingFolder(kScrubbedCheckpoint);
    Done done = [this, folder](absl::Status status) {
      // The checkpoint is about to go, and the files of the store have the same names.
      if (absl::IsDataLoss(status))
        status = absl::DataLossError(absl::StrReplaceAll(status.message(), {{folder + "/", ""}}));
      status.Update(storage::RemoveFolder(seams_.snapshots->files(), folder));
      Finish(Damage::kStore, std::move(status));
    };
    const absl::Status made = seams_.state_machine.Checkpoint(folder).status();
    if (!made.ok()) return done(made);
    RunSteps(seams_.snapshots->Check(folder), std::move(done));
  });
}

// From any thread. `done` runs on the background pool, when the check has closed its files.
void Scrub::RunSteps(std::unique_ptr<storage::FileCheck> check, Done done) {
  seams_.background.Post([this, check = std::move(check), done = std::move(done)]() mutable {
    const MonotonicTime begun = seams_.background.Now();
    // A checkpoint keeps files that the store has deleted.
    const bool goes_on = check != nullptr && !replica_.stopping.load() && !replica_.log.room_low();
    const absl::StatusOr<bool> more = goes_on ? check->Step() : false;
    if (!more.value_or(false)) {
      check = nullptr;
      return done(more.status());
    }
    seams_.raft_loop.PostAfter(kScrubPause * (seams_.background.Now() - begun),
                               [this, check = std::move(check), done = std::move(done)]() mutable {
                                 RunSteps(std::move(check), std::move(done));
                               });
  });
}

// From any thread.
void Scrub::Finish(Damage place, absl::Status status) {
  seams_.raft_loop.Post([this, place, status = std::move(status)] {
    finished_ = seams_.raft_loop.Now();
    const Duration interval = replica_.options.scrub_interval;
    next_ = *finished_ + (status.ok() ? interval : std::min(interval, kBetweenHurried));
    if (status.ok()) return seams_.metrics.regent_scrubs_total.Increment();
    if (!absl::IsDataLoss(status)) {
      LOG(WARNING) << "a scrub did not finish, and is repeated" << Field("error", std::string(status.message()));
      return;
    }
    problem_ =
        (place == Damage::kLog ? "the log is damaged: " : "the store is damaged: ") + std::string(status.message());
    unreported_ = place;
    LOG(ERROR) << "a scrub has found damage. While healing is on, the node is repaired as soon as the cluster can do "
                  "without it; a single node needs a backup"
               << Field("error", problem_);
  });
}

}  // namespace regent::server
