// What a live move relies on in etcd. real_fence.py compares it with the real one.
#pragma once

#include <cstdint>
#include <set>

#include "server/features/move/move_steps.h"

namespace regent::server {

// A restart changes nothing, and a snapshot contains all of it. Reads and renewals always succeed.
struct SourceModel {
  std::set<uint32_t> fences;
  StoreContents contents{.revision = 1};  // `leases` and `users` count the changes

  bool TakesWrites() const { return fences.empty(); }

  // False: the source has refused, and nothing has changed.
  bool ChangeKeys() {
    if (TakesWrites()) ++contents.revision;
    return TakesWrites();
  }
  bool ChangeLeases() {
    if (TakesWrites()) ++contents.leases;
    return TakesWrites();
  }
  void ChangeUsers() { ++contents.users; }
  void Raise(uint32_t fence) { fences.insert(fence); }
  void Lift(uint32_t fence) { fences.erase(fence); }
};

}  // namespace regent::server
