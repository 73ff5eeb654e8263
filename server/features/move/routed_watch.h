// Carries a client's watch stream through a live move, an online migration from a running etcd or kine (the *source*).
// Until the switch to Regent, the source serves the watches; afterwards, the local store does.
//
// A stream stays on the side where it began, also while other calls wait for the switch. When the other side takes
// over, the stream gets a last progress notification and ends with Unavailable. etcd's clients then reconnect. The
// notification lets them resume at a recent revision, which is not compacted, so they need not list their keys again.
// (It is left out if etcd's version could send it ahead of earlier events.) With kine, the store serves the stream from
// the start (move_routes.h).
//
// Threads: any.
#pragma once

#include <deque>
#include <memory>
#include <set>
#include <vector>

#include "api/service/serial.h"
#include "server/features/move/move_context.h"

namespace regent::server {

class RoutedWatch final : public api::WatchSink, public std::enable_shared_from_this<RoutedWatch> {
 public:
  // `client` receives the responses. The object must be owned by a shared_ptr.
  RoutedWatch(MoveContext& context, std::shared_ptr<api::WatchSink> client)
      : context_(context), client_(std::move(client)) {}

  // Returns the stream that takes the client's requests. Destroying that stream closes the watch. Call it once.
  std::unique_ptr<api::WatchStream> Open();
  // Connects a stream that has no side yet, and ends a stream that is on the wrong side. Call it after each change of
  // the move's state, and several times a second.
  void Review();

  // The WatchSink through which the serving side reaches the client:
  void Send(api::WatchMessage message) override;
  size_t unsent_bytes() const override { return client_->unsent_bytes(); }
  bool MustWait() override { return client_->MustWait(); }
  void Finish(absl::Status status) override;

 private:
  class Handle;

  template <typename Task>
  void Run(Task task);
  // These run only in tasks of serial_:
  void Connect();
  bool IsStoreSuperseded();
  void Pass(api::WatchRequest request);
  void OnSourceMessage(const std::string& bytes);
  void SendRefusals();
  void Deliver(api::WatchMessage message);
  void Leave();
  void End(const absl::Status& status);
  void Close();

  MoveContext& context_;
  const std::shared_ptr<api::WatchSink> client_;
  api::Serial serial_;
  std::unique_ptr<api::WatchStream> store_;  // at most one of store_ and source_ is set
  std::unique_ptr<api::StreamHandler> source_;
  std::shared_ptr<void> claim_;            // reserves the memory for source_
  bool has_ordered_progress_ = true;       // false: the source's progress notifications can overtake events
  uint32_t returned_fence_ = 0;            // MoveRecord::returned_fence when the stream began on the store
  int64_t copied_revision_ = 0;            // MoveRecord::copied_revision at the same time
  int64_t own_revision_ = 0;               // the store has all events up to this revision
  std::vector<api::WatchRequest> held_;    // requests that wait until the stream has a side
  std::deque<api::WatchCreate> creating_;  // not yet answered by the source; responses and refusals keep this order
  std::set<int64_t> with_fragments_;       // the IDs of the watchers whose client accepts fragments
  bool is_leaving_ = false;
  bool is_closed_ = false;
};

}  // namespace regent::server
