#include "server/features/move/move_endpoints.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/admin/control_endpoints.h"
#include "server/admin/describe.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/random.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/large_values.h"
#include "server/features/move/source_checks.h"
#include "server/features/move/step_texts.h"
#include "storage/etcd_file/etcd_snapshot.h"

namespace regent::server {
namespace {

using storage::MovePhase;

constexpr int64_t kQuietSecondsMax = int64_t{7} * 24 * 3600;

HttpResponse MoveDone(const std::string& text) { return Answer({kExitDone, text}); }

HttpResponse MoveInProgress(const std::string& text) {
  HttpResponse response = MoveDone(Printable(text));
  response.status = kHttpInProgress;
  return response;
}

// Only a client that names its snapshot can begin again. All others get the status of any refusal.
HttpResponse TryAgain(const HttpRequest& request, const std::string& text) {
  HttpResponse response = Answer({kExitNot, text});
  if (request.HasQuery("name")) response.status = kHttpTryAgain;
  return response;
}

// -1: it is missing or no number.
int64_t NumberInQuery(const HttpRequest& request, const char* name) {
  int64_t number = 0;
  return absl::SimpleAtoi(std::string(request.Query(name)), &number) ? number : -1;
}

std::string WarningLines(const storage::MoveRecord& record) {
  std::string lines;
  for (const storage::SourceFinding& finding : FindingsOf(record)) {
    if (finding.warns) absl::StrAppend(&lines, "Warning: ", FindingText(finding, KeyNames::kShown), "\n");
  }
  return lines;
}

// kubeadm writes the API servers' manifests from this ConfigMap. Its YAML stands as text in the stored object.
absl::Status CheckKubeadm(const storage::View& view) {
  REGENT_ASSIGN_OR_RETURN(const api::RangeResult found,
                          view.Range({.key = "/registry/configmaps/kube-system/kubeadm-config"}));
  if (!absl::StrJoin(found.kvs.chunks(), "").contains("\netcd:\n  local:")) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "kubeadm's configuration still names the local etcd, so the next kubeadm upgrade would point the API servers at "
      "old data. Run kubectl --namespace kube-system edit configmap kubeadm-config, and replace the section etcd, as "
      "docs/migrate/kubeadm.md shows");
}

}  // namespace

HttpResponse MoveEndpoints::Handle(const HttpRequest& request) {
  if (context_.state() != snapshot_state_) snapshot_.reset();
  const Result result = Dispatch(request);
  return result.ok() ? *result : Answer({kExitNot, Printable(std::string(result.status().message()))});
}

MoveEndpoints::Result MoveEndpoints::Dispatch(const HttpRequest& request) {
  const std::string route = request.method + " " + request.path;
  const absl::Status read = job_.AwaitStatus([&](api::StatusDone done) {
    const Duration timeout = route == "GET /move/status" ? std::chrono::seconds(1) : MoveJob::kTimeout;
    context_.node.AwaitState(api::Freshness::kLinearizable, job_.Now() + timeout, std::move(done));
  });
  record_ = context_.record();
  if (route == "GET /move/status") return Status(request);
  if (!read.ok() && request.method == "GET") return MoveInProgress("waiting for this cluster's quorum");
  if (!read.ok()) return TryAgain(request, "this node has no quorum, or is catching up: see regent status");
  if (route == "POST /move/start") return Start(request);
  if (route == "GET /move/following") return Following();
  if (route == "POST /move/check") return Check(request);
  if (route == "GET /move/verdict") return CheckResult(request);
  if (route == "POST /move/switch")
    return request.HasQuery("source-is-gone") ? SwitchWithoutSource(request) : Switch(request);
  if (route == "POST /move/way-back") return WayBack(request);
  if (route == "POST /move/back") return Back(request);
  if (route == "POST /move/piece") return Piece(request);
  if (route == "POST /move/cancel")
    return Change(MovePhase::kLeaving, MovePhase::kServing,
                  "This cluster accepts writes again. Delete the saved file.");
  return route == "POST /move/finish" ? Finish() : HttpResponse::Text(404, "there is no " + Printable(route));
}

