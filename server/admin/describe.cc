#include "server/admin/describe.h"

#include <algorithm>
#include <map>

#include "api/contract/hexadecimal.h"
#include "api/contract/request_text.h"
#include "server/admin/describe_witness.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

// Starting other lost members would make a second cluster.
std::string LeftBehindAdvice(const ClusterStatus& status) {
  const std::string by = NameOf(status, status.continued_by);
  if (status.is_told_by_spare) {
    return "the spare " + by + " knows that regent recover has continued the cluster on other nodes: start or " +
           "reconnect them. Only if they are lost for good, run regent recover";
  }
  return "the cluster continued on " + by +
         " without this node, which has newer data or may not join again by itself. " +
         "To use it there, start it with an empty data directory and a new token. " +
         "To continue with its data instead, switch " + by + " off first";
}

std::string QuorumAdvice(const ClusterStatus& status) {
  if (status.continued_by != 0) return LeftBehindAdvice(status);
  if (status.lacks_data) return "start or reconnect the voters, so that this node can copy their data";
  if (status.is_held_back) {
    return "the cluster has a later history with other voters: start or reconnect them. If this node does not catch up "
           "then, run regent join --move-data-aside with a token of theirs. Only if they are lost for good, run "
           "regent recover";
  }
  if (std::ranges::count(status.other_histories, OtherHistory::Kind::kOtherRestore, &OtherHistory::kind) > 0)
    return "other nodes run the data of another restore: to join them, run regent join --move-data-aside";
  std::vector<std::string> missing, waiting;
  const std::vector<const MemberStatus*> voters = Voters(status);
  for (const MemberStatus* voter : voters) {
    if (!Responds(*voter)) (WaitsForRepair(*voter) ? waiting : missing).push_back(NameOf(status, voter->id));
  }
  const size_t majority = voters.size() / 2 + 1;
  const size_t responding = voters.size() - missing.size() - waiting.size();
  if (responding >= majority && status.witness.has_value() && status.witness->knows_more)
    return "start or reconnect the machine with the newer data. Only if it is lost for good, run regent recover";
  if (responding >= majority && WaitsForBetterLog(status)) {
    return "a disk went back in time, so the voters that respond may lack acknowledged writes: " +
           (missing.empty() ? "" : "start " + ListText(missing, "and") + " again, or ") + "run regent recover";
  }
  if (responding + missing.size() < majority) {
    if (status.witness.has_value() && CouldContinueWithBucket(status))
      return "repair the link to the witness's bucket. Only if it is lost for good, run regent recover";
    return "the data of " + ListText(waiting, "and") +
           " is damaged. A store is copied within moments; any other repair needs a quorum, so run regent recover";
  }
  for (const MemberStatus* voter : voters) {
    if (responding >= majority && voter->state == MemberState::kDiskFull) return SpaceAdvice(status, *voter);
  }
  if (responding >= majority) return "wait for the election of a leader; if it takes long, check disks and network";
  const size_t needed = majority - responding;
  const std::string result = "; that restores the quorum without data loss";
  if (status.witness.has_value() && voters.size() < 3 && missing.size() == 1)
    return ReturnAdvice(status, missing[0]) + result;
  if (needed == missing.size()) return "start " + ListText(missing, "and") + " again" + result;
  if (needed == 1) return "start " + ListText(missing, "or") + " again" + result;
  return "start any " + std::to_string(needed) + " of " + ListText(missing, "and") + " again" + result;
}

std::string TroubleText(const ClusterStatus& status, const MemberStatus& member) {
  const std::string name = NameOf(status, member.id);
  if (member.ailment == Ailment::kCutOff) return "repair the network of " + name;
  if (member.ailment == Ailment::kStalled) return "check the disk of " + name;
  if (member.ailment == Ailment::kOverloaded) return "wait for " + name + "; if it takes long, check its disk and load";
  switch (member.state) {
    case MemberState::kReady:
    case MemberState::kSettling:
      return "";
    case MemberState::kCatchingUp:
      return "wait until " + name + " is in sync";
    case MemberState::kDiskFull:
      return SpaceAdvice(status, member);
    case MemberState::kStopping:
    case MemberState::kUnreachable:
      if (WaitsForRepair(member)) return "wait for the repair of " + name;
      if (status.witness.has_value() && status.members.size() == 2) return ReturnAdvice(status, name);
      if (status.witness.has_value() && status.members.size() == 3 && member.lost)
        return "start " + name + " again, or let the other two use the witness: regent remove " +
               ArgumentFor(status, member.id);
      return "start " + name + " again, or add another machine";
    case MemberState::kNotStarted:
      return "start " + name + "; if it runs, open its peer port in the firewalls";
  }
  return "";
}

