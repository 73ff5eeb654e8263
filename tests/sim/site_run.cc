#include "tests/sim/site_run.h"

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/formats.h"
#include "tests/sim/site_archive.h"
#include "tests/sim/site_witness.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

bool KnowsKey(const Installation& member, const Installation& other, bool of_spare = false) {
  if (member.node() == nullptr || other.plug().port == nullptr) return false;
  const std::shared_ptr<const server::ClusterView> view = member.node()->directory().view();
  const std::string& key = other.plug().port->key();
  return std::ranges::count(view->members, key, &api::Member::key) > 0 ||
         (of_spare && std::ranges::count(view->spares, key, &storage::NodeRecord::key) > 0);
}

class BadDays {
 public:
  BadDays(SiteShape shape, uint64_t seed, const Mutants& mutants)
      : is_pair_(shape == SiteShape::kPair), seed_(seed), site_(seed, mutants) {}

  bool Draws(std::string_view kind) const { return faults_.MayInject(kind); }

  SiteResult Run() {
    const MonotonicTime begun = site_.now();
    Build();
    for (uint64_t round = 1; round <= kRounds && !broken() && !is_stuck_at_limit_; ++round) {
      site_.BeginStep(10 * round);
      if (round == 1 || site_.OneIn(2)) person_.BackUp();
      faults_.Begin();
      for (uint64_t left = 1 + site_.Draw(5); left > 0 && !broken(); --left) {
        site_.BeginStep(10 * round + left);
        const milliseconds pause(site_.Draw(site_.OneIn(4) ? 60'000 : 6'000));
        if (is_pair_ && site_.OneIn(2)) DisturbWitness();
        faults_.InjectOne();
        if (seed_ % kHungDisksOneIn == 0) faults_.HangDisk();
        site_.RunFor(pause);
      }
      site_.BeginStep(10 * round + 9);
      if (round == kRounds) faults_.EndAbsences();
      if (!broken()) Settle();
    }
    counters_.faults = faults_.counts();
    counters_.clients = site_.clients().counters();
    counters_.virtual_seconds = static_cast<uint64_t>((site_.now() - begun) / seconds(1));
    return {site_.verdict().what(), site_.trace_hash(), counters_};
  }

 private:
  static constexpr uint64_t kRounds = 3;
  static constexpr uint64_t kArchiveOneIn = 5;
  static constexpr uint64_t kHungDisksOneIn = 8;
  static constexpr int kRepairsMax = 4;
  static constexpr Duration kTimeout = minutes(3);
  static constexpr Duration kUnfinishedJoin = minutes(10);  // until the cluster gives up waiting for it

  // The members that have acknowledged a write lately, by the origin of their data and their leader.
  using Sides = std::map<std::pair<uint64_t, uint64_t>, Site::Machines>;

  void Build() {
    const uint8_t format = site_.OneIn(4) && !is_pair_ ? storage::kPreviousFormat : storage::NewestCommandFormat();
    site_.prepare = [this, format](Installation& machine) {
      machine.flags()["scrub-interval"] = "10s";
      machine.traits().command_format = is_built_ ? storage::NewestCommandFormat() : format;
      machine.traits().adjust = [](server::NodeOptions& options) { options.comparison.healing_interval = seconds(30); };
    };
    site_.on_exit = [this](const Installation& machine, const server::Ending& ending) {
      if (ending.kind == server::Ending::Kind::kLeave && person_.Welcomes(machine))
        Broken(machine.name() + " is removed without an order");
    };
    if (is_pair_) {
      witness_ = std::make_unique<SiteWitness>(site_, seed_);
      person_.UseWitness(SiteWitness::Place());
    }
    if (seed_ % kArchiveOneIn == 0) {
      archive_ = std::make_unique<SiteArchive>(site_, ArchiveSetup{.seed = seed_, .pause = seconds(1)});
      archive_->causes().disturbed = true;
    }
    Installation& first = site_.Init();
    site_.Command(first, absl::StrCat("/set?standbys=", site_.OneIn(2) ? 0 : site_.Draw(3)));
    const std::string token = site_.IssueToken(first);
    if (token.empty()) return Broken("the first node issues no token");
    for (uint64_t more = is_pair_ ? 1 : 2 + site_.Draw(4); more > 0; --more) {
      site_.Join(site_.Add(), token);
      site_.RunFor(milliseconds(site_.Draw(1500)));
    }
    is_built_ = true;
    if (const std::string flaw = AwaitWhole(kTimeout); !flaw.empty()) Broken("after the first joins, " + flaw);
    CheckArchive(/*has_orders=*/false);
  }

  void DisturbWitness() {
    faults_.NoteOutage();
    if (!site_.OneIn(5)) return witness_->InjectFault();
    if (site_.OneIn(2)) person_.Command("/witness/stop");
    if (site_.OneIn(2))
      person_.Command("/witness/start?timeout=5s", SiteWitness::Place(absl::StrCat("secret-", site_.Draw(3))));
  }

