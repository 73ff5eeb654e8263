#include "tests/sim/node_client.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/wire.h"
#include "server/features/move/source_wire.h"
#include "tests/sim/user_client.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kCallTimeMax = seconds(3);
constexpr Duration kEventDelayMax = seconds(4);
constexpr Duration kCancelTimeMax = milliseconds(400);
constexpr int64_t kLeaseSeconds = 6;

std::string_view BytesIn(std::string_view message, int number) {
  for (api::WireReader reader(message); const std::optional<api::WireField> field = reader.Next();) {
    if (field->tag == api::BytesTag(number)) return field->bytes;
  }
  return {};
}

}  // namespace

void EnableGuest(Site& site, server::Node& node) {
  using enum api::AuthRequest::Kind;
  for (const api::AuthRequest& change : {api::AuthRequest{.kind = kUserAdd, .user = api::kRootName},
                                         {.kind = kUserGrantRole, .user = api::kRootName, .role = api::kRootName},
                                         {.kind = kUserAdd, .user = kGuest},
                                         {.kind = kEnable}}) {
    node.ProposeAs(UserClient::Root(), change, MonotonicTime::max(), [](const auto&) {});
    site.RunFor(milliseconds(500));
  }
  if (!node.auth()->enabled) site.verdict().Broken("the users cannot be enabled");
}

NodeClient::NodeClient(Site& site, Installation& machine, Shared& shared)
    : site_(site), machine_(machine), shared_(shared), key_(machine.name()) {
  loop_->Post([this] { Tick(); });
}

NodeClient::~NodeClient() { loop_->Kill(); }

void NodeClient::Broken(const std::string& what) { site_.verdict().Broken("on " + machine_.name() + ", " + what); }

void NodeClient::Tick() {
  loop_->PostAfter(milliseconds(20 + random_() % 120), [this] { Tick(); });
  if (machine_.process() == nullptr || !machine_.process()->has_served()) Excuse(site_.now() + milliseconds(100));
  Collect();
  Watch();
  Renew();
  Lock();
  const uint64_t choice = random_() % 16;
  if (choice < 4 && !is_putting_) Put();
  if (choice >= 4 && choice < 8) Read();
  if (choice == 8 && shared_.has_users) Intrude();
  if (choice == 9 && machine_.is_spare()) CancelList();
}

void NodeClient::Call(std::string_view path, std::string message,
                      std::function<void(const absl::StatusOr<std::string>&)> done) {
  NodeClientCounters& counters = shared_.counters;
  uint64_t* route = &counters.own;
  if (machine_.is_spare()) route = &counters.through_spares;
  if (machine_.node() != nullptr && machine_.process()->forwards())
    route = machine_.node()->ready() ? &counters.by_detour : &counters.without_data;
  pending_.push_back(
      {ClientCall::Start(machine_.process(), {path, std::move(message)}), path, site_.now(), route, std::move(done)});
}

void NodeClient::Collect() {
  std::erase_if(pending_, [this](const Pending& one) {
    const std::optional<absl::Status> status = one.call->status();
    const bool has_failed = status.has_value() ? !status->ok() : site_.now() - one.begun > kCallTimeMax;
    if (has_failed && one.begun > excused_until_)
      Broken(absl::StrCat(std::string(one.path),
                          status.has_value() ? " fails: " + status->ToString() : " takes too long"));
    if (!status.has_value()) return false;
    *one.route += status->ok() ? 1 : 0;
    status->ok() ? one.done(one.call->responses.at(0)) : one.done(*status);
    return true;
  });
}

void NodeClient::Put() {
  is_putting_ = true;
  const auto request = server::WriteOnSource(api::PutRequest{.key = key_, .value = "value", .prev_kv = true});
  Call(request.path, request.message, [this, decode = request.decode](const absl::StatusOr<std::string>& response) {
    is_putting_ = false;
    if (!response.ok()) {
      key_ = absl::StrCat(machine_.name(), "/", random_());
      version_ = 0;
      return;
    }
    const std::string_view before = BytesIn(*response, 2);
    const int64_t version =
        before.empty() ? 0 : api::DecodeKeyValueRest(before.substr(api::KeyValueSize(key_, ""))).value().version;
    if (version != version_++)
      Broken(absl::StrCat("a key has the version ", version, " after ", version_ - 1, " puts"));
    written_ = std::get<api::PutResult>(decode(*response).value()).revision.value;
    if (written_ > shared_.revision) shared_.moments.emplace_back(site_.now(), shared_.revision = written_);
  });
}

void NodeClient::Read() {
  const api::RangeRequest range{
      .key = "m", .range_end = random_() % 2 == 0 ? "" : "n", .serializable = random_() % 2 == 0};
  const bool is_own = machine_.node() != nullptr && machine_.node()->ready();
  const int64_t least = !range.serializable ? shared_.revision : is_own ? written_ : 0;
  const auto check = [this, least](auto decode) {
    return [this, least, decode](const absl::StatusOr<std::string>& response) {
      if (response.ok() && decode(*response).value().revision.value < least) Broken("a read goes back in time");
    };
  };
  if (random_() % 2 == 0) {
    const auto request = server::RangeOnSource(range);
    return Call(request.path, request.message, check(request.decode));
  }
  const auto request = server::TxnOnSource({.success = {range}});
  Call(request.path, request.message, check(request.decode));
}

