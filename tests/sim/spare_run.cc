#include "tests/sim/spare_run.h"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

class Spares {
 public:
  Spares(uint64_t seed, const Mutants& mutants)
      : standbys_(seed % 3),
        has_zones_(seed % 5 < 2),
        lasting_load_(seed % 10 == 3   ? 1
                      : seed % 40 == 4 ? 2
                                       : 0),
        cluster_(seed, mutants) {}

  SpareResult Run() {
    struct Fault {
      const char* name;
      void (Spares::*inject)();
    };
    static constexpr std::array<Fault, 6> kFaults = {{{"a death", &Spares::KillOne},
                                                      {"a reboot", &Spares::Reboot},
                                                      {"a loss of power", &Spares::RebootAll},
                                                      {"a cut", &Spares::CutOff},
                                                      {"a new setting", &Spares::ChangeStandbys},
                                                      {"a peak", &Spares::Peak}}};
    Build();
    for (int i = 0; i < 4 && !broken(); ++i) {
      const Fault& fault = kFaults[cluster_.Draw(kFaults.size())];
      (this->*fault.inject)();
      AwaitFullStrength(fault.name);
    }
    if (!broken() && lasting_load_ != 0 && Candidates() >= 2) {
      ++counters_.strains;
      lasting_load_ == 1 ? Strain() : LetLoadFollowCopies();
    }
    counters_.writes = cluster_.clients().counters().writes;
    return {cluster_.verdict().what(), cluster_.trace_hash(), counters_};
  }

 private:
  void Build() {
    Observe();
    NoteServing();
    Installation& first = cluster_.Init();
    cluster_.Command(first, absl::StrCat("/set?standbys=", standbys_));
    const std::string token = cluster_.IssueToken(first);
    for (int i = 0; i < 2; ++i) cluster_.Join(cluster_.Add(), token);
    cluster_.AwaitWhole("the first start");
    if (broken()) return;
    for (size_t i = 4; i <= 7 + standbys_; ++i) {
      Installation& site = cluster_.Add();
      if (has_zones_) site.flags()["zone"] = std::string(1, static_cast<char>('a' + cluster_.Draw(3)));
      if (small_.empty() && OneIn(4)) {
        small_.insert(&site);
        site.disks().set_free_bytes(100 << 20);
      }
      cluster_.Join(site, token);
      RunFor(milliseconds(cluster_.Draw(1500)));
    }
    counters_.small_disks = small_.size();
    AwaitFullStrength("the joins");
  }

  void Observe() {
    cluster_.prepare = [this](Installation& site) {
      site.traits().capacity = [this, &site] {
        const bool is_pressed = pressed_.contains(&site) || (load_follows_copies_ && !site.is_spare());
        return server::Capacity{.io_pressure = static_cast<uint8_t>(is_pressed ? 80 : 0)};
      };
    };
    cluster_.on_started = [this](Installation& site, const server::NodeStorage& storage) {
      if (storage.joining.empty()) return;
      ++counters_.copies_made;
      if (small_.contains(&site)) Broken("a machine with too little disk space gets a copy");
    };
    cluster_.on_exit = [this](Installation& site, const server::Ending& ending) {
      const auto* const role = std::get_if<server::MemberFile::Role>(&ending.message);
      if (role == nullptr) return Broken(site.name() + " ends: " + ending.reason);
      if (*role != server::MemberFile::Role::kSpare) return;
      ++counters_.copies_dropped;
      CheckOtherCopies(site);
    };
  }

  // The leader's knowledge is up to four seconds old. A standby that was away learns of its role even later.
  void CheckOtherCopies(const Installation& leaving) {
    const auto is_recent = [this](MonotonicTime time) { return cluster_.now() - time < seconds(6); };
    const auto others = static_cast<size_t>(std::ranges::count_if(
        served_at_, [&](const auto& site) { return site.first != &leaving && is_recent(site.second); }));
    const auto away = away_at_.find(&leaving);
    if (others < Wanted() && (away == away_at_.end() || !is_recent(away->second)))
      Broken("a standby gives up its data while another copy is missing");
  }

  void RunFor(Duration time) { cluster_.RunFor(time); }
  void NoteServing() {
    cluster_.loop().PostAfter(milliseconds(250), [this] { NoteServing(); });
    for (Installation* site : cluster_.all()) {
      (site->node() != nullptr && site->node()->ready() && site != cut_off_ ? served_at_ : away_at_)[site] =
          cluster_.now();
    }
  }

  size_t Wanted() const { return 3 + standbys_; }
  size_t Candidates() const { return cluster_.all().size() - small_.size() - Wanted(); }  // spares with room
  size_t Copies() const {
    return cluster_.all().size() - std::ranges::count_if(cluster_.all(), &Installation::is_spare);
  }

