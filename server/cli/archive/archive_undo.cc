#include "server/cli/archive/archive_undo.h"

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/admin/operator_commands.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/terminal_line.h"
#include "server/cli/command_line.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "server/features/undo/undo_messages.h"
#include "server/startup/restore/archive_target.h"

namespace regent::server {
namespace {

constexpr timespec kUndoPollInterval{.tv_sec = 0, .tv_nsec = 100'000'000};
constexpr int kUndoRestartsMax = 3;

Command UndoCommand() {
  return {
      .name = "archive undo",
      .arguments = "",
      .summary = "Bring back a deleted namespace, or the deleted keys under a prefix.",
      .details =
          "Without --yes, it only prints its plan. It changes no existing key, and skips those that would do harm. By\n"
          "default, it takes the keys from just before the namespace last began to terminate, or from just before\n"
          "the last deletion under the prefix. After an interruption, the command can be repeated.\n"
          "Objects of Kubernetes return only after a restart of kube-controller-manager, as the plan explains.\n",
      .examples =
          "  regent archive undo --namespace=shop\n"
          "  regent archive undo --namespace=shop --yes\n"
          "  regent archive undo --prefix=/config/ --time=\"10m ago\"\n",
      .flags = {"--namespace=", "--prefix=", "--time=", "--revision=", "--force", "--skip-restart-check",
                "--take-back=", "--yes"},
      .words = {}};
}

std::vector<FlagText> UndoFlagTexts() {
  return WithSocketFlags({
      {"--namespace=", "  --namespace=N    the Kubernetes namespace, with all its objects\n"},
      {"--prefix=", "  --prefix=P       instead, all keys that begin with P\n"},
      {"--time=", "  --time=T         take the keys of this time, such as 2026-01-02T03:04:05Z or \"10m ago\"\n"},
      {"--revision=", "  --revision=R     instead, take the keys of this revision\n"},
      {"--force", "  --force          go on where the plan only suspects harm, as it explains\n"},
      {"--skip-restart-check",
       "  --skip-restart-check\n"
       "                   kube-controller-manager is stopped, or you have restarted it since the deletion\n"},
      {"--take-back=",
       "  --take-back=A-B  delete the keys that an undo has created at these revisions; it prints them\n"},
      {"--yes", "  --yes            write the keys\n"},
  });
}

// Also sets the flags for the socket in `server`.
absl::StatusOr<UndoOrder> ParseUndoArguments(SplitArguments split, ControlRequest& server) {
  if (!split.error.empty()) return absl::InvalidArgumentError(split.error);
  if (!split.words.empty()) {
    return absl::InvalidArgumentError("unexpected argument " + QuoteKey(split.words[0]) +
                                      ": use --namespace or --prefix");
  }
  for (auto& [name, value] : split.flags) {
    if (const std::string error = SetRequestFlag(name, value, server); !error.empty()) {
      return absl::InvalidArgumentError(error);
    }
    if (name != "time") continue;
    storage::RestoreTarget target;
    REGENT_RETURN_IF_ERROR(SetTargetOption(name, value, static_cast<int64_t>(UnixSeconds()), target));
    value = std::to_string(target.time.value_or(0));
  }
  return ParseUndoOrder(split.flags);
}

std::string UndoCommandLine(const UndoOrder& order, const ControlRequest& server) {
  UndoFields flags = FieldsOfOrder(order);
  if (!server.data_dir.empty()) flags.emplace_back("data-dir", server.data_dir);
  if (!server.socket.empty()) flags.emplace_back("control-socket", server.socket);
  std::string line = "regent archive undo";
  for (const auto& [name, value] : flags) line += " --" + name + (value.empty() ? "" : " " + QuoteForShell(value));
  return line;
}

void PrintNextCommands(const UndoOrder& planned, UndoSpan span, bool is_done, const ControlRequest& server) {
  UndoOrder again = planned;
  again.writes = true;
  again.resumed = {};
  if (!planned.writes) {
    if (is_done)
      std::cout << "\nNothing was written. To carry out this plan, run:\n  " << UndoCommandLine(again, server) << "\n";
    return;
  }
  if (!planned.takes_back()) {
    const UndoOrder back{.scope = planned.scope, .revision = planned.revision, .taken_back = span};
    std::cout << "To take it back, also without the API server, run:\n  " << UndoCommandLine(back, server) << "\n"
              << std::flush;
  }
  if (is_done) return;
  std::cerr << (planned.takes_back() ? "To go on" : "The created keys stay. To create any that are missing")
            << ", run:\n  " << UndoCommandLine(again, server) << "\n";
}

// Follows a job to its end. SIGINT and SIGTERM cancel the job; a second signal ends the process.
class UndoClient {
 public:
  UndoClient(std::string socket, UndoOrder order) : socket_(std::move(socket)), order_(std::move(order)) {}

