// The server side of `regent archive undo`, which brings deleted keys back from the archive (the cluster's continuous
// backup). The undo runs as a job inside a member, so the archive's encryption key never leaves the process. The
// command starts the job over the control socket, and polls it. A member runs one job at a time.
//
//   POST PATH?job=ID&namespace=N&revision=R&yes    starts a job, unless the last job has this ID
//   GET  PATH?job=ID                               polls the job
//   POST PATH?job=ID&cancel                        cancels the job
//
// PATH is kUndoPath. undo_messages.h defines it, all parameters (UndoFields), and the body of a
// successful response (UndoReport).
//
// The client chooses the ID, which is an idempotency key: the client can safely repeat a request whose response was
// lost. A spare (a node without data, which passes requests on to a member) may switch to another member during a job.
// That member reports the job as unknown.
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
  // The jobs run on `worker`.
  UndoEndpoint(UndoParts parts, std::shared_ptr<Worker> worker)
      : parts_(std::move(parts)), worker_(std::move(worker)) {}

  // Answers one of the requests above. Does not block.
  HttpResponse Handle(const HttpRequest& request);

  void AddRoutes(Routes& routes) override;
  // Cancels the job, refuses further requests, and waits up to `timeout` for the worker. False: the worker still hangs.
  bool StopCommands(Duration timeout) override;

 private:
  UndoReport Report(const HttpRequest& request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status StartJob(const HttpRequest& request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const UndoParts parts_;
  const std::shared_ptr<Worker> worker_;
  Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  // The ID and the state of the running or the last job:
  std::string id_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<UndoProgress> progress_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