struct Advice {
  enum class Kind : uint8_t {
    kAct,          // an operator must act, or the wait may be long
    kWaitBriefly,  // the cluster becomes highly available by itself within moments
  };
  std::string text;
  Kind kind = Kind::kAct;
};

Advice WaitBriefly(const std::string& why) {
  return {"wait a moment" + (why.empty() ? "" : ": " + why), Advice::Kind::kWaitBriefly};
}

// For a voter that has failed, and that a standby will replace. Empty for other members.
Advice ReplacementAdvice(const ClusterStatus& status, const MemberStatus& member) {
  const bool has_failed = member.state == MemberState::kStopping || member.state == MemberState::kUnreachable;
  if (!status.healing || !has_failed || member.role != MemberRole::kVoter || Voters(status).size() < 3) return {};
  const std::string name = NameOf(status, member.id);
  std::string advice;
  for (const MemberStatus& other : status.members) {
    if (other.role != MemberRole::kStandby || other.drained) continue;
    if (other.state == MemberState::kReady && !member.lost)
      return WaitBriefly("a standby replaces " + name + " if it does not return");
    if (!WaitsForRepair(member) && (other.state == MemberState::kSettling || other.copy.has_value()))
      advice = "start " + name + " again, or wait until " + NameOf(status, other.id) + " is ready to replace it";
  }
  return {advice};
}

Advice AvailabilityAdvice(const ClusterStatus& status) {
  constexpr size_t kVotersMin = 3;
  if (const MemberStatus* const full = FindStoppingDisk(status))
    return {FullDiskText(status, *full) + ": " + SpaceAdvice(status, *full)};
  if (!status.alarms.empty())
    return {"the alarm " + std::string(api::AlarmName(status.alarms.front().alarm)) + " stops writes"};
  if (!status.missing_link.empty()) {
    return {"repair the network between " + NameOf(status, status.missing_link[0]) + " and " +
            NameOf(status, status.missing_link[1])};
  }
  for (const auto& [one, other] : status.broken_links) {
    const MemberStatus* const hidden = FindId(status, one == status.member_id ? other : one);
    if (status.leader == status.member_id || (one != status.member_id && other != status.member_id)) continue;
    if (hidden == nullptr || hidden->role != MemberRole::kVoter || hidden->id == status.leader) continue;
    return {"this node does not reach " + NameOf(status, hidden->id) + ": repair that link, and see the status on " +
            NameOf(status, status.leader)};
  }
  if (!status.next_voters.empty() && status.next_blocked_by.empty()) {
    return WaitBriefly(status.next_why);
  }
  if (!status.next_copy_why.empty() && status.next_copy_blocked_by.empty()) return WaitBriefly(status.next_copy_why);
  const bool has_witness = status.witness.has_value();
  if (const auto small = std::ranges::find(status.spares, false, &MemberStatus::has_room);
      small != status.spares.end() && status.members.size() + (has_witness ? 1 : 0) < kVotersMin) {
    return {"give " + NameOf(status, small->id) + " " + BytesText(status.disk_bytes_needed) +
            " of free disk space, or add another machine"};
  }
  if (status.members.size() == 1) return {has_witness ? "add a second machine" : "add two more machines"};
  if (status.members.size() == 2 && !has_witness) return {"add a third machine, or a witness: regent witness start"};
  if (status.voters_max < kVotersMin) return {"allow more voters: regent set voters=3"};
  if ((!status.next_voters.empty() || has_witness) && !status.healing)
    return {"let the cluster choose its voters: regent set healing=on"};
  for (const MemberStatus* member : ByImportance(status)) {
    if (Advice advice = ReplacementAdvice(status, *member); !advice.text.empty()) return advice;
    if (const std::string trouble = TroubleText(status, *member); !trouble.empty()) return {trouble};
  }
  if (std::string advice = has_witness && Voters(status).size() < kVotersMin ? WitnessAdvice(status) : "";
      !advice.empty())
    return {advice};
  return status.next_blocked_by.empty() ? WaitBriefly("") : Advice{"wait: " + status.next_blocked_by};
}

std::string Lower(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

}  // namespace

bool IsHighlyAvailable(const ClusterStatus& status) {
  return status.quorum && status.failure_tolerance > 0 && status.alarms.empty();
}

bool Responds(const MemberStatus& member) {
  return member.state != MemberState::kUnreachable && member.state != MemberState::kNotStarted;
}

