#include "server/undo/undo_endpoint.h"

#include <pthread.h>

#include "api/contract/status_macros.h"
#include "server/runtime/thread_priority.h"

namespace regent::server {
namespace {

constexpr int kUndoNiceness = 5;

}  // namespace

HttpResponse UndoEndpoint::Handle(const HttpRequest& request) {
  if (request.Query("job").empty() || (request.method != "GET" && request.method != "POST")) {
    return HttpResponse::Text(400, "expected GET or POST with ?job=ID; use regent archive undo");
  }
  const MutexLock lock(mutex_);
  if (stopped_) return HttpResponse::Text(503, "the member is stopping");
  UndoReport report = Report(request);
  if (request.path == kFormerUndoPath) report.span = {};
  return {200, {{"Content-Type", "text/plain; charset=utf-8"}}, EncodeUndoReport(report)};
}

UndoReport UndoEndpoint::Report(const HttpRequest& request) {
  const bool is_post = request.method == "POST";
  if (request.Query("job") != id_) {
    if (!is_post || request.HasQuery("cancel")) return {.state = UndoReport::State::kUnknown};
    const absl::Status started = Start(request);
    if (!started.ok()) return {.state = UndoReport::State::kFailed, .note = std::string(started.message())};
  }
  if (is_post && request.HasQuery("cancel")) progress_->Cancel();
  Join({});
  return progress_->Poll();
}

absl::Status UndoEndpoint::Start(const HttpRequest& request) {
  REGENT_ASSIGN_OR_RETURN(const UndoOrder order, ParseUndoOrder(request.query));
  if (!Join({})) {
    return absl::UnavailableError(
        "another undo is running on this member: wait for it. If its command was killed, it ends after " +
        std::to_string(UndoProgress::kAbandonedAfter.count()) + " s");
  }
  id_ = request.Query("job");
  progress_ = std::make_shared<UndoProgress>();
  thread_ = std::thread([this, order, progress = progress_] {
    pthread_setname_np(pthread_self(), "undo");
    LowerThreadPriority(kUndoNiceness);
    progress->End(RunUndoJob(parts_, order, *progress));
  });
  return absl::OkStatus();
}

// Returns whether no job is running.
bool UndoEndpoint::Join(std::chrono::nanoseconds patience) {
  if (thread_.joinable() && progress_->AwaitEnd(patience)) thread_.join();
  return !thread_.joinable();
}

bool UndoEndpoint::Stop(std::chrono::nanoseconds patience) {
  const MutexLock lock(mutex_);
  stopped_ = true;
  if (progress_ != nullptr) progress_->Cancel();
  return Join(patience);
}

}  // namespace regent::server
