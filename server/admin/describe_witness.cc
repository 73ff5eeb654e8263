#include "server/admin/describe_witness.h"

#include <algorithm>

#include "api/contract/hexadecimal.h"
#include "server/admin/describe.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

std::string WitnessJson(const ClusterStatus& status) {
  std::string problems;
  for (const auto& [id, problem] : status.witness->problems)
    problems +=
        (problems.empty() ? "" : ",") + JsonObject().Text("member", Hexadecimal(id)).Text("problem", problem).Take();
  return JsonObject()
      .Text("to", status.witness->to)
      .Flag("in_use", IsWitnessInUse(status))
      .Json("problems", "[" + problems + "]")
      .Take();
}

std::vector<StatusWarning> WitnessWarnings(const ClusterStatus& status) {
  std::vector<StatusWarning> warnings;
  for (const auto& [id, problem] : status.witness->problems) {
    warnings.push_back({.code = "witness_failing",
                        .text = NameOf(status, id) + " has trouble with the witness: " + Printable(problem)});
  }
  return warnings;
}

StatusWarning MissingWitnessWarning(const ClusterStatus& status) {
  return {.code = "missing_witness",
          .text = "The cluster has had no witness since its restore",
          .advice = "Run regent witness start --to=" + Printable(status.expected_witness) +
                    " --credentials=FILE, or regent witness stop if the cluster needs none"};
}

}  // namespace

StatusSection DescribeWitness(const ClusterStatus& status) {
  if (!status.witness.has_value()) {
    if (status.expected_witness.empty()) return {};
    return {.warnings = {MissingWitnessWarning(status)},
            .json_name = "missing_witness",
            .json = JsonString(status.expected_witness)};
  }
  StatusSection section{.title = "Witness",
                        .severity = Severity::kWarning,
                        .state = "cannot help now: the failure of a voter stops writes",
                        .facts = {{"Place", Printable(status.witness->to)}},
                        .warnings = WitnessWarnings(status),
                        .json_name = "witness",
                        .json = WitnessJson(status)};
  if (IsWitnessInUse(status)) {
    section.severity = Severity::kGood;
    section.state = "in use: either machine may fail";
  } else if (Voters(status).size() > 2) {
    section.severity = Severity::kNeutral;
    section.state = "not used with more than two voters";
  }
  if (!section.warnings.empty()) section.severity = Severity::kBad;
  section.brief = Printable(status.witness->to) + ", " + section.state;
  return section;
}

StatusPart WitnessStatusPart(const ClusterStatus& status) {
  if (!status.witness.has_value())
    return {.text = "The cluster has no witness. Two machines need one: regent witness start\n",
            .json = "null",
            .is_good = false};
  const StatusSection section = DescribeWitness(status);
  const bool is_good = IsWitnessInUse(status) || Voters(status).size() > 2;
  return {.text = section.Text() + (is_good ? "" : "What to do: " + AdviceText(status) + "\n"),
          .json = section.json,
          .warnings = section.warnings,
          .is_good = is_good};
}

bool IsWitnessInUse(const ClusterStatus& status) { return Voters(status).size() == 2 && IsHighlyAvailable(status); }

std::string WitnessAdvice(const ClusterStatus& status) {
  std::vector<std::string> troubled;
  for (const auto& [id, problem] : status.witness->problems) troubled.push_back(NameOf(status, id));
  if (!troubled.empty()) return "repair the access of " + ListText(troubled, "and") + " to the witness's bucket";
  for (const MemberStatus& member : status.members) {
    const std::string name = NameOf(status, member.id);
    if (member.role == MemberRole::kVoter) continue;
    if (member.drained) return "end the drain: regent undrain " + ArgumentFor(status, member.id);
    if (HasDamage(member)) return "wait for the repair of " + name;
    if (member.slow || status.witness->held_up_by == member.id) return "check the disk of " + name;
    if (member.state == MemberState::kSettling)
      return "wait a moment: " + name + " must stay in sync for up to 30 seconds. If it does not, check the link";
  }
  return "";
}

bool CouldContinueWithBucket(const ClusterStatus& status) {
  return !status.quorum && Voters(status).size() == 2 && !status.witness->is_passed_over &&
         status.witness->problems.contains(status.member_id);
}

std::string ReturnAdvice(const ClusterStatus& status, const std::string& name) {
  return "start " + name + " again, or repair the link to it" +
         (CouldContinueWithBucket(status) ? " or to the witness's bucket" : "");
}

std::string WhyNotAlone(const ClusterStatus& status) {
  const std::vector<const MemberStatus*> voters = Voters(status);
  const auto other =
      std::ranges::find_if(voters, [&status](const MemberStatus* voter) { return voter->id != status.member_id; });
  if (voters.size() > 2) return "";
  if (other == voters.end() || Responds(**other))
    return status.witness->knows_more
               ? "The witness knows newer data: another machine may have continued, perhaps after regent recover."
               : "";
  const std::string name = NameOf(status, (*other)->id);
  if (status.witness->is_passed_over || voters.size() == 1)
    return name + " may have continued alone, and have newer writes.";
  const auto problem = status.witness->problems.find(status.member_id);
  return problem == status.witness->problems.end()
             ? ""
             : "Only the witness can tell whether " + name + " has continued alone, and this node cannot use it.";
}

}  // namespace regent::server
