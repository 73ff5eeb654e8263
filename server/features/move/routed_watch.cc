#include "server/features/move/routed_watch.h"

#include "absl/strings/match.h"
#include "api/contract/errors.h"
#include "server/features/move/move_routes.h"
#include "server/features/move/source_version.h"
#include "server/transport/forward/attempt_rules.h"

namespace regent::server {
namespace {

constexpr int64_t kNoWatchId = -1;
constexpr size_t kWatchRequestsMax = 10'000;  // without a response
constexpr size_t kUnsentEventBytesMax = 256 << 10;
// A side with watchers that lag never answers a progress request. A busy machine needs some tenths of a second for the
// requests of all streams, and kube-apiserver waits three seconds for its watches to catch up.
constexpr Duration kProgressTimeout = std::chrono::milliseconds(1500);

// The client's permissions are checked here, so such a refusal is about this member's token.
bool RefusesOurLogin(const api::WatchMessage& message) {
  return absl::StrContains(message.cancel_reason, "auth") ||
         absl::StrContains(message.cancel_reason, "permission denied") ||
         absl::StrContains(message.cancel_reason, "user name is empty");
}

}  // namespace

template <typename Task>
void RoutedWatch::Run(Task task) {
  const std::shared_ptr<RoutedWatch> alive = weak_from_this().lock();
  alive->serial_.Run([this, task = std::move(task)]() mutable {
    if (!is_closed_) task(*this);
  });
}

class RoutedWatch::Handle final : public api::WatchStream {
 public:
  explicit Handle(std::shared_ptr<RoutedWatch> watch) : watch_(std::move(watch)) {}
  ~Handle() override {
    watch_->Run([](RoutedWatch& watch) { watch.Close(); });
  }

  void Create(api::WatchCreate request) override { Pass(std::move(request)); }
  void Cancel(int64_t watch_id) override { Pass(api::WatchCancel{watch_id}); }
  void RequestProgress() override { Pass(api::WatchProgress()); }
  void Drained() override {
    watch_->Run([](RoutedWatch& watch) {
      if (watch.store_ != nullptr) watch.store_->Drained();
      if (watch.source_ != nullptr) watch.source_->OnSent();
    });
  }

 private:
  void Pass(api::WatchRequest request) {
    watch_->Run([request = std::move(request)](RoutedWatch& watch) mutable { watch.Pass(std::move(request)); });
  }