absl::Status MoveEndpoints::Require(MovePhase phase) const {
  if (record_->state.phase == phase) return absl::OkStatus();
  const bool is_early = phase == MovePhase::kServing && record_->state.phase == MovePhase::kFollowing;
  const std::string advice = is_early ? "This command is for the time after the switch. " : "";
  return absl::FailedPreconditionError(MovePhaseText(*record_) + ". " + advice +
                                       absl::StrReplaceAll(MoveAdvice(*record_), {{"\nTo", ". To"}}));
}

absl::Status MoveEndpoints::CheckConsent(const HttpRequest& request) const {
  if (request.HasQuery("no-fence") == record_->source.is_kine) return absl::OkStatus();
  return absl::FailedPreconditionError(
      record_->source.is_kine ? "nothing can stop kine's writes, so a client that still uses it would lose them, and "
                                "there is no way back. Make sure that all clients use this cluster, and add --no-fence"
                              : "--no-fence is only for kine, and etcd is always fenced: leave it out");
}

std::string MoveEndpoints::Named(const std::string& text) const { return AboutSource(*record_, text); }

// Findings hold for one state and one source, so a new one has none at first. False: the leader has not evaluated it in time.
bool MoveEndpoints::AwaitEvaluation(Duration timeout) {
  const auto is_evaluated = [this] {
    record_ = context_.record();
    const storage::MoveEvidence& evidence = record_->evidence;
    return record_->state.phase == MovePhase::kNone ||
           (evidence.evaluated == record_->state && evidence.evaluated_source == DigestOfSource(record_->source));
  };
  return job_.WaitUntil(is_evaluated, context_.node.HasLeader() ? timeout : Duration::zero()).ok();
}

absl::Status MoveEndpoints::CheckFindings() {
  const storage::MoveState state = record_->state;
  const bool is_evaluated = AwaitEvaluation(3 * MoveJob::kTimeout);
  if (record_->state != state) return absl::AbortedError("the move has gone on: see regent move status");
  if (!is_evaluated) return absl::UnavailableError(Named("the leader has not surveyed etcd yet: try again"));
  const std::string obstacle = FirstObstacle(record_->evidence, state, KeyNames::kShown);
  return obstacle.empty() ? absl::OkStatus() : absl::FailedPreconditionError(obstacle);
}

MoveEndpoints::Result MoveEndpoints::Status(const HttpRequest& request) {
  const bool is_evaluated = AwaitEvaluation(std::chrono::seconds(3));
  std::vector<std::string> warnings = MoveWarnings(*record_, KeyNames::kShown);
  if (!is_evaluated) warnings.push_back(Named("The leader has not surveyed etcd in this phase yet."));
  if (!context_.node.HasLeader()) warnings.emplace_back("This node has no leader, so all of this may be outdated.");
  if (const std::shared_ptr<SourceLink> link = context_.link.Load(); link != nullptr && record_->state.TakesCopies()) {
    for (const std::string& failure : link->Failures())
      warnings.push_back("This node cannot use " + Printable(failure));
  }
  const int exit_code = warnings.empty() ? kExitDone : kExitNot;
  if (request.Query("format") == "json") return Answer({exit_code, MoveJson(*record_, KeyNames::kShown)});
  std::string text = MoveLines(*record_, KeyNames::kShown) + MoveNoteLines(*record_);
  for (const std::string& warning : warnings) text += "Warning: " + warning + "\n";
  return Answer({exit_code, text + MoveAdvice(*record_)});
}

