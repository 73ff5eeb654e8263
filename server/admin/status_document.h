// The *status document* is everything that a member has to say about its cluster: the facts, one verdict on its health,
// a section for each optional part, and the warnings. The text of `regent status`, its JSON, its exit code, the page and
// the report to the fleet only render that document, so they cannot disagree. The status needs no login, so the
// document must not contain keys or secrets. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/healing/health/cluster_status.h"

namespace regent::server {

enum class StatusForm : uint8_t { kText, kJson, kPage };

// On a page, a severity selects a colour and a symbol, which always stand beside a text.
enum class Severity : uint8_t { kGood, kNeutral, kWarning, kBad };
std::string_view SeverityName(Severity severity);  // "warning"

// Worst first. Only the reader of a fleet's reports concludes kSilent, kUnknown and kWarning.
enum class SiteHealth : uint8_t {
  kNoQuorum,
  kAlarm,               // the cluster refuses writes
  kSilent,              // the last report is too old
  kUnknown,             // the last report cannot be read or dated
  kDegraded,            // a node does not respond, or the cluster has lost its high availability
  kWarning,             // like one of the next two, but with warnings
  kNotHighlyAvailable,  // all is well, but the cluster has too few machines to survive a failure
  kHealthy,
};
std::string_view SiteHealthName(SiteHealth health);  // "no_quorum"
inline bool NeedsPerson(SiteHealth health) { return health <= SiteHealth::kWarning; }
Severity SeverityOf(SiteHealth health);

// Word a warning in a function whose name has "Warning" in it. The suite `manual` looks there for the texts and the codes
// that the manual must explain.
struct StatusWarning {
  std::string_view code;    // a literal that never changes, because programs use it: "broken_link"
  std::string text;         // one printable line
  std::string advice = {};  // a sentence, or a clause in lower case; empty if the text names the cause to remove
  Severity severity = Severity::kWarning;
  std::string title = "Warning";  // the heading on the page

  std::string Line() const;  // the text and the advice
};

// An optional part of the cluster, such as its witness or a feature (feature.h). The texts are printable.
struct StatusSection {
  std::string title;  // empty: the text and the page show no state and no facts
  Severity severity = Severity::kNeutral;
  std::string state;
  std::vector<std::pair<std::string, std::string>> facts;  // labels and values
  std::string brief;  // if it is not empty, the text has this one line instead of the state and the facts
  std::vector<StatusWarning> warnings;
  std::string json_name, json;  // one field of the JSON and its encoded value; without a name, there is no field
  std::string html, wide_html;  // charts, for the page's narrow column and for the place below the tables of members

  std::string Text() const;  // whole lines, without the warnings
};

struct StatusDocument {
  ClusterStatus cluster;
  SiteHealth health = SiteHealth::kUnknown;
  std::vector<std::string> troubled_nodes;  // those that do not respond or have a full disk: "n2: disk full"
  std::vector<StatusSection> sections;
  std::vector<StatusWarning> warnings;  // of the cluster and of all sections
};

// `features`: the result of FeatureList::Describe.
StatusDocument DescribeCluster(ClusterStatus cluster, std::vector<StatusSection> features = {});

}  // namespace regent::server
