#include "tests/sim/recoveries.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/sim/membership_change.h"

namespace regent::sim {
namespace {

constexpr uint64_t kElsewhere = 999;  // the ID of the member on the first recovered side; the others count up

// Whether the entry removes this member.
bool Removes(const raft::Entry& entry, uint64_t id) {
  const std::optional<MembershipChange> change = MembershipChangeIn(entry);
  const auto* removal = change.has_value() ? std::get_if<api::MemberRemoveRequest>(&change->command.body) : nullptr;
  return removal != nullptr && removal->id == id;
}

}  // namespace

std::optional<Recoveries::Member> Recoveries::ChooseSurvivor(const std::vector<Member>& running) const {
  std::optional<Member> best;
  for (const Member& member : running) {
    if (member.machine->gave_up() || member.machine->log_end() == raft::LogEnd{}) return std::nullopt;
    if (!best.has_value() || member.machine->log_end() > best->machine->log_end()) best = member;
  }
  if (!best.has_value() || best->machine->durable() < truth_.replay().applied()) return std::nullopt;
  // If its removal was proposed but not committed when the others failed, it refuses to continue.
  for (raft::Index next = truth_.replay().applied(); next < best->machine->durable();) {
    const std::optional<raft::Entry> entry = best->machine->LogEntry({++next.value});
    if (entry.has_value() && Removes(*entry, best->id)) return std::nullopt;
  }
  return best;
}

void Recoveries::RecoverElsewhere(const Member& member) {
  if (const raft::LogEnd end = member.machine->log_end(); end != raft::LogEnd{}) elsewhere_.push_back(end);
}

void Recoveries::RefuseAll(const std::vector<Member>& running) const {
  if (elsewhere_.empty()) return;
  const raft::NodeId by{kElsewhere + elsewhere_.size() - 1};
  for (const Member& member : running) member.machine->node()->OnLeftBehind(by, elsewhere_.back());
}

// The recovered side ends before this entry. If the member's log has the committed one, the member must keep it.
void Recoveries::OnLeftBehind(const Member& member, raft::NodeId by) const {
  const raft::Index next{elsewhere_.at(by.value - kElsewhere).index.value + 1};
  const std::optional<raft::Entry> entry = member.machine->LogEntry(next);
  if (!entry.has_value() || next > truth_.replay().applied() || truth_.Contradicts(*entry)) return;
  verdict_.Broken(absl::StrCat("m", member.id, " gives up acknowledged entries that the recovered side lacks"));
}

}  // namespace regent::sim
