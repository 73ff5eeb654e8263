#include "tests/sim/move_clients.h"

#include "absl/strings/str_cat.h"
#include "api/contract/wire.h"
#include "server/features/move/source_wire.h"

namespace regent::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Of the key that all writes share, whose version counts them.
class MoveClients::Watcher final : public api::WatchSink {
 public:
  Watcher(MoveClients& clients, int64_t from, int64_t last_version)
      : next(from), version(last_version), clients_(clients) {}

  void Send(api::WatchMessage message) override {
    if (has_ended) return;
    if (message.canceled) next = version = 0, has_ended = true;
    if (message.watch_id == -1 && next != 0) next = std::max(next, message.revision.value + 1);
    for (const api::SharedBytes& event : message.events) {
      const storage::SourceChange change = server::DecodeWatchEvent(*event).value();
      const int64_t before = std::exchange(version, api::DecodeKeyValueRest(change.rest).value().version);
      if (before != 0 && version != before + 1)
        clients_.Violate(absl::StrCat("a watch gets version ", version, " after ", before));
      next = change.position.revision + 1;
      ++clients_.counters_.events;
    }
  }
  size_t unsent_bytes() const override { return 0; }
  void Finish(absl::Status) override { has_ended = true; }

  int64_t next, version;
  bool has_ended = false;

 private:
  MoveClients& clients_;
};

MoveClients::MoveClients(Site& site, SimulatedEtcd& etcd)
    : PacedClients(site, "move's clients", 400), etcd_(etcd), watcher_(std::make_shared<Watcher>(*this, 0, 0)) {
  watcher_->has_ended = true;
  Step();
}

void MoveClients::EnableUsers() {
  using enum api::AuthRequest::Kind;
  has_users_ = true;
  caller_ = UserClient::Root();
  for (const api::AuthRequest& change : std::vector<api::AuthRequest>{{kUserAdd, "root", "", "hash"},
                                                                      {kUserGrantRole, "root", "root"},
                                                                      {kUserAdd, "guest", "", "hash"},
                                                                      {kEnable}}) {
    Propose(*etcd_.node(), change, [](const auto&) {});
    site_.RunFor(milliseconds(100));
  }
}

void MoveClients::AddRole() {
  if (etcd_.node() == nullptr) return;
  const api::AuthRequest add{.kind = api::AuthRequest::Kind::kRoleAdd, .role = absl::StrCat("r", ++last_number_)};
  Propose(*etcd_.node(), add, [this, add](const auto&) {
    if (etcd_.store().Alarms().empty()) roles_.insert(add.role);
  });
}

void MoveClients::Act() {
  const bool is_direct = !uses_cluster_ || random_() % 5 == 0;
  api::Backend* side = etcd_.node();
  Process* process = nullptr;
  if (!is_direct) {
    process = site_.all()[random_() % site_.all().size()]->process();
    if (process != nullptr) process = process->Server();
    side = process == nullptr || process->node() == nullptr ? nullptr : &process->backend();
  }
  if (side == nullptr) return;
  const uint64_t choice = random_() % 40;
  if (choice == 0) return Compact(*side, 15);
  choice < 5 ? Grant(*side) : choice < 15 ? Delete(*side) : Write(*side, is_direct);
  if (is_direct) return;
  Read(*side);
  if (choice % 4 == 0) Renew(*side);
  if (has_users_ && choice % 8 == 1) WriteWithoutRights(*side);
  // Only the streams of a move may outlive their process.
  if (!watcher_->has_ended || process->storage()->state_machine->move_record() == nullptr) return;
  watcher_ = std::make_shared<Watcher>(*this, watcher_->next, watcher_->version);
  watch_ = side->OpenWatch(watcher_);
  watch_->Create({.key = Ledger::kSharedKey, .start_revision = {watcher_->next}});
}

void MoveClients::Write(api::Backend& side, bool is_direct) {
  site_.clients().ledger().Begin();  // SiteFaults looks for these keys
  const Ledger::Write write = ledger_.Begin();
  api::TxnRequest txn = Ledger::RequestOf(write);
  const std::string extra = absl::StrCat("extra", write.number);
  if (deletable_.size() < 20) txn.success.emplace_back(api::PutRequest{.key = extra});
  Propose(side, txn, [=, this](const api::WriteResult& result) {
    ledger_.OnAcknowledged(write, std::get<api::TxnResult>(result), site_.now());
    if (txn.success.size() > 2) deletable_.insert(extra);
    ++(is_direct ? counters_.direct : counters_.writes);
  });
}

