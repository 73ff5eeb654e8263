// The replicated list of cluster members: names, URLs and incarnations. Whether a member is a voter or a learner is not
// stored here; the Raft configuration decides it.
//
//   row 'm' 'm' id:8 -> name urls urls incarnation? awaits?    a member:
//                         name         text:  v bytes
//                         urls         peer URLs, then client URLs:  v count, and for each a text
//                         incarnation  8 bytes, once the member has published it
//                         awaits       the byte 01 while a member that was added as a voter is still a learner
//   row 'm' 'd' id:8 -> key replaces                           only if one of the two is known:
//                         key          SHA-256 of the member's public key, as a text of 0 or 32 bytes
//                         replaces     v id of the lost member whose name it took over when it joined; 0: none
//   row 'm' 'r' id:8 -> (term:8 index:8)?                      a removed member; its id is never used again.
//                         term, index  if `regent recover` removed it: the last entry of the member that continued
//
// Owner: the apply loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"
#include "raft/types.h"
#include "storage/engine/engine.h"

namespace regent::storage {

class Members {
 public:
  // Reads the rows. A malformed row ends the process.
  explicit Members(const Rows& engine);

  // is_learner is not set in the result.
  const std::map<uint64_t, api::Member>& all() const { return members_; }
  const std::set<uint64_t>& removed() const { return removed_; }
  // The removed members that may return, because `regent recover` removed them while they did not respond. The cluster
  // continued from this entry without them.
  const std::map<uint64_t, raft::LogEnd>& left_behind() const { return left_behind_; }

  // All three add the changed rows to `batch`. Put replaces a member with the same id.
  void Put(api::Member member, Batch& batch);
  void Remove(uint64_t id, Batch& batch);
  void LeaveBehind(uint64_t id, raft::LogEnd continued_from, Batch& batch);

 private:
  std::map<uint64_t, api::Member> members_;
  std::set<uint64_t> removed_;
  std::map<uint64_t, raft::LogEnd> left_behind_;
};

// The value of a member's row.
std::string EncodeMemberRow(const api::Member& member);
std::optional<api::Member> ParseMemberRow(uint64_t id, std::string_view value);  // nullopt: malformed

// The value of a removed member's row. Without `continued_from`, the member was removed on request.
std::string EncodeRemovedMemberRow(std::optional<raft::LogEnd> continued_from);
// False: malformed.
bool ParseRemovedMemberRow(std::string_view value, std::optional<raft::LogEnd>* continued_from);

// The value of the row with the member's key; empty if there is none.
std::string EncodeMemberKeyRow(const api::Member& member);
bool ParseMemberKeyRow(std::string_view value, api::Member* member);  // false: malformed

}  // namespace regent::storage
