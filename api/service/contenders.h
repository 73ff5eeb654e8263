// Decides whether a Lock or Campaign call that gives up may delete its key. Such a call, a *contender*, queues for the
// lock by putting the key NAME/LEASE (lock_service.h). If the call is cancelled, its key should go, or the key blocks
// the lock.
//
// But calls with the same name and lease share one key. A client retries on another member if the first member does not
// respond, and the first member may notice much later that its call was abandoned. Deleting the key then would release
// a lock that the client holds.
//
// So every call puts the key, even if the key exists, and the key's version counts the calls. This class tracks the
// calls on this member. The last of them to give up deletes the key, provided that none of them has won, and that the
// version still equals the number of puts made here. If another call puts the key before the deletion is applied, the
// version rises, and the deletion has no effect. A key that calls on several members have shared therefore stays until
// it is unlocked or its lease expires.
//
// Threads: any. No callback runs under the mutex.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "api/contract/types.h"

namespace regent::api {

class Contenders {
 public:
  using Ticket = uint64_t;  // identifies one call
  // The condition for the deletion: the key must still have this create revision and this version.
  struct Claim {
    Revision created;
    int64_t version = 0;
    bool operator==(const Claim&) const = default;
  };

  // A call uses the next five functions in this order.
  // Registers the call before its put. `abort` makes the call give up. nullopt: the member is stopping.
  std::optional<Ticket> Add(const std::string& key, std::function<void()> abort);
  // The call's put was applied. `created` is the key's create revision.
  void OnPut(const std::string& key, Revision created);
  // The call has acquired the lock or won the election.
  void OnWon(const std::string& key, Revision created);
  // The call no longer waits. Returns the condition under which the caller deletes the key; nullopt: the key must stay.
  std::optional<Claim> Leave(const std::string& key);
  // The call has ended, and so has the deletion of its key, if there was one.
  void Remove(Ticket ticket);

  // Aborts all calls and refuses new ones. `done` runs when Remove has been called for all of them. Call it once.
  void Stop(std::function<void()> done);

 private:
  struct Key {
    int calls = 0;  // between Add and Leave
    Claim claim;
    bool is_won = false;
  };

  std::mutex mutex_;
  std::map<std::string, Key> keys_;
  std::map<Ticket, std::function<void()>> aborts_;
  Ticket last_ticket_ = 0;
  bool is_stopping_ = false;
  std::function<void()> on_stopped_;
};

}  // namespace regent::api