MoveEndpoints::Result MoveEndpoints::Start(const HttpRequest& request) {
  storage::MoveRecord given;
  if (!storage::ParseMoveRow(storage::kMoveSourceRow, request.body, given))
    return absl::InvalidArgumentError("the request is malformed: use the same version of Regent on all nodes");
  REGENT_ASSIGN_OR_RETURN(const ClusterStatus cluster, job_.ReadClusterStatus());
  REGENT_ASSIGN_OR_RETURN(const storage::MoveSource source, CheckSource(job_, given.source, cluster.quota_bytes));
  const auto salt = static_cast<int64_t>(Random(context_.seed + context_.node.applied_index()).Next() >> 32 | 1);
  const api::MoveRequest start =
      storage::MoveCommand(storage::MoveKind::kSource, record_->state, salt, storage::EncodeMoveSource(source));
  absl::Status status = job_.Propose(start);
  // A new cluster needs a moment to raise its command format.
  for (int left = 10; left > 0 && absl::IsFailedPrecondition(status); --left) {
    job_.Sleep(std::chrono::milliseconds(300));
    status = job_.Propose(start);
  }
  REGENT_RETURN_IF_ERROR(status);
  if (record_->state.phase != MovePhase::kNone) {
    const std::string warnings = AwaitEvaluation(MoveJob::kTimeout)
                                     ? WarningLines(*record_)
                                     : "Warning: The leader has not tried them yet: see regent move status\n";
    return MoveDone(warnings + "The cluster uses these URLs and credentials from now on.");
  }
  return MoveInProgress("The cluster copies " + SourceText(source) +
                        ". That changes nothing there, and goes on without this command.");
}

MoveEndpoints::Result MoveEndpoints::Following() {
  std::string reason = FirstObstacle(record_->evidence, record_->state, KeyNames::kShown);
  if (reason.empty() || record_->state.IsIncomplete()) reason = record_->evidence.problem;
  if (record_->state.IsIncomplete() || record_->state.phase == MovePhase::kLeaving)
    return MoveInProgress(reason.empty() ? MovePhaseText(*record_) : reason);
  REGENT_RETURN_IF_ERROR(Require(MovePhase::kFollowing));
  const absl::StatusOr<SourceMember> member = ChooseSourceMember(context_);
  if (!member.ok()) return MoveInProgress(std::string(member.status().message()));
  const absl::StatusOr<api::AlarmResult> list =
      member->is_kine() ? api::AlarmResult() : job_.Ask(*member, AlarmOnSource({}));
  if (!list.ok()) return MoveInProgress(std::string(list.status().message()));
  if (!FencesIn(list->alarms, *record_).empty())
    return MoveInProgress(reason.empty() ? "lifting etcd's alarm" : reason);
  if (record_->returned_fence != 0 && !list->alarms.empty()) return MoveInProgress(kSourceHasAlarm);
  if (!AwaitEvaluation(MoveJob::kTimeout) || record_->state.phase != MovePhase::kFollowing ||
      HasFinding(*record_, kRemainingFence))
    return MoveInProgress(Named("surveying etcd"));
  const std::string warnings = WarningLines(*record_);
  if (record_->returned_fence != 0) {
    return MoveDone(warnings +
                    "etcd accepts writes again, and this cluster follows it. Delete the saved file.\n"
                    "Point the clients at etcd to end the trial, or switch again.");
  }
  return MoveDone(Named("The cluster follows etcd, and forwards its own clients' calls there.\n") + warnings +
                  MoveAdvice(*record_));
}

// A member that does not respond would keep its watchers on the wrong side, and a recovery from it would lose the step.
absl::StatusOr<ClusterStatus> MoveEndpoints::CheckCluster(MovePhase phase) {
  REGENT_RETURN_IF_ERROR(Require(phase));
  REGENT_ASSIGN_OR_RETURN(ClusterStatus cluster, job_.ReadClusterStatus());
  // A cluster that is full may still go back.
  const auto stops = [phase](const api::AlarmMember& one) {
    return phase != MovePhase::kServing || one.alarm != api::AlarmType::kNoSpace;
  };
  if (std::ranges::any_of(cluster.alarms, stops))
    return absl::FailedPreconditionError("this cluster has an alarm: see regent status");
  for (const MemberStatus& member : cluster.members) {
    if (!Responds(member) && member.id != cluster.member_id)
      return absl::UnavailableError(NameOf(cluster, member.id) + " does not respond: start it, or run regent remove");
  }
  return cluster;
}

