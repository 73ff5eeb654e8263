#include "tests/sim/half_broken_run.h"

#include <algorithm>
#include <list>
#include <map>
#include <set>
#include <variant>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "server/features/move/source_wire.h"
#include "tests/sim/client_call.h"
#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A half-broken member has none. The warning advises giving up its data.
bool WarnsOfOlderHistory(const server::ClusterStatus& status) {
  return std::ranges::count(status.other_histories, server::OtherHistory::Kind::kOlder, &server::OtherHistory::kind) >
         0;
}

class HalfBrokenDays {
 public:
  HalfBrokenDays(uint64_t seed, const Mutants& mutants) : site_(seed, mutants) {}
  ~HalfBrokenDays() { site_.Close(); }

  HalfBrokenResult Run() {
    Build();
    for (uint64_t step = 1; step <= kFaults && !site_.verdict().broken(); ++step) {
      site_.BeginStep(step);
      site_.OneIn(8) ? SlowDownAll() : Strike();
      Mend();
    }
    site_.BeginStep(kFaults + 1);
    if (!site_.verdict().broken()) AddStandbys();
    if (!site_.verdict().broken()) BreakLinks();
    return {site_.verdict().what(), site_.trace_hash(), counters_};
  }

 private:
  static constexpr uint64_t kFaults = 2;
  static constexpr Duration kNoticedAfter = seconds(10);
  static constexpr Duration kCallTimeMax = seconds(7);  // as the server's own timeout
  static constexpr milliseconds kTurn{250};
  static constexpr Duration kWaitBesideLinkMax = seconds(3);

  // A put, and beside it what /readyz does.
  struct Probe {
    Installation* machine;
    MonotonicTime begun;
    std::shared_ptr<ClientCall> put, read;
    bool is_ready = true;
  };

  void Build() {
    site_.clients().SetPaused(true);
    site_.prepare = [this](Installation& machine) {
      machine.traits().adjust = [this, &machine](server::NodeOptions& options) {
        options.running_reads = [this, &machine] { return std::vector<uint64_t>(reads_at_ == &machine ? 1 : 0); };
      };
    };
    site_.on_exit = [this](Installation& machine, const server::Ending& ending) {
      if (std::holds_alternative<server::ReturnRequest>(ending.message))
        site_.verdict().Broken(machine.name() + " gives up its data, although it only lags");
      if (reads_at_ == &machine) reads_at_ = nullptr;
      for (Probe& probe : probes_) probe.is_ready &= probe.machine != &machine;
    };
    Installation& first = site_.Init();
    const uint64_t standbys = site_.Draw(2);
    site_.Command(first, absl::StrCat("/set?standbys=", standbys));
    const std::string token = site_.IssueToken(first);
    for (uint64_t more = 2 + standbys + site_.Draw(2); more > 0; --more) site_.Join(site_.Add(), token);
    Mend();
  }

  void Mend() {
    reads_at_ = nullptr;
    probes_.clear();
    servers_.clear();
    has_one_broken_link_ = false;
    site_.wires().Heal();
    for (Installation* machine : site_.InOrder()) {
      if (machine->node() != nullptr) machine->process()->RepairLoops();
      if (!machine->is_on()) machine->SwitchOn();
    }
    if (site_.verdict().broken()) return;
    const std::string flaw = site_.Await([this] { return site_.FindLooseEnd(); }, seconds(180));
    if (!flaw.empty()) site_.verdict().Broken("without a fault, " + flaw);
  }

