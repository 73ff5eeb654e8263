#include "server/startup/start/ending_rules.h"

#include <utility>

#include "server/transport/peer/incarnations.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kRemovedDelay{1};  // as in etcd
constexpr std::chrono::milliseconds kRecoveryDelay{200};
constexpr char kBecameSpareText[] = "the cluster has enough copies, so this standby becomes a spare";
constexpr char kLeftBehindText[] =
    "the cluster continued without this member, after `regent recover` or with other voters";

// A record would keep a node that nobody can repair from starting.
Ending::Message ForRepair(const ProcessFacts& facts, DamageRecord::Kind kind, const std::string& what) {
  return facts.self_help == SelfHelp::kRepairs ? Ending::Message(DamageRecord{kind, what}) : std::monostate();
}

Ending Decide(const ProcessFacts& facts, const Damaged& damaged) {
  using enum DamageRecord::Kind;
  const std::string& what = damaged.what;
  if (damaged.part == Damage::kRead) return {Ending::Kind::kFail, what, ForRepair(facts, kSuspect, what)};
  if (damaged.part == Damage::kUniqueData) {
    if (facts.self_help < SelfHelp::kChangesRoles) return {};
    if (facts.self_help == SelfHelp::kRepairs) return {Ending::Kind::kFail, what, DamageRecord{kUnique, what}};
    return {Ending::Kind::kFail, what + ". To keep its data and add it again, use regent join --move-data-aside"};
  }
  if (facts.self_help != SelfHelp::kRepairs) return {};
  // The next start finds a damaged log by itself.
  return {Ending::Kind::kRestart, what,
          damaged.part == Damage::kStore ? ForRepair(facts, kSuspect, what) : std::monostate()};
}

Ending Decide(const ProcessFacts& facts, const Removed&) {
  if (facts.is_spare) {
    return {Ending::Kind::kLeave,
            "the spare has been permanently removed from the cluster, and this process ends. To add this machine "
            "again, run regent join"};
  }
  return {Ending::Kind::kLeave,
          "the member has been permanently removed from the cluster, and this process ends. To add this machine "
          "again, run regent join, or start with an empty data directory",
          RemovalRecord(), kRemovedDelay};
}

Ending Decide(const ProcessFacts& facts, const BecameSpare&) {
  if (facts.self_help < SelfHelp::kChangesRoles) return Decide(facts, Removed());
  return {Ending::Kind::kRestart, kBecameSpareText, MemberFile::Role::kSpare};
}

Ending Decide(const ProcessFacts& facts, const Refused& refused) {
  switch (refused.reaction) {
    case Reaction::kIgnore:
    case Reaction::kShun:
    case Reaction::kJoinAgain:  // server/healing/history/left_behind.h decides
      return {};
    case Reaction::kLeave:
      return Decide(facts, Removed());
    case Reaction::kBeSpare:
      return Decide(facts, BecameSpare());
    case Reaction::kReturn:
      return {Ending::Kind::kFail, refused.text, ForRepair(facts, DamageRecord::Kind::kReplaced, refused.text)};
    case Reaction::kRepair:
      return {Ending::Kind::kFail, refused.text,
              ForRepair(facts, DamageRecord::Kind::kUseless,
                        "the data directory is an older copy of what this member had")};
    case Reaction::kFail:
      return {Ending::Kind::kFail, refused.text};
  }
  return {};
}

Ending Decide(const ProcessFacts&, const Called&) {
  return {Ending::Kind::kRestart, "the cluster needs this spare as a standby", MemberFile::Role::kCalled};
}

// The member elects no leader meanwhile, and asks again later.
Ending Decide(const ProcessFacts& facts, const AskedToReturn& asked) {
  const std::string text = kLeftBehindText;
  if (asked.request.ok()) return {Ending::Kind::kRestart, text + ", so it joins again", *asked.request};
  // If it went on, it could continue the old cluster together with other lost members.
  if (facts.self_help == SelfHelp::kNone)
    return {Ending::Kind::kFail, text + ": move the member's data directory away, and add it as a new member"};
  return {Ending::Kind::kGoOn,
          text + ", but it cannot join again yet: " + std::string(asked.request.status().message())};
}

Ending Decide(const ProcessFacts&, const RecoveryRequested& request) {
  return {Ending::Kind::kRestart, "regent recover continues the cluster with this member", request, kRecoveryDelay};
}

Ending Decide(const ProcessFacts& facts, const Forgot&) {
  return {Ending::Kind::kFail,
          ForgotText(facts.node_id) + ". If its data is still there, run regent recover for advice"};
}

Ending Decide(const ProcessFacts&, const Failed& failed) { return {Ending::Kind::kFail, failed.why}; }

// Without data, a node with etcd's flags would come back as an empty cluster. That is left to its supervisor.
Ending Decide(const ProcessFacts&, const Displaced& displaced) {
  return {displaced.has_data ? Ending::Kind::kAbandon : Ending::Kind::kFail, displaced.why};
}

Ending Decide(const ProcessFacts&, const SocketLost& lost) {
  return {Ending::Kind::kRestart, "another program has deleted or replaced the socket " + lost.path};
}

}  // namespace

Ending OnEvent(const ProcessFacts& facts, const Event& event) {
  Ending ending = std::visit([&facts](const auto& one) { return Decide(facts, one); }, event);
  return facts.is_ending && ending.kind != Ending::Kind::kFail ? Ending() : std::move(ending);
}

Ending OnUnrecorded(const ProcessFacts& facts, Ending ending, const absl::Status& error) {
  const std::string why(error.message());
  if (std::holds_alternative<ReturnRequest>(ending.message)) return Decide(facts, AskedToReturn{error});
  if (std::holds_alternative<RecoveryRequested>(ending.message)) return {Ending::Kind::kGoOn, why};
  const auto* const role = std::get_if<MemberFile::Role>(&ending.message);
  if (role != nullptr && *role == MemberFile::Role::kCalled)
    return {Ending::Kind::kGoOn, "this spare cannot become a standby: " + why};
  // A start with this record asks the cluster for the role.
  ending.message = role != nullptr ? ForRepair(facts, DamageRecord::Kind::kReplaced, "this node has become a spare")
                                   : std::monostate();
  // The next process meets the same event, and only a supervisor pauses before it starts one.
  if (ending.kind == Ending::Kind::kRestart && std::holds_alternative<std::monostate>(ending.message))
    return {Ending::Kind::kFail, ending.reason + ". It cannot record that for its next start: " + why};
  return ending;
}

}  // namespace regent::server