  Duration Timeout() const { return faults_.harm().disturbed_join ? kTimeout + kUnfinishedJoin : kTimeout; }

  std::string AwaitWhole(Duration timeout) {
    const auto find = [this] {
      const std::string left = person_.EndMaintenance();
      return left.empty() ? site_.FindFlaw() : left;
    };
    return site_.Await(find, timeout);
  }

  void Settle() {
    const Harm& harm = faults_.harm();
    bool has_orders = person_.TakeOrders() || harm.undoes_order;
    const bool may_need_person = has_orders || harm.MayNeedPerson();
    if (is_pair_) witness_->Mend();
    if (!may_need_person && harm.MustBearHandicap()) CheckHandicap();
    LOG(INFO) << "== the faults end";
    faults_.End(/*keep_handicap=*/false);
    std::string flaw = AwaitWhole(may_need_person ? seconds(50) : Timeout());
    if (!flaw.empty() && !may_need_person && CanHeal()) return Broken("without a person, " + flaw);
    ++(flaw.empty() ? counters_.healed : counters_.mended);
    if (!flaw.empty() || has_orders || harm.MayLoseWrites()) faults_.NoteBreak();
    if (!flaw.empty()) CheckSides(has_orders);
    for (int i = 0; i < kRepairsMax && !flaw.empty() && !broken(); ++i) {
      LOG(INFO) << "== a person is needed: " << flaw;
      person_.Mend();
      flaw = AwaitWhole(seconds(50));
    }
    if (!flaw.empty() && harm.disturbed_join && !broken()) flaw = AwaitWhole(kUnfinishedJoin);
    has_orders = person_.TakeOrders() || has_orders;
    const bool may_differ = site_.has_lookalike_histories();
    const bool may_lose_writes = has_orders || harm.MayLoseWrites() || may_differ;
    ++counters_.rounds;
    counters_.excused_rounds += may_lose_writes ? 1 : 0;
    is_stuck_at_limit_ = !flaw.empty() && may_differ;
    if (is_stuck_at_limit_) return;
    if (!flaw.empty()) return Broken("although the operator follows the manual, " + flaw);
    CheckHistory(has_orders || may_differ, may_lose_writes);
    CheckArchive(has_orders);
  }

  void CheckArchive(bool has_orders) {
    if (archive_ == nullptr || broken()) return;
    archive_->Resume(faults_.harm(), has_orders);
    archive_->AwaitComplete();
    ++counters_.archives;
  }

  void CheckHistory(bool may_step_back, bool may_lose_writes) {
    if (const std::string step = site_.clients().TakeStepBack(); !step.empty() && !may_step_back) Broken(step);
    if (const std::string contradiction = site_.FindContradiction(); !contradiction.empty()) {
      if (!may_lose_writes) return Broken(contradiction);
      ++counters_.losses;
      site_.AcceptHistory();
    }
    site_.CheckCopies();
  }

  // One machine that cannot take part must not keep the others from being highly available.
  void CheckHandicap() {
    faults_.End(/*keep_handicap=*/true);
    const auto is_usable = [](const Installation* machine) { return !machine->plug().accepts_no_connections; };
    if (std::ranges::count_if(site_.all(), is_usable) < 3) return;
    ++counters_.handicaps;
    const auto find = [this]() -> std::string {
      if (std::string left = person_.EndMaintenance(); !left.empty()) return left;
      Installation* const serving = person_.FindServing();
      const std::optional<server::ClusterStatus> status = serving ? site_.StatusOf(*serving) : std::nullopt;
      return status.has_value() && status->failure_tolerance > 0 ? "" : "the cluster is not highly available";
    };
    const std::string flaw = site_.Await(find, Timeout());
    if (!flaw.empty() && CanHeal())
      Broken(absl::StrCat("while ", faults_.harm().handicapped->name(), " is handicapped, ", flaw));
  }

  // The cases of "What heals automatically" in docs/deploy/cluster.md that the faults alone do not tell.
  bool CanHeal() { return !HasStrandedNode() && !site_.LacksSoundCopy() && !site_.has_lookalike_histories(); }

  // The running machines that have the address of a node in this one's member file.
  Site::Machines KnownTo(Installation& machine, bool with_spares) {
    const server::MemberFile file = machine.Look().member_file.value_or(std::nullopt).value_or(server::MemberFile());
    std::vector<api::Member> nodes = file.peers;
    if (with_spares) nodes.insert(nodes.end(), file.spares.begin(), file.spares.end());
    Site::Machines known = site_.all();
    std::erase_if(known, [&](Installation* other) {
      const auto is_at = [other](const server::PeerUrl& url) { return url.address.host == other->plug().address; };
      const auto is_other = [&](const api::Member& node) {
        const bool has_key = with_spares || (other->plug().port != nullptr && other->plug().port->key() == node.key);
        return has_key && std::ranges::any_of(server::ParsePeerUrls(node.peer_urls), is_at);
      };
      return other == &machine || other->id() == 0 || std::ranges::none_of(nodes, is_other);
    });
    return known;
  }