bool WaitsForBetterLog(const ClusterStatus& status) {
  if (status.leader != 0) return false;
  const std::vector<const MemberStatus*> voters = Voters(status);
  const auto responds = [](const MemberStatus* voter) { return Responds(*voter); };
  const auto votes = [](const MemberStatus* voter) { return Responds(*voter) && !voter->outdated; };
  const bool too_few_vote =
      static_cast<size_t>(std::count_if(voters.begin(), voters.end(), votes)) <= voters.size() / 2;
  return status.lacks_writes || (too_few_vote && !std::all_of(voters.begin(), voters.end(), responds));
}

bool WaitsForRepair(const MemberStatus& member) {
  return !Responds(member) && (!member.problem.empty() || member.copy.has_value());
}

bool IsAble(const MemberStatus& member) {
  return member.state == MemberState::kReady || member.state == MemberState::kSettling;
}

std::vector<const MemberStatus*> Voters(const ClusterStatus& status) {
  std::vector<const MemberStatus*> voters;
  for (const MemberStatus& member : status.members) {
    if (member.role == MemberRole::kVoter) voters.push_back(&member);
  }
  return voters;
}

absl::StatusOr<const MemberStatus*> FindMember(const ClusterStatus& status, std::string_view name_or_id) {
  std::string id = Lower(name_or_id);
  if (id.starts_with("0x")) id.erase(0, 2);
  std::vector<const MemberStatus*> found;
  std::vector<std::string> all;
  for (const MemberStatus& member : status.members) {
    const std::string own_id = Hexadecimal(member.id);
    if (member.name == name_or_id || own_id == id) found.push_back(&member);
    all.push_back(member.name.empty() ? own_id : member.name + " (" + own_id + ")");
  }
  for (const MemberStatus& spare : status.spares) {
    if (spare.name == name_or_id || Hexadecimal(spare.id) == id) found.push_back(&spare);
  }
  if (found.size() == 1) return found.front();
  const std::string quoted = "\"" + std::string(name_or_id) + "\"";
  const std::string members = "The members are " + ListText(all, "and") +
                              (status.spares.empty() ? "." : "; regent status --json also lists the spares.");
  if (found.empty()) return absl::NotFoundError("there is no member " + quoted + ". " + members);
  return absl::InvalidArgumentError("several members match " + quoted + "; use an ID. " + members);
}

const MemberStatus* FindId(const ClusterStatus& status, uint64_t id) {
  for (const std::vector<MemberStatus>* nodes : {&status.members, &status.spares}) {
    if (const auto found = std::ranges::find(*nodes, id, &MemberStatus::id); found != nodes->end()) return &*found;
  }
  return nullptr;
}

std::string NameOf(const ClusterStatus& status, uint64_t id) {
  const MemberStatus* const member = FindId(status, id);
  return member != nullptr && !member->name.empty() ? Printable(member->name) : Hexadecimal(id);
}

