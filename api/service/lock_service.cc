#include "api/service/lock_service.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/wire.h"
#include "api/service/key_session.h"

namespace regent::api {
namespace {

std::string LeaseText(LeaseId lease) {
  const auto bits = static_cast<uint64_t>(lease.value);
  return lease.value < 0 ? "-" + Hexadecimal(0 - bits) : Hexadecimal(bits);
}

std::string AsField(int number, std::string_view bytes) {
  std::string field;
  AppendMessage(field, number, bytes);
  return field;
}

// Removes the key of a call that has given up. The comparisons make a repetition harmless. The token may have expired since
// the key was put, so only the user's name counts. If this fails, the lease remains.
void Withdraw(ServiceContext& context, Contenders::Ticket ticket, Identity owner, const TxnRequest& removal) {
  if (owner.revision != 0) owner.revision = context.backend().auth()->revision;
  auto done = [&context, ticket, owner, removal](const absl::StatusOr<WriteResult>& result) {
    const bool is_unknown = result.status() == ErrTimeout() || result.status() == ErrLeaderChanged();
    if (!is_unknown) return context.contenders().Remove(ticket);
    context.backend().AwaitState(
        Freshness::kLinearizable, MonotonicTime::max(),
        [&context, ticket, owner, removal](const absl::Status&) { Withdraw(context, ticket, owner, removal); });
  };
  context.backend().ProposeAs(std::move(owner), removal, MonotonicTime::max(), std::move(done));
}

// A call that begins with a `Request`.
template <typename Request>
class SessionOf : public KeySession {
 public:
  using KeySession::KeySession;

 private:
  virtual void Start(const Request& request) = 0;

  void Begin(std::string_view bytes) final {
    Request request;
    const absl::Status decoded = Decode(bytes, request);
    decoded.ok() ? Start(request) : End(decoded);
  }
};

// Puts its key and waits until the key is the oldest.
class Contender : public SessionOf<NamedRequest> {
 public:
  using SessionOf::SessionOf;

 protected:
  // The key is the oldest since `revision`. `entered`: the revision of the first transaction.
  virtual void OnWon(Revision entered, Revision revision) = 0;
  virtual absl::Status LostKeyError() const = 0;
  virtual bool HasValue() const = 0;

  const NamedRequest& request() const { return request_; }
  const std::string& key() const { return key_; }
  Revision created() const { return created_; }

 private:
  void Start(const NamedRequest& received) override {
    request_ = received;
    if (!HasValue()) request_.value.clear();
    WithLease(request_.lease, [this](LeaseId lease) { Enter(lease); });
  }

  void Enter(LeaseId lease) {
    request_.lease = lease;
    key_ = request_.name + '/' + LeaseText(lease);
    ticket_ = context().contenders().Add(key_, [weak = weak_from_this()] {
      if (const std::shared_ptr<KeySession> session = weak.lock()) session->Abort();
    });
    if (!ticket_.has_value()) return Refuse(ErrStopped());
    const PutRequest put{.key = key_, .value = request_.value, .lease = lease};
    TxnRequest txn = IfCreatedAt(key_, {}, put);
    txn.failure.emplace_back(HasValue() ? put : PutRequest{.key = key_, .ignore_value = true, .ignore_lease = true});
    txn.failure.emplace_back(RangeRequest{.key = key_, .keys_only = true});
    if (!HasValue()) {  // a free lock takes a single round trip
      txn.success.emplace_back(HolderOf(request_.name));
      txn.failure.emplace_back(HolderOf(request_.name));
    }
    Write(std::move(txn), [this](const WriteResult& result) { OnEntered(std::get<TxnResult>(result)); });
  }

  void OnEntered(const TxnResult& result) {
    const auto created_in = [](const auto& response) {
      return FirstKeyOf(std::get<RangeResult>(response)).value_or(SessionKey()).create_revision;
    };
    entered_ = result.revision;
    created_ = result.succeeded ? result.revision : created_in(result.responses[1]);
    context().contenders().OnPut(key_, created_);
    if (!HasValue() && created_in(result.responses.back()) == created_) return Win(entered_);
    AwaitTurn();
  }

  void AwaitTurn() {
    RangeRequest before = HolderOf(request_.name);
    before.sort_order = SortOrder::kDescend;
    before.keys_only = true;
    before.max_create_revision = {created_.value - 1};
    Read(std::move(before), [this](const RangeResult& result) {
      const std::optional<SessionKey> other = FirstKeyOf(result);
      if (!other.has_value()) return ConfirmKey();
      Watch(other->key, "", {result.revision.value + 1});
    });
  }

  void OnChanges(Revision /*revision*/, const std::vector<Change>& changes) override {
    const auto is_put = [](const Change& change) { return change.type == EventType::kPut; };
    if (!changes.empty() && std::all_of(changes.begin(), changes.end(), is_put)) return;
    EndWatch();
    AwaitTurn();
  }

  // The lease may have expired during the wait, and a later contender may have won.
  void ConfirmKey() {
    Read({.key = key_, .keys_only = true}, [this](const RangeResult& result) {
      if (FirstKeyOf(result).value_or(SessionKey()).create_revision == created_) return Win(result.revision);
      Refuse(LostKeyError());
    });
  }

  void Win(Revision revision) {
    if (has_ended()) return;  // the client has gone, so OnGivenUp follows
    context().contenders().OnWon(key_, created_);
    Leave();
    OnWon(entered_, revision);
  }

  void OnGivenUp() override { Leave(); }

