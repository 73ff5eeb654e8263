#include "server/admin/operator_commands.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "server/admin/await_status.h"
#include "server/admin/describe.h"
#include "server/admin/removal.h"
#include "server/admin/setting_values.h"
#include "server/admin/upgrade_text.h"
#include "server/base/runtime/printable.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

// While a change of the voters is in progress, the status may show no next change. A node that keeps its vote therefore
// has to keep it for this many readings, about two seconds.
constexpr int kReadingsToKeepVote = 10;

// A node that has just started needs a moment to hear from the others.
constexpr std::chrono::seconds kStartPatience{3};
// The leader removes a voter only when enough voters have been connected for five seconds.
constexpr std::chrono::seconds kRemovalTimeout{8};
constexpr std::chrono::milliseconds kRetryInterval{200};

constexpr const char* kUnsteadyVoters =
    "too few of the other voters have a steady connection to the leader. Check regent status, and try again.";

CommandAnswer Failed(std::string text) { return {kExitNot, std::move(text)}; }

CommandAnswer NoQuorum(const ClusterStatus& status) {
  return Failed("the cluster has no quorum, so it cannot be changed: " + AdviceText(status));
}

bool HasMoved(const ClusterStatus& status, uint64_t id) {
  const MemberStatus* const member = FindId(status, id);
  return member == nullptr || (member->role != MemberRole::kVoter && status.leader != id);
}

// Whether the cluster intends to take the member's vote away.
bool WillMove(const ClusterStatus& status, uint64_t id) {
  const std::vector<uint64_t>& next = status.next_voters;
  return status.healing && !next.empty() && std::find(next.begin(), next.end(), id) == next.end();
}

// After a restart, the observer needs a few seconds until it counts a standby as ready.
bool ExpectsStandby(const ClusterStatus& status) {
  return status.healing && std::ranges::any_of(status.members, [](const MemberStatus& member) {
           return member.role == MemberRole::kStandby && member.state == MemberState::kSettling && !member.drained;
         });
}

std::string WhyItKeepsItsVote(const ClusterStatus& status, uint64_t id) {
  if (!status.healing) return "healing is off, so the cluster does not change its voters";
  if (!WillMove(status, id)) return "no standby is ready to take it over";
  return status.next_blocked_by.empty() ? "the change of the voters takes too long" : Printable(status.next_blocked_by);
}

// Names the drained voters that must not be switched off together with this one. Empty: the quorum holds without them all.
std::string DrainedAsWell(const ClusterStatus& status, uint64_t id) {
  std::vector<std::string> names;
  for (const MemberStatus& member : status.members) {
    const bool serves = member.role == MemberRole::kVoter && member.state != MemberState::kUnreachable;
    if (member.id != id && member.drained && serves) names.push_back(NameOf(status, member.id));
  }
  return names.empty() || names.size() < status.failure_tolerance ? "" : ListText(names, "and");
}

CommandAnswer DescribeDrained(const ClusterStatus& status, uint64_t id, const std::string& name) {
  if (HasMoved(status, id)) return {kExitDone, name + " has no vote and does not lead: it can be switched off."};
  const std::string keeps = name + " keeps its vote: " + WhyItKeepsItsVote(status, id) + ".\n";
  if (FindId(status, id)->stoppable) {
    const std::string others = DrainedAsWell(status, id);
    if (others.empty()) return {kExitDone, keeps + "It can be switched off, because the quorum holds without it."};
    return {kExitDone, keeps + "It can be switched off, but not at the same time as " + others +
                           " (drained as well): the cluster would have no quorum."};
  }
  const std::string advice = AdviceText(status);
  return Failed(keeps + "Do not switch it off: the cluster would have no quorum, and all writes would fail." +
                (advice.empty() ? "" : "\nTo make it possible: " + advice + ". Then try again."));
}

// Nothing can take over the vote, however long the command waits.
bool IsStuck(const ClusterStatus& status, uint64_t id) {
  return !HasMoved(status, id) && (!status.healing || status.members.size() == 1);
}

