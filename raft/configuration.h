// Cluster configurations: the payload of their log entries, and the rules for changing them.
//
// Every change of the voters goes through a joint configuration (thesis, section 4.3). The first entry holds the old
// and the new voters; when it is committed, a second entry holds the new voters alone. A change of learners needs no
// joint step, because the quorums stay the same.
//
// Payload of an entry of type kConfiguration, numbers little-endian:
//
//   payload   version u8 = 1, voters u16, outgoing_voters u16, learners u16, that many ids u64 in this order, context
//             With a pact, the version is 2, and pact u64 precedes the context. Only members that read command format 14 know it.
//   context   the remaining bytes: a command for the state machine, not interpreted here
//
// Example: voters 1 and 2, learner 3, context "x":
//   01  02 00  00 00  01 00  01 00 00 00 00 00 00 00  02 00 00 00 00 00 00 00  03 00 00 00 00 00 00 00  78
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"

namespace regent::raft {

inline constexpr size_t kConfigurationNodesMax = 1000;  // in each of the three lists

struct ConfigurationEntry {
  Configuration configuration;
  std::string context;
  bool operator==(const ConfigurationEntry&) const = default;
};

std::string Encode(const ConfigurationEntry& entry);
// nullopt: malformed, or not a valid configuration.
std::optional<ConfigurationEntry> DecodeConfigurationEntry(std::string_view payload);

// True if the configuration may appear in a log: at least one voter, no duplicate in a list, no incoming voter among
// the learners, no id 0, and at most kConfigurationNodesMax nodes in each list. A pact needs exactly one half with two voters.
bool IsValid(const Configuration& configuration);
// A pact begins and ends only in a change from or to another number of voters. Neither configuration is joint.
bool RespectsPact(const Configuration& current, const Configuration& target);

// The first entry of a change from `current` to `target`, neither of them joint. It is joint if the voters differ.
Configuration StepTowards(const Configuration& current, const Configuration& target);
// The configuration that ends the joint one.
Configuration LeaveJoint(const Configuration& joint);

// True for a voter in either half, and for a learner.
bool IsMember(const Configuration& configuration, NodeId id);

}  // namespace regent::raft
