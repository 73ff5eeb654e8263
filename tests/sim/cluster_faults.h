// The faults of the cluster simulation, how often each one happens, and the sizes of the clusters.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <random>

#include "tests/sim/scheduler.h"

namespace regent::sim {

enum class Fault : uint8_t {
  kPowerLoss,
  kAllPowerLoss,
  kCleanStop,
  kBrokenDisk,
  kSlowDisk,
  kSlowApply,
  kPause,
  kPartition,
  kOneWay,
  kStorm,
  kFalseAlarm,
  kMoveLeader,
  kDiskLost,
  kPausedAndCutOff,
  kSecondLife,
  kRecovery,
  kRecoveryElsewhere,  // the last one
};
inline constexpr size_t kFaultKinds = static_cast<size_t>(Fault::kRecoveryElsewhere) + 1;

inline constexpr Fault kFaults[] = {Fault::kPowerLoss,       Fault::kPowerLoss,
                                    Fault::kPowerLoss,       Fault::kAllPowerLoss,
                                    Fault::kCleanStop,       Fault::kSlowDisk,
                                    Fault::kPause,           Fault::kPartition,
                                    Fault::kPartition,       Fault::kPartition,
                                    Fault::kOneWay,          Fault::kOneWay,
                                    Fault::kStorm,           Fault::kStorm,
                                    Fault::kFalseAlarm,      Fault::kMoveLeader,
                                    Fault::kBrokenDisk,      Fault::kDiskLost,
                                    Fault::kPausedAndCutOff, Fault::kPausedAndCutOff,
                                    Fault::kSecondLife,      Fault::kRecoveryElsewhere,
                                    Fault::kSlowApply};

// How long clients wait between operations. It also determines the time between faults and between writes.
struct Pace {
  Duration thought_max;
  Duration fault_longest;  // of a partition or a storm; twice the maximum time without power
};
inline constexpr Pace kPaces[] = {{std::chrono::milliseconds(110), std::chrono::seconds(8)},
                                  {std::chrono::seconds(1), std::chrono::seconds(15)},
                                  {std::chrono::seconds(4), std::chrono::seconds(30)},
                                  {std::chrono::seconds(8), std::chrono::seconds(60)}};

struct PlannedFault {
  uint64_t at = 0;  // injected after this many operations have started
  Fault fault = Fault::kPowerLoss;
};

// Schedules every fault of kFaults three times, before the last tenth of the operations. Two recoveries come late, because
// they leave one member, and a cluster of one tests little of the protocol.
inline std::deque<PlannedFault> PlanFaults(std::mt19937_64& random, uint64_t operations) {
  std::deque<PlannedFault> plan;
  for (int round = 0; round < 3; ++round) {
    for (const Fault fault : kFaults) plan.push_back({random() % (operations * 9 / 10) + 20, fault});
  }
  for (int i = 0; i < 2; ++i) {
    plan.push_back({operations * 6 / 10 + random() % (operations * 3 / 10), Fault::kRecovery});
  }
  std::stable_sort(plan.begin(), plan.end(), [](const PlannedFault& a, const PlannedFault& b) { return a.at < b.at; });
  return plan;
}

// The fastest clock of any machine. No member can count the time of a lease faster.
inline constexpr double kFastestClock = 1.05;

inline constexpr size_t kSizes[] = {3, 3, 5, 3, 1, 3, 5, 7};  // cluster sizes, chosen by seed

inline const char* NameOf(Fault fault) {
  switch (fault) {
    case Fault::kPowerLoss:
      return "power loss";
    case Fault::kAllPowerLoss:
      return "power loss on all machines";
    case Fault::kCleanStop:
      return "clean stop";
    case Fault::kBrokenDisk:
      return "broken disk";
    case Fault::kSlowDisk:
      return "slow disk";
    case Fault::kSlowApply:
      return "slow apply";
    case Fault::kPause:
      return "pause";
    case Fault::kPartition:
      return "partition";
    case Fault::kOneWay:
      return "one-way partition";
    case Fault::kStorm:
      return "storm";
    case Fault::kFalseAlarm:
      return "false alarm";
    case Fault::kMoveLeader:
      return "leadership transfer";
    case Fault::kDiskLost:
      return "disk lost";
    case Fault::kPausedAndCutOff:
      return "paused and cut off";
    case Fault::kSecondLife:
      return "disk lost, restart under the same id";
    case Fault::kRecovery:
      return "all but one lost, and the cluster recovered";
    case Fault::kRecoveryElsewhere:
      return "recovery on the small side of a partition";
  }
  return "";
}

}  // namespace regent::sim