MoveEndpoints::Result MoveEndpoints::Check(const HttpRequest& request) {
  const int64_t quiet = NumberInQuery(request, "quiet");
  if (quiet < 0 || quiet > kQuietSecondsMax)
    return absl::InvalidArgumentError("--quiet-time must be between 0s and 168h");
  REGENT_RETURN_IF_ERROR(CheckCluster(MovePhase::kFollowing).status());
  if (!request.HasQuery("dry-run")) REGENT_RETURN_IF_ERROR(CheckConsent(request));
  REGENT_RETURN_IF_ERROR(job_.Propose(storage::MoveCommand(storage::MoveKind::kCheck, record_->state, quiet)));
  return MoveDone(std::to_string(context_.record()->check));
}

MoveEndpoints::Result MoveEndpoints::CheckResult(const HttpRequest& request) {
  REGENT_ASSIGN_OR_RETURN(const ClusterStatus cluster, CheckCluster(MovePhase::kFollowing));
  if (NumberInQuery(request, "check") != record_->check)
    return absl::AbortedError("another switch was ordered: see regent move status");
  if (record_->evidence.checked != record_->check)
    return MoveInProgress("watching for direct writes, and comparing the hashes");
  if (!record_->evidence.refusal.empty()) return absl::FailedPreconditionError(record_->evidence.refusal);
  if (record_->different > 0 && !request.HasQuery("ignore-different-reads")) {
    return absl::FailedPreconditionError(absl::StrCat(
        Named("this cluster would have answered a read differently from etcd, for "), record_->different_key,
        ". Compare both sides' answers, and if the difference is harmless, add --ignore-different-reads"));
  }
  REGENT_RETURN_IF_ERROR(CheckFindings());  // the check may be old
  REGENT_RETURN_IF_ERROR(CheckKubeadm(*context_.store.view()));
  return MoveDone(SwitchText(*record_, cluster, context_.compacts));
}

MoveEndpoints::Result MoveEndpoints::Switch(const HttpRequest& request) {
  REGENT_ASSIGN_OR_RETURN(const HttpResponse evaluation, CheckResult(request));
  if (evaluation.status == kHttpInProgress) return absl::FailedPreconditionError("the check is not complete");
  REGENT_RETURN_IF_ERROR(CheckConsent(request));
  const MonotonicTime begun = job_.Now();
  absl::Status status = job_.Propose(storage::TransitionCommand(record_->state, MovePhase::kHolding));
  status.Update(
      job_.WaitUntil([this] { return context_.state().phase != MovePhase::kHolding; }, 3 * MoveJob::kTimeout));
  if (!status.ok())
    return absl::UnknownError(absl::StrCat("the outcome is unknown (", status.message(), "): see regent move status"));
  if (context_.state().phase == MovePhase::kServing) {
    return MoveDone(absl::StrCat("Switched in ", (job_.Now() - begun) / std::chrono::milliseconds(1),
                                 " ms. This cluster answers all calls itself.\n", MoveAdvice(*context_.record())));
  }
  job_.Sleep(std::chrono::seconds(1));  // for the leader's evidence
  const std::string why = context_.record()->evidence.abandoned;
  return absl::AbortedError(Named("the switch was given up, and etcd keeps serving") + (why.empty() ? "" : ": " + why) +
                            ". Try again");
}

