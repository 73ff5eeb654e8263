#include "server/transport/peer/copies.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"

namespace regent::server {
namespace {

constexpr size_t kProcessesMax = 1000;  // a cluster has 15 members at a time

std::string Advice(raft::NodeId member) {
  return " Only one data directory can be member " + Hexadecimal(member.value) +
         ": stop the process with the copy, and let that machine join with an empty data directory (regent join)";
}

}  // namespace

std::optional<Refusal> Copies::Judge(const Hello& hello, MonotonicTime now, bool may_be_outdated) {
  if (hello.process == 0) return std::nullopt;
  if (processes_.size() >= kProcessesMax && !processes_.contains(hello.from)) return std::nullopt;
  Process& known = processes_[hello.from];
  if (known.number == hello.process) return std::nullopt;
  if (hello.last_index < known.applied && !may_be_outdated) {
    return Refusal{
        RefusalReason::kOlderCopy,
        absl::StrCat("the log of this process ends at index ", hello.last_index.value, ", but its member had ",
                     known.applied.value, " entries: its data directory is an older copy.", Advice(hello.from))};
  }
  if (known.number != 0 && known.heard.has_value() && now - *known.heard < kSilent) {
    return Refusal{RefusalReason::kCopy,
                   "another process with the same data and the same key is running." + Advice(hello.from)};
  }
  known.number = hello.process;
  known.heard = now;
  return std::nullopt;
}

void Copies::OnReport(raft::NodeId from, raft::Index applied, MonotonicTime now) {
  const auto found = processes_.find(from);
  if (found == processes_.end()) return;
  found->second.heard = now;
  found->second.applied = std::max(found->second.applied, applied);
}

void Copies::OnGone(raft::NodeId from) {
  const auto found = processes_.find(from);
  if (found != processes_.end()) found->second.heard.reset();
}

}  // namespace regent::server
