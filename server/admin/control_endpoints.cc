#include "server/admin/control_endpoints.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "server/admin/await_status.h"
#include "server/admin/backup_commands.h"
#include "server/admin/describe.h"
#include "server/admin/recovery_plan.h"
#include "server/admin/status_json.h"
#include "server/admin/status_page.h"
#include "server/admin/status_text.h"
#include "server/admin/token_commands.h"
#include "server/base/config/duration.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kTimeoutDefault{60};
constexpr std::chrono::seconds kListenAfterStart{3};
constexpr std::chrono::seconds kTimeForReports{2};        // each member reports at least once a second
constexpr std::chrono::seconds kListenBeforeRecovery{5};  // after a start, other members need a moment to report

HttpResponse Refuse(std::string why) { return Answer({kExitNoAnswer, std::move(why)}); }

int ExitCodeOf(const ClusterStatus& status) {
  if (!status.quorum) return kExitNoQuorum;
  return IsHighlyAvailable(status) ? kExitDone : kExitNot;
}

// Empty: the member that answers.
std::string NodeOf(const HttpRequest& request) {
  return std::string(request.Query("node").empty() ? request.Header(kAskedNode).value_or("") : request.Query("node"));
}

OperatorCommands::Confirmed ConfirmationIn(const HttpRequest& request) {
  return request.HasQuery("yes") ? OperatorCommands::Confirmed::kYes : OperatorCommands::Confirmed::kNo;
}

absl::StatusOr<const MemberStatus*> MemberOf(const HttpRequest& request, const ClusterStatus& status) {
  if (const std::string node = NodeOf(request); !node.empty()) return FindMember(status, node);
  for (const MemberStatus& member : status.members) {
    if (member.id == status.member_id) return &member;
  }
  return absl::NotFoundError("this node is not a member of the cluster yet");
}

// What the states of ?wait still need, `waited` after the request began; empty if they are reached, nullopt if one is
// unknown.
std::optional<std::string> Missing(std::string_view states, const ClusterStatus& status, const MemberStatus& member,
                                   Duration waited, const FeatureList* features) {
  std::vector<std::string> missing;
  while (!states.empty()) {
    const std::string_view state = states.substr(0, states.find(','));
    states.remove_prefix(std::min(state.size() + 1, states.size()));
    const std::string name = NameOf(status, member.id);
    if (state == "ha") {
      if (!IsHighlyAvailable(status)) {
        missing.push_back("the cluster is not highly available: " + AdviceText(status));
      } else if (!HaveReportedWithin(status, waited)) {
        missing.push_back("not all voters have responded yet");
      }
    } else if (state == "synced") {
      // Without a quorum, nobody knows what is committed. A node that has just started has not heard from the others yet.
      if (!status.quorum) missing.push_back(name + " may not be in sync: it finds no quorum");
      if (status.quorum && !IsAble(member)) missing.push_back(name + " is not in sync: " + StateText(member));
    } else if (state == "stoppable") {
      if (!member.stoppable) {
        missing.push_back("the cluster would have no quorum without " + name);
      } else if (member.role == MemberRole::kVoter && !HaveReportedWithin(status, waited, member.id)) {
        missing.push_back("not all other voters have responded yet");
      }
    } else if (state == "settled") {
      const bool is_ready = member.role == MemberRole::kVoter ? IsAble(member) : member.state == MemberState::kReady;
      if (!status.quorum || !is_ready)
        missing.push_back(name + " " + (member.copy.has_value() ? CopyNote(status, member) : "is not ready yet"));
      if (!status.next_voters.empty()) {
        missing.push_back("a change of the voters is pending: " + NextChangeText(status));
      } else if (WillBecomeAvailable(status)) {
        missing.push_back("the cluster is not highly available yet");
      }
    } else {
      std::optional<std::string> lacking = features == nullptr ? std::nullopt : features->Missing(state, status);
      if (!lacking.has_value()) return std::nullopt;
      if (!lacking->empty()) missing.push_back(*std::move(lacking));
    }
  }
  return ListText(missing, "and");
}

}  // namespace

