#include "server/app/spare_calls.h"

#include <utility>

#include "server/admin/control_endpoints.h"

namespace regent::server {
namespace {

constexpr api::MethodFacts ReadOfAnyMember(std::string_view path) {
  return {
      {path}, api::MethodFacts::Shape::kUnary, api::MethodFacts::Effect::kReads, api::MethodFacts::Subject::kCluster};
}
constexpr api::MethodFacts kCommandCall{{kControlPath}}, kQuestionCall = ReadOfAnyMember(kControlPath);
constexpr api::MethodFacts kReportCall{{kReportPath}}, kCheckCall = ReadOfAnyMember(kCheckPath);

}  // namespace

void SpareCalls::HandleControl(const HttpRequest& request, bool only_reads, HttpDone done) {
  if (request.path == "/metrics") return done(HttpResponse::Text(200, metrics_.registry.Text()));
  if (request.path == "/recover" || request.path.starts_with("/backup")) {
    return done(Answer({kExitNot, "this node is a spare, which has no data: run the command on a voter or a standby"}));
  }
  const bool is_question = request.method != "POST";
  auto answer = [this, is_question, done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
    if (std::optional<HttpResponse> response = bytes.ok() ? DecodeControlResponse(*bytes) : std::nullopt)
      return done(*std::move(response));
    const bool has_member = forwarder_.links().answer() != nullptr;
    HttpResponse failure =
        Answer({!is_question ? kExitNot
                : has_member ? kExitNoAnswer
                             : kExitNoQuorum,
                has_member ? "this node is a spare, and the member that it has asked has failed: try again"
                           : "this node is a spare, and no member responds to it with the latest history that it has "
                             "seen: check the network, "
                             "and run regent status on a member. If all members have been replaced, run regent join"});
    failure.status = kHttpTryAgain;
    done(std::move(failure));
  };
  forwarder_.Ask(is_question ? kQuestionCall : kCommandCall, EncodeControlCall(request, only_reads),
                 MonotonicTime::max(), std::move(answer));
}

// ---- health and metrics --------------------------------------------------------------------------------------------

bool SpareCalls::HasLeader() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_.links().answer();
  return answer != nullptr && answer->serves;
}

bool SpareCalls::IsDowngraded() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_.links().answer();
  return answer != nullptr && answer->is_downgraded;
}

std::shared_ptr<const api::AuthState> SpareCalls::auth() const {
  const std::shared_ptr<const SpareAnswer> answer = forwarder_.links().answer();
  auto state = std::make_shared<api::AuthState>();
  state->enabled = answer != nullptr && answer->has_auth;
  return state;
}

void SpareCalls::Range(api::RangeRequest, MonotonicTime deadline, api::Done<api::RangeResult> done) {
  forwarder_.Ask(kCheckCall, CheckPadding(), deadline,
                 [done = std::move(done)](const absl::StatusOr<std::string>& read) mutable {
                   read.ok() ? done(api::RangeResult()) : done(read.status());
                 });
}

// The last answer may be an election timeout old, so it asks for a new one.
void SpareCalls::Status(api::Done<api::StatusResult> done) {
  const std::shared_ptr<const SpareAnswer> last = forwarder_.links().answer();
  if (last == nullptr) return done(api::StatusResult());
  forwarder_.Ask(kReportCall, EncodeSpareReport(forwarder_.links().Describe()),
                 parts_.loop.Now() + parts_.election_timeout,
                 [last, done = std::move(done)](const absl::StatusOr<std::string>& bytes) mutable {
                   api::StatusResult status;
                   status.alarms = (bytes.ok() ? DecodeSpareAnswer(*bytes) : std::nullopt).value_or(*last).alarms;
                   done(std::move(status));
                 });
}

void SpareCalls::RefreshMetrics() {
  const std::shared_ptr<const SpareAnswer> known = forwarder_.links().answer();
  const SpareAnswer answer = known != nullptr ? *known : SpareAnswer();
  metrics_.server_has_leader.Set(answer.serves ? 1 : 0);
  metrics_.regent_highly_available.Set(answer.serves && answer.failure_tolerance > 0 && answer.alarms.empty() ? 1 : 0);
  metrics_.regent_failure_tolerance.Set(static_cast<double>(answer.failure_tolerance));
  metrics_.regent_healing.Set(answer.healing ? 1 : 0);
  std::map<std::vector<std::string>, double> names;
  if (!answer.cluster_name.empty()) names[{answer.cluster_name}] = 1;
  metrics_.regent_cluster_info.SetAll(names);
}

}  // namespace regent::server