  // Returns the last report. An error: no server answers.
  absl::StatusOr<UndoReport> Run();
  // The order with the revision of its plan; null if there is no plan that writes a key.
  const UndoOrder* planned() const { return is_planned_ ? &order_ : nullptr; }
  UndoSpan span() const { return span_; }

 private:
  absl::StatusOr<UndoReport> Follow();
  ControlRequest RequestOf(const char* method, const UndoFields& fields) const;
  void Pause();

  const std::string socket_;
  UndoOrder order_;
  UndoSpan span_;
  std::string job_;
  sigset_t signals_{};
  bool is_planned_ = false;
  bool is_interrupted_ = false;
};

absl::StatusOr<UndoReport> UndoClient::Run() {
  sigemptyset(&signals_);
  for (const int signal : {SIGINT, SIGTERM}) sigaddset(&signals_, signal);
  pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  for (int restarts = 0;; ++restarts) {
    REGENT_ASSIGN_OR_RETURN(UndoReport report, Follow());
    if (report.state != UndoReport::State::kUnknown) return report;
    if (is_interrupted_ || restarts == kUndoRestartsMax) {
      return UndoReport{.state = UndoReport::State::kFailed, .note = "the job was lost with its member"};
    }
    std::cerr << "The job was lost with its member. Starting again with the same plan.\n";
    order_.resumed = span_ = {span_.first};
  }
}

absl::StatusOr<UndoReport> UndoClient::Follow() {
  job_ = std::to_string(getpid()) + "-" + std::to_string(SteadyNow().time_since_epoch().count());
  const TerminalLine line;
  size_t printed = 0;
  ControlRequest request = RequestOf("POST", FieldsOfOrder(order_));
  const auto is_final = [&](const ControlResponse& response) {
    const std::optional<UndoReport> report = DecodeUndoReport(response.body);
    if (!report.has_value()) return true;
    if (report->revision != 0) {
      order_.revision = report->revision;
      order_.time.reset();
      span_ = report->span;
      is_planned_ = true;
    }
    if (report->output.size() > printed) {
      line.Show("");
      std::cout << report->output.substr(std::exchange(printed, report->output.size())) << std::flush;
    }
    if (report->state != UndoReport::State::kRunning) return true;
    line.Show(report->note);
    request = RequestOf("GET", {});
    return false;
  };
  const auto pause = [&] {
    Pause();
    if (is_interrupted_) request = RequestOf("POST", {{"cancel", ""}});
    return !is_interrupted_;
  };
  REGENT_ASSIGN_OR_RETURN(const ControlResponse last, PollControlSocket(socket_, request, is_final, {.pause = pause}));
  if (std::optional<UndoReport> report = DecodeUndoReport(last.body)) return *std::move(report);
  return absl::UnavailableError(last.body.substr(0, last.body.find('\n')));
}

ControlRequest UndoClient::RequestOf(const char* method, const UndoFields& fields) const {
  ControlRequest request{.method = method, .target = std::string(kUndoPath) + "?job=" + job_};
  for (const auto& [name, value] : fields) request.target += "&" + name + "=" + PercentEncode(value);
  return request;
}

void UndoClient::Pause() {
  if (is_interrupted_) {
    ppoll(nullptr, 0, &kUndoPollInterval, nullptr);
  } else if (sigtimedwait(&signals_, nullptr, &kUndoPollInterval) > 0) {
    is_interrupted_ = true;
    pthread_sigmask(SIG_UNBLOCK, &signals_, nullptr);
  }
}

}  // namespace

int RunArchiveUndo(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment) {
  const Command command = UndoCommand();
  const SplitArguments split = Split(command, words);
  if (split.help) {
    std::cout << HelpText(command, UndoFlagTexts());
    return kExitDone;
  }
  ControlRequest server;
  const absl::StatusOr<UndoOrder> order = ParseUndoArguments(split, server);
  if (!order.ok()) {
    std::cerr << UsageErrorText(command.name, std::string(order.status().message()));
    return kExitNoAnswer;
  }
  UndoClient client(FindControlSocket(server, environment), *order);
  const absl::StatusOr<UndoReport> report = client.Run();
  const bool is_done = report.ok() && report->state == UndoReport::State::kDone;
  if (!is_done)
    std::cerr << "regent archive undo: " << (report.ok() ? report->note : std::string(report.status().message()))
              << "\n";
  if (client.planned() != nullptr) PrintNextCommands(*client.planned(), client.span(), is_done, server);
  if (is_done) return kExitDone;
  return report.ok() ? kExitNot : kExitNoAnswer;
}

SubCommand DescribeArchiveUndo() { return DescribeCommand(UndoCommand(), UndoFlagTexts()); }

}  // namespace regent::server
