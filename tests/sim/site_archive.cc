#include "tests/sim/site_archive.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "storage/disk/layout.h"

namespace regent::sim {

SiteArchive::SiteArchive(Site& site, ArchiveSetup setup)
    : site_(site),
      setup_(std::move(setup)),
      site_file_{.place = {.to = "s3://simulated/site",
                           .endpoint = "http://127.0.0.1:9000",
                           .region = "simulated",
                           .access_key_id = "operator",
                           .secret_access_key = "the-secret-of-the-bucket"},
                 .key = {{1, 2, 3}}} {
  site_.prepare = [this, before = site_.prepare](Installation& machine) {
    before(machine);
    Prepare(machine);
  };
  site_.loop().Post([this] { Act(); });
}

void SiteArchive::Prepare(Installation& machine) {
  SetClockError(machine, {});
  Traits& traits = machine.traits();
  traits.on_started = [this, &machine, before = traits.on_started](server::NodeStorage& storage) {
    before(storage);
    if (!storage.is_spare)
      storage.state_machine = histories_.Record(std::move(storage.state_machine), lacked_[&machine]);
  };
  traits.archive = [this, &machine](SimulatedHost& host) {
    server::ArchiveOptions options = setup_.limits;
    options.open_bucket = [this, &machine, &host](const server::BucketOptions&) {
      return bucket_.Connect(machine.name(), host.running());
    };
    options.new_loop = [this, &host](const std::string& name) { return bucket_.MakeBlocking(host.NewLoop(name)); };
    return options;
  };
}

void SiteArchive::SetClockError(Installation& machine, Duration error) {
  machine.traits().clock_offset = SimulatedBucket::kEpoch + error;
}

std::vector<std::string> SiteArchive::SpoolOf(Installation& machine) {
  const std::string folder = layout::In(layout::MemberFolder(kDataDir), layout::kArchive);
  std::vector<std::string> paths = machine.disks().List(folder).value_or(std::vector<std::string>());
  for (std::string& path : paths) path = layout::In(folder, path);
  return paths;
}

// Each leader has clients, so each history has changes of its own.
void SiteArchive::Act() {
  site_.loop().PostAfter(setup_.pause, [this] { Act(); });
  for (Installation* machine : site_.all()) Look(*machine);
  if (clone_ != nullptr) Look(*clone_);
  const Installation* const leader = site_.all().empty() ? nullptr : FindLeader();
  const uint64_t term = leader == nullptr ? 0 : leader->node()->led_term();
  const bool goes_on = std::exchange(led_term_, term) == term && term != 0;
  if (leader == nullptr || !bucket_.faults().Spare(leader->name())) bucket_fails_at_ = site_.now();
  const bool may_hang = site_.now() < bucket_fails_at_ + SimulatedBucket::kTimeout && bucket_.counters().failures > 0;
  checker_.CheckStatus(leader == nullptr ? server::ArchiveStatus() : Status(),
                       goes_on && !may_hang && site_.now() > bucket_fails_at_);
}

void SiteArchive::Look(Installation& machine) {
  if (machine.node() == nullptr) return;
  spooled_max_ = std::max(spooled_max_, SpoolOf(machine).size());
  causes().full_spool = spooled_max_ == setup_.limits.spool.objects_max;
  if (spooled_max_ > setup_.limits.spool.objects_max)
    site_.verdict().Broken("the spool of " + machine.name() + " exceeds its limit");
  if (machine.node()->led_term() == 0) return;
  causes().lacked_revision = std::max(causes().lacked_revision, lacked_[&machine]);
  if (!is_paused_) load_.Act(*machine.node(), site_.now(), setup_.compacts_one_in);
}

// ---- the operator --------------------------------------------------------------------------------------------------

Installation* SiteArchive::FindLeader() const {
  const auto term = [](const Installation* one) { return one->node() == nullptr ? 0 : one->node()->led_term(); };
  Installation* const leader = std::ranges::max(site_.all(), {}, term);
  return term(leader) == 0 ? nullptr : leader;
}

server::ArchiveStatus SiteArchive::Status() const {
  const Installation* const leader = FindLeader();
  const auto status = leader == nullptr ? nullptr : leader->process()->archive().status();
  return status == nullptr ? server::ArchiveStatus() : *status;
}

absl::Status SiteArchive::Order(
    const std::function<void(server::ArchiveControl&, server::ArchiveControl::Done)>& order) {
  const auto is_ready = [](const Installation* one) { return one->node() != nullptr && one->node()->ready(); };
  const auto member = std::ranges::find_if(site_.all(), is_ready);
  if (member == site_.all().end()) return absl::UnavailableError("no member runs");
  const auto answer = std::make_shared<std::optional<absl::Status>>();
  order((*member)->process()->archive(), [answer](const absl::Status& status) { *answer = status; });
  for (int i = 0; i < 400 && !answer->has_value(); ++i) site_.RunFor(std::chrono::milliseconds(20));
  return answer->value_or(absl::UnavailableError("the member does not answer"));
}

absl::Status SiteArchive::Start() {
  const storage::ArchiveSettings& settings = setup_.settings;
  for (const api::SettingRequest& setting :
       {api::SettingRequest{"archive-interval", absl::StrCat(settings.interval_seconds, "s")},
        api::SettingRequest{"archive-keep", absl::StrCat(settings.keep_seconds, "s")},
        api::SettingRequest{"archive-metered", settings.metered ? "on" : "off"}}) {
    if (const Installation* const leader = FindLeader())
      leader->node()->Propose(setting, site_.now() + std::chrono::seconds(1), [](const auto&) {});
  }
  site_.RunFor(std::chrono::milliseconds(100));
  LOG(INFO) << "== regent archive start";
  causes().starts += Status().timeline == 0 || causes().disturbed ? 1 : 0;
  return Order([this](server::ArchiveControl& archive, auto done) { archive.Begin(site_file_, std::move(done)); });
}

absl::Status SiteArchive::Stop() {
  LOG(INFO) << "== regent archive stop";
  return Order([](server::ArchiveControl& archive, auto done) { archive.End(std::move(done)); });
}

void SiteArchive::Resume(const Harm& harm, bool has_orders) {
  causes().second_history |= has_orders || harm.MayLoseWrites();
  causes().dropped_history |= harm.had_full_disk;
  const auto runs = [this](const server::ArchiveStatus& status) {
    return status.timeline != 0 && status.settings.keep_seconds == setup_.settings.keep_seconds &&
           status.settings.interval_seconds == setup_.settings.interval_seconds;
  };
  for (int attempts = 0; attempts < 5 && !runs(Status()); ++attempts) {
    Start().IgnoreError();
    site_.RunFor(std::chrono::seconds(2));
  }
}

void SiteArchive::Clone() {
  Installation* const leader = FindLeader();
  if (leader == nullptr || clone_ != nullptr) return;
  causes().second_history = true;
  site_.ExpectHistories();
  clone_ = &site_.Add();
  site_.Withdraw(*clone_);
  clone_->plug().is_elsewhere = true;
  clone_->RollBack(leader->disks());
  clone_->flags() = leader->flags();
  clone_->flags()["force-new-cluster"] = "true";
  clone_->SwitchOn();
  clone_->Enable();
}

void SiteArchive::EndClone() {
  if (clone_ != nullptr) site_.Withdraw(*std::exchange(clone_, nullptr));
}

// ---- completeness --------------------------------------------------------------------------------------------------

void SiteArchive::AwaitComplete(Duration timeout) {
  const bool were_paused = site_.clients().SetPaused(true);
  is_paused_ = true;
  const MonotonicTime until = site_.now() + timeout;
  std::string flaw;
  do {
    site_.RunFor(std::chrono::seconds(setup_.settings.interval_seconds));
    flaw = FindFlaw();
  } while (!flaw.empty() && site_.now() < until && !site_.verdict().broken());
  if (!flaw.empty()) site_.verdict().Broken("after the faults, " + flaw);
  LOG(INFO) << "== the archive is complete";
  checker_.CheckRestores(4);
  checker_.CheckCauses();
  is_paused_ = false;
  site_.clients().SetPaused(were_paused);
}

std::string SiteArchive::FindFlaw() {
  for (Installation* machine : site_.all()) {
    if (!SpoolOf(*machine).empty()) return machine->name() + " keeps its spool";
    if (machine->node() == nullptr) continue;
    const std::shared_ptr<const server::ArchiveStatus> status = machine->process()->archive().status();
    if (status == nullptr) return machine->name() + " has no archive";
    const storage::ArchiveProgress& progress = status->progress;
    const bool is_excused = progress.warning.starts_with("another timeline") && checker_.MayHaveRival();
    if (const std::string text = status->error + progress.error + (is_excused ? "" : progress.warning); !text.empty())
      return machine->name() + " reports: " + text;
    if (status->age_seconds != 0)
      return absl::StrCat(machine->name(), " reports an age of ", status->age_seconds, " s");
    if (!status->settings.metered && progress.verified_number != progress.base.number)
      return "the base is not verified";
  }
  const Installation* const leader = FindLeader();
  return leader == nullptr ? "there is no leader" : checker_.FindFlaw(*leader->process()->storage()->state_machine);
}

}  // namespace regent::sim
