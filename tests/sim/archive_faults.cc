#include "tests/sim/archive_faults.h"

#include <iterator>
#include <utility>

#include "glog/logging.h"

namespace regent::sim {

using std::chrono::milliseconds;

const std::array<ArchiveFaults::Kind, ArchiveFaults::kKinds> ArchiveFaults::kTable = {{
    {"outages", 4, &ArchiveFaults::CutBucket},
    {"partial-outages", 2, &ArchiveFaults::CutBucketForSome},
    {"flaky-buckets", 3, &ArchiveFaults::FailSomeRequests},
    {"full-buckets", 1, &ArchiveFaults::RefusePuts},
    {"write-once-buckets", 1, &ArchiveFaults::RefuseDeletes},
    {"thin-links", 2, &ArchiveFaults::ThinLink},
    {"mended-buckets", 2, &ArchiveFaults::RepairBucket},
    {"damaged-objects", 2, &ArchiveFaults::DamageObject},
    {"lifecycle-rules", 3, &ArchiveFaults::ExpireOldObjects},
    {"wrong-clocks", 3, &ArchiveFaults::ShiftClocks},
    {"lost-leaders", 4, &ArchiveFaults::LoseLeader, true},
    {"cut-off-leaders", 3, &ArchiveFaults::CutLeaderOff, true},
    {"power-losses-at-a-step", 2, &ArchiveFaults::FailLeaderAtStep, true},
    {"restarts-of-all", 3, &ArchiveFaults::RestartAll, true},
    {"restarts-in-outages", 4, &ArchiveFaults::RestartAllInOutage, true},
    {"clones", 2, &ArchiveFaults::Clone, true},
    {"new-starts", 2, &ArchiveFaults::StartAgain},
    {"users", 1, &ArchiveFaults::EnableUsers},
}};

ArchiveFaults::ArchiveFaults(Site& site, SiteArchive& archive) : site_(site), archive_(archive) {
  std::vector<size_t> all;
  for (size_t kind = 0; kind < kKinds; ++kind) all.insert(all.end(), kTable[kind].weight, kind);
  for (uint64_t kinds = 2 + site_.Draw(5); kinds > 0; --kinds) urn_.push_back(all[site_.Draw(all.size())]);
}

bool ArchiveFaults::InjectOne() {
  const size_t kind = urn_[site_.Draw(urn_.size())];
  LOG(INFO) << "== fault: " << kTable[kind].name;
  ++counts_[kind];
  (this->*kTable[kind].inject)();
  return kTable[kind].disturbs_clients;
}

void ArchiveFaults::End() {
  RepairBucket();
  for (Installation* machine : site_.all()) SiteArchive::SetClockError(*machine, {});
}

Installation& ArchiveFaults::Leader() {
  Installation* const leader = archive_.FindLeader();
  return leader == nullptr ? *site_.all().front() : *leader;
}

// ---- the bucket ----------------------------------------------------------------------------------------------------

BucketFaults& ArchiveFaults::Trouble() {
  BucketFaults& faults = archive_.bucket().faults();
  faults.hangs = site_.OneIn(3);
  faults.fails_with_effect = site_.OneIn(3);
  archive_.causes().unseen_base |= faults.fails_with_effect;
  return faults;
}

void ArchiveFaults::CutBucket() { Trouble().is_down = true; }

void ArchiveFaults::CutBucketForSome() {
  BucketFaults& faults = Trouble();
  faults.down_for = {Leader().name(), site_.all().back()->name()};
}

void ArchiveFaults::FailSomeRequests() { Trouble().fails_one_in = 2 + site_.Draw(12); }

void ArchiveFaults::RefusePuts() { archive_.bucket().faults().refuses_puts = true; }

void ArchiveFaults::RefuseDeletes() {
  archive_.bucket().faults().refuses_deletes = archive_.bucket().faults().refuses_replacing = true;
}

void ArchiveFaults::ThinLink() {
  archive_.causes().unseen_base = true;
  archive_.bucket().faults().bytes_per_second = 200 + site_.Draw(2000);
}

void ArchiveFaults::RepairBucket() { archive_.bucket().faults() = {}; }

// Damage may last until the next base, and no run waits a week for that.
void ArchiveFaults::DamageObject() {
  SimulatedBucket::Objects& objects = archive_.bucket().objects();
  if (objects.empty() || !archive_.setup().has_frequent_bases()) return;
  archive_.causes().damage = archive_.causes().hidden_damage = true;
  if (site_.OneIn(10)) return objects.clear();
  const uint64_t back = site_.Draw(site_.OneIn(2) ? objects.size() : 5) % objects.size();
  const auto object = std::prev(objects.end(), static_cast<ptrdiff_t>(back + 1));
  LOG(INFO) << "== on " << object->first;
  if (site_.OneIn(2)) {
    objects.erase(object);
  } else {
    ++object->second[site_.Draw(object->second.size())];
  }
}

// All objects up to some restore point, or only the large ones, which are those of the bases.
void ArchiveFaults::ExpireOldObjects() {
  archive_.causes().damage = true;
  const uint64_t last = archive_.Status().progress.base.number + site_.Draw(4);
  const bool deletes = site_.OneIn(2), spares_logs = site_.OneIn(2);
  std::erase_if(archive_.bucket().objects(), [&](const auto& object) {
    const std::optional<storage::ObjectName> name = storage::ParseObjectName(object.first);
    if (!name.has_value() || name->series.restore_point.number > last) return false;
    if (spares_logs && name->series.kind == storage::SeriesKind::kLog) return false;
    if (!deletes) archive_.bucket().cold().insert(object.first);
    return deletes;
  });
}

// ---- machines ------------------------------------------------------------------------------------------------------

void ArchiveFaults::ShiftClocks() {
  archive_.causes().wrong_clock = true;
  archive_.causes().wrong_times |= archive_.setup().clock == BucketClock::kNever;
  const Duration error = std::chrono::days(site_.OneIn(2) ? 365 : -365);
  for (Installation* machine : site_.OneIn(2) ? site_.all() : Site::Machines{&Leader()})
    SiteArchive::SetClockError(*machine, error);
}

void ArchiveFaults::LoseLeader() {
  Installation& leader = Leader();
  if (site_.OneIn(2)) return site_.OneIn(2) ? leader.Kill() : leader.Restart();
  leader.SwitchOff();
  site_.RunFor(milliseconds(site_.Draw(15'000)));
  leader.SwitchOn();
}

// It still reaches the bucket.
void ArchiveFaults::CutLeaderOff() {
  Plug& plug = Leader().plug();
  plug.is_isolated = true;
  site_.RunFor(milliseconds(site_.Draw(8000)));
  plug.is_isolated = false;
}

void ArchiveFaults::FailLeaderAtStep() { Leader().FailPowerAfter(1 + site_.Draw(60), milliseconds(site_.Draw(3000))); }

void ArchiveFaults::RestartAll() {
  for (Installation* machine : site_.all()) {
    site_.lives().OnChanged(*machine);
    machine->SwitchOff();
  }
  for (Installation* machine : site_.all()) machine->SwitchOn();
}

// Nothing is spooled while a request hangs, so a compaction now leaves a hole.
void ArchiveFaults::RestartAllInOutage() {
  const BucketFaults before = std::exchange(archive_.bucket().faults(), {.is_down = true, .hangs = true});
  site_.RunFor(milliseconds(3000 + site_.Draw(12'000)));
  RestartAll();
  archive_.bucket().faults() = before;
}

// ---- the operator --------------------------------------------------------------------------------------------------

void ArchiveFaults::Clone() { archive_.Clone(); }

void ArchiveFaults::StartAgain() {
  if (!site_.OneIn(4)) archive_.Stop().IgnoreError();
  site_.RunFor(milliseconds(site_.OneIn(2) ? 0 : site_.Draw(5000)));
  archive_.Start().IgnoreError();
}

void ArchiveFaults::EnableUsers() { site_.clients().EnableUsers(); }

}  // namespace regent::sim
