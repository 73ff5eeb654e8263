#include "tests/sim/forgotten_users.h"

#include <algorithm>
#include <utility>

#include "tests/sim/user_client.h"

namespace regent::sim {
namespace {

constexpr api::LeaseId kLockLease{99'999};
constexpr std::chrono::seconds kLockTtl{6};
constexpr char kLockKey[] = "lock";
constexpr uint64_t kRivalsFence = 0x7171;

}  // namespace

ForgottenUsers::ForgottenUsers(Site& site, SimulatedEtcd& etcd)
    : site_(site), etcd_(etcd), loop_(site.world().scheduler.NewLoop("forgotten users")) {}

void ForgottenUsers::Propose(api::WriteRequest request, std::function<void()> acknowledged) {
  if (etcd_.node() == nullptr) return;
  etcd_.node()->ProposeAs(UserClient::Root(), std::move(request), site_.now() + std::chrono::seconds(4),
                          [acknowledged = std::move(acknowledged)](const absl::StatusOr<api::WriteResult>& result) {
                            if (result.ok()) acknowledged();
                          });
}

void ForgottenUsers::TakeLock() {
  Propose(api::LeaseGrantRequest{kLockLease, kLockTtl.count()}, [this] {
    Propose(api::PutRequest{.key = kLockKey, .lease = kLockLease}, [this] {
      is_holding_ = true;
      Renew();
    });
  });
}

void ForgottenUsers::Renew() {
  if (!is_holding_) return;
  loop_->PostAfter(std::chrono::milliseconds(500), [this] { Renew(); });
  if (etcd_.node() == nullptr) return;
  etcd_.node()->LeaseKeepAlive(kLockLease, [this, until = site_.now() + kLockTtl](const auto& renewed) {
    if (renewed.ok() && renewed->ttl > 0) held_until_ = until;
  });
}

void ForgottenUsers::SwitchRivalAfter(Duration delay) {
  has_rival_ = true;
  loop_->PostAfter(delay, [this] {
    Propose(api::AlarmRequest{api::AlarmAction::kActivate, kRivalsFence, api::AlarmType::kCorrupt}, [this] {
      rival_serves_ = etcd_.store().Alarms().size() == 1;
      if (!rival_serves_) StopRival();
    });
  });
}

bool ForgottenUsers::StopRival() {
  rival_serves_ = false;
  if (!has_rival_) return true;
  Propose(api::AlarmRequest{api::AlarmAction::kDeactivate, kRivalsFence, api::AlarmType::kCorrupt}, [] {});
  if (etcd_.node() == nullptr) return false;
  return std::ranges::count(etcd_.store().Alarms(), kRivalsFence, &api::AlarmMember::member_id) == 0;
}

void ForgottenUsers::CheckServing(const storage::StateMachine& store) {
  if (rival_serves_) violation_ = "two clusters serve";
  if (is_holding_ && site_.now() < held_until_ && store.view()->Range({.key = kLockKey}).value().count == 0)
    violation_ = "a lock is free, although its holder renews it on the source";
}

}  // namespace regent::sim