HttpResponse WithExit(int exit_code, std::string type, std::string body) {
  return {200,
          {{"Content-Type", std::move(type)},
           {"X-Content-Type-Options", "nosniff"},
           {"Cache-Control", "no-store"},
           {"Regent-Exit", std::to_string(exit_code)}},
          std::move(body)};
}

HttpResponse Answer(const CommandAnswer& answer) {
  // A refusal is a single line, and usually quotes the request.
  const std::string text = answer.exit_code == kExitNoAnswer ? Printable(answer.text) : answer.text;
  HttpResponse response = WithExit(answer.exit_code, "text/plain; charset=utf-8", text + "\n");
  if (answer.exit_code == kExitNot) response.status = 409;
  if (answer.exit_code == kExitNoAnswer) response.status = 400;
  return response;
}

void ControlEndpoints::AddTo(Routes& routes) {
  const auto status = [this](const HttpRequest& request, HttpDone done) {
    request.HasQuery("wait") ? Await(request, std::move(done)) : StatusAfterStart(request, std::move(done));
  };
  for (const char* path : {"/status", "/"}) {
    routes.Add({"GET, HEAD", path, status});
    routes.Add({"GET, HEAD", path, std::bind_front(&ControlEndpoints::Status, this), nullptr, Routes::Asker::kReader});
  }
  routes.Add({"GET, HEAD", kStrictStatusPath, status});
  routes.Add({"GET, POST", "/backup", std::bind_front(&ControlEndpoints::Backup, this)});
  AddCommands(routes);
}

void ControlEndpoints::Status(const HttpRequest& request, HttpDone done) {
  if (request.HasQuery("wait")) return done(Refuse("only the control socket supports wait"));
  control_.ReadStatus([this, request, done = std::move(done)](const ClusterStatus& status) mutable {
    RenderLater(request, status, ExitCodeOf(status), std::move(done));
  });
}

// A node that has just started has not heard from the others yet, and would report that there is no quorum.
void ControlEndpoints::StatusAfterStart(const HttpRequest& request, HttpDone done) {
  AwaitStatus(
      control_, loop_, begun_ + kListenAfterStart - loop_.Now(),
      [](const ClusterStatus& status) { return status.quorum; },
      [this, request, done = std::move(done)](const ClusterStatus& status, bool) mutable {
        RenderLater(request, status, ExitCodeOf(status), std::move(done));
      });
}

void ControlEndpoints::RenderLater(const HttpRequest& request, const ClusterStatus& status, int exit_code,
                                   HttpDone done) {
  loop_.Post([this, request, status, exit_code, done = std::move(done)]() mutable {
    done(Render(request, status, exit_code));
  });
}

void ControlEndpoints::AddOwnFacts(ClusterStatus& status) const {
  if (backups_ != nullptr) status.backup = backups_->status();
  if (certificates_ != nullptr) status.certificates = certificates_->status();
}

HttpResponse ControlEndpoints::Render(const HttpRequest& request, ClusterStatus status, int exit_code) const {
  AddOwnFacts(status);
  if (request.Header(kAskedNode).has_value()) {  // both concern only the member that answers
    status.backup.reset();
    status.certificates.clear();
  }
  const bool json = request.Query("format") == "json", is_page = request.path == "/";
  const bool is_strict = request.path == kStrictStatusPath;
  const StatusForm form = is_page ? StatusForm::kPage : json ? StatusForm::kJson : StatusForm::kText;
  const bool needs_sections = features_ != nullptr && (is_page || is_strict || request.Query("node").empty());
  const StatusDocument document =
      DescribeCluster(status, needs_sections ? features_->Describe(status, form) : std::vector<StatusSection>());
  if (is_strict && !document.warnings.empty()) exit_code = std::max<int>(exit_code, kExitNot);
  if (is_page) return WithExit(exit_code, "text/html; charset=utf-8", StatusPage(document));
  if (!json && !request.Query("format").empty() && request.Query("format") != "text") {
    return Refuse("the format must be text or json");
  }
  const std::string type = json ? "application/json" : "text/plain; charset=utf-8";
  if (request.Query("node").empty()) {
    const auto now = static_cast<int64_t>(unix_seconds_());
    return WithExit(exit_code, type, json ? StatusJson(document) : StatusText(document, now));
  }
  const absl::StatusOr<const MemberStatus*> member = MemberOf(request, status);
  if (!member.ok()) return Refuse(std::string(member.status().message()));
  return WithExit(exit_code, type, json ? MemberJson(**member) + "\n" : MemberText(status, **member));
}