  // The rate limits can delay the last steps by ten minutes.
  void AwaitFullStrength(const std::string& fault) {
    cluster_.wires().Heal();
    cut_off_ = nullptr;
    for (Installation* site : cluster_.all()) site->SwitchOn();
    const MonotonicTime end = cluster_.now() + minutes(12);
    do {
      cluster_.AwaitWhole(fault, end - cluster_.now());
    } while (!broken() && Copies() != Wanted() && cluster_.now() < end);
    if (!broken() && Copies() != Wanted()) Broken(absl::StrCat("after ", fault, ", there are ", Copies(), " copies"));
  }

  Installation& AnyCopy() { return **std::ranges::find_if_not(cluster_.all(), &Installation::is_spare); }

  void KillOne() {
    if (Candidates() == 0) return;
    ++counters_.deaths;
    cluster_.Discard(AnyCopy());
    RunFor(seconds(36));
    if (!OneIn(3)) return;
    AnyCopy().SwitchOff();  // perhaps the new one
    RunFor(seconds(cluster_.Draw(8)));
  }

  void Reboot() {
    ++counters_.reboots;
    (OneIn(3) ? *cluster_.all()[0] : AnyCopy()).SwitchOff();
    RunFor(seconds(cluster_.Draw(50)));
  }

  void RebootAll() {
    ++counters_.reboots;
    if (OneIn(2)) ChangeStandbys();
    for (Installation* site : cluster_.all()) site->SwitchOff();
    for (Installation* site : cluster_.all()) {
      RunFor(milliseconds(cluster_.Draw(3000)));
      site->SwitchOn();
    }
  }

  void CutOff() {
    ++counters_.cuts;
    cut_off_ = cluster_.all()[0];
    cut_off_->plug().is_isolated = true;
    RunFor(seconds(cluster_.Draw(50)));
  }

  void ChangeStandbys() {
    ++counters_.settings;
    const bool more = standbys_ == 0 || OneIn(3);
    if (more && Candidates() == 0) return;
    if (!cluster_.standbys().empty() && OneIn(2)) {
      cluster_.standbys()[0]->SwitchOff();
      RunFor(seconds(8));
    }
    const size_t standbys = more ? standbys_ + 1 : standbys_ - 1;
    standbys_ = std::min(standbys_, standbys);
    while (!cluster_.Command(cluster_.leader(), absl::StrCat("/set?standbys=", standbys)).has_value() && !broken())
      RunFor(milliseconds(500));
    standbys_ = standbys;
    RunFor(milliseconds(cluster_.Draw(4000)));
  }

  void Peak() {
    ++counters_.peaks;
    Installation& voter = *cluster_.followers()[0];
    const uint64_t copies = counters_.copies_made;
    pressed_.insert(&voter);
    RunFor(seconds(20));
    if (voter.node() == nullptr || voter.node()->directory().is_learner() || counters_.copies_made != copies)
      Broken("a peak moves a vote or a copy");
    pressed_.clear();
  }

  void Strain() {
    Installation& member = AnyCopy();
    const auto calm =
        std::ranges::find_if(cluster_.spares(), [this](Installation* spare) { return !small_.contains(spare); });
    for (Installation* site : cluster_.spares()) {
      if (site != *calm) pressed_.insert(site);
    }
    Installation& successor = **calm;
    pressed_.insert(&member);
    RunFor(minutes(4));
    if (member.is_spare() || !successor.is_spare()) Broken("pressure moves a copy too early");
    RunFor(seconds(70));
    AwaitFullStrength("lasting pressure");
    if (!member.is_spare() || successor.is_spare()) Broken("lasting pressure does not move the copy to the calm spare");
  }

  void LetLoadFollowCopies() {
    load_follows_copies_ = true;
    const uint64_t before = counters_.copies_made;
    RunFor(minutes(23));  // time for four moves
    if (counters_.copies_made - before > 3) Broken("a load that follows the copies keeps them moving");
  }

  bool OneIn(uint64_t times) { return cluster_.Draw(times) == 0; }
  bool broken() { return cluster_.verdict().broken(); }
  void Broken(const std::string& what) { cluster_.verdict().Broken(what); }

  size_t standbys_;
  const bool has_zones_;
  const int lasting_load_;  // 0: none; 1: on some machines; 2: on all copies. These runs are long, so they are rare
  SpareCounters counters_;
  std::set<const Installation*> small_, pressed_;
  std::map<const Installation*, MonotonicTime> served_at_, away_at_;
  const Installation* cut_off_ = nullptr;
  bool load_follows_copies_ = false;
  Site cluster_;
};

}  // namespace

SpareResult RunSpares(uint64_t seed, const Mutants& mutants) { return Spares(seed, mutants).Run(); }

}  // namespace regent::sim