std::string DescribeUpgradeChoice(const ClusterStatus& status, storage::UpgradeChoice::Kind choice) {
  if (status.upgrade.has_value())
    return "upgrade is now " + UpgradeChoiceName(choice) + ". " + RollbackText(status) + ".";
  if (choice == storage::UpgradeChoice::Kind::kFinish)
    return "The cluster has the formats of this version. No node can go back to a release that lacks them.";
  return "upgrade is now " + UpgradeChoiceName(choice) +
         ". That applies to the next upgrade, because the cluster already has the formats of this version.";
}

}  // namespace

struct OperatorCommands::Target {
  uint64_t id = 0;
  std::string name;
  std::string argument;      // see ArgumentFor
  bool was_drained = false;  // before the command
};

void AwaitQuorum(ClusterControl& control, Loop& loop, OperatorCommands::Done done,
                 absl::AnyInvocable<void(const ClusterStatus&, OperatorCommands::Done)> then) {
  const auto has_quorum = [](const ClusterStatus& status) { return status.quorum; };
  AwaitStatus(control, loop, kStartPatience, has_quorum,
              [done = std::move(done), then = std::move(then)](const ClusterStatus& status, bool holds) mutable {
                if (holds) return then(status, std::move(done));
                done(NoQuorum(status));
              });
}

// Calls `found` with the status and the node, or answers with an error.
void OperatorCommands::Find(std::string node, Done done,
                            absl::AnyInvocable<void(const ClusterStatus&, Target, Done)> found) {
  AwaitQuorum(control_, loop_, std::move(done),
              [node = std::move(node), found = std::move(found)](const ClusterStatus& status, Done answer) mutable {
                const std::string searched = node.empty() ? Hexadecimal(status.member_id) : node;
                const absl::StatusOr<const MemberStatus*> member = FindMember(status, searched);
                if (!member.ok()) return answer({kExitNoAnswer, std::string(member.status().message())});
                found(status,
                      Target{(*member)->id, NameOf(status, (*member)->id), ArgumentFor(status, (*member)->id),
                             (*member)->drained},
                      std::move(answer));
              });
}

void OperatorCommands::FindLeaving(std::string node, Duration timeout, Done done,
                                   absl::AnyInvocable<void(const ClusterStatus&, Target, Done)> found) {
  auto await = [this, timeout, begun = loop_.Now(), found = std::move(found)](const ClusterStatus& first, Target target,
                                                                              Done answer) mutable {
    if (FindId(first, target.id)->role != MemberRole::kVoter) return found(first, std::move(target), std::move(answer));
    const auto is_recent = [this, begun, id = target.id](const ClusterStatus& status) {
      return status.quorum && HaveReportedWithin(status, loop_.Now() - begun, id);
    };
    const auto is_over = [this, begun, is_recent](const ClusterStatus& status) {
      return is_recent(status) || (!status.quorum && loop_.Now() - begun >= kStartPatience);
    };
    AwaitStatus(control_, loop_, std::max<Duration>(timeout, kStartPatience), is_over,
                [is_recent, target = std::move(target), answer = std::move(answer), found = std::move(found)](
                    const ClusterStatus& status, bool) mutable {
                  if (!status.quorum) return answer(NoQuorum(status));
                  if (FindId(status, target.id) == nullptr) return answer(Failed(target.name + " was just removed"));
                  if (is_recent(status)) return found(status, std::move(target), std::move(answer));
                  answer(Failed("another voter has not responded in time, so the cluster may need " + target.name +
                                ". Check regent status, and try again."));
                });
  };
  Find(std::move(node), std::move(done), std::move(await));
}

// Retries until the deadline while the leader changes.
void OperatorCommands::ChangeSetting(api::SettingRequest setting, MonotonicTime deadline,
                                     absl::AnyInvocable<void(absl::Status)> done) {
  control_.ChangeSetting(setting, [this, setting, deadline,
                                   done = std::move(done)](const absl::Status& status) mutable {
    if (status != api::ErrLeaderChanged() || loop_.Now() >= deadline) return done(status);
    loop_.PostAfter(kRetryInterval, [this, setting = std::move(setting), deadline, done = std::move(done)]() mutable {
      ChangeSetting(std::move(setting), deadline, std::move(done));
    });
  });
}

