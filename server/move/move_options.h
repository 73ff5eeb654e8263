// The seams of a live move: the network to the source, and threads that may block. grpc_source.h has those of the server.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "api/service/call.h"
#include "server/move/move_mutants.h"
#include "server/runtime/loop.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// The connection to one member of the source. It passes on a call's deadline, `token` and `hasleader`, and repeats no call.
// Threads: any.
class SourceChannel {
 public:
  virtual ~SourceChannel() = default;
  virtual bool is_connected() const = 0;  // a call connects it
  // Whether something accepts connections at its address, even if no call succeeds. Blocks for a few seconds at most.
  virtual bool IsListening() = 0;
  // Also for a stream with one request and one response.
  virtual void Unary(const char* path, std::shared_ptr<api::Call> call, std::string_view request) = 0;
  virtual std::unique_ptr<api::StreamHandler> Stream(const char* path, std::shared_ptr<api::Call> call) = 0;
  enum class Calls : uint8_t { kStreams, kAll };
  virtual void Abort(Calls which) = 0;  // they end with Unavailable
};

// Runs tasks that block, one after the other. Threads: any.
class MoveWorker {
 public:
  virtual ~MoveWorker() = default;
  virtual void Post(Loop::Task task) = 0;
  // Called by the running task. Returns early if Wake is called, or was called since the task has last blocked.
  virtual void Block(Duration duration) = 0;
  virtual void Wake() = 0;
  virtual void Stop() = 0;  // waits for the running task
};

// The functions are called only once an operator has used `regent move`.
struct MoveOptions {
  // REQUIRES: the URL is valid.
  std::function<std::shared_ptr<SourceChannel>(const std::string& url, const storage::MoveSource&)> open_channel;
  std::function<std::shared_ptr<MoveWorker>(const std::string& name)> new_worker;

  size_t batch_bytes = 1 << 20;         // of a command with revisions
  int64_t page_keys = 500;              // of a list of kine
  uint64_t free_bytes_min = 512 << 20;  // on the disk, beside the source's snapshot
  int64_t hash_seconds = 3600;          // between two comparisons
  MoveMutants mutants;
};

}  // namespace regent::server