  // Some member has a leader, but no chain of known keys leads from this machine to such a member.
  bool KnowsOnlyStrays(Installation& machine) {
    Site::Machines known = {&machine};
    for (size_t i = 0; i < known.size(); ++i) {
      for (Installation* other : site_.all()) {
        if (other->node() != nullptr && std::ranges::count(known, other) == 0 && KnowsKey(*known[i], *other))
          known.push_back(other);
      }
    }
    const auto has_leader = [](const Installation* one) { return one->node() != nullptr && one->node()->HasLeader(); };
    return std::ranges::any_of(site_.all(), has_leader) && std::ranges::none_of(known, has_leader);
  }

  // A node trusts only the members that it knew. Nobody calls one that is no member, so it also needs their addresses.
  bool HasStrandedNode() {
    return std::ranges::any_of(site_.all(), [this](Installation* machine) {
      const auto is_member = [](const Installation* other) { return other->node() != nullptr; };
      const auto lists_it = [machine](const Installation* other) {
        return other != machine && other->node() != nullptr && other->node()->HasLeader() &&
               std::ranges::count(other->node()->directory().view()->members, machine->id(), &api::Member::id) > 0;
      };
      const auto is_known = [machine](Installation* other) {
        return other != machine && other->node() != nullptr && !other->plug().accepts_no_connections &&
               KnowsKey(*machine, *other);
      };
      if (machine->node() != nullptr && (std::ranges::none_of(site_.all(), is_known) || KnowsOnlyStrays(*machine)))
        return true;
      return std::ranges::none_of(site_.all(), lists_it) &&
             std::ranges::none_of(KnownTo(*machine, /*with_spares=*/false), is_member);
    });
  }

  Sides FindSides() {
    for (Installation* machine : site_.all()) site_.clients().Write(*machine);
    site_.RunFor(seconds(1));
    Sides sides;
    for (Installation* machine : site_.all()) {
      const std::optional<server::ClusterStatus> status = site_.StatusOf(*machine);
      if (status.has_value() && status->quorum && site_.now() - site_.clients().acknowledged_at(*machine) < seconds(2))
        sides[{machine->process()->storage()->facts.origin, status->leader}].push_back(machine);
    }
    return sides;
  }

  // Only the operator may choose between the histories that it has made. Otherwise, the older one stops.
  void CheckSides(bool has_orders) {
    if (FindSides().size() < 2) return;
    site_.RunFor(seconds(20));
    const Sides sides = FindSides();
    if (sides.size() < 2) return;
    ++counters_.splits;
    for (const auto& [name, members] : sides) {
      const Installation* const other = FindMeeting(members, sides);
      if (other == nullptr) continue;
      const std::string both = members[0]->name() + " and " + other->name() + " acknowledge writes in two histories";
      if (!has_orders && KnowEachOther(sides)) return Broken(both);
      const auto reports = [this](Installation* machine) {
        return !site_.StatusOf(*machine).value_or(server::ClusterStatus()).other_histories.empty();
      };
      if (std::ranges::none_of(members, reports)) return Broken(both + ", and the status does not say so");
    }
  }

  static bool KnowEachOther(const Sides& sides) {
    for (const auto& [name, members] : sides) {
      for (const auto& [other_name, others] : sides) {
        const auto is_known = [&member = *members[0]](const Installation* other) {
          return KnowsKey(member, *other, /*of_spare=*/true);
        };
        if (name != other_name && std::ranges::none_of(others, is_known)) return false;
      }
    }
    return true;
  }

  // A node of another side that one of these members knows; null: none.
  const Installation* FindMeeting(const Site::Machines& members, const Sides& sides) {
    for (Installation* member : members) {
      for (Installation* known : KnownTo(*member, /*with_spares=*/true)) {
        const Process* const server = known->process()->Server();
        for (const auto& [name, others] : sides) {
          if (&others != &members && std::ranges::count(others, server, &Installation::process) > 0) return known;
        }
      }
    }
    return nullptr;
  }

  bool broken() { return site_.verdict().broken(); }
  void Broken(const std::string& what) { site_.verdict().Broken(what); }

  const bool is_pair_;
  const uint64_t seed_;
  SiteCounters counters_;
  bool is_built_ = false;
  bool is_stuck_at_limit_ = false;  // the operator does not replace members with different data, so the run ends
  Site site_;
  std::unique_ptr<SiteArchive> archive_;
  std::unique_ptr<SiteWitness> witness_;
  SiteOperator person_{site_};
  SiteFaults faults_{site_, person_};
};

}  // namespace

bool SiteDraws(uint64_t seed, std::string_view fault) {
  const Mutants none{};
  return BadDays(SiteShape::kLarge, seed, none).Draws(fault);
}

SiteResult RunSite(SiteShape shape, uint64_t seed, const Mutants& mutants) {
  return BadDays(shape, seed, mutants).Run();
}

}  // namespace regent::sim
