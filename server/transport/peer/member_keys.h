// Recognises members by their public keys, which are part of the replicated member list.
//
// In a keyed cluster, members connect with TLS and generate their own certificates. No authority signs them and no date
// counts: each side compares the SHA-256 of the other side's key with the member list. The dialling side does this
// before it sends its first byte, and the accepting side before it answers with anything but a refusal. Removing a
// member revokes its access.
//
// A cluster that was started with --peer-auto-tls by an earlier version has no keys in its list. Its members publish
// them when all of them can read the newer command format. Until a member's key is listed:
//  * A connection with an unlisted key is accepted for this member, as the earlier version does. A listed key is
//    accepted only for its own member, from the first moment on.
//  * The member list is given to every process that asks, because this member may be the one that asks.
// So no step of the upgrade interrupts a connection, and each member is authenticated as soon as its key is listed. A key
// in the list never changes.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/contract/requests.h"
#include "raft/types.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

enum class KeyMatch : uint8_t {
  kSameKey,        // the peer is the member
  kNotListed,      // the member is known, but its key is not: the peer may be the member
  kUnknownMember,  // no member has this ID
  kOtherKey,       // the peer is not the member
  kReplaced,       // the peer was the member, which has a successor now
  kKeyOfAnother,   // no member has this ID, but one has this key
};

// The error message for the operator of a process that has a member's ID, but not its key.
std::string OtherKeyText(uint64_t member);

class MemberKeys {
 public:
  // Sets all members that this one knows. A key that was listed before stays: while a new member reads the log, its store
  // shows earlier lists.
  void SetMembers(const std::vector<api::Member>& members);

  // `key`: of the TLS session (server/base/net/public_key.h).
  KeyMatch Compare(raft::NodeId member, const std::string& key) const;
  // Whether the owner of the key may read the member list.
  bool MayListMembers(const std::string& key) const;
  // Whether the key belongs to a member that has started. A newcomer with such a key is a copy of that machine.
  bool IsInUse(const std::string& key) const;

 private:
  struct Known {
    std::string key;  // empty: not listed
    bool has_started = false;
    bool has_successor = false;
  };

  mutable Mutex mutex_;
  std::map<uint64_t, Known> members_ ABSL_GUARDED_BY(mutex_);  // by ID
};

}  // namespace regent::server
