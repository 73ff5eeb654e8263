// Bugs that tests plant in a live move (raft/planted_bug.h).
#pragma once

namespace regent::server {

struct MoveMutants {
  bool trusts_any_fence = false;
  bool lifts_later_fences = false;
  bool lifts_only_newest = false;
  bool lifts_while_holding = false;
  bool serves_behind = false;
  bool forgets_leases = false;
  bool forgets_users = false;
  bool returns_to_one_member = false;
  bool answers_unconfirmed = false;
  bool confirms_by_phase = false;
  bool reads_past_fence = false;
  bool forwards_unchecked = false;
  bool fences_with_nospace = false;
  bool trusts_urls = false;
  bool trusts_leases = false;
  bool ignores_other_fences = false;
  bool copies_other_history = false;
  // With kine:
  bool answers_while_holding = false;
  bool keeps_late_writes = false;
  bool repeats_copied_writes = false;
  bool watches_across_copy = false;
};

}  // namespace regent::server
