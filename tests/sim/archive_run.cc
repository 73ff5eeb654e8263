#include "tests/sim/archive_run.h"

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "storage/disk/formats.h"
#include "tests/sim/site_faults.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

ArchiveSetup DrawSetup(Site& site, uint64_t seed) {
  ArchiveSetup setup{.seed = seed,
                     .clock = site.OneIn(2) ? BucketClock::kAlways : static_cast<BucketClock>(site.Draw(3))};
  setup.settings.interval_seconds = site.OneIn(3) ? 4 : 1;
  setup.settings.keep_seconds = site.OneIn(4) ? storage::ArchiveSettings().keep_seconds : site.OneIn(3) ? 12 : 45;
  setup.settings.metered = site.OneIn(8);
  setup.limits.part_bytes = site.OneIn(2) ? 1000 : 8000;
  if (site.OneIn(2)) setup.limits.spool.objects_max = 1 + site.Draw(12);
  if (site.OneIn(4)) setup.limits.frozen_for = seconds(10);
  setup.compacts_one_in = site.OneIn(4) ? 0 : 4 + site.Draw(40);
  return setup;
}

class ArchiveDays {
 public:
  ArchiveDays(uint64_t seed, const Mutants& mutants) : site_(seed, mutants), archive_(site_, DrawSetup(site_, seed)) {}

  ArchiveResult Run() {
    const MonotonicTime begun = site_.now();
    Build();
    for (uint64_t round = 1; round <= kRounds && !broken(); ++round) {
      site_.BeginStep(10 * round);
      person_.BackUp();
      site_faults_.Begin();
      is_disturbed_ = false;
      for (uint64_t left = 2 + site_.Draw(5); left > 0 && !broken(); --left) {
        site_.BeginStep(10 * round + left);
        InjectOne();
      }
      site_.BeginStep(10 * round + 9);
      if (!broken()) Settle();
    }
    if (!broken() && (site_.OneIn(2) || !site_.spares().empty())) DeleteAndUndo(site_, archive_, counters_.undo);
    counters_.faults = faults_.counts();
    counters_.bucket = archive_.bucket().counters();
    counters_.checks = archive_.checker().counters();
    counters_.full_spools = archive_.spooled_max() == archive_.setup().limits.spool.objects_max ? 1 : 0;
    counters_.snapshots = archive_.histories().snapshots();
    counters_.restore_points = archive_.histories().restore_points().size();
    counters_.compactions = archive_.load().compactions();
    counters_.virtual_seconds = static_cast<uint64_t>((site_.now() - begun) / seconds(1));
    return {site_.verdict().what(), site_.trace_hash() ^ counters_.bucket.requests, counters_};
  }

 private:
  static constexpr uint64_t kRounds = 2;
  static constexpr int kRepairsMax = 6;

  void Build() {
    const bool has_old_member = site_.OneIn(8);
    site_.ExpectHistories();
    OfferUndo(site_, archive_);
    site_.prepare = [this, has_old_member, before = site_.prepare](Installation& machine) {
      before(machine);
      machine.flags()["scrub-interval"] = "10s";
      if (has_old_member && site_.all().size() == 1) machine.traits().command_format = storage::kPreviousFormat;
    };
    Installation& first = site_.Init();
    site_.Command(first, absl::StrCat("/set?standbys=", site_.Draw(2)));
    const std::string token = site_.IssueToken(first);
    for (uint64_t more = site_.OneIn(3) ? 3 : 2; more > 0; --more) site_.Join(site_.Add(), token);
    MakeWhole();
    if (const absl::Status started = archive_.Start(); !started.ok()) Broken("the start fails: " + started.ToString());
    if (has_old_member) Upgrade(first);
    archive_.causes().dropped_history = archive_.setup().limits.frozen_for < server::ArchiveOptions().frozen_for;
    site_.RunFor(milliseconds(site_.Draw(site_.OneIn(4) ? 1500 : 10'000)));
  }

  void Upgrade(Installation& old) {
    ++counters_.mixed_starts;
    archive_.causes().disturbed = true;
    old.traits().command_format = storage::NewestCommandFormat();
    old.Restart();
    site_.RunFor(seconds(10));
    MakeWhole();
  }

  void InjectOne() {
    const milliseconds pause(site_.Draw(site_.OneIn(3) ? 40'000 : 5'000));
    const ArchiveLoad before = archive_.load();
    if (has_site_faults_ && site_.OneIn(2)) {
      site_faults_.InjectOne();
      ++counters_.site_faults;
      is_disturbed_ = true;
    } else {
      is_disturbed_ |= faults_.InjectOne();
    }
    archive_.causes().disturbed |= is_disturbed_;
    site_.RunFor(pause);
    archive_.checker().CheckRestores(2);
    if (is_disturbed_ || counters_.site_faults > 0) return;
    counters_.undisturbed_writes += archive_.load().answered() - before.answered();
    if (archive_.load().unanswered() > before.unanswered()) Broken("a fault of the archive delays a write");
  }

  void Settle() {
    LOG(INFO) << "== the faults end";
    faults_.End();
    site_faults_.EndAbsences();
    site_faults_.End(/*keep_handicap=*/false);
    MakeWhole();
    const bool has_orders = person_.TakeOrders();
    counters_.orders += has_orders ? 1 : 0;
    archive_.Resume(site_faults_.harm(), has_orders);
    ++counters_.rounds;
    counters_.excused_rounds += archive_.causes().second_history ? 1 : 0;
    PartFromClone();
    archive_.AwaitComplete();
  }

  // site_run.h checks when a site may need a person.
  void MakeWhole() {
    const auto find = [this] {
      const std::string left = person_.EndMaintenance();
      return left.empty() ? site_.FindFlaw() : left;
    };
    for (int mends = 0; !broken(); ++mends) {
      const std::string flaw = site_.Await(find, seconds(50));
      if (flaw.empty()) return;
      if (mends == kRepairsMax || counters_.site_faults == 0) return Broken("the site does not become whole: " + flaw);
      person_.Mend();
    }
  }

  // A leader lists the bucket before each base, and otherwise daily.
  void PartFromClone() {
    const Installation* const clone = archive_.clone();
    if (clone != nullptr && clone->node() != nullptr && archive_.setup().has_frequent_bases()) {
      const auto find = [&]() -> std::string {
        const auto status = clone->node() == nullptr ? nullptr : clone->process()->archive().status();
        return status != nullptr && status->timeline == archive_.Status().timeline ? "a clone shares the timeline" : "";
      };
      if (const std::string flaw = site_.Await(find, seconds(120)); !flaw.empty()) Broken(flaw);
      ++counters_.parted_clones;
    }
    archive_.EndClone();
  }

  bool broken() { return site_.verdict().broken(); }
  void Broken(const std::string& what) { site_.verdict().Broken(what); }

  ArchiveCounters counters_;
  Site site_;
  SiteArchive archive_;
  SiteOperator person_{site_};
  ArchiveFaults faults_{site_, archive_};
  const bool has_site_faults_ = site_.OneIn(3);
  SiteFaults site_faults_{site_, person_};
  bool is_disturbed_ = false;  // in this round
};

}  // namespace

ArchiveResult RunArchive(uint64_t seed, const Mutants& mutants) { return ArchiveDays(seed, mutants).Run(); }

}  // namespace regent::sim
