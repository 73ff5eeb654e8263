// Clusters in every state that operators see, as the node would report them.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "server/healing/health/cluster_status.h"

namespace regent::server {

inline constexpr int64_t kNow = 1'767'268'914 + 180;  // three minutes after 2026-01-01 12:01:54 UTC

inline MemberStatus Member(uint64_t number, std::string zone, MemberRole role,
                           MemberState state = MemberState::kReady) {
  const std::string text = std::to_string(number);
  MemberStatus member{.id = 0x1000 + number, .name = "n" + text, .zone = std::move(zone), .role = role, .state = state};
  member.peer_urls = {"https://10.0.0." + text + ":2380"};
  member.silence = std::chrono::milliseconds(400);
  member.step = std::chrono::microseconds(1200);
  member.stoppable = true;
  if (role == MemberRole::kStandby) member.why_not = "three members vote already";
  if (state == MemberState::kUnreachable) {
    member.silence = std::chrono::minutes(3);
    member.lost = true;
  }
  return member;
}

inline MemberStatus Voter(uint64_t number, std::string zone = "", MemberState state = MemberState::kReady) {
  return Member(number, std::move(zone), MemberRole::kVoter, state);
}
inline MemberStatus Standby(uint64_t number, std::string zone = "", MemberState state = MemberState::kReady) {
  return Member(number, std::move(zone), MemberRole::kStandby, state);
}

// n1 answers and leads. There is a quorum, and healing is on.
inline ClusterStatus Cluster(size_t failure_tolerance, std::vector<MemberStatus> members) {
  ClusterStatus status{.cluster_id = 0xc1c1, .member_id = 0x1001, .leader = 0x1001, .quorum = true};
  status.failure_tolerance = failure_tolerance;
  status.healing = true;
  status.members = std::move(members);
  return status;
}

inline ClusterStatus OneNode() {
  ClusterStatus status = Cluster(0, {Voter(1)});
  status.members[0].stoppable = false;
  return status;
}

inline ClusterStatus TwoNodes() {
  ClusterStatus status = Cluster(0, {Voter(1), Standby(2)});
  status.members[0].stoppable = false;
  status.members[1].why_not = "two voters would both be needed";
  return status;
}

inline ClusterStatus ThreeNodes() {
  ClusterStatus status = Cluster(1, {Voter(1, "a"), Voter(2, "b"), Voter(3, "c")});
  status.zones = {{"a", true}, {"b", true}, {"c", true}};
  return status;
}

// n2 has failed, and nothing can replace it.
inline ClusterStatus OneLost() {
  ClusterStatus status = Cluster(0, {Voter(1), Voter(2, "", MemberState::kUnreachable), Voter(3)});
  status.members[0].stoppable = status.members[2].stoppable = false;
  return status;
}

// n4 has replaced n2. This is the example in status_text.h.
inline ClusterStatus Replaced() {
  ClusterStatus status = Cluster(
      1, {Voter(1, "a"), Standby(2, "c", MemberState::kUnreachable), Voter(3, "b"), Voter(4, "c"), Standby(5, "a")});
  status.zones = {{"a", true}, {"b", true}, {"c", true}};
  status.changes = {{.ids = {0x1001, 0x1003, 0x1004}, .why = "n4 replaces n2 (lost)", .unix_seconds = kNow - 180},
                    {.ids = {0x1001, 0x1002, 0x1003}, .why = "n2 and n3 become voters", .unix_seconds = kNow - 86'400},
                    {.ids = {0x1001}, .why = "n1 becomes a voter", .unix_seconds = kNow - 90'000}};
  return status;
}

// The data of n2 differs, and the disk of n3 is full.
inline ClusterStatus Alarmed() {
  ClusterStatus status = ThreeNodes();
  status.alarms = {{0x1002, api::AlarmType::kCorrupt}, {0x1003, api::AlarmType::kNoSpace}};
  return status;
}

// n2 and n3 have failed, and n1 is alone.
inline ClusterStatus NoQuorum() {
  ClusterStatus status = Cluster(
      0, {Voter(1), Voter(2, "", MemberState::kUnreachable), Voter(3, "", MemberState::kUnreachable), Standby(4)});
  status.quorum = false;
  status.leader = 0;
  for (MemberStatus& member : status.members) member.stoppable = false;
  return status;
}

// A cluster that was started with etcd's flags: n2 has failed, and n4 would replace it.
inline ClusterStatus HealingOff() {
  ClusterStatus status = OneLost();
  status.members.push_back(Standby(4));
  status.healing = false;
  status.next_voters = {0x1001, 0x1003, 0x1004};
  status.next_why = "n4 replaces n2 (lost)";
  status.next_blocked_by = "healing is off";
  return status;
}

inline ClusterStatus Drained() {
  ClusterStatus status = Replaced();
  status.members[4].drained = true;
  return status;
}

inline ClusterStatus FifteenMembers() {
  std::vector<MemberStatus> members;
  for (uint64_t i = 1; i <= 15; ++i) members.push_back(i <= 5 ? Voter(i, "z" + std::to_string(i % 3)) : Standby(i));
  ClusterStatus status = Cluster(2, std::move(members));
  status.voters_max = 5;
  status.zones = {{"z0", true}, {"z1", true}, {"z2", true}};
  status.members[6].state = MemberState::kCatchingUp;
  status.members[6].behind = 1'234'567;
  status.members[7].state = MemberState::kNotStarted;
  status.members[8].state = MemberState::kDiskFull;
  status.members[9].state = MemberState::kSettling;
  status.members[10].state = MemberState::kStopping;
  status.members[2].slow = true;
  status.members[2].step = std::chrono::milliseconds(140);
  return status;
}

inline ClusterStatus HundredNodes() {
  ClusterStatus status = Replaced();
  for (uint64_t number = 6; number <= 100; ++number) {
    status.spares.push_back(Member(number, number % 2 == 0 ? "a" : "b", MemberRole::kSpare,
                                   number == 6 ? MemberState::kUnreachable : MemberState::kReady));
  }
  status.spares[1].has_room = false;
  status.spares[1].why_not = "it has too little disk space";
  return status;
}

// Names, zones and addresses that could break the output.
inline ClusterStatus OddNames() {
  ClusterStatus status = ThreeNodes();
  status.members[0].name = "<script>alert('n1')</script>";
  status.members[1].name = "\x1b[31mn2\n\xff";
  status.members[2].name = "";
  status.members[2].zone = "Zürich & \"Köln\"";
  status.zones[2].name = status.members[2].zone;
  status.members[2].peer_urls = {"http://[fd00::3]:2380", "http://[fd00::3]:2381", "http://node-with-a-name.example"};
  return status;
}

inline std::vector<std::pair<std::string, ClusterStatus>> AllClusters() {
  return {{"one-node", OneNode()},       {"two-nodes", TwoNodes()}, {"three-nodes", ThreeNodes()},
          {"one-lost", OneLost()},       {"replaced", Replaced()},  {"no-quorum", NoQuorum()},
          {"healing-off", HealingOff()}, {"drained", Drained()},    {"fifteen-members", FifteenMembers()},
          {"odd-names", OddNames()},     {"alarmed", Alarmed()},    {"hundred-nodes", HundredNodes()}};
}

}  // namespace regent::server
