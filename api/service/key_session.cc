#include "api/service/key_session.h"

#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/validate.h"
#include "api/service/encode.h"
#include "api/service/propose.h"
#include "api/service/read_keys.h"

namespace regent::api {
namespace {

constexpr int64_t kSessionTtlSeconds = 60;

SessionKey ParseSessionKey(std::string_view encoded) {
  SessionKey key;
  key.encoded = encoded;
  WireReader reader(encoded);
  while (const std::optional<WireField> field = reader.Next()) {
    if (field->tag == BytesTag(1)) key.key = field->bytes;
    if (field->tag == VarintTag(2)) key.create_revision = {field->int64()};
    if (field->tag == VarintTag(3)) key.mod_revision = {field->int64()};
    if (field->tag == BytesTag(5)) key.value = field->bytes;
  }
  return key;
}

absl::Status ValidateStep(const WriteRequest& request) {
  if (const auto* txn = std::get_if<TxnRequest>(&request)) return Validate(*txn, kMaxTxnOpsDefault);
  const auto* erase = std::get_if<DeleteRangeRequest>(&request);
  return erase != nullptr ? Validate(*erase) : absl::OkStatus();
}

}  // namespace

std::optional<SessionKey> FirstKeyOf(const RangeResult& result) {
  for (const std::string& chunk : result.kvs.chunks()) {
    if (const std::optional<WireField> first = WireReader(chunk).Next()) return ParseSessionKey(first->bytes);
  }
  return std::nullopt;
}

RangeRequest HolderOf(std::string_view name) {
  const std::string prefix = std::string(name) + '/';
  return {.key = prefix,
          .range_end = PrefixEnd(prefix),
          .limit = 1,
          .sort_order = SortOrder::kAscend,
          .sort_target = SortTarget::kCreate};
}

TxnRequest IfCreatedAt(const std::string& key, Revision revision, RequestOp then) {
  TxnRequest txn;
  txn.compare.push_back({.target = Compare::Target::kCreate, .key = key, .number = revision.value});
  txn.success.push_back(std::move(then));
  return txn;
}

// Used on the watch loop.
class KeySession::Sink final : public WatchSink {
 public:
  Sink(std::shared_ptr<KeySession> session, uint64_t number) : session_(std::move(session)), number_(number) {}

  void Send(WatchMessage message) override {
    has_begun_ = true;
    if (message.events.empty() && !message.canceled) return;
    std::vector<Change> changes;
    for (const SharedBytes& event : message.events) {
      Change& change = changes.emplace_back();
      WireReader reader(WireReader(*event).Next().value_or(WireField()).bytes);
      while (const std::optional<WireField> field = reader.Next()) {
        if (field->tag == VarintTag(1)) change.type = static_cast<EventType>(field->varint);
        if (field->tag == BytesTag(2)) change.key = ParseSessionKey(field->bytes);
      }
    }
    session_->serial_.Run(
        [&session = *session_, number = number_, at = message.revision, changes = std::move(changes)] {
          if (number == session.watch_number_) session.OnChanges(at, changes);
        });
  }

  size_t unsent_bytes() const override { return session_->call_->unsent_bytes(); }
  bool MustWait() override { return session_->call_->MustWait(Call::Bulk::kEvents); }

  // During a live move, a watch ends when its side does. The client of a stream would resume it, so the session does.
  void Finish(absl::Status status) override {
    constexpr int kFailedWatchesMax = 3;
    session_->serial_.Run([&session = *session_, number = number_, has_begun = has_begun_, status = std::move(status)] {
      if (number != session.watch_number_) return;
      session.failed_watches_ = has_begun ? 0 : session.failed_watches_ + 1;
      const bool has_moved = status == ErrMoving() || status == ErrTimeoutDueToConnectionLost();
      if (has_moved && session.failed_watches_ < kFailedWatchesMax) return session.OnChanges({}, {});
      session.Refuse(status);
    });
  }

