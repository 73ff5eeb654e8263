// What can happen at a site, and what its operator does on an ordinary day. Each run draws a subset with weights of its own, so
// that rare combinations are frequent in some runs. No fault waits for the cluster, so their effects overlap.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/site.h"
#include "tests/sim/site_operator.h"

namespace regent::sim {

// What has happened since the site was whole, as far as it decides what the manual promises.
struct Harm {
  size_t voters = 0, copies = 0;                // when it began. A setting lowers them
  std::set<const Installation*> without_log;    // it was lost, damaged or replaced by an old image
  std::set<const Installation*> without_store;  // it was damaged
  size_t old_images = 0;
  bool had_outage = false;  // a node was down or could not be reached
  bool had_healing_off = false;
  bool had_full_disk = false;
  bool disturbed_join = false;    // a node lost data while it may have been joining
  bool undoes_order = false;      // an old image, or a machine that returns, is from before an order of the operator
  bool lost_member_file = false;  // both copies, or a node was removed
  Installation* handicapped = nullptr;  // it accepts no connections, or cannot write one copy of its member file
  bool handicap_hits_member = false;

  // By the table "What heals automatically" in docs/deploy/cluster.md, and "What it cannot survive" in docs/deploy/two-nodes.md.
  bool MayNeedPerson() const;
  // By the list "When acknowledged writes can be lost" in docs/reference/failure-handling.md, without the operator's orders.
  bool MayLoseWrites() const;
  // The others can be highly available without the handicapped machine.
  bool MustBearHandicap() const;
};

class SiteFaults {
 public:
  static constexpr size_t kKinds = 31;
  using Counts = std::array<uint64_t, kKinds>;
  static const char* NameOf(size_t kind);

  SiteFaults(Site& site, SiteOperator& person);

  bool MayInject(std::string_view kind) const;
  void Begin();  // REQUIRES: the site is whole
  void InjectOne();
  void HangDisk();  // beside those, for less time than would end the process
  // A person has acted, or writes may be lost. The machines that are absent may have no place afterwards.
  void NoteBreak() { absent_missed_break_ |= !absent_.empty(); }
  void NoteOutage() { harm_.had_outage = true; }  // for a fault of the caller
  void EndAbsences();
  // The power returns, and disks and links work again. `keep_handicap`: all but Harm::handicapped.
  void End(bool keep_handicap);

  const Harm& harm() const { return harm_; }
  const Counts& counts() const { return counts_; }

 private:
  struct Kind {
    const char* name;
    size_t weight;
    void (SiteFaults::*inject)();
  };
  static const std::array<Kind, kKinds> kTable;

  Installation& Pick();  // often the one of the last fault
  Site::Machines PickSeveral();
  Installation& Handicap();
  void Return(Installation& machine);
  void NoteLoss(std::set<const Installation*>& without, Installation& machine);

  void SwitchOff();
  void SwitchAllOff();
  void SwitchOn();
  void FailPowerAtStep();
  void RestartProcess();
  void Die();
  void Leave();
  void RotStore();
  void BreakStore();
  void ZeroLog();
  void LoseDataDisk();
  void LoseBothDisks();
  void TakeImages();
  void RollBack();
  void FillDataDisk();
  void FillSystemDisk();
  void ThinLink();
  void CutLinks();
  void CloseFirewall();
  void ChangeAddresses();
  void RenewTokens();
  void RevokeTokens();
  void Set();
  void SwitchHealing();
  void Drain();
  void Replace();
  void Recover();
  void Restore();
  void Force();
  void EnableUsers();
  void Upgrade();

  Site& site_;
  SiteOperator& person_;
  std::vector<size_t> urn_;  // kinds, each as often as its weight
  Harm harm_;
  Counts counts_{};
  Installation* last_ = nullptr;
  bool blocks_handicapped_ = false;
  std::vector<std::pair<Installation*, std::shared_ptr<Disks>>> images_;  // of one moment
  MonotonicTime images_at_;
  uint64_t breaks_at_images_ = 0;
  Site::Machines voters_at_images_;
  Site::Machines dead_;
  uint64_t breaks_at_first_death_ = 0;
  Site::Machines absent_;
  bool absent_missed_break_ = false;
};

}  // namespace regent::sim