void ControlEndpoints::Await(const HttpRequest& request, HttpDone done) {
  const std::string states(request.Query("wait"));
  if (states.empty() || !Missing(states, ClusterStatus(), MemberStatus(), {}, features_).has_value()) {
    return done(
        Refuse("cannot wait for \"" + states + "\": the states are ha, synced, stoppable, settled and kubernetes"));
  }
  absl::StatusOr<std::chrono::nanoseconds> timeout = kTimeoutDefault;
  if (request.HasQuery("timeout")) timeout = ParseOwnDuration(request.Query("timeout"));
  if (!timeout.ok()) return done(Refuse(std::string(timeout.status().message())));
  if (states.find("stoppable") != std::string::npos) *timeout = std::max<Duration>(*timeout, kTimeForReports);
  const auto waited = [this, begun = loop_.Now()] { return loop_.Now() - begun; };
  const auto reached = [this, request, states, waited](const ClusterStatus& status) {
    const absl::StatusOr<const MemberStatus*> member = MemberOf(request, status);
    return member.ok() && Missing(states, status, **member, waited(), features_)->empty();
  };
  // A new cluster switches healing on a moment after it serves, and `regent init` should not return before that. A node
  // that has just started is in sync before it has heard from all others, and would advise starting them.
  const auto is_over = [this, reached, states](const ClusterStatus& status) {
    const bool may_be_new = states == "settled" && !status.healing && status.members.size() == 1;
    const bool misses_reports = !std::ranges::all_of(status.members, Responds);
    return reached(status) && !((may_be_new || misses_reports) && loop_.Now() < begun_ + kListenAfterStart);
  };
  AwaitStatus(
      control_, loop_, *timeout, is_over,
      [this, request, states, waited, reached, done = std::move(done)](const ClusterStatus& status, bool) mutable {
        const bool holds = reached(status);
        const absl::StatusOr<const MemberStatus*> member = MemberOf(request, status);
        if (!member.ok()) return done(Refuse(std::string(member.status().message())));
        const int exit_code = holds ? kExitDone : status.quorum ? kExitNot : kExitNoQuorum;
        std::string missing;
        if (!holds && request.Query("format") != "json")
          missing = *Missing(states, status, **member, waited(), features_);
        RenderLater(request, status, exit_code, [missing, done = std::move(done)](HttpResponse response) mutable {
          if (!missing.empty()) {
            response.body += "The wait has timed out: " + missing + "\n";
            response.headers.emplace_back("Regent-Missing", PercentEncode(missing));
          }
          done(std::move(response));
        });
      });
}