MoveEndpoints::Result MoveEndpoints::SwitchWithoutSource(const HttpRequest& request) {
  REGENT_RETURN_IF_ERROR(Require(MovePhase::kFollowing));
  const auto link = std::make_shared<SourceLink>(record_->source, context_.options, context_.loop);
  for (SourceMember member{link, 0}; member.index < link->size(); ++member.index) {
    const absl::Status answer = job_.Ask(member, StatusOnSource()).status();
    if (!absl::IsUnavailable(answer) && !absl::IsDeadlineExceeded(answer))
      return absl::FailedPreconditionError(member.url() +
                                           " still answers: stop it for good, or switch without --source-is-gone");
  }
  for (size_t member = 0; member < link->size(); ++member) {
    if (!link->IsListening(member)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        record_->source.urls[member], Named(" refuses this cluster's calls, but still accepts connections, so etcd may "
                                            "serve other clients. Stop it for good, or "
                                            "repeat regent move start with valid credentials")));
  }
  const std::vector<storage::EtcdMember>& voters = record_->evidence.voters;
  std::vector<std::string> unseen;
  for (const storage::EtcdMember& voter : voters) {
    if (!voter.has_url || voters.size() > link->size()) unseen.push_back(voter.name);
  }
  if (!unseen.empty() && !request.HasQuery("ignore-other-members")) {
    return absl::FailedPreconditionError(
        "the URLs do not lead to all members of etcd, so some may still serve. Make sure that " +
        ListText(unseen, "and") + " cannot run again, and add --ignore-other-members");
  }
  // Without the source, no value can be deleted, so the highest limit must always do.
  REGENT_ASSIGN_OR_RETURN(LargestValue largest, FindLargestValue(job_));
  largest.request_bytes = std::min<uint64_t>(largest.request_bytes, api::kMaxRequestBytesMax);
  REGENT_RETURN_IF_ERROR(CheckRequestLimits(job_, largest));
  // Reports take a second to arrive, and the leader surveys the source every two.
  const auto signs_of_life = [this] { return std::pair(context_.record()->evidence.at, context_.reports.load()); };
  job_.Sleep(std::chrono::seconds(2));
  const auto before = signs_of_life();
  job_.Sleep(MoveJob::kTimeout);
  if (signs_of_life() != before || HasFinding(*context_.record(), kRefusingSource))
    return absl::FailedPreconditionError(
        Named("etcd still answers another node: stop it for good, or switch without --source-is-gone"));
  return Change(
      MovePhase::kFollowing, MovePhase::kServing,
      absl::StrCat("This cluster serves its copy of revision ", context_.revision(),
                   Named(". Any later writes of etcd are lost.\n"
                         "The revision has jumped, so that clients read everything again. Never start etcd again, "
                         "and run: regent move finish")));
}

// The last survey is up to two seconds old. False: the leader has not answered in time.
absl::StatusOr<bool> MoveEndpoints::SurveyAgain() {
  REGENT_RETURN_IF_ERROR(
      job_.Propose(storage::MoveCommand(storage::MoveKind::kCheck, record_->state, record_->quiet_seconds)));
  const auto is_answered = [this, check = context_.record()->check] {
    return context_.record()->evidence.checked >= check;
  };
  return job_.WaitUntil(is_answered, 3 * MoveJob::kTimeout).ok();
}

// The evidence is deleted, so this is the last chance to show a difference.
MoveEndpoints::Result MoveEndpoints::Finish() {
  REGENT_RETURN_IF_ERROR(Require(MovePhase::kServing));
  REGENT_ASSIGN_OR_RETURN(const bool is_current, record_->source.is_kine ? absl::StatusOr<bool>(true) : SurveyAgain());
  REGENT_RETURN_IF_ERROR(CheckFindings());
  std::string text = MoveDiffers(*record_) ? MoveLines(*record_, KeyNames::kShown) : "";
  text += record_->source.is_kine
              ? "The move is finished. Make sure that kine is stopped: nothing watches it for writes any more."
              : "The move is finished, and this cluster has forgotten etcd's credentials.\n"
                "Stop etcd now: it still answers reads, with old data.";
  for (const std::string& warning : MoveWarnings(*record_, KeyNames::kShown)) text += "\nWarning: " + warning;
  if (!is_current)
    text += "\nWarning: The leader has not confirmed that etcd is still fenced. Make sure that no client writes there.";
  return Change(MovePhase::kServing, MovePhase::kNone, text);
}

