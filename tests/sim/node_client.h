// The clients of one machine, which have no other endpoint. They write, read, list, watch, renew and lock, and check that
//   * no call fails or takes long while their own machine is sound, except for locks, whose outcome may stay unknown;
//   * each acknowledged put has raised its key's version by exactly one;
//   * a linearizable read shows all acknowledged writes, and a member's serializable one those of its own client;
//   * the watch gets every revision in order, and soon; the lease stays; the lock has one holder;
//   * a user without a role is refused, and a spare lets go of a cancelled list.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "tests/sim/client_call.h"
#include "tests/sim/site.h"

namespace regent::sim {

struct NodeClientCounters {
  uint64_t own = 0, through_spares = 0, without_data = 0, by_detour = 0;  // answered calls, by their route
  uint64_t events = 0, resumed = 0, renewals = 0, locks = 0, denied = 0, cancelled = 0;
};

// Adds root and a user without a role. No other request may change the users meanwhile.
inline constexpr char kGuest[] = "guest";
void EnableGuest(Site& site, server::Node& node);

class NodeClient {
 public:
  struct Shared {
    NodeClientCounters counters;
    bool has_users = false;
    int64_t revision = 0;                                   // the highest that is acknowledged
    std::deque<std::pair<MonotonicTime, int64_t>> moments;  // when it has risen
    const NodeClient* holder = nullptr;                     // of the lock
  };

  // REQUIRES: the site is whole, and nobody else writes keys.
  NodeClient(Site& site, Installation& machine, Shared& shared);
  ~NodeClient();

  // Until then, its own machine is to blame. So it is while the node does not serve.
  void Excuse(MonotonicTime until) { excused_until_ = std::max(excused_until_, until); }

 private:
  struct Pending {
    std::shared_ptr<ClientCall> call;
    std::string_view path;
    MonotonicTime begun;
    uint64_t* route = nullptr;
    std::function<void(const absl::StatusOr<std::string>&)> done;
  };

  void Tick();
  void Call(std::string_view path, std::string message, std::function<void(const absl::StatusOr<std::string>&)> done);
  void Collect();
  void Put();
  void Read();
  void Intrude();
  void CancelList();
  void Watch();
  void Renew();
  void Lock();
  void Grant(api::LeaseId id, int64_t ttl, bool& has_it);
  void Broken(const std::string& what);

  Site& site_;
  Installation& machine_;
  Shared& shared_;
  const std::unique_ptr<SimulatedLoop> loop_ = site_.world().scheduler.NewLoop("node's clients");
  std::mt19937_64 random_{site_.world().random()};
  MonotonicTime excused_until_;
  std::list<Pending> pending_;
  std::string key_;  // a new one follows each failed put
  int64_t version_ = 0, written_ = 0;
  bool is_putting_ = false;
  std::shared_ptr<ClientCall> watch_, renewals_, lock_;
  int64_t watched_ = shared_.revision;
  api::LeaseId lease_{static_cast<int64_t>(random_() >> 1)}, lock_lease_{static_cast<int64_t>(random_() >> 1)};
  bool has_lease_ = false, has_lock_lease_ = false;
  MonotonicTime renewed_at_, renew_at_;
  bool must_unlock_ = false;
};

}  // namespace regent::sim