void OperatorCommands::Change(std::string name, std::string value, Done done, absl::AnyInvocable<void(Done)> changed) {
  ChangeSetting(
      {.name = name, .value = std::move(value)}, loop_.Now() + kStartPatience,
      [name, done = std::move(done), changed = std::move(changed)](const absl::Status& status) mutable {
        if (status.ok()) return changed(std::move(done));
        const std::string why(status.message());
        if (absl::IsInvalidArgument(status)) return done({kExitNoAnswer, why});  // it names the setting
        done(
            Failed("cannot change the setting " +
                   Printable(name.substr(name.starts_with(storage::kTextSettings) ? storage::kTextSettings.size() : 0) +
                             ": " + why)));
      });
}

// Calls `done` when the member has lost its vote and its leadership, or when it is clear that it keeps them.
void OperatorCommands::AwaitDrained(uint64_t id, Duration timeout,
                                    absl::AnyInvocable<void(const ClusterStatus&, bool moved)> done) {
  const auto ended = [id, readings = 0](const ClusterStatus& status) mutable {
    const MemberStatus* const member = FindId(status, id);
    if (HasMoved(status, id)) return true;
    const bool keeps = member->drained && !WillMove(status, id) && !ExpectsStandby(status);
    readings = keeps ? readings + 1 : 0;
    return readings == kReadingsToKeepVote;
  };
  AwaitStatus(control_, loop_, timeout, ended, [id, done = std::move(done)](const ClusterStatus& status, bool) mutable {
    done(status, HasMoved(status, id));
  });
}

// Returns a callback that cancels the drain if the command fails, so that a command that fails changes nothing.
OperatorCommands::Done OperatorCommands::CancelOnFailure(const Target& target, Done done) {
  return [this, target, done = std::move(done)](CommandAnswer answer) mutable {
    if (answer.exit_code == kExitDone || target.was_drained) return done(std::move(answer));
    control_.ChangeSetting({.name = storage::MemberSetting(storage::kDrainedSettings, target.id), .value = ""},
                           [name = target.argument, answer = std::move(answer),
                            done = std::move(done)](const absl::Status& cancelled) mutable {
                             if (!cancelled.ok()) {
                               answer.text += "\nIt stays drained, because the cluster cannot be changed now (" +
                                              std::string(cancelled.message()) +
                                              "). To cancel that later: regent undrain " + name;
                             }
                             done(std::move(answer));
                           });
  };
}

void OperatorCommands::Drain(std::string node, Duration timeout, Done done) {
  auto drain = [this, timeout](const ClusterStatus& status, Target target, Done answer) {
    if (IsStuck(status, target.id) && !FindId(status, target.id)->stoppable) {
      return answer(DescribeDrained(status, target.id, target.name));
    }
    const std::string setting = storage::MemberSetting(storage::kDrainedSettings, target.id);
    Change(setting, "on", std::move(answer), [this, timeout, target = std::move(target)](Done finish) mutable {
      AwaitDrained(
          target.id, timeout,
          [target, finish = CancelOnFailure(target, std::move(finish))](const ClusterStatus& drained, bool) mutable {
            finish(DescribeDrained(drained, target.id, target.name));
          });
    });
  };
  FindLeaving(std::move(node), timeout, std::move(done), drain);
}

void OperatorCommands::Undrain(std::string node, Done done) {
  Find(std::move(node), std::move(done), [this](const ClusterStatus& status, const Target& target, Done answer) {
    const bool is_spare = FindId(status, target.id)->role == MemberRole::kSpare;
    const std::string text =
        target.name + " is no longer drained: it may " + (is_spare ? "get a copy." : "vote again.");
    Change(storage::MemberSetting(storage::kDrainedSettings, target.id), "", std::move(answer), [text](Done finish) {
      finish({kExitDone, text});
    });
  });
}

void OperatorCommands::RemoveRecords(std::vector<std::string> names, std::string text, Done done) {
  if (names.empty()) return done({kExitDone, std::move(text)});
  std::string name = std::move(names.back());
  names.pop_back();
  Change(std::move(name), "", std::move(done),
         [this, names = std::move(names), text = std::move(text)](Done finish) mutable {
           RemoveRecords(std::move(names), std::move(text), std::move(finish));
         });
}

