#include "server/features/move/moving_backend.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "api/contract/validate.h"
#include "raft/planted_bug.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/kine_keys.h"
#include "server/features/move/move_context.h"
#include "server/features/move/routed_call.h"
#include "server/features/move/routed_watch.h"
#include "server/transport/forward/attempt_rules.h"

namespace regent::server {
namespace {

// ---- current snapshot -----------------------------------------------------------------------------------------------

// Keeps a client's snapshot (`etcdctl snapshot save`) from missing acknowledged writes during a live move, an online
// migration from a running etcd or kine (the *source*).
//
// Until the switch to Regent, the source has the newest data, and the local store is only a copy that may lag. So the
// snapshot first reads the source's revision, and waits up to the request timeout for the store to reach it. The
// snapshot fails with FailedPrecondition if the store still lags, differs from the source, or is in the middle of a
// full copy of the source. (During the first copy, the store may also lack the source's users, so Regent could not
// check who may take a snapshot.)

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

// Opens a snapshot of the local store. The snapshot skips the wait if this cluster, and not the source, has the newest
// data. `routed` is the backend that sends a read to the side with the newest data (moving_backend.h). Both arguments
// must outlive the calls on the returned stream.
std::unique_ptr<api::SnapshotStream> OpenCurrentSnapshot(MoveContext& context, api::Backend& routed) {
  return std::make_unique<CurrentSnapshot>(context, routed);
}

// ---- moving backend -------------------------------------------------------------------------------------------------

using CallKind = RoutedCall::Kind;

template <typename Result>
class CallWithResult final : public RoutedCall {
 public:
  struct Sides {
    std::function<void(api::Done<Result>)> store;
    std::function<void(const SourceMember&, MonotonicTime, api::Done<Result>)> source;
  };

  CallWithResult(MoveContext& context, Kind kind, MonotonicTime deadline, Sides sides, api::Done<Result> done)
      : RoutedCall(context, kind, deadline), sides_(std::move(sides)), done_(std::move(done)) {}

 private:
  void AskStore(api::StatusDone done) override { sides_.store(Keeping(std::move(done))); }
  void AskSource(const SourceMember& member, api::StatusDone done) override {
    sides_.source(member, deadline(), Keeping(std::move(done)));
  }
  void Finish(const absl::Status& status) override { status.ok() ? done_(std::move(result_)) : done_(status); }
  int64_t WrittenRevision() const override {
    if constexpr (std::is_same_v<Result, api::WriteResult>) return result_.ok() ? RevisionOfKineWrite(*result_) : 0;
    return 0;
  }

  // `done` keeps this object alive.
  api::Done<Result> Keeping(api::StatusDone done) {
    return [this, done = std::move(done)](absl::StatusOr<Result> result) mutable {
      result_ = std::move(result);
      done(result_.status());
    };
  }

  const Sides sides_;
  api::Done<Result> done_;
  absl::StatusOr<Result> result_;
};

template <typename Result>
void RouteCall(MoveContext& context, CallKind kind, MonotonicTime deadline, api::Done<Result> done,
               typename CallWithResult<Result>::Sides sides) {
  std::make_shared<CallWithResult<Result>>(context, kind, deadline, std::move(sides), std::move(done))->Route();
}

template <typename Result>
auto Asking(SourceRequest<Result> request, SourceLink::OfClient client = {}) {
  return
      [request = std::move(request), client](const SourceMember& member, MonotonicTime until, api::Done<Result> done) {
        member.link->Ask(member.index, request, until, std::move(done), client);
      };
}

// The leader answers for leases, so only a read tells this member whether the source has them.
template <typename Ask>
auto AfterRead(api::Backend& node, Ask ask) {
  return [&node, ask](auto done) {
    node.AwaitState(api::Freshness::kLinearizable, MonotonicTime::max(),
                    [ask, done = std::move(done)](const absl::Status& read) mutable {
                      read.ok() ? ask(std::move(done)) : done(read);
                    });
  };
}

CallKind KindOfRead(bool is_serializable) { return is_serializable ? CallKind::kSerializableRead : CallKind::kRead; }

// Only etcd 3.7 has RangeStream.
class WholeRange final : public api::SlicedRange {
 public:
  explicit WholeRange(api::RangeResult result) : result_(std::move(result)) {}
  absl::StatusOr<Slice> Next(size_t) override { return Slice{std::move(result_), true}; }

