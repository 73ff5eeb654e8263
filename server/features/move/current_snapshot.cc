#include "server/features/move/current_snapshot.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/kine_keys.h"

namespace regent::server {
namespace {

absl::Status NoCurrentCopy(const MoveContext& context, const std::string& why) {
  return absl::FailedPreconditionError(
      absl::StrCat(AboutSource(*context.record(), "the copy of etcd "), why, ": see regent move status"));
}

absl::Status CheckCopy(const MoveContext& context) {
  const storage::MoveState state = context.state();
  if (state.IsIncomplete()) return NoCurrentCopy(context, "is incomplete");
  return state.phase == storage::MovePhase::kDiffers ? NoCurrentCopy(context, "differs") : absl::OkStatus();
}

void AwaitCopy(MoveContext& context, int64_t revision, MonotonicTime until, api::StatusDone done) {
  constexpr Duration kLookEvery = std::chrono::milliseconds(20);
  const int64_t own = context.revision();
  if (own >= revision) return done(CheckCopy(context));
  if (context.loop.Now() >= until || context.is_stopped.load())
    return done(NoCurrentCopy(context, absl::StrCat("is behind by ", revision - own, " revisions")));
  context.loop.PostAfter(kLookEvery, [&context, revision, until, done = std::move(done)]() mutable {
    AwaitCopy(context, revision, until, std::move(done));
  });
}

class CurrentSnapshot final : public api::SnapshotStream {
 public:
  CurrentSnapshot(MoveContext& context, api::Backend& routed) : context_(context), routed_(routed) {
    const storage::MoveState state = context.state();
    if (state.TakesWrites() || state.phase == storage::MovePhase::kLeaving) *stream_ = context.node.OpenSnapshot();
  }

  void Next(size_t bytes, api::Done<api::SnapshotPiece> done) override {
    if (const absl::Status sound = CheckCopy(context_); !sound.ok()) return done(sound);
    if (*stream_ != nullptr) return (*stream_)->Next(bytes, std::move(done));
    auto begin = [&node = context_.node, stream = stream_, bytes,
                  done = std::move(done)](const absl::Status& current) mutable {
      if (!current.ok()) return done(current);
      *stream = node.OpenSnapshot();
      (*stream)->Next(bytes, std::move(done));
    };
    auto await = [&context = context_, begin = std::move(begin)](const absl::StatusOr<api::RangeResult>& read) mutable {
      if (!read.ok())
        return begin(NoCurrentCopy(context, absl::StrCat("may be outdated (", read.status().message(), ")")));
      AwaitCopy(context, read->revision.value, context.loop.Now() + context.request_timeout, std::move(begin));
    };
    routed_.Range({.key = kKineHealthKey}, MonotonicTime::max(), std::move(await));  // see MoveJob::ReadRevision
  }

 private:
  using Stream = std::unique_ptr<api::SnapshotStream>;

  MoveContext& context_;
  api::Backend& routed_;
  const std::shared_ptr<Stream> stream_ = std::make_shared<Stream>();  // shared with the wait
};

}  // namespace

std::unique_ptr<api::SnapshotStream> OpenCurrentSnapshot(MoveContext& context, api::Backend& routed) {
  return std::make_unique<CurrentSnapshot>(context, routed);
}

}  // namespace regent::server