void OperatorCommands::Confirm(Done done) {
  AwaitQuorum(control_, loop_, std::move(done), [this](const ClusterStatus& status, Done answer) {
    std::vector<std::string> names;
    for (const api::IncidentRequest& incident : status.incidents)
      names.push_back(storage::MemberSetting(storage::kIncidentRecords, incident.member_id));
    const bool is_of_archive = archive_incident_.exists();
    std::string text = is_of_archive ? "The incident of the archive is confirmed." : "There is no incident to confirm.";
    if (!names.empty()) text = "All incidents are confirmed. The data that was kept aside stays until you delete it.";
    if (!is_of_archive) return RemoveRecords(std::move(names), std::move(text), std::move(answer));
    archive_incident_.confirm([this, names, text, answer = std::move(answer)](const absl::Status& confirmed) mutable {
      if (confirmed.ok()) return RemoveRecords(std::move(names), std::move(text), std::move(answer));
      answer(Failed("cannot confirm the incident of the archive: " + std::string(confirmed.message())));
    });
  });
}

// A name means the member that has it now, not a retired namesake.
void OperatorCommands::Remove(std::string node, Duration timeout, Confirmed confirmed, Done done) {
  control_.ReadStatus(
      [this, node = std::move(node), timeout, confirmed, done = std::move(done)](const ClusterStatus& status) mutable {
        std::vector<std::string> names;
        for (const FormerMember& member : status.retired) {
          if (member.name == node || Hexadecimal(member.id) == node)
            names.push_back(storage::MemberSetting(storage::kRetiredRecords, member.id));
        }
        if (names.empty() || !status.quorum || !absl::IsNotFound(FindMember(status, node).status()))
          return RemoveListed(std::move(node), timeout, confirmed, std::move(done));
        RemoveRecords(std::move(names), Printable(node) + " was retired, and may no longer return without a token.",
                      std::move(done));
      });
}

void OperatorCommands::RemoveListed(std::string node, Duration timeout, Confirmed confirmed, Done done) {
  FindLeaving(
      std::move(node), timeout, std::move(done),
      [this, timeout, confirmed](const ClusterStatus& status, Target target, Done answer) {
        if (FindId(status, target.id)->role == MemberRole::kSpare) return RemoveNow(status, target, std::move(answer));
        if (status.members.size() == 1) return answer(Failed(WhyNotRemovable(status, target.id)));
        const auto objection = [confirmed, id = target.id, argument = target.argument](const ClusterStatus& seen) {
          const std::string loss = confirmed == Confirmed::kNo ? LossByRemoval(seen, id) : "";
          return loss.empty() ? "" : loss + "\nTo remove it anyway: regent remove " + argument + " --yes";
        };
        if (const std::string text = objection(status); !text.empty()) return answer(Failed(text));
        // With healing off, a drain moves nothing.
        if (!status.healing) return RemoveNow(status, target, std::move(answer));
        const std::string setting = storage::MemberSetting(storage::kDrainedSettings, target.id);
        Change(setting, "on", std::move(answer),
               [this, timeout, status, objection, target = std::move(target)](Done finish) mutable {
                 AwaitDrained(target.id, timeout,
                              [this, target, status, objection, finish = CancelOnFailure(target, std::move(finish))](
                                  const ClusterStatus& drained, bool) mutable {
                                const std::string text = objection(WithoutLeaving(status, drained, target.id));
                                text.empty() ? RemoveNow(drained, target, std::move(finish)) : finish(Failed(text));
                              });
               });
      });
}

void OperatorCommands::RemoveNow(const ClusterStatus& status, const Target& target, Done done) {
  const std::string refusal = HasMoved(status, target.id) ? "" : WhyNotRemovable(status, target.id);
  if (!refusal.empty()) return done(Failed(refusal));
  RemoveMember(target, loop_.Now() + kRemovalTimeout, std::move(done));
}