 private:
  api::RangeResult result_;
};

}  // namespace

// The revision first, because the move is published before it.
bool MovingBackend::IsSettled() {
  if (is_settled_.load(std::memory_order_relaxed)) return true;
  if (context_.revision() <= 1 || context_.store.move_record() != nullptr) return false;
  return is_settled_ = true;
}

void MovingBackend::ProposeAs(api::Identity caller, api::WriteRequest request, MonotonicTime deadline,
                              api::Done<api::WriteResult> done) {
  if (IsSettled() || !IsWriteOfSource(request))
    return node_.ProposeAs(std::move(caller), std::move(request), deadline, std::move(done));
  const auto write = std::make_shared<const api::WriteRequest>(std::move(request));
  const auto store = [=, this](auto answer) { node_.ProposeAs(caller, *write, deadline, std::move(answer)); };
  const auto source = [=, this](const SourceMember& member, MonotonicTime until, api::Done<api::WriteResult> answer) {
    auto noted = [this, answer = std::move(answer)](absl::StatusOr<api::WriteResult> result) mutable {
      if (result.ok()) reports_.OnWrite(*result);
      answer(std::move(result));
    };
    auto send = [member, write, until, noted = std::move(noted)](const absl::Status& permitted) mutable {
      if (!permitted.ok()) return noted(permitted);
      member.link->Ask(member.index, WriteOnSource(*write), until, std::move(noted),
                       SourceLink::OfClient{.shape = ShapeOf(*write), .writes = true});
    };
    member.is_kine() ? PrepareForKine(*write, std::move(send)) : Authorize(member, caller, write, std::move(send));
  };
  RouteCall<api::WriteResult>(context_, CallKind::kWrite, deadline, std::move(done), {store, source});
}

// kine keeps no record of a grant, but the client may use the lease after the switch.
void MovingBackend::PrepareForKine(const api::WriteRequest& write, api::StatusDone done) {
  const auto* const grant = std::get_if<api::LeaseGrantRequest>(&write);
  const storage::MoveState state = context_.state();
  if (grant == nullptr || grant->ttl <= 0 || !state.TakesCopies() || PLANTED(context_.options.mutants.forgets_leases))
    return done(CheckWriteToKine(write));
  if (grant->ttl > api::kLeaseTtlSecondsMax) return done(api::ErrLeaseTtlTooLarge());
  context_.Propose(storage::LeasesCommand(state, {{grant->ttl, grant->ttl}}), 0,
                   [done = std::move(done)](const absl::Status& status) mutable {
                     done(absl::IsAborted(status) ? api::ErrMoving() : status);
                   });
}

// The rule of the method is checked again, because the source's users may have arrived since.
void MovingBackend::Authorize(const SourceMember& member, const api::Identity& caller,
                              std::shared_ptr<const api::WriteRequest> write, api::StatusDone done) {
  std::shared_ptr<const api::AuthState> users = auth();
  if (!users->enabled || PLANTED(context_.options.mutants.forwards_unchecked)) return done(absl::OkStatus());
  const bool is_root = api::Authorize(*users, caller, api::Need::kRoot).ok();
  const auto* const revoke = std::get_if<api::LeaseRevokeRequest>(write.get());
  auto check = [users = std::move(users), caller, write = std::move(write)](api::KeysOfLease keys_of) -> absl::Status {
    const bool compacts = std::holds_alternative<api::CompactionRequest>(*write);
    REGENT_RETURN_IF_ERROR(api::Authorize(*users, caller, compacts ? api::Need::kRoot : api::Need::kUser));
    return api::AuthorizeWrite(*users, caller, *write, keys_of);
  };
  if (is_root) return done(check([](api::LeaseId, api::VisitKey) {}));  // the keys of leases do not matter
  if (revoke == nullptr) return node_.CheckLeases(std::move(check), std::move(done));
  // It deletes the keys that the lease has on the source, and the copy may lack some.
  auto with_keys = [check, done = std::move(done)](const absl::StatusOr<api::LeaseTimeToLiveResult>& lease) mutable {
    if (!lease.ok()) return done(lease.status());
    done(check([&lease](api::LeaseId, api::VisitKey visit) {
      for (const std::string& key : lease->keys) {
        if (!visit(key)) return;
      }
    }));
  };
  member.link->Ask(member.index, TimeToLiveOnSource(revoke->id, true), context_.loop.Now() + context_.request_timeout,
                   std::move(with_keys));
}

void MovingBackend::RouteRange(const api::Call* client, api::RangeRequest&& request, MonotonicTime deadline,
                               api::Done<api::RangeResult>&& done) {
  if (IsSettled()) return node_.Range(std::move(request), deadline, std::move(done));
  const auto store = [=, this](auto answer) { node_.Range(request, deadline, std::move(answer)); };
  const auto source = [=, this](const SourceMember& member, MonotonicTime until, api::Done<api::RangeResult> answer) {
    auto noted = [this, request, answer = std::move(answer)](absl::StatusOr<api::RangeResult> result) mutable {
      if (result.ok()) reports_.OnRange(request, *result);
      answer(std::move(result));
    };
    Asking(RangeOnSource(request), {client, ShapeOf(request)})(member, until, std::move(noted));
  };
  RouteCall<api::RangeResult>(context_, KindOfRead(request.serializable), deadline, std::move(done), {store, source});
}

void MovingBackend::RouteSlices(const api::Call* client, api::RangeRequest&& request, MonotonicTime deadline,
                                api::Done<Slices>&& done) {
  if (IsSettled()) return node_.OpenRange(std::move(request), deadline, std::move(done));
  const auto store = [=, this](auto answer) { node_.OpenRange(request, deadline, std::move(answer)); };
  const auto source = [client, request](const SourceMember& member, MonotonicTime until, api::Done<Slices> answer) {
    auto whole = [answer = std::move(answer)](absl::StatusOr<api::RangeResult> result) mutable {
      result.ok() ? answer(Slices(std::make_unique<WholeRange>(*std::move(result)))) : answer(result.status());
    };
    Asking(RangeOnSource(request), {client, ShapeOf(request)})(member, until, std::move(whole));
  };
  RouteCall<Slices>(context_, KindOfRead(request.serializable), deadline, std::move(done), {store, source});
}

void MovingBackend::RouteTxn(const api::Call* client, api::TxnRequest&& request, MonotonicTime deadline,
                             api::Done<api::TxnResult>&& done) {
  if (IsSettled()) return node_.ReadTxn(std::move(request), deadline, std::move(done));
  const auto store = [=, this](auto answer) { node_.ReadTxn(request, deadline, std::move(answer)); };
  RouteCall<api::TxnResult>(context_, KindOfRead(api::IsSerializable(request)), deadline, std::move(done),
                            {store, Asking(TxnOnSource(request), {client, ShapeOf(request)})});
}

void MovingBackend::LeaseKeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) {
  if (IsSettled()) return node_.LeaseKeepAlive(id, std::move(done));
  const auto renew = [=, this](auto answer) { node_.LeaseKeepAlive(id, std::move(answer)); };
  // A read waits for the apply loop, so it is the arbiter only if the leader cannot be.
  const auto store = [renew, after_read = AfterRead(node_, renew)](api::Done<api::LeaseKeepAliveResult> answer) {
    renew([after_read, answer = std::move(answer)](absl::StatusOr<api::LeaseKeepAliveResult> first) mutable {
      !first.ok() || first->is_final ? answer(std::move(first)) : after_read(std::move(answer));
    });
  };
  const auto source = [=, this](const SourceMember& member, MonotonicTime until,
                                api::Done<api::LeaseKeepAliveResult> answer) {
    auto noted = [=, this, answer = std::move(answer)](absl::StatusOr<api::LeaseKeepAliveResult> result) mutable {
      if (result.ok()) reports_.OnRenewal(id);
      answer(std::move(result));
    };
    member.link->Ask(member.index, RenewalOnSource(id), until, std::move(noted), SourceLink::OfClient());
  };
  RouteCall<api::LeaseKeepAliveResult>(context_, CallKind::kRead, MonotonicTime::max(), std::move(done),
                                       {store, source});
}

