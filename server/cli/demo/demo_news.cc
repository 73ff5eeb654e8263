#include "server/cli/demo/demo_news.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include "server/admin/describe.h"

namespace regent::server {
namespace {

std::vector<std::string> VoterNames(const DemoView& view) {
  std::vector<std::string> names;
  for (const auto& [name, member] : view.members) {
    if (member.votes) names.push_back(name);
  }
  return names;
}

std::string NewsOfMember(const DemoView::Member& now, DemoView::Member& told) {
  if (!now.responds) return std::exchange(told.responds, false) ? " does not respond." : "";
  if (!now.is_in_sync) return "";
  const DemoView::Member before = std::exchange(told, now);
  told.repairs = std::max(now.repairs, before.repairs);
  const std::string role = now.votes ? "a voter." : "a standby.";
  if (now.repairs > before.repairs) return " is repaired and in sync, as " + role;
  return before.responds ? "" : " is back and in sync, as " + role;
}

}  // namespace

std::optional<DemoView> ParseDemoView(const std::string& json) {
  nlohmann::json status = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!status.is_object()) return std::nullopt;
  DemoView view{.has_quorum = status["quorum"] == true, .is_highly_available = status["highly_available"] == true};
  for (const nlohmann::json& member : status["members"]) {
    const std::string name = member.value("name", ""), state = member.value("state", "");
    if (member.value("id", "") == status.value("leader", "")) view.leader = name;
    // A node that joins under a new ID is listed twice for a moment.
    if (name.empty() || view.members[name].responds) continue;
    view.members[name] = {.votes = member.value("role", "") == "voter",
                          .responds = state != "unreachable" && state != "not_started",
                          .is_in_sync = state == "ready" || state == "settling",
                          .repairs = member.value("repairs", uint64_t{0})};
  }
  return view;
}

std::vector<std::string> NewsInView(const DemoView& now, DemoView& told) {
  std::vector<std::string> news;
  if (std::exchange(told.has_quorum, now.has_quorum) != now.has_quorum) {
    news.emplace_back(now.has_quorum ? "The cluster has a quorum again."
                                     : "The cluster has no quorum: writes fail until most voters run again.");
  }
  if (!now.has_quorum) {
    told.is_highly_available = false;
    return news;
  }
  if (!now.leader.empty() && std::exchange(told.leader, now.leader) != now.leader)
    news.push_back(now.leader + " is the new leader.");
  if (VoterNames(now) != VoterNames(told))
    news.push_back("The cluster has changed its voters to " + ListText(VoterNames(now), "and") + ".");
  for (auto& [name, member] : told.members) member.votes = false;
  for (const auto& [name, member] : now.members) {
    if (const std::string text = NewsOfMember(member, told.members[name]); !text.empty()) news.push_back(name + text);
    told.members[name].votes = member.votes;
  }
  if (std::exchange(told.is_highly_available, now.is_highly_available) != now.is_highly_available) {
    news.emplace_back(now.is_highly_available ? "The cluster is highly available again."
                                              : "The cluster works, but one more failure could stop it.");
  }
  return news;
}

std::string NewsInLog(const std::string& node, const std::string& line) {
  const nlohmann::json fields = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object()) return "";
  const std::string message = fields.value("msg", ""), cause = fields.value("reason", fields.value("error", ""));
  if (message.starts_with("a scrub has found damage")) return node + " has checked its files, and reports: " + cause;
  if (message.starts_with("fatal error")) return node + " stops itself, and reports: " + cause;
  if (message == "copying the store of another member") return node + " copies the store of a healthy node.";
  if (message == "waiting for a repair") return node + " waits for a repair: " + cause;
  if (message == "failed to start") return node + " cannot start: " + cause;
  return "";
}

}  // namespace regent::server