void ControlEndpoints::AddCommands(Routes& routes) {
  using Done = OperatorCommands::Done;
  const auto add = [&routes](std::string_view path, std::function<void(const HttpRequest&, Duration, Done)> run) {
    const auto handle = [run = std::move(run)](const HttpRequest& request, HttpDone done) {
      absl::StatusOr<std::chrono::nanoseconds> timeout = kTimeoutDefault;
      if (request.HasQuery("timeout")) timeout = ParseOwnDuration(request.Query("timeout"));
      if (!timeout.ok()) return done(Refuse(std::string(timeout.status().message())));
      run(request, *timeout, [done = std::move(done)](const CommandAnswer& result) mutable { done(Answer(result)); });
    };
    routes.Add({"POST", path, handle});
  };
  add("/drain", [this](const HttpRequest& request, Duration timeout, Done done) {
    commands_.Drain(NodeOf(request), timeout, std::move(done));
  });
  add("/undrain",
      [this](const HttpRequest& request, Duration, Done done) { commands_.Undrain(NodeOf(request), std::move(done)); });
  add("/remove", [this](const HttpRequest& request, Duration timeout, Done done) {
    if (request.Query("node").empty()) return done({kExitNoAnswer, "name the node to remove"});
    commands_.Remove(NodeOf(request), timeout, ConfirmationIn(request), std::move(done));
  });
  add("/set", [this](const HttpRequest& request, Duration, Done done) { Set(request, std::move(done)); });
  add("/token", [this](const HttpRequest& request, Duration, Done done) { Token(request, std::move(done)); });
  add("/token/revoke",
      [this](const HttpRequest&, Duration, Done done) { RevokeTokens(control_, loop_, std::move(done)); });
  add("/token/accept", [this](const HttpRequest& request, Duration, Done done) {
    AcceptClusterFile(control_, loop_, request.body, std::move(done));
  });
  add("/confirm", [this](const HttpRequest&, Duration, Done done) { commands_.Confirm(std::move(done)); });
  add("/recover", [this](const HttpRequest& request, Duration, Done done) {
    BeginRecovery(ConfirmationIn(request), std::move(done));
  });
}

void ControlEndpoints::BeginRecovery(OperatorCommands::Confirmed confirmed, OperatorCommands::Done done) {
  AwaitStatus(
      control_, loop_, kListenBeforeRecovery, [](const ClusterStatus& status) { return status.quorum; },
      [this, confirmed, done = std::move(done)](const ClusterStatus& status, bool) mutable {
        RecoveryPlan plan = PlanRecovery(status, confirmed, features_ == nullptr ? "" : features_->RecoveryWarnings());
        if (!plan.may_begin) return done(std::move(plan.answer));
        recover_([answer = std::move(plan.answer), done = std::move(done)](const absl::Status& begun) mutable {
          if (begun.ok()) return done(std::move(answer));
          done({kExitNot, "cannot recover the cluster: " + std::string(begun.message())});
        });
      });
}

void ControlEndpoints::Token(const HttpRequest& request, OperatorCommands::Done done) {
  TokenTerms terms;
  if (request.HasQuery("ttl")) {
    const absl::StatusOr<std::chrono::nanoseconds> ttl = ParseOwnDuration(request.Query("ttl"));
    if (!ttl.ok()) return done({kExitNoAnswer, "ttl: " + std::string(ttl.status().message())});
    terms.ttl = std::chrono::duration_cast<std::chrono::seconds>(*ttl);
  }
  if (request.HasQuery("uses") &&
      (!absl::SimpleAtoi(std::string(request.Query("uses")), &terms.uses) || terms.uses == 0)) {
    return done({kExitNoAnswer, "uses must be a number of at least 1"});
  }
  const bool is_json = request.Query("format") == "json";
  IssueToken(control_, loop_, terms, is_json ? TokenForm::kJson : TokenForm::kText, std::move(done));
}

void ControlEndpoints::Backup(const HttpRequest& request, HttpDone done) {
  if (backups_ == nullptr) return done(Answer(WhyNoBackups()));
  const BackupForm form = request.Query("format") == "json" ? BackupForm::kJson : BackupForm::kText;
  if (request.method == "GET") return done(Answer(DescribeBackups(backups_->status(), form)));
  backups_->Make([form, done = std::move(done)](const absl::StatusOr<MadeBackup>& made) mutable {
    done(Answer(DescribeBackup(made, form)));
  });
}

void ControlEndpoints::Set(const HttpRequest& request, OperatorCommands::Done done) {
  if (request.HasQuery("zone")) {
    return commands_.SetZone(NodeOf(request), std::string(request.Query("zone")), std::move(done));
  }
  if (request.query.size() != 1) return done({kExitNoAnswer, "expected one setting, such as /set?voters=5"});
  if (request.HasQuery("name")) return commands_.SetName(request.query[0].second, std::move(done));
  if (request.HasQuery("upgrade")) return commands_.SetUpgrade(request.query[0].second, std::move(done));
  commands_.Set(request.query[0].first, request.query[0].second, std::move(done));
}

}  // namespace regent::server
