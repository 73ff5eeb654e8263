// Every command of the program has a help text, and stands in all lists that are made from the commands.
#include "server/cli/commands.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "server/base/config/version.h"

namespace regent::server {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

struct Printed {
  std::optional<int> exit_code;
  std::string out, error;
};

Printed RunProgram(const std::vector<std::string>& arguments, std::string_view program = "/usr/bin/regent") {
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  Printed printed{.exit_code = RunCommand(program, arguments, {})};
  printed.out = testing::internal::GetCapturedStdout();
  printed.error = testing::internal::GetCapturedStderr();
  return printed;
}

TEST(CommandsTest, HelpExplainsEveryCommand) {
  for (const SubCommand& command : OwnCommands()) {
    const std::string name(command.name);
    const Printed help = RunProgram({"help", name});
    EXPECT_EQ(help.exit_code, 0) << name;
    EXPECT_THAT(help.out, StartsWith("Usage:")) << name;
    EXPECT_THAT(help.out, HasSubstr("regent " + name));
    EXPECT_EQ(RunProgram({name, "--help"}).out, help.out);
  }
}

TEST(CommandsTest, EveryCommandStandsInTheHelpTheManualPageAndTheCompletion) {
  const std::string brief = RunProgram({"help"}).out, page = RunProgram({"--help-man"}).out;
  const std::string script = RunProgram({"completion", "bash"}).out;
  for (const char* name : {"init", "join", "status", "drain", "undrain", "remove", "recover", "set", "token", "restore",
                           "inspect", "completion", "help", "version"}) {
    EXPECT_THAT(brief, HasSubstr("\n  regent " + std::string(name) + " "));
    EXPECT_THAT(page, HasSubstr("regent " + std::string(name)));
    EXPECT_THAT(script, HasSubstr("    " + std::string(name) + ") words="));
  }
  std::istringstream lines(brief);
  for (std::string line; std::getline(lines, line);) EXPECT_LE(line.size(), 80u) << line;
}

TEST(CommandsTest, AnUnknownCommandIsAnErrorThatListsTheCommands) {
  const Printed help = RunProgram({"help", "destroy"});
  EXPECT_EQ(help.exit_code, 2);
  EXPECT_EQ(help.out, "");
  EXPECT_THAT(help.error, StartsWith("regent help: there is no command \"destroy\". The commands are init, join, "));
  EXPECT_FALSE(RunProgram({"destroy"}).exit_code.has_value());
  EXPECT_THAT(UnknownCommandHint("regent", {"destroy"}),
              StartsWith("regent: there is no command \"destroy\". The commands are init, join, "));
  EXPECT_EQ(UnknownCommandHint("regent", {"--destroy"}), "");
}

TEST(CommandsTest, AWrongArgumentLeadsToTheErrorAndNotToTheWholeHelp) {
  for (const std::string name : {"init", "join", "status", "drain", "restore", "inspect"}) {
    const Printed printed = RunProgram({name, "--no-such"});
    EXPECT_THAT(printed.error, StartsWith("regent " + name + ": "));
    EXPECT_THAT(printed.error, EndsWith("\nregent " + name + " --help explains the command.\n"));
    EXPECT_EQ(std::count(printed.error.begin(), printed.error.end(), '\n'), 2) << printed.error;
  }
}

TEST(CommandsTest, RestoreSaysWhichArgumentIsWrong) {
  EXPECT_THAT(RunProgram({"restore"}).error, StartsWith("regent restore: name the snapshot file, or the directory"));
  EXPECT_THAT(RunProgram({"restore", "a.db", "b.db"}).error,
              StartsWith("regent restore: unexpected argument \"b.db\"\n"));
}

// Scripts that were written for etcd must not meet commands that etcd does not have.
TEST(CommandsTest, UnderTheNameEtcdOnlyTheServerRuns) {
  EXPECT_FALSE(RunProgram({"version"}, "/usr/bin/etcd").exit_code.has_value());
  EXPECT_EQ(UnknownCommandHint("/usr/bin/etcd", {"version"}), "");
  EXPECT_EQ(RunProgram({"version"}).out, VersionText("regent"));
}

}  // namespace
}  // namespace regent::server
