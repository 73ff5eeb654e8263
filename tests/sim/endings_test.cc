// Follows every event of a running node through OnEvent and Record into the next start, and compares the result with the drawing
// in docs/architecture.md. The disks are those of a simulated site; the next start reaches no other node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using server::Damage;
using server::Ending;
using server::Reaction;
using server::StartStep;
using std::chrono::seconds;
using ::testing::Contains;
using ::testing::Not;

struct Case {
  std::string name;  // in the drawing; empty: not shown there
  server::Event event;
};

std::vector<Case> EventsOfMember(uint64_t id) {
  const server::JoinTarget target{"10.9.9.9", 2380, {.issuer_key = std::string(32, 'k')}};
  std::vector<Case> cases = {{"a scrub finds a damaged store", server::Damaged{Damage::kStore, "x"}},
                             {"", server::Damaged{Damage::kLog, "x"}},
                             {"a read fails", server::Damaged{Damage::kRead, "x"}},
                             {"its data contradicts the cluster", server::Damaged{Damage::kUniqueData, "x"}},
                             {"it is retired or replaced", server::Refused{Reaction::kReturn, "x"}},
                             {"its disk is an older copy", server::Refused{Reaction::kRepair, "x"}},
                             {"it is removed", server::Removed()},
                             {"there are enough copies", server::BecameSpare()},
                             {"a recovery left it behind", server::AskedToReturn{server::ReturnRequest{id, target}}},
                             {"", server::AskedToReturn{absl::UnavailableError("x")}},
                             {"regent recover", server::RecoveryRequested()},
                             {"", server::Forgot()},
                             {"the disk fails", server::Failed{"x"}},
                             {"its directory is replaced", server::Displaced{"x", /*has_data=*/true}},
                             {"", server::Displaced{"x", /*has_data=*/false}},
                             {"its socket is deleted", server::SocketLost{"x"}}};
  for (const Reaction reaction : {Reaction::kIgnore, Reaction::kShun, Reaction::kLeave, Reaction::kFail,
                                  Reaction::kBeSpare, Reaction::kJoinAgain}) {
    cases.push_back({"", server::Refused{reaction, "x"}});
  }
  return cases;
}

std::vector<Case> EventsOfSpare() {
  return {{"a copy is needed", server::Called()}, {"it is removed", server::Removed()}};
}

// The step for which the ending has left its message, and its name in the drawing.
std::pair<StartStep, std::string> PurposeOf(const Ending& ending) {
  if (const auto* damage = std::get_if<server::DamageRecord>(&ending.message)) {
    if (damage->kind == server::DamageRecord::Kind::kSuspect) return {StartStep::kCopyStore, "copy"};
    return {StartStep::kAskForRepair, "join"};
  }
  if (const auto* role = std::get_if<server::MemberFile::Role>(&ending.message)) {
    if (*role == server::MemberFile::Role::kSpare) return {StartStep::kServeAsSpare, "spare"};
    return {StartStep::kJoinAsSuccessor, "join"};
  }
  if (std::holds_alternative<server::ReturnRequest>(ending.message)) return {StartStep::kReturn, "join"};
  if (std::holds_alternative<server::RecoveryRequested>(ending.message)) return {StartStep::kRecover, "recover"};
  return {StartStep::kRun, "member"};
}

class Endings : public ::testing::Test {
 protected:
  void SetUp() override {
    Installation& first = site_.Init();
    ASSERT_TRUE(site_.Command(first, "/set?standbys=0").has_value());
    const std::string token = site_.IssueToken(first);
    for (int i = 0; i < 3; ++i) site_.Join(site_.Add(), token);
    ASSERT_EQ(site_.Await([this] { return site_.FindLooseEnd(); }, seconds(60)), "");
    ASSERT_EQ(site_.spares().size(), 1);
  }

  // The process that ends was started with an order that is meant for one start.
  static std::vector<std::string> ArgumentsOf(Installation& machine) {
    std::vector<std::string> arguments = {"--force-new-cluster"};
    for (const auto& [flag, value] : machine.flags()) arguments.push_back(absl::StrCat("--", flag, "=", value));
    return arguments;
  }

  std::vector<StartStep> StepsOfNextStart(Installation& machine, const std::shared_ptr<Disks>& disks) const {
    Scheduler scheduler(1);
    Wires wires(scheduler, 1);
    Plug& plug = wires.AddPlug();
    const server::Settings settings =
        Process::Parse(ArgumentsOf(machine), machine.name(), plug.address, *disks, server::StartedBy::kItself, planted_)
            .settings;
    const auto host = std::make_shared<SimulatedHost>(SimulatedHost::Parts{scheduler, wires, plug, *disks, settings});
    const std::shared_ptr<SimulatedLoop> loop = host->NewSimulatedLoop("main");
    server::Metrics metrics;
    server::Starter starter(
        settings,
        {.files = disks,
         .open_engine = [&](const std::string& folder,
                            uint64_t generation) { return OpenFileEngine(*disks, folder, generation); },
         .reserve = {.bytes = 16 << 10, .for_start_bytes = 4 << 10},
         .host = host},
        *loop, 1, metrics);
    starter.Start([](const absl::StatusOr<std::unique_ptr<server::NodeStorage>>&) {});
    std::vector<StartStep> steps;
    for (const MonotonicTime end = scheduler.now() + seconds(30); scheduler.Step(end);) {
      if (steps.empty() || steps.back() != starter.step()) steps.push_back(starter.step());
    }
    host->Freeze();
    host->KillLoops();
    return steps;
  }