  const std::shared_ptr<RoutedWatch> watch_;
};

std::unique_ptr<api::WatchStream> RoutedWatch::Open() {
  Review();
  return std::make_unique<Handle>(shared_from_this());
}

void RoutedWatch::Review() {
  Run([this](RoutedWatch&) {
    if (context_.is_stopped.load()) return End(api::ErrStopped());
    const MoveRoute route = RouteOfWatch(*context_.record(), context_.options.mutants);
    if (route == MoveRoute::kUnavailable) return End(api::ErrMoving());
    if (store_ == nullptr && source_ == nullptr) return Connect();
    if (store_ != nullptr ? IsStoreSuperseded() : route == MoveRoute::kStore) Leave();
  });
}

// Revisions that the store copies after a way back, or from a list of kine, can lack events.
bool RoutedWatch::IsStoreSuperseded() {
  const int64_t revision = context_.revision();  // first, because the move is published before it
  const std::shared_ptr<const storage::MoveRecord> record = context_.record();
  if (RouteOfWatch(*record, context_.options.mutants) != MoveRoute::kStore ||
      record->returned_fence > returned_fence_ || record->copied_revision > copied_revision_)
    return true;
  own_revision_ = revision;
  return false;
}

void RoutedWatch::Connect() {
  const std::shared_ptr<const storage::MoveRecord> record = context_.record();
  const MoveRoute route = RouteOfWatch(*record, context_.options.mutants);
  const std::shared_ptr<RoutedWatch> self = shared_from_this();
  if (route == MoveRoute::kStore) {
    returned_fence_ = record->returned_fence;
    copied_revision_ = record->copied_revision;
    store_ = context_.node.OpenWatch(self);
  } else {
    const absl::StatusOr<SourceMember> member = ChooseSourceMember(context_);
    if (route != MoveRoute::kSource || !member.ok()) return;
    claim_ = context_.options.upstream->ClaimStream();
    if (claim_ == nullptr) return End(ErrNoRoomForStream());
    has_ordered_progress_ = SourceVersion::Of(member->link->source().version).HasOrderedProgress();
    const auto on_message = [self](std::string bytes) {
      self->Run([bytes = std::move(bytes)](RoutedWatch& watch) { watch.OnSourceMessage(bytes); });
    };
    source_ = member->link->Open(
        member->index, kSourceWatch,
        {.on_message = on_message,
         .on_end = [self](const absl::Status&) { self->Finish(api::ErrTimeoutDueToConnectionLost()); },
         .is_full = [self] { return self->unsent_bytes() > kUnsentEventBytesMax || self->MustWait(); }});
  }
  for (api::WatchRequest& request : std::exchange(held_, {})) Pass(std::move(request));
}

void RoutedWatch::Pass(api::WatchRequest request) {
  if (held_.size() + creating_.size() >= kWatchRequestsMax) return End(api::ErrTooManyRequests());
  auto* const create = std::get_if<api::WatchCreate>(&request);
  if (store_ != nullptr) {
    // A list does not show a delete at its own revision, so that one counts as compacted, too.
    if (create != nullptr && copied_revision_ > 1 && create->start_revision.value == copied_revision_)
      --create->start_revision.value;
    if (create != nullptr) return store_->Create(std::move(*create));
    const auto* cancel = std::get_if<api::WatchCancel>(&request);
    return cancel != nullptr ? store_->Cancel(cancel->watch_id) : store_->RequestProgress();
  }
  if (source_ == nullptr) return held_.push_back(std::move(request));
  if (create != nullptr) {
    creating_.push_back({.fragment = std::exchange(create->fragment, false), .refusal = create->refusal});
    if (!create->refusal.empty()) return SendRefusals();
  }
  source_->OnMessage(EncodeWatchRequest(request));
}

void RoutedWatch::OnSourceMessage(const std::string& bytes) {
  absl::StatusOr<api::WatchMessage> message = DecodeWatchResponse(bytes);
  if (!message.ok() || RefusesOurLogin(*message)) return End(api::ErrTimeoutDueToConnectionLost());
  if (message->created && !creating_.empty()) {
    if (creating_.front().fragment) with_fragments_.insert(message->watch_id);
    creating_.pop_front();
  }
  if (message->canceled) with_fragments_.erase(message->watch_id);
  message->fragment = with_fragments_.contains(message->watch_id);
  Deliver(*std::move(message));
  SendRefusals();
}

void RoutedWatch::SendRefusals() {
  for (; !creating_.empty() && !creating_.front().refusal.empty(); creating_.pop_front()) {
    client_->Send({.watch_id = kNoWatchId,
                   .revision = {context_.revision()},
                   .created = true,
                   .canceled = true,
                   .cancel_reason = creating_.front().refusal});
  }
}

void RoutedWatch::Send(api::WatchMessage message) {
  Run([message = std::move(message)](RoutedWatch& watch) mutable { watch.Deliver(std::move(message)); });
}

void RoutedWatch::Deliver(api::WatchMessage message) {
  if (store_ != nullptr && message.revision.value > own_revision_ && IsStoreSuperseded()) return End(api::ErrMoving());
  const bool is_progress = message.watch_id == kNoWatchId && !message.created && !message.canceled;
  client_->Send(std::move(message));
  if (is_progress && is_leaving_) End(api::ErrMoving());
}

void RoutedWatch::Leave() {
  if (std::exchange(is_leaving_, true)) return;
  if (!has_ordered_progress_) return End(api::ErrMoving());
  Pass(api::WatchProgress());
  context_.loop.PostAfter(kProgressTimeout, [self = shared_from_this()] { self->Finish(api::ErrMoving()); });
}

void RoutedWatch::Finish(absl::Status status) {
  Run([status = std::move(status)](RoutedWatch& watch) { watch.End(status); });
}

void RoutedWatch::End(const absl::Status& status) {
  client_->Finish(status);
  Close();
}

void RoutedWatch::Close() {
  is_closed_ = true;
  store_.reset();
  claim_.reset();
  if (source_ != nullptr) std::exchange(source_, nullptr)->OnDone();
}

}  // namespace regent::server
