#include "server/core/replica/command_format.h"

#include <algorithm>
#include <format>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"

namespace regent::server {
namespace {

constexpr Duration kProgressRetry = std::chrono::seconds(10);

}  // namespace

absl::Status CheckCommandFormat(std::string_view command, uint8_t cluster_format) {
  const uint8_t needed = storage::FormatOf(command);
  if (needed <= cluster_format) return absl::OkStatus();
  return absl::FailedPreconditionError(std::format(
      "regent: the request needs command format {}, but the cluster has format {}: upgrade all members and run regent "
      "set upgrade=finish, then try again. After that, no node can go back to the previous release",
      needed, cluster_format));
}

CommandFormat::CommandFormat(Self self, Transport& transport, const RaftDriver& driver, const Applier& applier,
                             const NodeMutants& mutants, Propose propose)
    : self_(std::move(self)),
      transport_(transport),
      driver_(driver),
      applier_(applier),
      mutants_(mutants),
      propose_(std::move(propose)) {}

void CommandFormat::Tick(MonotonicTime now, absl::FunctionRef<Cluster()> read_cluster) {
  const Duration passed = now - std::exchange(ticked_at_, now);
  if (applier_.command_format() >= self_.readable || driver_.role() != raft::Role::kLeader) return;
  if (driver_.applied().term != raft::Term{driver_.term()}) return;  // an entry of an earlier term may raise it
  // A hold is a configuration entry. This is read before the record, so that the record has every hold in the log.
  const bool knows_choice = driver_.configuration_index() <= applier_.applied();
  const Cluster cluster = read_cluster();
  UpgradeFacts facts = Observe(cluster);
  CountTime(facts, passed);
  if (proposing_ || (!knows_choice && facts.format > storage::kNewStoreFormatMax)) return;
  facts.unsaved = count_.unsaved;
  const UpgradeStep step = NextUpgradeStep(facts);
  if (const auto* raise = std::get_if<RaiseFormat>(&step)) Raise(raise->to);
  if (const auto* progress = std::get_if<storage::UpgradeProgress>(&step); progress != nullptr && now >= save_again_at_)
    Save(*progress, cluster.time_that_makes_room);
}

UpgradeFacts CommandFormat::Observe(const Cluster& cluster) const {
  UpgradeFacts facts{.format = applier_.command_format(),
                     .own = self_.readable,
                     .readable = cluster.readable_by_spares,
                     .record = cluster.record,
                     .term = {driver_.term()},
                     .previous_term = {},
                     .period = self_.rollback_period};
  for (const raft::TermRun& run : cluster.terms) {
    if (run.term < facts.term) facts.previous_term = run.term;
  }
  facts.readable.push_back(self_.readable);
  if (PLANTED(mutants_.raise_format_early)) return facts;
  const raft::Configuration& configuration = driver_.configuration();
  for (const auto* part : {&configuration.voters, &configuration.outgoing_voters, &configuration.learners}) {
    for (const raft::NodeId member : *part) {
      if (member != self_.id) facts.readable.push_back(transport_.CommandFormatOf(member).value_or(0));
    }
  }
  return facts;
}

void CommandFormat::CountTime(const UpgradeFacts& facts, Duration passed) {
  const uint8_t next = facts.ReadableByAll();
  if (facts.term != count_.term || facts.HasNodeBelow(count_.format) || next > count_.format) {
    count_ = {.term = facts.term, .format = next};
  } else if (next > facts.format) {
    count_.unsaved += passed;
  }
}

void CommandFormat::Raise(uint8_t format) {
  proposing_ = true;
  LOG(INFO) << "all members can read a newer command format: raising the cluster to it" << Field("format", int{format});
  const std::string version = format == self_.readable ? self_.version : std::string(storage::kPreviousVersion);
  propose_(api::FormatRaiseRequest{.format = format, .version = version}, [this](const absl::Status& status) {
    proposing_ = false;
    LOG_IF(WARNING, !status.ok()) << "failed to raise the command format" << Field("error", status.ToString());
  });
}

// The count begins again even if the command fails, because a command that has timed out may still take effect.
void CommandFormat::Save(const storage::UpgradeProgress& progress, int64_t time_that_makes_room) {
  proposing_ = true;
  count_.unsaved = Duration::zero();
  LOG_IF(INFO, progress.format == 0)
      << "a node may have gone back to an older version: the rollback period begins again";
  propose_(storage::CommandToStore(progress, time_that_makes_room), [this](const absl::Status& status) {
    proposing_ = false;
    if (status.ok()) return;
    save_again_at_ = ticked_at_ + kProgressRetry;
    LOG(WARNING) << "failed to save the progress of the rollback period" << Field("error", status.ToString());
  });
}

absl::Status CommandFormat::CheckPeer(raft::NodeId peer, uint8_t readable) const {
  const uint8_t current = applier_.command_format();
  if (readable < current) {
    return absl::FailedPreconditionError(
        std::format("member {} reads command formats up to {}, but the cluster has format {}: start that member with "
                    "Regent {} or a later version",
                    Hexadecimal(peer.value), readable, current, self_.version));
  }
  if (readable >= OldestFormatBeside(self_.readable)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      std::format("member {} runs a release before {}, which cannot work with this one: first upgrade all nodes to {}, "
                  "or stop all nodes and start them with Regent {}",
                  Hexadecimal(peer.value), storage::kPreviousVersion, storage::kPreviousVersion, self_.version));
}

}  // namespace regent::server
