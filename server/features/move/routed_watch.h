// A client's watch stream during a live move. It stays on the side where it began, also while calls are held. When the other side
// takes over, the stream gets a last progress notification and ends with Unavailable. So etcd's clients resume at a revision that
// is not compacted, and list nothing again. With kine, it is on the store from the start (move_routes.h).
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
  RoutedWatch(MoveContext& context, std::shared_ptr<api::WatchSink> client)
      : context_(context), client_(std::move(client)) {}

  // Call it once.
  std::unique_ptr<api::WatchStream> Open();
  // Call it after each change of the state, and several times a second.
  void Review();

  // From the side that serves:
  void Send(api::WatchMessage message) override;
  size_t unsent_bytes() const override { return client_->unsent_bytes(); }
  bool MustWait() override { return client_->MustWait(); }
  void Finish(absl::Status status) override;

 private:
  class Handle;

  template <typename Task>
  void Run(Task task);
  // In tasks of serial_:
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
  std::unique_ptr<api::WatchStream> store_;  // at most one of the two is set
  std::unique_ptr<api::StreamHandler> source_;
  std::shared_ptr<void> claim_;  // of the memory for source_
  bool has_ordered_progress_ = true;
  uint32_t returned_fence_ = 0;            // when it began on the store
  int64_t copied_revision_ = 0;            // likewise
  int64_t own_revision_ = 0;               // up to here, the store has all events
  std::vector<api::WatchRequest> held_;    // while there is no side
  std::deque<api::WatchCreate> creating_;  // on the source; responses keep this order, also refusals
  std::set<int64_t> with_fragments_;
  bool is_leaving_ = false;
  bool is_closed_ = false;
};

}  // namespace regent::server
