#include "server/features/move/move_job.h"

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/features/move/kine_keys.h"

namespace regent::server {

absl::Status MoveJob::WaitUntil(absl::FunctionRef<bool()> holds, Duration timeout) {
  for (const MonotonicTime until = Now() + timeout;; worker_->Block(until - Now())) {
    if (is_ended()) return absl::CancelledError("the member stops");
    if (expected_.has_value() && context_.state() != *expected_) return absl::AbortedError("the move has gone on");
    if (holds()) return absl::OkStatus();
    if (Now() >= until) return absl::DeadlineExceededError("it takes too long");
  }
}

void MoveJob::Sleep(Duration duration) {
  WaitUntil([] { return false; }, duration).IgnoreError();
}

absl::Status MoveJob::AwaitRevision(int64_t revision, Duration timeout) {
  constexpr Duration kLookEvery = std::chrono::milliseconds(5);
  for (const MonotonicTime until = Now() + timeout; Now() < until;) {
    absl::Status waited = WaitUntil([&] { return context_.revision() >= revision; }, kLookEvery);
    if (!absl::IsDeadlineExceeded(waited)) return waited;
  }
  return absl::DeadlineExceededError(absl::StrCat("the copy is at revision ", context_.revision(), ", and ",
                                                  context_.record()->source.name(), " at ", revision,
                                                  ": wait until it has caught up"));
}

absl::Status MoveJob::AwaitStatus(absl::FunctionRef<void(api::StatusDone)> start) {
  const auto begin = [start](api::Done<bool> done) {
    start([done = std::move(done)](const absl::Status& status) mutable { status.ok() ? done(true) : done(status); });
  };
  return Await<bool>(begin).status();
}

absl::Status MoveJob::Propose(api::MoveRequest command) {
  const std::optional<storage::MoveState> expected = std::exchange(expected_, std::nullopt);
  absl::Status status =
      AwaitStatus([&](api::StatusDone done) { context_.Propose(std::move(command), term_, std::move(done)); });
  expected_ = expected;
  return status;
}

absl::StatusOr<ClusterStatus> MoveJob::ReadClusterStatus() {
  return Await<ClusterStatus>([this](api::Done<ClusterStatus> done) { context_.control.ReadStatus(std::move(done)); });
}

// The link of the way back accepts any cluster, and is replaced only a moment after the state.
absl::StatusOr<SourceMember> MoveJob::ChooseMember() {
  for (int left = 25;; --left) {
    absl::StatusOr<SourceMember> member = ChooseSourceMember(context_);
    const std::shared_ptr<const storage::MoveRecord> record = context_.record();
    if (member.ok() && record->state.phase != storage::MovePhase::kLeaving &&
        member->link->source().cluster_id != record->source.cluster_id)
      member = absl::UnavailableError("not connected to the source yet");
    if (member.ok() || left == 0) return member;
    Sleep(std::chrono::milliseconds(20));
  }
}

absl::StatusOr<SourceMember> MoveJob::ConnectApart(const SourceMember& member) {
  SourceMember apart{std::make_shared<SourceLink>(member.link->source(), context_.options, context_.loop),
                     member.index};
  REGENT_RETURN_IF_ERROR(ReadRevision(apart).status());
  return apart;
}

absl::StatusOr<int64_t> MoveJob::ReadRevision(const SourceMember& member, Duration timeout) {
  // With a key that exists, kine cannot take the revision from a cache.
  const auto request = member.is_kine() ? RangeOnSource({.key = kKineHealthKey}) : NoKeyOnSource();
  REGENT_ASSIGN_OR_RETURN(const api::RangeResult read, Ask(member, request, timeout));
  return read.revision.value;
}

SourceResponses::SourceResponses(MoveJob& job, const SourceMember& member, const char* path, const std::string& request)
    : job_(job), url_(member.url()) {
  constexpr size_t kInboxBytesMax = 4 << 20;
  const auto on_message = [inbox = inbox_, worker = job.worker()](std::string message) {
    const MutexLock lock(inbox->mutex);
    inbox->bytes += message.size();
    if (inbox->bytes > kInboxBytesMax) inbox->was_full = true;
    inbox->messages.push_back(std::move(message));
    worker->Wake();
  };
  const auto on_end = [inbox = inbox_, worker = job.worker()](const absl::Status& status) {
    const MutexLock lock(inbox->mutex);
    inbox->end = status;
    worker->Wake();
  };
  stream_ = member.link->Open(member.index, path,
                              {on_message, on_end, [inbox = inbox_] { return inbox->bytes > kInboxBytesMax; }});
  stream_->OnMessage(request);
  if (std::string_view(path) != kSourceWatch) stream_->OnHalfClose();
}

absl::StatusOr<std::optional<std::string>> SourceResponses::Next(Duration timeout) {
  std::optional<std::string> message;
  absl::Status end;
  const auto take = [&] {
    const MutexLock lock(inbox_->mutex);
    if (inbox_->messages.empty()) {
      end = inbox_->end.value_or(absl::OkStatus());
      return inbox_->end.has_value();
    }
    inbox_->bytes -= inbox_->messages.front().size();
    message = std::move(inbox_->messages.front());
    inbox_->messages.pop_front();
    return true;
  };
  REGENT_RETURN_IF_ERROR(job_.WaitUntil(take, timeout));
  if (!end.ok()) return absl::UnavailableError(absl::StrCat(url_, ": ", end.message()));
  stream_->OnSent();
  return message;
}

}  // namespace regent::server
