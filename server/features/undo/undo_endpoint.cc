#include "server/features/undo/undo_endpoint.h"

#include "api/contract/status_macros.h"

namespace regent::server {

void UndoEndpoint::AddRoutes(Routes& routes) {
  routes.Add({"GET, POST", kUndoPath, [this](const HttpRequest& request, HttpDone done) { done(Handle(request)); }});
}

HttpResponse UndoEndpoint::Handle(const HttpRequest& request) {
  if (request.Query("job").empty()) return HttpResponse::Text(400, "expected ?job=ID; use regent archive undo");
  const MutexLock lock(mutex_);
  if (stopped_) return HttpResponse::Text(503, "the member is stopping");
  return {200, {{"Content-Type", "text/plain; charset=utf-8"}}, EncodeUndoReport(Report(request))};
}

UndoReport UndoEndpoint::Report(const HttpRequest& request) {
  const bool is_post = request.method == "POST";
  if (request.Query("job") != id_) {
    if (!is_post || request.HasQuery("cancel")) return {.state = UndoReport::State::kUnknown};
    const absl::Status started = StartJob(request);
    if (!started.ok()) return {.state = UndoReport::State::kFailed, .note = std::string(started.message())};
  }
  if (is_post && request.HasQuery("cancel")) progress_->Cancel();
  return progress_->Poll();
}

absl::Status UndoEndpoint::StartJob(const HttpRequest& request) {
  REGENT_ASSIGN_OR_RETURN(const UndoOrder order, ParseUndoOrder(request.query));
  if (progress_ != nullptr && progress_->is_running()) {
    return absl::UnavailableError(
        "another undo is running on this member: wait for it. If its command was killed, it ends after " +
        std::to_string(UndoProgress::kAbandonedAfter.count()) + " s");
  }
  id_ = request.Query("job");
  progress_ = std::make_shared<UndoProgress>(worker_);
  worker_->Post([this, order, progress = progress_] { progress->End(RunUndoJob(parts_, order, *progress)); });
  return absl::OkStatus();
}

bool UndoEndpoint::StopCommands(Duration timeout) {
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    if (progress_ != nullptr) progress_->Cancel();
  }
  return worker_->Stop(timeout);
}

}  // namespace regent::server