void NodeClient::Intrude() {
  const auto request = server::WriteOnSource(api::PutRequest{.key = "guest"});
  const auto check = [this](ClientCall& call) {
    if (call.status()->ok()) Broken("a user without a role writes");
    shared_.counters.denied += call.status() == api::ErrPermissionDenied() ? 1 : 0;
  };
  ClientCall::Start(machine_.process(),
                    {.path = request.path, .message = request.message, .user = kGuest, .on_end = check});
}

void NodeClient::CancelList() {
  const auto request = server::RangeOnSource({.key = "m", .range_end = "n"});
  const std::shared_ptr<ClientCall> list = ClientCall::Start(machine_.process(), {request.path, request.message});
  list->Cancel();
  ++shared_.counters.cancelled;
  loop_->PostAfter(kCancelTimeMax, [this, list] {
    if (!list->status().has_value()) Broken("a list outlives its client");
  });
}

void NodeClient::Watch() {
  for (; watch_ != nullptr && !watch_->responses.empty(); watch_->responses.pop_front()) {
    const api::WatchMessage message = server::DecodeWatchResponse(watch_->responses.front()).value();
    if (message.canceled) Broken("the watch is cancelled: " + message.cancel_reason);
    for (const api::SharedBytes& event : message.events) {
      ++shared_.counters.events;
      if (server::DecodeWatchEvent(*event).value().position.revision != ++watched_)
        Broken(absl::StrCat("the watch does not go on with revision ", watched_));
    }
  }
  if (watch_ == nullptr || watch_->status().has_value()) {
    shared_.counters.resumed += watch_ != nullptr ? 1 : 0;
    const std::string all(1, '\0');
    const api::WatchCreate create{.key = all, .range_end = all, .start_revision = {watched_ + 1}};
    watch_ = ClientCall::Start(machine_.process(), {server::kSourceWatch, server::EncodeWatchRequest(create)});
  }
  const auto next = std::ranges::upper_bound(shared_.moments, watched_, {}, [](const auto& one) { return one.second; });
  if (next != shared_.moments.end() && site_.now() - std::max(next->first, excused_until_) > kEventDelayMax)
    Broken("the watch stands still");
}

void NodeClient::Grant(api::LeaseId id, int64_t ttl, bool& has_it) {
  if (site_.now() <= excused_until_ ||
      std::ranges::any_of(pending_, [](const Pending& one) { return one.path.ends_with("Grant"); }))
    return;
  const auto request = server::WriteOnSource(api::LeaseGrantRequest{.id = id, .ttl = ttl});
  Call(request.path, request.message, [this, &has_it](const absl::StatusOr<std::string>& response) {
    has_it = response.ok();
    if (!has_it) (&has_it == &has_lease_ ? lease_ : lock_lease_).value ^= static_cast<int64_t>(random_() >> 1);
  });
}

void NodeClient::Renew() {
  if (!has_lease_) {
    renewed_at_ = site_.now();
    return Grant(lease_, kLeaseSeconds, has_lease_);
  }
  const auto request = server::RenewalOnSource(lease_);
  for (; renewals_ != nullptr && !renewals_->responses.empty(); renewals_->responses.pop_front()) {
    ++shared_.counters.renewals;
    has_lease_ = has_lease_ && request.decode(renewals_->responses.front()).value().ttl > 0;
    if (!has_lease_ && renewed_at_ - seconds(1) > excused_until_) Broken("a lease expires although it is renewed");
    if (has_lease_) renewed_at_ = site_.now();
  }
  if (!has_lease_) {
    std::exchange(renewals_, nullptr)->Cancel();
    ++lease_.value;
  } else if (renewals_ == nullptr || renewals_->status().has_value()) {
    renewals_ = ClientCall::Start(machine_.process(), {request.path, request.message});
  } else if (site_.now() >= renew_at_) {
    renew_at_ = site_.now() + seconds(1);
    renewals_->Write(request.message);
  }
}

// A Lock that ends early gives up its key, perhaps late. So the next attempt has another lease.
void NodeClient::Lock() {
  if (!has_lock_lease_) return Grant(lock_lease_, 3600, has_lock_lease_);
  const std::optional<absl::Status> status = lock_ == nullptr ? std::nullopt : lock_->status();
  if (lock_ != nullptr && !status.has_value()) return;
  const std::shared_ptr<ClientCall> ended = std::exchange(lock_, nullptr);
  if (shared_.holder == this) shared_.holder = nullptr;
  if (ended != nullptr && !must_unlock_) {
    must_unlock_ = true;
    if (!status->ok()) return;
    if (std::exchange(shared_.holder, this) != nullptr) Broken("the lock has two holders");
    ++shared_.counters.locks;
  } else if (ended != nullptr && (status->ok() || status == api::ErrLeaseNotFound())) {
    must_unlock_ = false;
    has_lock_lease_ = false;
    ++lock_lease_.value;
  } else if (must_unlock_) {
    const auto request = server::WriteOnSource(api::LeaseRevokeRequest{lock_lease_});
    lock_ = ClientCall::Start(machine_.process(), {request.path, request.message});
  } else if (random_() % 32 == 0) {
    std::string request;
    api::AppendBytes(request, 1, "lock");
    api::AppendInt64(request, 2, lock_lease_.value);
    lock_ = ClientCall::Start(machine_.process(), {"/v3lockpb.Lock/Lock", request});
  }
}

}  // namespace regent::sim
