// Switches for deliberate bugs in the network between members. A test turns one on to prove that the test detects the
// bug, as in mutation testing (raft/planted_bug.h). No flag of the program sets them. Each comment describes the wrong
// behavior.
#pragma once

namespace regent::server {

struct PeerMutants {
  bool public_key_as_token = false;       // a request to join may contain a public key instead of a token's secret
  bool no_introductions = false;          // a returning member does not ask for members that joined while it was away
  bool second_life_heard = false;         // members accept a process that has a member's id, but not its disk
  bool restored_ignores_removal = false;  // a restored member continues although it was removed
  bool former_cluster_believed = false;  // members of the cluster before a restore count as members of the restored one
};

}  // namespace regent::server
