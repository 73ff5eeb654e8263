// The facts and sentences about a cluster's state that the text, the page and the answers to commands share.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

bool IsHighlyAvailable(const ClusterStatus& status);

bool Responds(const MemberStatus& member);
bool WaitsForRepair(const MemberStatus& member);
bool IsAble(const MemberStatus& member);  // in sync, so that its vote counts
// No leader can be elected although the voters may respond (server/healing/history/history_guard.h).
bool WaitsForBetterLog(const ClusterStatus& status);

// A voter whose disk is full, if a majority is missing only because of such voters. Otherwise null.
const MemberStatus* FindStoppingDisk(const ClusterStatus& status);
std::string FullDiskText(const ClusterStatus& status, const MemberStatus& member);  // "the disk of n1 is full"
std::string SpaceAdvice(const ClusterStatus& status, const MemberStatus& member);   // "free disk space on n1"

std::vector<const MemberStatus*> Voters(const ClusterStatus& status);

// Finds a member or a spare by its name or its ID in hexadecimal. The error for an unknown or ambiguous name lists the members.
absl::StatusOr<const MemberStatus*> FindMember(const ClusterStatus& status, std::string_view name_or_id);

// A member's name as printable text. Its ID, if it has no name or is no member any more.
const MemberStatus* FindId(const ClusterStatus& status, uint64_t id);  // null: there is no such member
std::string NameOf(const ClusterStatus& status, uint64_t id);

// Names a member in a command that an operator may paste into a shell: by its ID, unless its name is plain and unique.
std::string ArgumentFor(const ClusterStatus& status, uint64_t id);

// Leader, other voters, standbys, and last the standbys that do not respond.
std::vector<const MemberStatus*> ByImportance(const ClusterStatus& status);

// The hosts of a member's peer URLs, without repetition: "10.0.0.1".
std::string AddressOf(const MemberStatus& member);

std::string_view RoleText(const ClusterStatus& status,
                          const MemberStatus& member);  // "leader", "voter", "standby", "spare"
std::string StateText(const MemberStatus& member);      // "unreachable for 3m"

// What the cluster survives: "any 1 of 3 voters, or zone a, b or c". REQUIRES: it is highly available.
std::string ToleranceText(const ClusterStatus& status);

// Whether the cluster becomes highly available within moments, without an operator.
bool WillBecomeAvailable(const ClusterStatus& status);

// What makes the cluster highly available, or restores the quorum: "add a third machine". Empty if it has both.
std::string AdviceText(const ClusterStatus& status);

// What each active alarm means, and what to do: "CORRUPT: n2 has different data, so all writes fail. Replace n2, …".
std::vector<std::string> AlarmTexts(const ClusterStatus& status);

// Whether a scrub has found damage on this running member.
bool HasDamage(const MemberStatus& member);

// What is wrong with a member's data, and how often it was repaired.
std::vector<std::string> RepairNotes(const MemberStatus& member);

// "12.0 MiB of 48.0 MiB (25%) at 2.0 MiB/s, about 18s left"
std::string ProgressText(const CopyProgress& copy);
// "copies the store of n1: " and the progress. Empty if the member receives no copy.
std::string CopyNote(const ClusterStatus& status, const MemberStatus& member);

// What limits a node as a holder of a vote or a copy: "under pressure", "little disk space".
std::vector<std::string> CapacityNotes(const MemberStatus& node);
std::string PressureText(const Capacity& capacity);  // "CPU 3%, I/O 0%, memory 0%"

// Whether the status lists this spare even among many. It only counts the others.
bool NeedsAttention(const MemberStatus& spare);
// "32 serving (17 in zone a, 15 in zone b), 2 unreachable"
std::string SparesText(const ClusterStatus& status);

// The change that the controller wants next: "n4 replaces n2 (lost)". "none" if there is none.
std::string NextChangeText(const ClusterStatus& status);

std::string DurationText(std::chrono::milliseconds duration);  // "45s", "3m", "2h", "5d"
std::string StepText(std::chrono::microseconds step);          // "1.2 ms"; "" if it is unknown
std::string BytesText(uint64_t bytes);
std::string CountText(uint64_t count);                                                    // "12,345"
std::string ListText(const std::vector<std::string>& names, std::string_view last_word);  // "a, b or c"

}  // namespace regent::server
