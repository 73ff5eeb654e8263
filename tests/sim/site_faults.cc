#include "tests/sim/site_faults.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "glog/logging.h"

namespace regent::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;
using enum Disks::Which;

bool Harm::MayNeedPerson() const {
  std::set<const Installation*> without_data = without_log;
  without_data.insert(without_store.begin(), without_store.end());
  return lost_member_file || MayLoseWrites() || (had_healing_off && (had_full_disk || !without_data.empty())) ||
         2 * without_log.size() >= voters || without_data.size() >= copies ||
         (voters == 2 && had_outage && !without_store.empty());
}

bool Harm::MayLoseWrites() const {
  const bool others_know = !had_outage && !had_healing_off && without_store.empty() && without_log.size() == 1;
  return old_images > 0 && (!others_know || voters == 1);
}

bool Harm::MustBearHandicap() const {
  Harm more = *this;
  if (handicap_hits_member) more.without_log.insert(handicapped);
  return handicapped != nullptr && !more.MayNeedPerson();
}

const std::array<SiteFaults::Kind, SiteFaults::kKinds> SiteFaults::kTable = {{
    {"power-losses", 3, &SiteFaults::SwitchOff},
    {"all-power-losses", 1, &SiteFaults::SwitchAllOff},
    {"power-returns", 1, &SiteFaults::SwitchOn},
    {"power-losses-at-a-step", 2, &SiteFaults::FailPowerAtStep},
    {"restarts", 2, &SiteFaults::RestartProcess},
    {"deaths", 5, &SiteFaults::Die},
    {"absences", 4, &SiteFaults::Leave},
    {"rotten-stores", 5, &SiteFaults::RotStore},
    {"broken-stores", 1, &SiteFaults::BreakStore},
    {"damaged-logs", 1, &SiteFaults::ZeroLog},
    {"lost-data-disks", 3, &SiteFaults::LoseDataDisk},
    {"reinstallations", 1, &SiteFaults::LoseBothDisks},
    {"images", 1, &SiteFaults::TakeImages},
    {"rollbacks", 5, &SiteFaults::RollBack},
    {"full-data-disks", 1, &SiteFaults::FillDataDisk},
    {"full-system-disks", 3, &SiteFaults::FillSystemDisk},
    {"thin-links", 1, &SiteFaults::ThinLink},
    {"cut-links", 1, &SiteFaults::CutLinks},
    {"firewalls", 3, &SiteFaults::CloseFirewall},
    {"new-addresses", 1, &SiteFaults::ChangeAddresses},
    {"renewed-tokens", 2, &SiteFaults::RenewTokens},
    {"revoked-tokens", 1, &SiteFaults::RevokeTokens},
    {"settings", 2, &SiteFaults::Set},
    {"healing-switches", 3, &SiteFaults::SwitchHealing},
    {"drains", 1, &SiteFaults::Drain},
    {"replacements", 2, &SiteFaults::Replace},
    {"recoveries", 4, &SiteFaults::Recover},
    {"restores", 2, &SiteFaults::Restore},
    {"forced-clusters", 3, &SiteFaults::Force},
    {"users", 1, &SiteFaults::EnableUsers},
    {"upgrades", 1, &SiteFaults::Upgrade},
}};

const char* SiteFaults::NameOf(size_t kind) { return kTable[kind].name; }

SiteFaults::SiteFaults(Site& site, SiteOperator& person) : site_(site), person_(person) {
  std::vector<size_t> all;
  for (size_t kind = 0; kind < kKinds; ++kind) all.insert(all.end(), kTable[kind].weight, kind);
  for (uint64_t kinds = 2 + site_.Draw(site_.OneIn(4) ? kKinds : 5); kinds > 0; --kinds) {
    const size_t kind = all[site_.Draw(all.size())];
    urn_.insert(urn_.end(), 1 + site_.Draw(3), kind);
  }
}

bool SiteFaults::MayInject(std::string_view kind) const {
  return std::ranges::any_of(urn_, [kind](size_t one) { return kTable[one].name == kind; });
}

void SiteFaults::Begin() {
  const size_t voters = 1 + site_.followers().size();
  harm_ = {.voters = voters, .copies = voters + site_.standbys().size()};
  for (Installation* machine : site_.all()) {
    if (machine->HasRottenStore()) harm_.without_store.insert(machine);  // no scrub has found it yet
  }
  if (site_.world().mutants.excuses_every_round) harm_.old_images = 1;
  if (images_.empty()) TakeImages();
}

void SiteFaults::InjectOne() {
  const size_t kind = urn_[site_.Draw(urn_.size())];
  LOG(INFO) << "== fault: " << kTable[kind].name;
  ++counts_[kind];
  (this->*kTable[kind].inject)();
}