std::string ArgumentFor(const ClusterStatus& status, uint64_t id) {
  const std::string name = NameOf(status, id);
  const bool is_plain =
      name[0] != '-' && Lower(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-._") == std::string::npos;
  return is_plain && FindMember(status, name).ok() ? name : Hexadecimal(id);
}

std::vector<const MemberStatus*> ByImportance(const ClusterStatus& status) {
  const auto rank = [&status](const MemberStatus* member) {
    if (member->id == status.leader) return 0;
    if (member->role == MemberRole::kVoter) return 1;
    return Responds(*member) ? 2 : 3;
  };
  std::vector<const MemberStatus*> members;
  for (const MemberStatus& member : status.members) members.push_back(&member);
  std::stable_sort(members.begin(), members.end(), [&](const auto* a, const auto* b) { return rank(a) < rank(b); });
  return members;
}

std::string AddressOf(const MemberStatus& member) {
  std::vector<std::string> hosts;
  for (const std::string& url : member.peer_urls) {
    const size_t scheme = url.find("://");
    std::string host = scheme == std::string::npos ? url : url.substr(scheme + 3);
    host = host.substr(0, host.find('/'));
    const size_t port = host.rfind(':');
    if (port != std::string::npos && host.find(']', port) == std::string::npos) host.resize(port);
    if (std::find(hosts.begin(), hosts.end(), host) == hosts.end()) hosts.push_back(host);
  }
  return ListText(hosts, "");
}

std::string_view RoleText(const ClusterStatus& status, const MemberStatus& member) {
  if (member.id == status.leader) return "leader";
  if (member.role == MemberRole::kSpare) return "spare";
  return member.role == MemberRole::kVoter ? "voter" : "standby";
}

std::string StateText(const MemberStatus& member) {
  switch (member.state) {
    case MemberState::kReady:
      return member.role == MemberRole::kVoter ? "in sync" : "ready";
    case MemberState::kSettling:
      return member.role == MemberRole::kSpare ? "responds" : "in sync";
    case MemberState::kCatchingUp:
      return "catching up";
    case MemberState::kDiskFull:
      return member.lacks_inodes ? "no free inodes" : "disk full";
    case MemberState::kStopping:
      return "stopping";
    case MemberState::kUnreachable:
      if (member.copy.has_value()) return "being repaired";
      return WaitsForRepair(member) ? "waits for a repair" : "unreachable for " + DurationText(member.silence);
    case MemberState::kNotStarted:
      return "never started";
  }
  return "";
}

std::string ToleranceText(const ClusterStatus& status) {
  std::string text =
      "any " + std::to_string(status.failure_tolerance) + " of " + std::to_string(Voters(status).size()) + " voters";
  std::vector<std::string> survived, fatal;
  for (const ZoneStatus& zone : status.zones) {
    if (!zone.name.empty()) (zone.survives ? survived : fatal).push_back(zone.name);
  }
  if (!survived.empty()) text += ", or zone " + ListText(survived, "or");
  if (!fatal.empty()) text += ", but not zone " + ListText(fatal, "or");
  return text;
}

bool WillBecomeAvailable(const ClusterStatus& status) {
  return status.quorum && !IsHighlyAvailable(status) && AvailabilityAdvice(status).kind == Advice::Kind::kWaitBriefly;
}

std::string AdviceText(const ClusterStatus& status) {
  if (status.was_removed) return "to add this removed node again, run regent join";
  if (!status.quorum && !status.broken_links.empty()) {
    const auto [one, other] = status.broken_links.front();
    return "repair the network between " + NameOf(status, one) + " and " + NameOf(status, other) +
           " (firewalls, MTU); other members may still have a quorum. Only if that does not help: " +
           QuorumAdvice(status);
  }
  if (!status.quorum) return QuorumAdvice(status);
  return IsHighlyAvailable(status) ? "" : Printable(AvailabilityAdvice(status).text);
}

bool HasDamage(const MemberStatus& member) { return Responds(member) && !member.problem.empty(); }

std::vector<std::string> RepairNotes(const MemberStatus& member) {
  std::vector<std::string> notes;
  if (!member.problem.empty()) notes.push_back(member.problem);
  if (member.ailment != Ailment::kNone) notes.emplace_back(AilmentText(member.ailment));
  if (member.outdated) notes.emplace_back("its disk went back in time");
  if (member.repairs > 0)
    notes.push_back(member.repairs == 1 ? "repaired lately"
                                        : "repaired " + std::to_string(member.repairs) + " times lately");
  return notes;
}

std::vector<std::string> CapacityNotes(const MemberStatus& node) {
  std::vector<std::string> notes;
  if (!node.has_room && node.state != MemberState::kDiskFull) notes.emplace_back("little disk space");
  if (node.strained) notes.emplace_back(node.busy ? "under pressure" : "under pressure within the last day");
  return notes;
}

std::string PressureText(const Capacity& capacity) {
  return "CPU " + std::to_string(capacity.cpu_pressure) + "%, I/O " + std::to_string(capacity.io_pressure) +
         "%, memory " + std::to_string(capacity.memory_pressure) + "%";
}

bool NeedsAttention(const MemberStatus& spare) {
  return !Responds(spare) || spare.drained || !spare.has_room || !spare.problem.empty();
}

std::string SparesText(const ClusterStatus& status) {
  constexpr size_t kZonesShown = 8;
  std::map<std::string, size_t> zones;
  size_t responding = 0;
  for (const MemberStatus& spare : status.spares) {
    if (!Responds(spare)) continue;
    ++responding;
    if (!spare.zone.empty()) ++zones[spare.zone];
  }
  std::vector<std::string> counts;
  for (const auto& [zone, count] : zones) counts.push_back(std::to_string(count) + " in zone " + zone);
  if (counts.size() > kZonesShown) counts = {"in " + std::to_string(zones.size()) + " zones"};
  const size_t silent = status.spares.size() - responding;
  return std::to_string(responding) + " serving" + (counts.empty() ? "" : " (" + ListText(counts, "") + ")") +
         (silent == 0 ? "" : ", " + std::to_string(silent) + " unreachable");
}

std::string NextChangeText(const ClusterStatus& status) {
  const auto text = [](const std::string& why, const std::string& blocked_by) {
    return Printable(why + (blocked_by.empty() ? "" : "; waiting: " + blocked_by));
  };
  if (!status.next_voters.empty()) return text(status.next_why, status.next_blocked_by);
  return status.next_copy_why.empty() ? "none" : text(status.next_copy_why, status.next_copy_blocked_by);
}

}  // namespace regent::server