  void Strike() {
    const Site::Machines& others = site_.standbys().empty() || !site_.OneIn(4) ? site_.followers() : site_.standbys();
    Installation& member = site_.OneIn(2) ? site_.leader() : *others[site_.Draw(others.size())];
    site_.RunFor(milliseconds(site_.Draw(1000)));
    Break(member);
    const MonotonicTime begun = site_.now();
    const MonotonicTime end = begun + kNoticedAfter + kCallTimeMax + milliseconds(site_.Draw(12'000));
    std::map<std::string, MonotonicTime> doubted;  // the last time that a member did not say "highly available"
    for (const Installation* machine : site_.all()) doubted[machine->name()] = begun;
    while (site_.now() < end && !site_.verdict().broken()) {
      Turn(begun + kNoticedAfter);
      for (Installation* machine : site_.InOrder()) {
        const std::optional<server::ClusterStatus> status = site_.StatusOf(*machine);
        if (!status.has_value() || status->failure_tolerance == 0) doubted[machine->name()] = site_.now();
        if (status.has_value() && WarnsOfOlderHistory(*status))
          site_.verdict().Broken(machine->name() + " takes a member that lags for a second cluster");
      }
    }
    const auto sure = std::ranges::find_if(doubted, [&](const auto& one) { return end - one.second >= kNoticedAfter; });
    if (has_one_broken_link_ && !AllHaveServed()) return AwaitServiceOfAll();
    if (sure != doubted.end() && !site_.verdict().broken()) TakeAtItsWord(sure->first);
  }

  bool AllHaveServed() const { return servers_.size() == site_.all().size(); }

  // Both ends of the link reach a third member, which can lead.
  void AwaitServiceOfAll() {
    const MonotonicTime begun = site_.now();
    while (site_.now() < begun + seconds(30) && !AllHaveServed() && !site_.verdict().broken()) Turn(begun);
    if (!AllHaveServed()) site_.verdict().Broken("one broken link keeps a node from serving");
  }

  void Break(Installation& member) {
    const uint64_t kind = site_.Draw(8);
    const auto loop = static_cast<Process::MemberLoop>(site_.Draw(4));
    LOG(INFO) << "== fault " << kind << " of loop " << static_cast<int>(loop) << " on " << member.name();
    Process& process = *member.process();
    if (kind == 0) {
      ++counters_.slow;
      process.loop(loop).SetPace([time = milliseconds(200 + site_.Draw(2000))] { return time; });
    } else if (kind == 1) {
      ++counters_.stutters;
      process.loop(loop).SetPace([turn = 0, time = milliseconds(500 + site_.Draw(2000))]() mutable {
        return ++turn % 2 == 0 ? time : milliseconds(0);
      });
    } else if (kind < 4) {
      ++counters_.hangs;
      process.loop(loop).Stall(seconds(60));
    } else if (kind == 4) {
      ++counters_.hung_reads;
      reads_at_ = &member;
      if (site_.OneIn(2)) process.loop(Process::MemberLoop::kApply).Stall(seconds(60));
    } else {
      ++counters_.small_links;
      const Installation* const partner = kind == 5 ? site_.InOrder()[site_.Draw(site_.all().size())] : nullptr;
      // The members remember earlier links, and may blame one end for them.
      has_one_broken_link_ = partner != nullptr && counters_.small_links == 1;
      for (const Installation* other : site_.all()) {
        if (partner == nullptr || partner == other) site_.wires().LoseLargeMessages(member.plug(), other->plug());
      }
    }
  }

  void TakeAtItsWord(const std::string& speaker) {
    ++counters_.power_losses;
    Installation& victim = *site_.InOrder()[site_.Draw(site_.all().size())];
    LOG(INFO) << "== " << victim.name() << " loses power";
    victim.SwitchOff();
    if (reads_at_ == &victim) reads_at_ = nullptr;
    probes_.clear();
    site_.RunFor(milliseconds(100));
    written_ = false;
    const MonotonicTime end = site_.now() + kNoticedAfter + kCallTimeMax;
    while (site_.now() < end && !written_) Turn(MonotonicTime::max());
    if (!written_)
      site_.verdict().Broken(speaker + " says \"highly available\", but writes stop without " + victim.name());
  }

  void AddStandbys() {
    const uint64_t standbys = site_.OneIn(4) ? 1 : 2;
    site_.Command(site_.leader(), absl::StrCat("/set?standbys=", standbys));
    const std::string token = site_.IssueToken(site_.leader());
    while (site_.all().size() < 3 + standbys) site_.Join(site_.Add(), token);
    Mend();
  }

  void BreakLinks() {
    Site::Machines members = site_.followers();
    members.insert(members.begin(), &site_.leader());
    const Site::Machines voters = members;
    members.insert(members.end(), site_.standbys().begin(), site_.standbys().end());
    const size_t changes_before = site_.StatusOf(site_.leader()).value_or(server::ClusterStatus()).changes.size();
    const bool is_first_trouble = counters_.small_links == 0;
    site_.RunFor(milliseconds(site_.Draw(1000)));
    const bool is_single = site_.OneIn(3);
    bool drops_all = true;
    if (is_single) {
      const size_t one = site_.Draw(3);
      drops_all = BreakLink(*voters[one], *voters[(one + 1 + site_.Draw(2)) % 3]);
    } else if (site_.OneIn(4)) {  // the leader is the only voter that reaches the other two, and reaches nothing else
      BreakLink(*voters[1], *voters[2]);
      for (Installation* standby : site_.standbys()) BreakLink(*voters[0], *standby);
    } else {
      for (uint64_t more = 2 + site_.Draw(4); more > 0; --more) {
        const size_t one = site_.Draw(members.size());
        BreakLink(*members[one], *members[(one + 1 + site_.Draw(members.size() - 1)) % members.size()]);
      }
    }
    if (!DoEnoughReachEachOther(members, voters)) return;
    if (is_single && drops_all && is_first_trouble) prompt_ = {voters.begin(), voters.end()};
    const Installation* const leader = AwaitSoundVoters(is_single ? seconds(20) : seconds(120));
    if (leader == nullptr)
      return site_.verdict().Broken("enough members reach each other, but high availability does not return");
    if (is_single && changes_ > changes_before + 2)
      return site_.verdict().Broken("one broken link moves too many votes");
    prompt_.clear();
    TakeAtItsWord(leader->name());
  }

  // Returns whether the link loses all packets.
  bool BreakLink(Installation& one, Installation& other) {
    const uint64_t kind = site_.Draw(4);
    LOG(INFO) << "== fault " << kind << " of the link from " << one.name() << " to " << other.name();
    unlinked_.insert({{one.id(), other.id()}, {other.id(), one.id()}});
    kind == 0 ? site_.wires().LoseLargeMessages(one.plug(), other.plug()) : site_.wires().Cut(one.plug(), other.plug());
    if (kind > 1) site_.wires().Cut(other.plug(), one.plug());
    return kind > 1;
  }

  bool DoEnoughReachEachOther(const Site::Machines& members, const Site::Machines& voters) const {
    const auto are_linked = [this](const Installation* one, const Installation* other) {
      return one != other && !unlinked_.contains({one->id(), other->id()});
    };
    for (const Installation* voter : voters) {
      if (std::ranges::none_of(voters, std::bind_front(are_linked, voter))) continue;
      for (const Installation* one : members) {
        for (const Installation* other : members) {
          if (are_linked(voter, one) && are_linked(voter, other) && are_linked(one, other)) return true;
        }
      }
    }
    return false;
  }

  // Returns the leader once it has said "highly available" for 10 seconds, and rightly so. Null: that has not begun in time.
  const Installation* AwaitSoundVoters(Duration timeout) {
    const MonotonicTime end = site_.now() + timeout;
    for (MonotonicTime doubted = site_.now(); doubted < end && !site_.verdict().broken();) {
      Turn(MonotonicTime::max());
      const Installation* const leader = FindLeaderOfSoundVoters();
      if (leader == nullptr) doubted = site_.now();
      if (site_.now() - doubted >= kNoticedAfter) return leader;
    }
    return nullptr;
  }

  const Installation* FindLeaderOfSoundVoters() {
    for (Installation* machine : site_.InOrder()) {
      const std::optional<server::ClusterStatus> status = site_.StatusOf(*machine);
      if (!status.has_value()) continue;
      // The logs of the simulation are so short that a voter may need a snapshot after two seconds.
      if (std::ranges::any_of(status->members, [](const auto& member) { return member.copy.has_value(); }))
        prompt_.clear();
      if (status->leader != status->member_id || status->failure_tolerance == 0) continue;
      const auto votes = [&status](uint64_t id) {
        const auto member = std::ranges::find(status->members, id, &server::MemberStatus::id);
        return member != status->members.end() && member->role == server::MemberRole::kVoter;
      };
      changes_ = status->changes.size();
      if (std::ranges::none_of(unlinked_, [&](const auto& link) { return votes(link.first) && votes(link.second); }))
        return machine;
    }
    return nullptr;
  }

  void SlowDownAll() {
    ++counters_.all_slow;
    const std::optional<server::ClusterStatus> before = site_.StatusOf(site_.leader());
    const auto loop = site_.OneIn(2) ? Process::MemberLoop::kLog : Process::MemberLoop::kApply;
    const milliseconds time(100 + site_.Draw(1200));
    LOG(INFO) << "== loop " << static_cast<int>(loop) << " of all members waits for " << time.count() << " ms";
    for (Installation* machine : site_.all()) {
      if (machine->node() != nullptr) machine->process()->loop(loop).SetPace([time] { return time; });
    }
    for (const MonotonicTime end = site_.now() + seconds(25); site_.now() < end;) Turn(MonotonicTime::max());
    const std::optional<server::ClusterStatus> after = site_.StatusOf(site_.leader());
    if (!before.has_value() || !after.has_value() || after->leader != before->leader ||
        after->changes.size() != before->changes.size())
      site_.verdict().Broken("the leader or the voters change although all members are equally slow");
  }

  // Each node has one probe at a time.
  void Turn(MonotonicTime evaluated_from) {
    static const auto put = server::WriteOnSource(api::PutRequest{.key = "large", .value = std::string(5000, 'v')});
    static const auto read = server::RangeOnSource({.key = "health"});
    for (Installation* machine : site_.InOrder()) {
      if (std::ranges::count(probes_, machine, &Probe::machine) > 0) continue;
      // The real server lets clients wait while its member starts.
      if (machine->node() != nullptr && !machine->process()->has_served()) continue;
      probes_.push_back({machine, site_.now(), ClientCall::Start(machine->process(), {put.path, put.message}),
                         ClientCall::Start(machine->process(), {read.path, read.message})});
    }
    site_.RunFor(kTurn);
    std::erase_if(probes_, [&](Probe& probe) { return Evaluate(probe, probe.begun >= evaluated_from); });
  }

  // Returns whether the probe has ended.
  bool Evaluate(Probe& probe, bool counts) {
    const server::Node* const node = probe.machine->node();
    probe.is_ready &= node != nullptr ? node->CheckProgress().ok() : probe.machine->is_spare();
    const std::optional<absl::Status> put = probe.put->status();
    const bool is_late = !put.has_value() && site_.now() - probe.begun >= kWaitBesideLinkMax;
    if (is_late && prompt_.contains(probe.machine))
      site_.verdict().Broken("one broken link delays a put on " + probe.machine->name() + " for over 3 seconds");
    if (!put.has_value() && site_.now() - probe.begun < kCallTimeMax) return false;
    const bool serves = put == absl::OkStatus();
    written_ |= serves;
    if (!counts) return true;
    ++(serves ? counters_.served : counters_.not_ready);
    if (serves) servers_.insert(probe.machine);
    if (!serves && probe.is_ready && probe.read->status() == absl::OkStatus()) {
      site_.verdict().Broken(probe.machine->name() + " says that it is ready, but a put " +
                             (put.has_value() ? "fails: " + put->ToString() : "gets no answer"));
    }
    return true;
  }

  HalfBrokenCounters counters_;
  const Installation* reads_at_ = nullptr;  // where a read of the disk hangs
  bool written_ = false;
  bool has_one_broken_link_ = false;
  std::set<const Installation*> servers_;             // that have served since the fault had to be noticed
  std::set<const Installation*> prompt_;              // whose puts must not wait
  std::set<std::pair<uint64_t, uint64_t>> unlinked_;  // the IDs at the ends of the last broken links, in both orders
  size_t changes_ = 0;                                // of the voters, as last seen
  Site site_;
  std::list<Probe> probes_;
};

}  // namespace

HalfBrokenResult RunHalfBroken(uint64_t seed, const Mutants& mutants) { return HalfBrokenDays(seed, mutants).Run(); }

}  // namespace regent::sim