 private:
  const std::shared_ptr<KeySession> session_;
  const uint64_t number_;
  bool has_begun_ = false;
};

void KeySession::OnMessage(std::string_view message) {
  serial_.Run([this, request = std::string(message)] {
    if (std::exchange(has_request_, true)) return;
    if (const absl::Status admitted = context_.Admit(*call_); !admitted.ok()) return End(admitted);
    Begin(request);
  });
}

void KeySession::OnHalfClose() {
  serial_.Run([this] {
    if (!has_request_) End(ErrMissingRequest());
  });
}

void KeySession::OnSent() {
  serial_.Run([this] {
    if (watch_ != nullptr) watch_->Drained();
  });
}

void KeySession::OnDone() {
  serial_.Run([this] {
    leader_bound_.reset();
    GiveUp();
  });
}

void KeySession::Abort() {
  serial_.Run([this] {
    if (!has_ended_) Refuse(ErrStopped());
  });
}

void KeySession::GiveUp() {
  if (has_ended_) return;
  has_ended_ = true;
  EndWatch();
  if (!is_writing_) OnGivenUp();
}

void KeySession::Read(RangeRequest request, absl::AnyInvocable<void(const RangeResult&)> then) {
  if (has_ended_) return;
  const auto shared = std::make_shared<decltype(then)>(std::move(then));
  ReadKeys(context_, call_, std::move(request),
           [self = shared_from_this(), shared](Call&, absl::StatusOr<RangeResult> result) {
             self->serial_.Run([&session = *self, shared, result = std::move(result)] {
               if (session.has_ended_) return;
               result.ok() ? (*shared)(*result) : session.Refuse(result.status());
             });
           });
}

// The client's deadline does not apply: the call can undo the write only if it learns the outcome.
void KeySession::Write(WriteRequest request, absl::AnyInvocable<void(const WriteResult&)> then) {
  if (has_ended_) return;
  if (const absl::Status valid = ValidateStep(request); !valid.ok()) return Refuse(valid);
  caller_ = context_.Identify(*call_, *context_.backend().auth()).value_or(Identity());
  is_writing_ = true;
  ProposeFor(context_, *call_, std::move(request), MonotonicTime::max(),
             [self = shared_from_this(), then = std::move(then)](absl::StatusOr<WriteResult> result) mutable {
               self->serial_.Run([&session = *self, then = std::move(then), result = std::move(result)]() mutable {
                 session.is_writing_ = false;
                 const bool has_gone = session.has_ended_;
                 result.ok() ? then(*result) : session.Refuse(result.status());
                 if (has_gone) session.OnGivenUp();
               });
             });
}

void KeySession::WithLease(LeaseId lease, absl::AnyInvocable<void(LeaseId)> then) {
  if (lease.value != 0) return then(lease);
  const absl::Status permitted = context_.Permits(*call_, [](const AuthState& state, const Identity& who) {
    return AuthorizeMethod(state, who, RuleOf("/etcdserverpb.Lease/LeaseGrant"));
  });
  if (!permitted.ok()) return Refuse(permitted);
  Write(LeaseGrantRequest{.ttl = kSessionTtlSeconds},
        [then = std::move(then)](const WriteResult& granted) mutable { then(std::get<LeaseGrantResult>(granted).id); });
}

void KeySession::Watch(std::string key, std::string range_end, Revision from) {
  EndWatch();
  if (has_ended_) return;
  watch_ = context_.backend().OpenWatch(std::make_shared<Sink>(shared_from_this(), watch_number_));
  watch_->Create({.key = std::move(key), .range_end = std::move(range_end), .start_revision = from});
}

void KeySession::BindToLeader() {
  if (ServiceContext::RequiresLeader(*call_)) leader_bound_.emplace(context_.leader_bound_streams(), call_);
}

void KeySession::EndWatch() {
  ++watch_number_;
  watch_.reset();
}

void KeySession::Send(Revision revision, std::string_view fields) {
  call_->Send({std::make_shared<const std::string>(EncodeHeaderOnly(context_.HeaderAt(revision)).append(fields))});
}

void KeySession::Reply(Revision revision, std::string_view fields) {
  if (has_ended_) return;
  Send(revision, fields);
  End(absl::OkStatus());
}

// etcd implements these services with its client library, which drops the codes of errors.
void KeySession::Refuse(const absl::Status& status) {
  const bool keeps_code = absl::IsCancelled(status) || absl::IsDeadlineExceeded(status) || status == ErrStopped();
  GiveUp();
  call_->Finish(keeps_code ? status : absl::UnknownError(status.message()));
}

void KeySession::End(const absl::Status& status) {
  has_ended_ = true;
  EndWatch();
  call_->Finish(status);
}

}  // namespace regent::api