  void Leave() {
    const std::optional<Contenders::Ticket> ticket = std::exchange(ticket_, std::nullopt);
    if (!ticket.has_value()) return;
    const std::optional<Contenders::Claim> claim = context().contenders().Leave(key_);
    if (!claim.has_value()) return context().contenders().Remove(*ticket);
    TxnRequest removal = IfCreatedAt(key_, claim->created, DeleteRangeRequest{.key = key_});
    removal.compare.push_back({.target = Compare::Target::kVersion, .key = key_, .number = claim->version});
    Withdraw(context(), *ticket, caller(), removal);
  }

  NamedRequest request_;
  std::string key_;
  Revision entered_;
  Revision created_;
  std::optional<Contenders::Ticket> ticket_;  // from just before the put until the call wins or gives up
};

class LockCall final : public Contender {
 public:
  using Contender::Contender;

 private:
  void OnWon(Revision /*entered*/, Revision revision) override { Reply(revision, AsField(2, key())); }
  absl::Status LostKeyError() const override { return ErrLockSessionExpired(); }
  bool HasValue() const override { return false; }
};

class CampaignCall final : public Contender {
 public:
  using Contender::Contender;

 private:
  void OnWon(Revision entered, Revision /*revision*/) override {
    std::string leader;
    AppendBytes(leader, 1, request().name);
    AppendBytes(leader, 2, key());
    AppendInt64(leader, 3, created().value);
    AppendInt64(leader, 4, request().lease.value);
    Reply(entered, AsField(2, leader));
  }
  absl::Status LostKeyError() const override { return ErrElectionNotLeader(); }
  bool HasValue() const override { return true; }
};

class UnlockCall final : public SessionOf<NamedRequest> {
 public:
  using SessionOf::SessionOf;

 private:
  void Start(const NamedRequest& request) override {
    Write(DeleteRangeRequest{.key = request.name},
          [this](const WriteResult& result) { Reply(std::get<DeleteRangeResult>(result).revision); });
  }
};

class ProclaimCall final : public SessionOf<LeadersRequest> {
 public:
  using SessionOf::SessionOf;

 private:
  void Start(const LeadersRequest& request) override {
    if (!request.has_leader) return Refuse(ErrLeaderKeyMissing());
    WithLease(request.lease, [this, request](LeaseId lease) {
      const PutRequest put{.key = request.key, .value = request.value, .lease = lease};
      Write(IfCreatedAt(request.key, request.created, put), [this](const WriteResult& result) {
        const auto& txn = std::get<TxnResult>(result);
        txn.succeeded ? Reply(txn.revision) : Refuse(ErrElectionNotLeader());
      });
    });
  }
};

class ResignCall final : public SessionOf<LeadersRequest> {
 public:
  using SessionOf::SessionOf;

 private:
  void Start(const LeadersRequest& request) override {
    if (!request.has_leader) return Refuse(ErrLeaderKeyMissing());
    Write(IfCreatedAt(request.key, request.created, DeleteRangeRequest{.key = request.key}),
          [this](const WriteResult& result) { Reply(std::get<TxnResult>(result).revision); });
  }
};

class LeaderCall final : public SessionOf<NamedRequest> {
 public:
  using SessionOf::SessionOf;

 private:
  void Start(const NamedRequest& request) override {
    Read(HolderOf(request.name), [this](const RangeResult& result) {
      const std::optional<SessionKey> leader = FirstKeyOf(result);
      leader.has_value() ? Reply(result.revision, AsField(2, leader->encoded)) : Refuse(ErrElectionNoLeader());
    });
  }
};

// Sends the leader's key, every later value of it, and then the next leader's key.
class ObserveCall final : public SessionOf<NamedRequest> {
 public:
  using SessionOf::SessionOf;

 private:
  void Start(const NamedRequest& request) override {
    holder_ = HolderOf(request.name);
    BindToLeader();
    FindLeader();
  }

  void FindLeader() {
    EndWatch();
    Read(holder_, [this](const RangeResult& result) {
      const std::optional<SessionKey> leader = FirstKeyOf(result);
      has_leader_ = false;
      if (leader.has_value()) return Follow(*leader, result.revision);
      Watch(holder_.key, holder_.range_end, {result.revision.value + 1});
    });
  }

  void Follow(const SessionKey& leader, Revision revision) {
    has_leader_ = true;
    Send(revision, AsField(2, leader.encoded));
    Watch(leader.key, "", {revision.value + 1});
  }

  void OnChanges(Revision revision, const std::vector<Change>& changes) override {
    if (changes.empty()) return FindLeader();
    for (const Change& change : changes) {
      if (change.type == EventType::kDelete) return FindLeader();
      if (!has_leader_) return Follow(change.key, change.key.mod_revision);
      Send(revision, AsField(2, change.key.encoded));
    }
  }

  // etcd ends the stream without an error if the caller may not read the keys.
  void Refuse(const absl::Status& status) override {
    const bool is_denied = status == ErrPermissionDenied() || status == ErrUserEmpty() ||
                           status == ErrInvalidAuthToken() || status == ErrAuthOldRevision();
    End(is_denied ? absl::OkStatus() : status);
  }

  RangeRequest holder_;
  bool has_leader_ = false;
};

}  // namespace

std::vector<Method> LockMethods(ServiceContext& context) {
  return {
      SessionMethod<LockCall>(context, "/v3lockpb.Lock/Lock"),
      SessionMethod<UnlockCall>(context, "/v3lockpb.Lock/Unlock"),
      SessionMethod<CampaignCall>(context, "/v3electionpb.Election/Campaign"),
      SessionMethod<ProclaimCall>(context, "/v3electionpb.Election/Proclaim"),
      SessionMethod<LeaderCall>(context, "/v3electionpb.Election/Leader"),
      SessionMethod<ObserveCall>(context, "/v3electionpb.Election/Observe"),
      SessionMethod<ResignCall>(context, "/v3electionpb.Election/Resign"),
  };
}

}  // namespace regent::api
