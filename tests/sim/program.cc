#include "tests/sim/program.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "tests/sim/canaries.h"
#include "tests/sim/seeds.h"

namespace regent::sim {
namespace {

constexpr char kProgramOptions[] = R"(
  --seed S        The first seed; 1 by default.
  --seeds N       Run N seeds; 100 by default. From 10 seeds on, up to 1000 run while a counter is zero.
  --seconds N     Instead, run seeds for N CPU-seconds, and for as long as the counters need.
  --no-coverage   Let counters stay at zero, so that a short run ends in time.
  --jobs N        Divide --seeds among N processes.
  --mutant NAME   Plant this bug, so that the run should fail.
  --canaries      Check that the right check finds each planted bug of the mode, or the one of --mutant.
                  If a recorded seed misses its bug, --seeds seeds (300) are searched, from --seed on.
  --list          With --canaries: only print the names of the planted bugs.
  --ops N         The number of operations, in the modes single and clusters.
  --trace N       Print the last N messages and faults of a failed seed, in the mode clusters.
  --verbose       Print the faults and the nodes' log lines, in the other modes.
)";

struct CommandLine {
  const Mode* mode = nullptr;
  std::map<std::string, std::optional<uint64_t>> numbers = {{"--seed", {}}, {"--seeds", {}}, {"--seconds", {}},
                                                            {"--jobs", {}}, {"--ops", {}},   {"--trace", {}}};
  std::map<std::string, bool> switches = {
      {"--canaries", false}, {"--list", false}, {"--no-coverage", false}, {"--verbose", false}, {"--help", false}};
  std::vector<std::string> mutants;
};

std::string FlagOfMode(const Mode& mode) { return "--" + std::string(mode.name); }

absl::StatusOr<CommandLine> ParseCommandLine(const Program& program, const std::vector<std::string>& arguments) {
  CommandLine line{.mode = &program.modes.front()};
  for (auto next = arguments.begin(); next != arguments.end();) {
    const std::string& flag = *next++;
    const auto take_value = [&] { return next == arguments.end() ? "" : *next++; };
    if (const auto mode = std::ranges::find(program.modes, flag, FlagOfMode); mode != program.modes.end()) {
      line.mode = &*mode;
    } else if (line.switches.contains(flag)) {
      line.switches[flag] = true;
    } else if (line.numbers.contains(flag)) {
      if (!absl::SimpleAtoi(take_value(), &line.numbers[flag].emplace()))
        return absl::InvalidArgumentError(flag + " needs a whole number");
    } else if (flag == "--mutant") {
      line.mutants.push_back(take_value());
    } else {
      return absl::InvalidArgumentError("unknown option " + flag);
    }
  }
  if (line.numbers["--seeds"] == 0U || line.numbers["--jobs"] == 0U)
    return absl::InvalidArgumentError("--seeds and --jobs must be at least 1");
  if (line.numbers["--seconds"].has_value() &&
      (line.numbers["--seeds"].has_value() || line.numbers["--jobs"] > 1U || line.switches["--canaries"]))
    return absl::InvalidArgumentError("--seconds cannot be combined with --seeds, --canaries or several --jobs");
  if (line.switches["--list"] && !line.switches["--canaries"])
    return absl::InvalidArgumentError("--list needs --canaries");
  return line;
}

Trial FirstTrial(const CommandLine& line) {
  return {.seed = line.numbers.at("--seed").value_or(1),
          .operations = line.numbers.at("--ops").value_or(line.mode->operations),
          .trace_lines = line.numbers.at("--trace").value_or(0)};
}

std::string ReplayCommand(const Program& program, const CommandLine& line) {
  std::string command = program.name;
  if (line.mode != &program.modes.front()) absl::StrAppend(&command, " ", FlagOfMode(*line.mode));
  if (line.mode->operations != 0) absl::StrAppend(&command, " --ops ", FirstTrial(line).operations);
  return command;
}

absl::StatusOr<int> RunChosenCanaries(const Program& program, const CommandLine& line) {
  const std::span<const Canary> all = CanariesOf(line.mode->name);
  std::vector<Canary> chosen;
  for (const std::string& name : line.mutants) {
    const auto found = std::ranges::find(all, name, &Canary::name);
    if (found == all.end())
      return absl::InvalidArgumentError("this mode has no planted bug \"" + name + "\"; --canaries --list names them");
    chosen.push_back(*found);
  }
  if (chosen.empty()) chosen.assign(all.begin(), all.end());
  if (line.switches.at("--list")) {
    for (const Canary& canary : chosen) std::puts(canary.name);
    return EXIT_SUCCESS;
  }
  CanarySearch search{.first = FirstTrial(line), .command = ReplayCommand(program, line)};
  search.seeds = line.numbers.at("--seeds").value_or(search.seeds);
  return RunCanaries(*line.mode, chosen, search);
}

absl::StatusOr<int> RunChosenSeeds(const Program& program, const CommandLine& line) {
  SeedPlan plan{.first = FirstTrial(line),
                .seconds = line.numbers.at("--seconds"),
                .jobs = line.numbers.at("--jobs").value_or(1),
                .needs_coverage = !line.switches.at("--no-coverage"),
                .command = ReplayCommand(program, line)};
  plan.seeds = line.numbers.at("--seeds").value_or(plan.seeds);
  for (const std::string& name : line.mutants) {
    if (!Plant(name, &plan.first.mutants))
      return absl::InvalidArgumentError("there is no planted bug \"" + name + "\"; --canaries --list names them");
    absl::StrAppend(&plan.command, " --mutant ", name);
  }
  return RunSeeds(*line.mode, plan);
}

absl::StatusOr<int> RunCommandLine(const Program& program, const CommandLine& line) {
  if (line.switches.at("--help")) {
    std::printf("usage: %s [MODE] [OPTION...]\n\nModes (the first is the default):", program.name.c_str());
    for (const Mode& mode : program.modes) std::printf(" %s", FlagOfMode(mode).c_str());
    std::printf("\n%s", kProgramOptions);
    return EXIT_SUCCESS;
  }
  FLAGS_logtostderr = true;
  FLAGS_minloglevel = google::FATAL;  // broken disks and removed members are expected
  if (line.switches.at("--verbose")) program.on_verbose();
  return line.switches.at("--canaries") ? RunChosenCanaries(program, line) : RunChosenSeeds(program, line);
}

}  // namespace

int RunProgram(const Program& program, const std::vector<std::string>& arguments) {
  const absl::StatusOr<CommandLine> line = ParseCommandLine(program, arguments);
  const absl::StatusOr<int> code = line.ok() ? RunCommandLine(program, *line) : line.status();
  if (code.ok()) return *code;
  std::fprintf(stderr, "%s: %s. See %s --help.\n", program.name.c_str(), std::string(code.status().message()).c_str(),
               program.name.c_str());
  return EXIT_FAILURE;
}

}  // namespace regent::sim
