// Runs a member's undo jobs, one at a time. The archive's key stays in the process.
//
//   POST PATH?job=ID&namespace=N&revision=R&yes    starts the job, unless it has this ID; see UndoFields
//   GET  PATH?job=ID                               polls it
//   POST PATH?job=ID&cancel                        cancels it
//
// PATH is one of those in undo_messages.h.
//
// The client chooses the ID, so it can repeat a request whose response was lost. Each response is an UndoReport. A spare may
// turn to another member, which reports the job as unknown.
//
// Threads: any.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "server/admin/feature.h"
#include "server/base/runtime/mutex.h"
#include "server/features/undo/undo_job.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class UndoEndpoint final : public Feature {
 public:
  UndoEndpoint(UndoParts parts, std::shared_ptr<Worker> worker)
      : parts_(std::move(parts)), worker_(std::move(worker)) {}

  HttpResponse Handle(const HttpRequest& request);  // does not block

  void AddRoutes(Routes& routes) override;
  bool StopCommands(Duration timeout) override;  // cancels the job, and refuses further ones

 private:
  UndoReport Report(const HttpRequest& request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status StartJob(const HttpRequest& request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const UndoParts parts_;
  const std::shared_ptr<Worker> worker_;
  Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  // Of the last job:
  std::string id_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<UndoProgress> progress_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
