// Planted bugs of the functions that choose the voters (raft/planted_bug.h). Never set in production.
#pragma once

namespace regent::server {

struct VotersMutants {
  bool choose_unready = false;        // a standby may become a voter before it is ready
  bool ignore_able_voters = false;    // today's able voters need not be a majority of the new set
  bool shrink_after_failure = false;  // a member that does not respond lowers the number of voters
  bool ignore_majorities = false;     // a change is allowed without a majority of able voters
  bool ignore_broken_links = false;   // a broken link between two voters moves no vote
  bool move_at_peak = false;          // a voter loses its vote as soon as it is busy
  bool copy_without_room = false;     // a spare gets a copy although its disk is too small
  bool drop_early = false;            // a standby gives up its data while another copy is not in sync
  bool move_without_gain = false;     // a copy moves to a spare that is no better
  bool count_gone_copies = false;     // a copy that is lost is not replaced
};

}  // namespace regent::server