void MovingBackend::LeaseTimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) {
  if (IsSettled()) return node_.LeaseTimeToLive(id, keys, std::move(done));
  const auto store = AfterRead(node_, [=, this](auto answer) { node_.LeaseTimeToLive(id, keys, std::move(answer)); });
  RouteCall<api::LeaseTimeToLiveResult>(context_, CallKind::kRead, MonotonicTime::max(), std::move(done),
                                        {store, Asking(TimeToLiveOnSource(id, keys))});
}

void MovingBackend::LeaseLeases(api::Done<api::LeaseLeasesResult> done) {
  if (IsSettled()) return node_.LeaseLeases(std::move(done));
  const auto store = [this](auto answer) { node_.LeaseLeases(std::move(answer)); };
  RouteCall<api::LeaseLeasesResult>(context_, CallKind::kRead, MonotonicTime::max(), std::move(done),
                                    {store, Asking(LeasesOnSource())});
}

std::unique_ptr<api::WatchStream> MovingBackend::OpenWatch(std::shared_ptr<api::WatchSink> sink) {
  if (IsSettled()) return node_.OpenWatch(std::move(sink));
  const auto watch = std::make_shared<RoutedWatch>(context_, std::move(sink));
  {
    const MutexLock lock(mutex_);
    if (watches_.size() == watches_.capacity()) {
      std::erase_if(watches_, [](const auto& one) { return one.expired(); });
      watches_.reserve(2 * watches_.size());
    }
    watches_.push_back(watch);
  }
  return watch->Open();
}

void MovingBackend::ReviewWatches() {
  std::vector<std::weak_ptr<RoutedWatch>> watches;
  {
    const MutexLock lock(mutex_);
    watches = watches_;
  }
  for (const std::weak_ptr<RoutedWatch>& one : watches) {
    if (const std::shared_ptr<RoutedWatch> watch = one.lock()) watch->Review();
  }
}

void MovingBackend::Status(api::Done<api::StatusResult> done) {
  node_.Status([this, done = std::move(done)](absl::StatusOr<api::StatusResult> status) mutable {
    if (status.ok()) status->version = context_.record()->source.version;
    done(std::move(status));
  });
}

std::unique_ptr<api::SnapshotStream> MovingBackend::OpenSnapshot() { return OpenCurrentSnapshot(context_, *this); }

}  // namespace regent::server
