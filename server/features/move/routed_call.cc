#include "server/features/move/routed_call.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "api/contract/errors.h"
#include "server/features/move/move_routes.h"
#include "server/transport/forward/attempt_rules.h"

namespace regent::server {
namespace {

constexpr Duration kArbiterTimeout = std::chrono::milliseconds(250);  // then the source is the arbiter

// gRPC's own errors would name the source's addresses, and etcd's clients do not know them.
absl::Status ErrorForClient(const absl::Status& status) {
  if (absl::IsDeadlineExceeded(status)) return api::ErrTimeout();
  if (status == api::ErrCallCanceled()) return status;
  const bool is_of_connection = absl::IsUnavailable(status) || absl::IsCancelled(status) || absl::IsInternal(status);
  return is_of_connection && !absl::StartsWith(status.message(), "etcdserver: ") ? api::ErrTimeoutDueToConnectionLost()
                                                                                 : status;
}

}  // namespace

RoutedCall::RoutedCall(MoveContext& context, Kind kind, MonotonicTime deadline)
    : context_(context), kind_(kind), deadline_(std::min(deadline, context.loop.Now() + context.request_timeout)) {}

void RoutedCall::Route() {
  if (context_.is_stopped.load()) return Finish(api::ErrStopped());
  const storage::MoveState state = context_.state();
  switch (kind_ == Kind::kWrite ? RouteOfWrite(state) : RouteOfRead(state)) {
    case MoveRoute::kStore:
      return UseStore(state);
    case MoveRoute::kSource:
      return UseSource(state);
    case MoveRoute::kWait:
      return RouteLater(api::ErrMoving());
    case MoveRoute::kUnavailable:
      return Finish(api::ErrMoving());
  }
}

// A linearizable read brings the state up to date. If that is still the same afterwards, the store had the newest data.
void RoutedCall::UseStore(const storage::MoveState& routed) {
  AskStore([self = shared_from_this(), routed](const absl::Status& status) {
    const bool is_wrong =
        self->kind_ == Kind::kWrite ? !status.ok() && status == api::ErrMoving() : self->context_.state() != routed;
    is_wrong ? self->RouteLater(api::ErrMoving()) : self->Finish(status);
  });
}

void RoutedCall::UseSource(const storage::MoveState& routed) {
  const absl::StatusOr<SourceMember> member = ChooseSourceMember(context_);
  if (!member.ok()) return RouteLater(api::ErrTimeoutDueToConnectionLost());
  if (member->is_kine() && kind_ == Kind::kWrite) return WriteToKine(*member, routed);
  if (member->is_kine()) return AskSource(*member, std::bind_front(&RoutedCall::ConfirmKineAnswer, shared_from_this()));
  if (kind_ != Kind::kRead) return AskSource(*member, std::bind_front(&RoutedCall::OnSourceAnswer, shared_from_this()));
  const bool asks_cluster = !std::exchange(cluster_is_slow_, false) && context_.node.HasLeader();
  asks_cluster ? ReadWithCluster(*member, routed) : ReadAfterFences(*member);
}

void RoutedCall::ReadWithCluster(const SourceMember& member, const storage::MoveState& routed) {
  struct Both {
    std::atomic<int> missing{2};
    absl::Status read;
    bool is_confirmed = false;
  };
  const auto both = std::make_shared<Both>();
  const auto join = [self = shared_from_this(), both] {
    if (--both->missing > 0) return;
    both->is_confirmed ? self->OnSourceAnswer(both->read) : self->RouteLater(api::ErrTimeout());
  };
  AskSource(member, [both, join](absl::Status status) {
    both->read = std::move(status);
    join();
  });
  context_.node.AwaitState(api::Freshness::kLinearizable, context_.loop.Now() + kArbiterTimeout,
                           [this, both, join, routed](const absl::Status& status) {
                             cluster_is_slow_ = !status.ok();
                             both->is_confirmed =
                                 status.ok() && MayAnswer(routed, context_.state(), context_.options.mutants);
                             join();
                           });
}

void RoutedCall::ReadAfterFences(const SourceMember& member) {
  auto read = [self = shared_from_this(), member,
               record = context_.record()](const absl::StatusOr<api::AlarmResult>& alarms) {
    if (!alarms.ok()) return self->OnSourceAnswer(alarms.status());
    if (record->salt == 0 || !MayReadFromSource(FencesIn(alarms->alarms, *record), self->context_.options.mutants))
      return self->RouteLater(api::ErrMoving());
    self->AskSource(member, std::bind_front(&RoutedCall::OnSourceAnswer, self));
  };
  member.link->Ask(member.index, AlarmOnSource({}), deadline_, std::move(read));
}

void RoutedCall::WriteToKine(const SourceMember& member, const storage::MoveState& routed) {
  auto write = [self = shared_from_this(), member, routed](const absl::Status& read) {
    if (!read.ok()) return self->RouteLater(api::ErrTimeout());
    if (self->context_.state() != routed) return self->RouteLater(api::ErrMoving());
    self->AskSource(member, std::bind_front(&RoutedCall::ConfirmKineAnswer, self));
  };
  context_.node.AwaitState(api::Freshness::kLinearizable, deadline_, std::move(write));
}

// Among the errors, only those about revisions say something about the data.
void RoutedCall::ConfirmKineAnswer(const absl::Status& answer) {
  if (!answer.ok() && !absl::IsOutOfRange(answer)) return OnSourceAnswer(answer);
  auto evaluate = [self = shared_from_this(), answer](const absl::Status& read) {
    const MoveContext& context = self->context_;
    switch (read.ok() ? EvaluateKineAnswer(self->WrittenRevision(), *context.record(), context.options.mutants)
                      : KineAnswer::kUndecided) {
      case KineAnswer::kValid:
        return self->Finish(answer);
      case KineAnswer::kUndecided:
        return self->RunLater([self, answer] { self->ConfirmKineAnswer(answer); }, api::ErrTimeout());
      case KineAnswer::kVoid:
        return self->RouteLater(api::ErrMoving());
      case KineAnswer::kUnknown:
        return self->Finish(api::ErrTimeout());
    }
  };
  // A large list may have taken longer than the deadline.
  context_.node.AwaitState(api::Freshness::kLinearizable, std::max(deadline_, context_.loop.Now() + kArbiterTimeout),
                           std::move(evaluate));
}

void RoutedCall::OnSourceAnswer(const absl::Status& status) {
  if (status.ok()) return Finish(status);
  if (status == api::ErrCorrupt() || status == api::ErrMoving()) return RouteLater(api::ErrMoving());
  const absl::Status error = ErrorForClient(status);
  RunLater([self = shared_from_this()] { self->Route(); }, error,
           absl::IsUnavailable(error) ? Outcome::kUnknown : Outcome::kAnswered);
}

void RoutedCall::RouteLater(const absl::Status& otherwise) {
  RunLater([self = shared_from_this()] { self->Route(); }, otherwise);
}

void RoutedCall::RunLater(Loop::Task task, const absl::Status& otherwise, Outcome outcome) {
  const std::optional<Duration> pause =
      PauseBeforeRepeat(kind_ == Kind::kWrite ? CallEffect::kWrite : CallEffect::kRead, outcome, ++attempts_,
                        deadline_ - context_.loop.Now());
  if (!pause.has_value()) return Finish(otherwise);
  context_.is_stopped.load() ? Finish(api::ErrStopped()) : void(context_.loop.PostAfter(*pause, std::move(task)));
}

}  // namespace regent::server