void SiteFaults::HangDisk() {
  const Installation& machine = *site_.InOrder()[site_.Draw(site_.all().size())];
  if (machine.process() == nullptr) return;
  LOG(INFO) << "== the disk of " << machine.name() << " hangs";
  NoteOutage();
  machine.process()->HangDisk(milliseconds(site_.Draw(site_.OneIn(2) ? 2000 : 15'000)));
}

void SiteFaults::End(bool keep_handicap) {
  site_.wires().Heal();
  for (Installation* machine : site_.all()) {
    const bool is_handicapped = keep_handicap && machine == harm_.handicapped;
    machine->FailPowerAfter(0, {});
    machine->disks().Free(kData);
    if (!is_handicapped || blocks_handicapped_) machine->disks().Free(kSystem);
    machine->plug().accepts_no_connections = is_handicapped && blocks_handicapped_;
  }
  for (Installation* machine : site_.all()) {
    if (!machine->is_on()) site_.RunFor(milliseconds(site_.OneIn(2) ? 0 : site_.Draw(4000)));
    machine->SwitchOn();
  }
}

Installation& SiteFaults::Pick() {
  const Site::Machines all = site_.InOrder();
  if (std::ranges::count(all, last_) == 0 || site_.OneIn(2)) last_ = all[site_.Draw(all.size())];
  LOG(INFO) << "== on " << last_->name();
  return *last_;
}

Site::Machines SiteFaults::PickSeveral() {
  Site::Machines some = site_.InOrder();
  switch (site_.Draw(6)) {
    case 0:
      return some;
    case 1:
      std::erase_if(some, [](const Installation* machine) { return machine->is_spare(); });
      return some;
    case 2:
    case 3:
      std::erase_if(some, [this](Installation*) { return site_.OneIn(2); });
      return some;
    default:
      return {&Pick()};
  }
}

// Nobody notices the handicap of a spare until it is needed.
Installation& SiteFaults::Handicap() {
  Site::Machines machines = site_.InOrder();
  if (std::ranges::any_of(machines, &Installation::is_spare) && !site_.OneIn(3))
    std::erase_if(machines, [](const Installation* machine) { return !machine->is_spare(); });
  harm_.handicapped = machines[site_.Draw(machines.size())];
  harm_.handicap_hits_member = !harm_.handicapped->is_spare();
  LOG(INFO) << "== on " << harm_.handicapped->name();
  return *harm_.handicapped;
}

void SiteFaults::NoteLoss(std::set<const Installation*>& without, Installation& machine) {
  without.insert(&machine);
  harm_.disturbed_join |= !machine.is_spare() && (machine.node() == nullptr || !machine.node()->ready());
  site_.lives().OnChanged(machine);
}

// ---- power ---------------------------------------------------------------------------------------------------------

void SiteFaults::SwitchOff() {
  harm_.had_outage = true;
  Pick().SwitchOff();
}

void SiteFaults::SwitchAllOff() {
  harm_.had_outage = true;
  for (Installation* machine : site_.all()) machine->SwitchOff();
  site_.RunFor(seconds(1));
  SwitchOn();
}

void SiteFaults::SwitchOn() {
  for (Installation* machine : PickSeveral()) machine->SwitchOn();
}

// A node writes little while it starts, joins or is repaired, so the count mostly ends there.
void SiteFaults::FailPowerAtStep() {
  harm_.had_outage = true;
  Installation& machine = Pick();
  machine.SwitchOn();
  machine.FailPowerAfter(1 + site_.Draw(site_.OneIn(2) ? 40 : 200), milliseconds(site_.Draw(5000)));
}

void SiteFaults::RestartProcess() {
  harm_.had_outage = true;
  site_.OneIn(2) ? Pick().Kill() : Pick().Restart();
}

// Sometimes all machines with data, each after the cluster has had time to replace the last one.
void SiteFaults::Die() {
  const bool is_epidemic = site_.OneIn(4);
  Site::Machines doomed = is_epidemic ? site_.InOrder() : Site::Machines{&Pick()};
  if (is_epidemic) std::erase_if(doomed, [](const Installation* machine) { return machine->is_spare(); });
  for (Installation* machine : doomed) {
    if (is_epidemic && site_.all().size() <= person_.machines_min()) person_.AddMachine();
    if (site_.all().size() < person_.machines_min()) return;
    harm_.had_outage = true;
    NoteLoss(harm_.without_log, *machine);
    site_.Discard(*machine);
    if (dead_.empty()) breaks_at_first_death_ = person_.breaks();
    dead_.push_back(machine);
    if (is_epidemic || site_.OneIn(2)) site_.RunFor(seconds(25));
  }
}

// The machine also misses the next rounds.
void SiteFaults::Leave() {
  if (site_.all().size() < person_.machines_min()) return;
  Installation& machine = Pick();
  harm_.had_outage = true;
  NoteLoss(harm_.without_log, machine);
  site_.Withdraw(machine);
  absent_.push_back(&machine);
}

void SiteFaults::EndAbsences() {
  harm_.undoes_order |= absent_missed_break_;
  for (Installation* machine : std::exchange(absent_, {})) Return(*machine);
}

void SiteFaults::Return(Installation& machine) {
  machine.traits().command_format = storage::NewestCommandFormat();
  person_.ExpectRemovals();
  site_.Return(machine);
}

// ---- disks ---------------------------------------------------------------------------------------------------------

void SiteFaults::RotStore() {
  Installation& machine = Pick();
  NoteLoss(harm_.without_store, machine);
  machine.DamageStore(StoreDamage::kRotten);
  if (site_.OneIn(4) && machine.node() != nullptr) machine.process()->FailRead();
}

void SiteFaults::BreakStore() {
  for (Installation* machine : PickSeveral()) {
    NoteLoss(harm_.without_store, *machine);
    machine->DamageStore(StoreDamage::kUnreadable);
    machine->Kill();
  }
}

void SiteFaults::ZeroLog() {
  Installation& machine = Pick();
  NoteLoss(harm_.without_log, machine);
  const uint64_t begun = site_.clients().ledger().begun();
  site_.Destroy(machine, [&] {
    machine.SwitchOff();
    machine.ZeroLogAt(Ledger::KeyOf(begun - site_.Draw(std::min<uint64_t>(begun, 20))));
  });
  machine.SwitchOn();
}

void SiteFaults::LoseDataDisk() {
  Installation& machine = Pick();
  NoteLoss(harm_.without_log, machine);
  site_.Destroy(machine, [&machine] { machine.Erase(kData); });
  harm_.lost_member_file |= !machine.Look().member_file.value_or(std::nullopt).has_value();
  machine.SwitchOn();
}

void SiteFaults::LoseBothDisks() {
  Installation& machine = Pick();
  NoteLoss(harm_.without_log, machine);
  harm_.lost_member_file = true;
  site_.Destroy(machine, [&machine] {
    machine.Erase(kData);
    machine.Erase(kSystem);
  });
  machine.SwitchOn();
}

void SiteFaults::TakeImages() {
  images_.clear();
  images_at_ = site_.now();
  breaks_at_images_ = person_.breaks();
  voters_at_images_ = site_.followers();
  voters_at_images_.push_back(&site_.leader());
  for (Installation* machine : site_.all()) images_.emplace_back(machine, machine->disks().OnlySynced());
}

void SiteFaults::RollBack() {
  Site::Machines chosen = PickSeveral();
  if (!dead_.empty() && site_.OneIn(2)) {
    chosen = std::exchange(dead_, {});
    harm_.undoes_order |= breaks_at_first_death_ != person_.breaks();  // also for a machine without an image
    for (Installation* machine : chosen) Return(*machine);
  }
  const std::optional<Disks::Which> only = site_.OneIn(3) ? std::optional(kData) : std::nullopt;
  // An image relies on the voters of its time, and does not trust those that have replaced them.
  const bool lacks_former_voter = std::ranges::find_first_of(absent_, voters_at_images_) != absent_.end();
  for (const auto& [machine, image] : images_) {
    if (std::ranges::count(chosen, machine) == 0) continue;
    ++harm_.old_images;
    harm_.had_outage |= lacks_former_voter;
    person_.ExpectRemovals();
    harm_.undoes_order |= breaks_at_images_ != person_.breaks();
    NoteLoss(harm_.without_log, *machine);
    site_.Destroy(*machine, [target = machine, old = image, only] { target->RollBack(*old, only); });
    site_.clients().ledger().OnRolledBack(images_at_);
  }
  for (Installation* machine : chosen) machine->SwitchOn();
}

void SiteFaults::FillDataDisk() {
  harm_.had_outage = harm_.had_full_disk = true;
  for (Installation* machine : PickSeveral()) machine->disks().Fill(kData, site_.Draw(2000));
}

void SiteFaults::FillSystemDisk() {
  blocks_handicapped_ = false;
  Handicap().disks().Fill(kSystem, 0);
}

// ---- the network ---------------------------------------------------------------------------------------------------

void SiteFaults::ThinLink() {
  harm_.had_outage = true;
  if (site_.OneIn(3)) return site_.wires().SetDelay(milliseconds(30), milliseconds(100));
  Pick().plug().bytes_per_second = 8'000 + site_.Draw(60'000);
}

void SiteFaults::CutLinks() {
  harm_.had_outage = true;
  const Site::Machines side = PickSeveral();
  const bool is_one_way = site_.OneIn(3);
  for (const Installation* one : side) {
    for (const Installation* other : site_.all()) {
      if (std::ranges::count(side, other) > 0) continue;
      site_.wires().Cut(one->plug(), other->plug());
      if (!is_one_way) site_.wires().Cut(other->plug(), one->plug());
    }
  }
}

void SiteFaults::CloseFirewall() {
  harm_.had_outage = true;
  blocks_handicapped_ = true;
  Handicap().plug().accepts_no_connections = true;
}

// Two machines may also swap their addresses.
void SiteFaults::ChangeAddresses() {
  harm_.had_outage = true;
  const Site::Machines moved = PickSeveral();
  if (moved.size() >= 2 && site_.OneIn(3)) return std::swap(moved[0]->plug().address, moved[1]->plug().address);
  for (Installation* machine : moved) machine->plug().address = site_.wires().NewAddress();
}

// ---- the operator --------------------------------------------------------------------------------------------------

void SiteFaults::RenewTokens() {
  const std::string token = person_.IssueToken(site_.OneIn(2) ? "?ttl=5s" : "");
  if (token.empty()) return;
  for (Installation* machine : site_.all()) machine->flags()["join"] = token;
  if (site_.OneIn(2)) RestartProcess();
}

void SiteFaults::RevokeTokens() { person_.Command("/token/revoke"); }

void SiteFaults::Set() {
  const uint64_t voters = 1 + 2 * site_.Draw(3), standbys = site_.Draw(3);
  switch (site_.Draw(4)) {
    case 0:
      harm_.voters = std::min<size_t>(harm_.voters, voters);
      harm_.copies = std::min<size_t>(harm_.copies, voters);
      person_.Command(absl::StrCat("/set?voters=", voters));
      return;
    case 1:
      harm_.copies = std::min<size_t>(harm_.copies, harm_.voters + standbys);
      person_.Command(absl::StrCat("/set?standbys=", standbys));
      return;
    case 2:
      person_.Command(absl::StrCat("/set?node=", Hexadecimal(Pick().id()), "&zone=z", site_.Draw(3)));
      return;
    default:
      person_.Command(site_.OneIn(2) ? "/set?expect-backups=off" : "/confirm");
  }
}

void SiteFaults::SwitchHealing() {
  const bool is_on = harm_.had_healing_off && site_.OneIn(3);
  harm_.had_healing_off = true;
  is_on ? static_cast<void>(person_.Command("/set?healing=on")) : person_.SwitchHealingOff();
}

void SiteFaults::Drain() {
  harm_.had_outage = true;
  person_.Command(absl::StrCat(site_.OneIn(4) ? "/undrain" : "/drain", "?timeout=15s&node=", Hexadecimal(Pick().id())));
}

// Adds a machine, removes one, or both.
void SiteFaults::Replace() {
  if (site_.all().size() < 7 && !site_.OneIn(4) && person_.AddMachine()) site_.RunFor(seconds(12));
  Installation& machine = Pick();
  if (site_.all().size() <= person_.machines_min() || machine.id() == 0) return;
  person_.ExpectRemovals();
  const bool is_removed = person_.Command("/remove?yes&timeout=15s&node=" + Hexadecimal(machine.id()));
  harm_.had_outage = true;
  harm_.voters = std::min<size_t>(harm_.voters, 2);
  harm_.copies = std::min<size_t>(harm_.copies, 2);
  harm_.lost_member_file |= !is_removed;  // the command may still take effect
  if (is_removed) site_.Discard(machine);
}

// The operator gives up on voters that are only off or cut off.
void SiteFaults::Recover() {
  harm_.had_outage = true;
  const Installation* const survivor = &Pick();
  for (Installation* machine : site_.InOrder()) {
    if (machine != survivor && !machine->is_spare() && !site_.OneIn(5)) machine->SwitchOff();
  }
  site_.RunFor(seconds(6));
  if (person_.Recover()) site_.RunFor(seconds(site_.Draw(60)));
}

void SiteFaults::Restore() {
  person_.Restore(Pick(), site_.OneIn(2) ? SiteOperator::Care::kAsInManual : SiteOperator::Care::kCareless);
}

void SiteFaults::Force() {
  if (person_.Force(Pick()) && !site_.OneIn(4)) person_.Mend();
}

void SiteFaults::EnableUsers() { site_.clients().EnableUsers(); }

void SiteFaults::Upgrade() {
  harm_.had_outage = true;
  for (Installation* machine : PickSeveral()) {
    machine->Restart();
    machine->traits().command_format = storage::NewestCommandFormat();
    site_.RunFor(seconds(site_.Draw(8)));
  }
}

}  // namespace regent::sim
