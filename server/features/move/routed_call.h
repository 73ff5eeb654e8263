// Routes and retries one call of a client during a live move, an online migration from a running etcd or kine (the
// *source*). The call goes to the source or to the local store, as move_routes.h decides. But the switch from one side
// to the other can happen while the call is in flight. So the call is routed again, until its deadline, if the chosen
// side had to refuse it or if the result of a read may be stale. A write whose effect may be in the cluster's data is
// never repeated.
//
// A subclass supplies the request and keeps the result. Create it in a shared_ptr, and call Route once.
//
// Threads: any, one step at a time.
#pragma once

#include <memory>

#include "server/features/move/move_context.h"
#include "server/transport/forward/attempt_rules.h"

namespace regent::server {

class RoutedCall : public std::enable_shared_from_this<RoutedCall> {
 public:
  enum class Kind : uint8_t { kWrite, kRead, kSerializableRead };

  // The request timeout of `context` limits `deadline`.
  RoutedCall(MoveContext& context, Kind kind, MonotonicTime deadline);
  virtual ~RoutedCall() = default;

  // Starts an attempt. The call keeps itself alive until it has called Finish.
  void Route();

 protected:
  // These two send the request to one side. After a success, they keep the result for Finish. Either may be called
  // again.
  virtual void AskStore(api::StatusDone done) = 0;
  virtual void AskSource(const SourceMember& member, api::StatusDone done) = 0;
  // Answers the client, once: with the kept result if `status` is OK, otherwise with `status`.
  virtual void Finish(const absl::Status& status) = 0;
  // Only for kine: returns the revision at which the call has changed a key, according to the kept result; 0 if it has
  // changed none. That revision tells whether the switch has copied the write.
  virtual int64_t WrittenRevision() const = 0;

  MonotonicTime deadline() const { return deadline_; }

 private:
  void UseStore(const storage::MoveState& routed);
  void UseSource(const storage::MoveState& routed);
  void ReadWithCluster(const SourceMember& member, const storage::MoveState& routed);
  void ReadAfterFences(const SourceMember& member);
  void WriteToKine(const SourceMember& member, const storage::MoveState& routed);
  void ConfirmKineAnswer(const absl::Status& answer);
  void OnSourceAnswer(const absl::Status& status);
  // These two retry after a back-off. If no retry is allowed, the call fails with `otherwise`.
  void RouteLater(const absl::Status& otherwise);
  void RunLater(Loop::Task task, const absl::Status& otherwise, Outcome outcome = Outcome::kRefusedWithoutEffect);

  MoveContext& context_;
  const Kind kind_;
  const MonotonicTime deadline_;
  int attempts_ = 0;
  bool cluster_is_slow_ = false;  // the cluster has not confirmed a read in time, so the next attempt asks etcd
};

}  // namespace regent::server
