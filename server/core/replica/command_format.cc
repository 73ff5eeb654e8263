#include "server/core/replica/command_format.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "storage/state/command.h"

namespace regent::server {

absl::Status CheckCommandFormat(std::string_view command, uint8_t cluster_format) {
  const uint8_t needed = storage::FormatOf(command);
  if (needed <= cluster_format) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("regent: the request needs command format ", int{needed},
                                                    ", but the cluster has format ", int{cluster_format},
                                                    ": upgrade all members, then try again"));
}

CommandFormat::CommandFormat(Self self, Transport& transport, const RaftDriver& driver, const Applier& applier,
                             const NodeMutants& mutants, Propose propose)
    : self_(std::move(self)),
      transport_(transport),
      driver_(driver),
      applier_(applier),
      mutants_(mutants),
      propose_(std::move(propose)) {}

void CommandFormat::Tick(absl::FunctionRef<uint8_t()> readable_by_spares) {
  const uint8_t current = applier_.command_format();
  if (raising_ || current >= self_.readable || driver_.role() != raft::Role::kLeader) return;
  if (driver_.applied().term != raft::Term{driver_.term()}) return;  // an entry of an earlier term may raise it
  const uint8_t next = std::min(ReadableByAll(), readable_by_spares());
  if (next <= current) return;
  raising_ = true;
  LOG(INFO) << "all members can read a newer command format: raising the cluster to it" << Field("format", int{next});
  propose_({.format = next, .version = self_.version}, [this](const absl::Status& status) {
    raising_ = false;
    LOG_IF(WARNING, !status.ok()) << "failed to raise the command format" << Field("error", status.ToString());
  });
}

uint8_t CommandFormat::ReadableByAll() const {
  uint8_t readable = self_.readable;
  if (PLANTED(mutants_.raise_format_early)) return readable;
  const raft::Configuration& configuration = driver_.configuration();
  for (const auto* part : {&configuration.voters, &configuration.outgoing_voters, &configuration.learners}) {
    for (const raft::NodeId member : *part) {
      if (member == self_.id) continue;
      readable = std::min(readable, transport_.CommandFormatOf(member).value_or(0));
    }
  }
  return readable;
}

absl::Status CommandFormat::CheckPeer(raft::NodeId peer, uint8_t readable) const {
  const uint8_t current = applier_.command_format();
  if (readable >= current) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("member ", Hexadecimal(peer.value), " reads command formats up to ",
                                                    int{readable}, ", but the cluster has format ", int{current},
                                                    ": start that member with Regent ", self_.version,
                                                    " or a later version"));
}

}  // namespace regent::server
