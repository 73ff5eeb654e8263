// What can happen to a site's archive, beside the faults of site_faults.h. Each run draws a subset.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "tests/sim/site_archive.h"

namespace regent::sim {

class ArchiveFaults {
 public:
  static constexpr size_t kKinds = 18;
  using Counts = std::array<uint64_t, kKinds>;
  static const char* NameOf(size_t kind) { return kTable[kind].name; }

  ArchiveFaults(Site& site, SiteArchive& archive);

  // Returns whether the fault may disturb the clients.
  bool InjectOne();
  // The bucket works again, and the clocks are right. A clone keeps running.
  void End();
  const Counts& counts() const { return counts_; }

 private:
  struct Kind {
    const char* name;
    size_t weight;
    void (ArchiveFaults::*inject)();
    bool disturbs_clients = false;
  };
  static const std::array<Kind, kKinds> kTable;

  Installation& Leader();  // any machine if there is none
  BucketFaults& Trouble();

  void CutBucket();
  void CutBucketForSome();
  void FailSomeRequests();
  void RefusePuts();
  void RefuseDeletes();
  void ThinLink();
  void RepairBucket();
  void DamageObject();
  void ExpireOldObjects();
  void ShiftClocks();
  void LoseLeader();
  void CutLeaderOff();
  void FailLeaderAtStep();
  void RestartAll();
  void RestartAllInOutage();
  void Clone();
  void StartAgain();
  void EnableUsers();

  Site& site_;
  SiteArchive& archive_;
  std::vector<size_t> urn_;
  Counts counts_{};
};

}  // namespace regent::sim
