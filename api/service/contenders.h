// The Lock and Campaign calls that are in progress on this member, and the rule for removing their keys.
//
// Calls with the same name and lease share one key: a client repeats a call whose member does not respond, and that
// member may notice much later that its call was abandoned. So every call puts the key, also if it exists, and the key's
// version counts the calls. The last call that gives up on a member removes the key, provided that the version equals the
// number of puts that were made here, and that none of these calls has won. Any other call, at any time before the removal is
// applied, has raised the version. A key that calls on several members have shared therefore stays until it is unlocked
// or its lease expires.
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
  using Ticket = uint64_t;
  // The key may be removed while it has this create revision and this version.
  struct Claim {
    Revision created;
    int64_t version = 0;
    bool operator==(const Claim&) const = default;
  };

  // A call uses these functions in this order. Add precedes its put; `abort` makes the call give up. nullopt: the member stops.
  std::optional<Ticket> Add(const std::string& key, std::function<void()> abort);
  void OnPut(const std::string& key, Revision created);
  void OnWon(const std::string& key, Revision created);
  // The call no longer waits. nullopt: the key must stay.
  std::optional<Claim> Leave(const std::string& key);
  // The call has ended, and so has the removal of its key.
  void Remove(Ticket ticket);

  // Aborts all calls and refuses new ones. `done` runs when all are removed. Call it once.
  void Stop(std::function<void()> done);

 private:
  struct Key {
    int calls = 0;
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