  // Returns the arrow of the drawing.
  std::string Follow(Installation& machine, Case one) {
    const std::shared_ptr<Disks> disks = machine.disks().AfterKill();
    const server::Settings& settings = machine.process()->settings();
    const std::optional<server::MemberFile> file = server::ReadMemberFile(*disks, settings).value();
    if (auto* recovery = std::get_if<server::RecoveryRequested>(&one.event))
      recovery->unix_seconds = Scheduler(1).now().time_since_epoch() / seconds(1);
    server::Lifetime lifetime(settings, *disks, [](const Ending&) {});
    server::MemberFile last = file.value_or(server::MemberFile{.node_id = machine.id()});
    if (!file.has_value()) last = *member_file_;  // a member knows it even while it keeps none
    lifetime.SetRole({machine.id(), machine.is_spare(), [&last] { return server::LastKnowledge{last}; }});
    const Ending ending = lifetime.Report(one.event);
    const std::string from = machine.is_spare() ? "spare" : "member";
    if (ending.kind == Ending::Kind::kLeave) return from + " --> [*]: " + one.name + ", leave";

    const std::vector<StartStep> steps = StepsOfNextStart(machine, disks);
    const auto [purpose, to] = PurposeOf(ending);
    EXPECT_THAT(steps, Contains(purpose)) << ending.reason;
    EXPECT_THAT(steps, Not(Contains(StartStep::kContinueAlone))) << ending.reason;
    EXPECT_TRUE(!file.has_value() || server::ReadMemberFile(*disks, settings).value().has_value()) << ending.reason;
    return from + " --> " + to + ": " + one.name + (ending.kind == Ending::Kind::kFail ? ", fail" : ", restart");
  }

  std::set<std::string> FollowAll(Installation& machine, const std::vector<Case>& cases) {
    std::set<std::string> arrows;
    for (const Case& one : cases) {
      const std::string arrow = Follow(machine, one);
      if (!one.name.empty()) arrows.insert(arrow);
    }
    return arrows;
  }

  const Mutants none_{};
  Mutants planted_;
  Site site_{1, none_};
  std::optional<server::MemberFile> member_file_;
};

TEST_F(Endings, EachReachesTheStepThatTheManualDraws) {
  Installation& member = *site_.followers()[0];
  std::set<std::string> arrows = FollowAll(member, EventsOfMember(member.id()));
  arrows.merge(FollowAll(*site_.spares()[0], EventsOfSpare()));
  std::set<std::string> drawn;
  std::ifstream manual("docs/architecture.md");
  for (std::string line; std::getline(manual, line);) {
    if (line.starts_with("  member --> ") || line.starts_with("  spare --> ")) drawn.insert(line.substr(2));
  }
  EXPECT_EQ(drawn, arrows);
}

TEST_F(Endings, WithHealingOffNoneLeavesARecordOfDamage) {
  Installation& member = *site_.followers()[0];
  member_file_ = member.Look().member_file.value();
  ASSERT_TRUE(site_.Command(site_.leader(), "/set?healing=off").has_value());
  site_.RunFor(seconds(12));
  ASSERT_FALSE(member.Look().member_file.value().has_value());
  for (const std::string& arrow : FollowAll(member, EventsOfMember(member.id())))
    EXPECT_FALSE(arrow.contains("--> copy")) << arrow;
}

// The next process would meet the same event, and restart without a pause.
TEST_F(Endings, OnAFullDiskNoneRestartsWithoutItsRecord) {
  Installation& member = *site_.followers()[0];
  const server::LastKnowledge last{member.Look().member_file.value().value()};
  const server::ProcessFacts facts{.node_id = member.id(), .self_help = server::SelfHelp::kRepairs};
  int failures = 0;
  for (const Case& one : EventsOfMember(member.id())) {
    const Ending wanted = server::OnEvent(facts, one.event);
    if (wanted.kind != Ending::Kind::kRestart || std::holds_alternative<std::monostate>(wanted.message)) continue;
    const std::shared_ptr<Disks> disks = member.disks().AfterKill();
    disks->Fill(Disks::Which::kData, 0);
    server::Lifetime lifetime(member.process()->settings(), *disks, [](const Ending&) {});
    lifetime.SetRole({member.id(), false, [&last] { return server::LastKnowledge(last); }});
    const Ending ending = lifetime.Report(one.event);
    EXPECT_NE(ending.kind, Ending::Kind::kRestart) << wanted.reason;
    EXPECT_THAT(ending.reason, ::testing::HasSubstr("no space left"));
    failures += ending.kind == Ending::Kind::kFail ? 1 : 0;
  }
  EXPECT_GT(failures, 0);
}

TEST_F(Endings, TheTestSeesARepeatedOrder) {
  planted_.node.restart_repeats_orders = true;
  Installation& member = *site_.followers()[0];
  EXPECT_THAT(StepsOfNextStart(member, member.disks().AfterKill()), Contains(StartStep::kContinueAlone));
}

}  // namespace
}  // namespace regent::sim
