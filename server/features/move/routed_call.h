// A client's call during a live move. It goes to the side that move_routes.h names, and is routed again until its deadline if that
// side had to refuse it, or if a read may be stale. A write whose effect may be in the cluster's data is never repeated.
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

  RoutedCall(MoveContext& context, Kind kind, MonotonicTime deadline);
  virtual ~RoutedCall() = default;

  void Route();

 protected:
  // Both keep the result of a success for Finish.
  virtual void AskStore(api::StatusDone done) = 0;
  virtual void AskSource(const SourceMember& member, api::StatusDone done) = 0;
  virtual void Finish(const absl::Status& status) = 0;
  virtual int64_t WrittenRevision() const = 0;  // of the kept result, as RevisionOfKineWrite

  MonotonicTime deadline() const { return deadline_; }

 private:
  void UseStore(const storage::MoveState& routed);
  void UseSource(const storage::MoveState& routed);
  void ReadWithCluster(const SourceMember& member, const storage::MoveState& routed);
  void ReadAfterFences(const SourceMember& member);
  void WriteToKine(const SourceMember& member, const storage::MoveState& routed);
  void ConfirmKineAnswer(const absl::Status& answer);
  void OnSourceAnswer(const absl::Status& status);
  void RouteLater(const absl::Status& otherwise);
  void RunLater(Loop::Task task, const absl::Status& otherwise, Outcome outcome = Outcome::kRefusedWithoutEffect);

  MoveContext& context_;
  const Kind kind_;
  const MonotonicTime deadline_;
  int attempts_ = 0;
  bool cluster_is_slow_ = false;
};

}  // namespace regent::server
