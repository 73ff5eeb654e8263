#include "server/admin/status_document.h"

#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "server/admin/describe.h"
#include "server/admin/describe_witness.h"
#include "server/admin/upgrade_text.h"
#include "server/admin/warnings.h"

namespace regent::server {
namespace {

SiteHealth HealthOfCluster(const ClusterStatus& status, bool has_troubled_node) {
  if (!status.quorum || status.was_removed) return SiteHealth::kNoQuorum;
  if (!status.alarms.empty()) return SiteHealth::kAlarm;
  if (has_troubled_node) return SiteHealth::kDegraded;
  if (IsHighlyAvailable(status)) return SiteHealth::kHealthy;
  const size_t machines = status.members.size() + status.spares.size() + (status.witness.has_value() ? 1 : 0);
  return machines >= 3 && status.voters_max >= 3 ? SiteHealth::kDegraded : SiteHealth::kNotHighlyAvailable;
}

}  // namespace

StatusDocument DescribeCluster(ClusterStatus cluster, std::vector<StatusSection> features) {
  StatusDocument document{.sections = {DescribeUpgrade(cluster), DescribeWitness(cluster)},
                          .warnings = ClusterWarnings(cluster)};
  for (StatusSection& section : features) document.sections.push_back(std::move(section));
  for (const StatusSection& section : document.sections)
    document.warnings.insert(document.warnings.end(), section.warnings.begin(), section.warnings.end());
  for (const std::vector<MemberStatus>* nodes : {&cluster.members, &cluster.spares}) {
    for (const MemberStatus& node : *nodes) {
      if (!Responds(node) || node.state == MemberState::kDiskFull)
        document.troubled_nodes.push_back(NameOf(cluster, node.id) + ": " + StateText(node));
    }
  }
  document.health = HealthOfCluster(cluster, !document.troubled_nodes.empty());
  document.cluster = std::move(cluster);
  return document;
}

std::string_view SeverityName(Severity severity) {
  return std::array{"good", "neutral", "warning", "bad"}[std::to_underlying(severity)];
}

std::string_view SiteHealthName(SiteHealth health) {
  constexpr std::array kNames{"no_quorum", "alarm", "silent", "unknown", "degraded", "warning", "not_ha", "healthy"};
  return kNames[std::to_underlying(health)];
}

Severity SeverityOf(SiteHealth health) {
  if (health <= SiteHealth::kUnknown) return Severity::kBad;
  if (NeedsPerson(health)) return Severity::kWarning;
  return health == SiteHealth::kHealthy ? Severity::kGood : Severity::kNeutral;
}

std::string StatusWarning::Line() const {
  return advice.empty() ? text : text + (absl::ascii_isupper(advice[0]) ? ". " : ": ") + advice;
}

std::string StatusSection::Text() const {
  if (title.empty()) return "";
  if (!brief.empty()) return title + ": " + brief + "\n";
  std::string text = title + ": " + state + "\n";
  for (const auto& [label, value] : facts) absl::StrAppend(&text, "  ", label, ": ", value, "\n");
  return text;
}

}  // namespace regent::server