// Retries until the deadline while a voter has only just connected, and while the leader changes. In the second case, the
// member may have been removed or not.
void OperatorCommands::RemoveMember(const Target& target, MonotonicTime deadline, Done done) {
  auto answered = [this, target, deadline, done = std::move(done)](const absl::Status& removed) mutable {
    if (removed.ok() || removed == api::ErrMemberNotFound()) {
      return done(
          {kExitDone, target.name + " was removed from the cluster. Its data directory is of no use any more."});
    }
    if ((removed != api::ErrLeaderChanged() && removed != api::ErrUnhealthy()) || loop_.Now() >= deadline) {
      const std::string cause = removed == api::ErrUnhealthy() ? kUnsteadyVoters : std::string(removed.message());
      return done(Failed("cannot remove " + target.name + ": " + cause));
    }
    loop_.PostAfter(kRetryInterval, [this, target, deadline, done = std::move(done)]() mutable {
      RemoveMember(target, deadline, std::move(done));
    });
  };
  control_.RemoveMember(target.id, std::move(answered));
}

void OperatorCommands::Set(std::string name, std::string value, Done done) {
  if (const absl::Status clear = RefuseAmbiguousUnits({{.name = name, .value = value}}); !clear.ok())
    return done({kExitNoAnswer, std::string(clear.message())});
  value = StoredSettingValue(name, value);
  if (const absl::Status valid = storage::CheckOperatorSetting({.name = name, .value = value}); !valid.ok())
    return done({kExitNoAnswer, std::string(valid.message())});
  // A cluster without this setting keeps all copies, which is not the default.
  if (name == storage::kStandbysSetting && value.empty()) value = "3";
  if (name == storage::kEventGuardSetting && value.empty()) value = "on";  // likewise
  AwaitQuorum(
      control_, loop_, std::move(done),
      [this, name = std::move(name), value = std::move(value)](const ClusterStatus& status, Done answer) mutable {
        if (name == storage::kHealingSetting && value != "on" && status.witness.has_value())
          return answer(Failed("the witness needs healing: run regent witness stop first"));
        std::string text = value.empty() ? name + " has its default value again." : name + " is now " + value + ".";
        if (name == storage::kEventGuardSetting && value == "on" && !status.healing)
          text += " It has no effect until you run regent set healing=on.";
        Change(std::move(name), std::move(value), std::move(answer), [text](Done finish) {
          finish({kExitDone, Printable(text)});
        });
      });
}

void OperatorCommands::SetName(std::string name, Done done) {
  if (!name.empty() && !storage::IsClusterName(name)) return done({kExitNoAnswer, storage::kClusterNameRule});
  AwaitQuorum(control_, loop_, std::move(done), [this, name = std::move(name)](const ClusterStatus&, Done answer) {
    Change(storage::kNameSetting, name, std::move(answer), [name](Done finish) {
      finish({kExitDone, name.empty() ? "The cluster has no name any more." : "name is now " + name + "."});
    });
  });
}

void OperatorCommands::SetUpgrade(const std::string& value, Done done) {
  using enum storage::UpgradeChoice::Kind;
  const storage::UpgradeChoice::Kind choice = value == "hold" ? kHold : value == "finish" ? kFinish : kWait;
  if (!value.empty() && value != UpgradeChoiceName(choice))
    return done({kExitNoAnswer, "the setting upgrade must be wait, hold or finish"});
  const auto has_effect = [choice](const ClusterStatus& status) {
    return choice != kFinish || !status.upgrade.has_value();
  };
  AwaitQuorum(control_, loop_, std::move(done), [this, choice, has_effect](const ClusterStatus&, Done answer) {
    control_.ChooseUpgrade(
        choice, [this, choice, has_effect, answer = std::move(answer)](const absl::Status& stored) mutable {
          if (!stored.ok())
            return answer(Failed("cannot change the setting upgrade: " + std::string(stored.message())));
          AwaitStatus(control_, loop_, kStartPatience, has_effect,
                      [choice, answer = std::move(answer)](const ClusterStatus& status, bool) mutable {
                        answer({kExitDone, DescribeUpgradeChoice(status, choice)});
                      });
        });
  });
}

void OperatorCommands::SetZone(std::string node, std::string zone, Done done) {
  Find(std::move(node), std::move(done),
       [this, zone = std::move(zone)](const ClusterStatus&, Target target, Done answer) {
         const std::string text =
             target.name + (zone.empty() ? " has no zone of its own any more." : " is now in zone " + zone + ".");
         Change(storage::MemberSetting(storage::kZoneSettings, target.id), zone, std::move(answer),
                [text](Done finish) {
                  finish({kExitDone, Printable(text)});
                });
       });
}

}  // namespace regent::server