void MoveClients::Delete(api::Backend& side) {
  if (deletable_.empty()) return;
  const std::string key = deletable_.extract(deletable_.begin()).value();
  Propose(side, api::DeleteRangeRequest{.key = key}, [this, key](const auto&) { deleted_.insert(key); });
}

void MoveClients::Grant(api::Backend& side) {
  const int64_t id = 100'000 + ++last_number_;
  Propose(side, api::LeaseGrantRequest{{id}, id}, [this, id](const auto&) { leases_.insert(id); });
}

void MoveClients::Compact(api::Backend& side, int64_t kept) {
  if (ledger_.revision() > kept)
    Propose(side, api::CompactionRequest{{ledger_.revision() - kept}},
            [this](const auto&) { ++counters_.compactions; });
}

void MoveClients::Read(api::Backend& side) {
  side.Range({.key = Ledger::kSharedKey}, site_.now() + seconds(4),
             [this, least = ledger_.revision()](const absl::StatusOr<api::RangeResult>& read) {
               if (!read.ok()) return;
               ++counters_.reads;
               if (read->revision.value < least)
                 Violate(absl::StrCat("a read is stale: it has revision ", read->revision.value, ", but ", least,
                                      " was acknowledged"));
             });
}

// The lease has a key, so that its expiry makes a revision. Now and then, the client lets it expire.
void MoveClients::Renew(api::Backend& side) {
  const MonotonicTime until = site_.now() + seconds(kShortTtl);
  if (short_lease_ == 0 || random_() % 10 == 0) {
    const int64_t id = ++last_number_;
    return Propose(side, api::LeaseGrantRequest{{id}, kShortTtl}, [this, &side, id, until](const auto&) {
      short_lease_ = id, short_lease_until_ = until;
      Propose(side, api::PutRequest{.key = absl::StrCat("leased", id), .lease = {id}}, [](const auto&) {});
    });
  }
  side.LeaseKeepAlive({short_lease_},
                      [this, id = short_lease_, until](const absl::StatusOr<api::LeaseKeepAliveResult>& renewed) {
                        if (!renewed.ok() || id != short_lease_) return;
                        ++counters_.renewals;
                        if (renewed->ttl == 0 && site_.now() < short_lease_until_)
                          Violate(absl::StrCat("lease ", id, " has expired early"));
                        if (renewed->ttl == 0) short_lease_ = 0;
                        short_lease_until_ = std::max(short_lease_until_, until);
                      });
}

void MoveClients::WriteWithoutRights(api::Backend& side) {
  const api::Identity caller = random_() % 2 == 0 ? api::Identity() : api::Identity{"guest", UINT64_MAX};
  side.ProposeAs(caller, api::PutRequest{.key = "forbidden"}, site_.now() + seconds(4),
                 [this](const absl::StatusOr<api::WriteResult>& result) {
                   if (result.ok()) Violate("a user without rights has written");
                   if (absl::IsPermissionDenied(result.status())) ++counters_.denied;
                 });
}

std::string MoveClients::FindLoss(const storage::StateMachine& store) const {
  const Ledger::Numbers missing = Ledger::MissingIn(*store.view(), ledger_.kept());
  if (!missing.empty()) return absl::StrCat("the acknowledged write ", *missing.begin(), " is lost");
  for (const std::string& key : deleted_) {
    if (store.view()->Range({.key = key}).value().count != 0) return "the acknowledged delete of " + key + " is lost";
  }
  for (const int64_t id : leases_) {
    if (store.FindLease({id}).value_or(storage::LeaseInfo()).ttl != id) return absl::StrCat("lease ", id, " is lost");
  }
  for (const std::string& role : roles_) {
    if (!store.auth()->roles.contains(role)) return "the role " + role + " is lost";
  }
  return store.auth()->enabled == has_users_ ? "" : "authentication is lost";
}

}  // namespace regent::sim