absl::Status MoveEndpoints::CheckWayBack() {
  if (record_->state.phase != MovePhase::kLeaving) {
    REGENT_RETURN_IF_ERROR(CheckCluster(MovePhase::kServing).status());
    REGENT_RETURN_IF_ERROR(storage::CheckWayBack(record_->source, context_.has_archive()));
    AwaitEvaluation(MoveJob::kTimeout);
    for (const storage::SourceFinding& finding : FindingsOf(*record_)) {
      if (finding.name == kExpiredCertificate) return absl::FailedPreconditionError(finding.text);
    }
  }
  REGENT_RETURN_IF_ERROR(context_.files.CreateFolder(context_.folder));
  return storage::EtcdSnapshot::CheckRoom(*context_.store.view(), context_.files, context_.folder,
                                          {.free_bytes_min = context_.options.free_bytes_min});
}

MoveEndpoints::Result MoveEndpoints::WayBack(const HttpRequest& request) {
  REGENT_RETURN_IF_ERROR(CheckWayBack());
  const int64_t bytes = context_.store.view()->logical_size(), free = NumberInQuery(request, "free");
  if (free >= 0 && free < bytes) {
    return absl::ResourceExhaustedError(absl::StrCat(request.body, " needs at least ",
                                                     BytesText(static_cast<uint64_t>(bytes)), ", but its disk has ",
                                                     BytesText(static_cast<uint64_t>(free)), ": choose another place"));
  }
  return MoveDone(WayBackText(*record_, bytes, context_.store.auth()->enabled, request.body));
}

MoveEndpoints::Result MoveEndpoints::Back(const HttpRequest& request) {
  if (request.HasQuery("again")) REGENT_RETURN_IF_ERROR(Require(MovePhase::kLeaving));
  REGENT_RETURN_IF_ERROR(CheckWayBack());
  if (record_->state.phase != MovePhase::kLeaving)
    REGENT_RETURN_IF_ERROR(Change(MovePhase::kServing, MovePhase::kLeaving, "").status());
  snapshot_ = context_.node.OpenSnapshot();
  snapshot_state_ = context_.state();
  snapshot_name_ = request.Query("name");
  snapshot_offset_ = 0;
  return MoveDone("Writes are refused from now on. To accept them here again, run: regent move back --cancel");
}

MoveEndpoints::Result MoveEndpoints::Piece(const HttpRequest& request) {
  constexpr size_t kPieceBytes = 1 << 20;
  REGENT_RETURN_IF_ERROR(Require(MovePhase::kLeaving));
  if (snapshot_ == nullptr || request.Query("name") != snapshot_name_ ||
      NumberInQuery(request, "offset") != static_cast<int64_t>(snapshot_offset_))
    return TryAgain(request, "the snapshot was interrupted: run the command again");
  std::unique_ptr<api::SnapshotStream> snapshot = std::move(snapshot_);
  REGENT_ASSIGN_OR_RETURN(api::SnapshotPiece piece, job_.Await<api::SnapshotPiece>([&](auto done) {
    snapshot->Next(kPieceBytes, std::move(done));
  }));
  if (context_.state() != snapshot_state_) return absl::AbortedError("the way back was cancelled");
  if (!piece.is_hash) snapshot_ = std::move(snapshot);
  snapshot_offset_ += piece.bytes.size();
  HttpResponse response = piece.is_hash ? MoveDone("") : MoveInProgress("");
  response.body = std::move(piece.bytes);
  return response;
}

MoveEndpoints::Result MoveEndpoints::Change(MovePhase from, MovePhase to, const std::string& text) {
  REGENT_RETURN_IF_ERROR(Require(from));
  REGENT_RETURN_IF_ERROR(job_.Propose(storage::TransitionCommand(record_->state, to)));
  snapshot_.reset();
  return MoveDone(text);
}

}  // namespace regent::server
