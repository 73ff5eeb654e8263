#include "server/base/runtime/log_output.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"
#include "server/base/runtime/server_log.h"

namespace regent::server {
namespace {

using testing::ElementsAre;

std::string Gap(uint64_t dropped) { return "gap " + std::to_string(dropped); }

TEST(LogOutputTest, ABlockedOutputLosesTheOldestLinesAndIsToldHowMany) {
  std::promise<void> blocked, released;
  std::vector<std::string> got;
  const auto write = [&](std::string_view line) {
    if (got.empty()) blocked.set_value(), released.get_future().wait();
    got.emplace_back(line.substr(0, line.find('.')));
    return true;
  };
  LogOutput output({write, Gap});
  output.Add("first");
  blocked.get_future().wait();
  for (int i = 0; i < 10; ++i) output.Add(std::to_string(i) + std::string(LogOutput::kQueueBytesMax / 2 - 1, '.'));
  std::this_thread::sleep_for(LogOutput::kWriteTimeout);  // a flush that has to wait this long drops more
  output.Flush();
  EXPECT_EQ(output.dropped(), 8u);
  released.set_value();
  output.Drain();
  EXPECT_THAT(got, ElementsAre("first", "gap 8", "8", "9"));
}

TEST(LogOutputTest, RefusedLinesAreCountedAndReportedWhenTheOutputWorksAgain) {
  bool works = false;
  std::vector<std::string> got;
  LogOutput output({[&](std::string_view line) { return works && !got.emplace_back(line).empty(); }, Gap});
  output.Add("a");
  output.Add("b");
  output.Drain();
  works = true;
  output.Add("c");
  output.Add("d");
  output.Drain();
  EXPECT_EQ(output.dropped(), 2u);
  EXPECT_THAT(got, ElementsAre("gap 2", "c", "d"));
}

TEST(LogOutputTest, ASlowOutputGetsTheLastLinesAtTheEnd) {
  std::vector<std::string> got;
  const auto write = [&](std::string_view line) {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    return !got.emplace_back(line.substr(0, line.find('.'))).empty();
  };
  LogOutput output({write, Gap});
  for (int i = 0; i < 200; ++i) output.Add(std::to_string(i) + std::string(5000, '.'));
  output.Add("the reason");
  output.Flush();
  output.Drain();
  EXPECT_GT(output.dropped(), 100u);
  EXPECT_THAT(got, testing::Contains(Gap(output.dropped())));
  EXPECT_EQ(got.back(), "the reason");
}

TEST(LogOutputTest, ANonBlockingPipeGetsWholeLines) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  ASSERT_EQ(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
  const std::string line(300'000, 'x');
  auto writer = std::async(std::launch::async, [&] { return WriteAll(ends[1], line) && close(ends[1]) == 0; });
  std::array<char, 4096> piece{};
  size_t total = 0;
  for (ssize_t size = 0; (size = read(ends[0], piece.data(), piece.size())) > 0;) total += static_cast<size_t>(size);
  close(ends[0]);
  EXPECT_TRUE(writer.get());
  EXPECT_EQ(total, line.size());
}

TEST(ServerLogTest, StdoutAndStderrOnOnePipeGetWholeLines) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  ASSERT_GT(fcntl(ends[1], F_SETPIPE_SZ, 4096), 0);
  auto reader = std::async(std::launch::async, [&] {
    std::string text;
    std::array<char, 1000> piece{};
    for (ssize_t size = 0; (size = read(ends[0], piece.data(), piece.size())) > 0;) text.append(piece.data(), size);
    return text;
  });
  std::fflush(nullptr);
  const std::array<int, 2> before = {dup(STDOUT_FILENO), dup(STDERR_FILENO)};
  dup2(ends[1], STDOUT_FILENO), dup2(ends[1], STDERR_FILENO), close(ends[1]);
  const std::string message(20'000, 'x');
  {
    const auto log = ServerLog::Open({.outputs = {"stdout", "stderr"}});
    for (int i = 0; i < 10; ++i) LOG(INFO) << message;
  }
  dup2(before[0], STDOUT_FILENO), dup2(before[1], STDERR_FILENO), close(before[0]), close(before[1]);
  const std::vector<std::string> lines = absl::StrSplit(reader.get(), '\n', absl::SkipEmpty());
  close(ends[0]);
  EXPECT_EQ(std::ranges::count_if(lines, [&](const auto& line) { return line.ends_with('"' + message + "\"}"); }), 20);
}

// Replaces stderr with a full pipe that nobody reads, and opens the log.
std::unique_ptr<ServerLog> OpenBlockedLog() {
  std::array<int, 2> ends{};
  CHECK_EQ(pipe2(ends.data(), O_NONBLOCK), 0);
  while (write(ends[1], "x", 1) == 1) {
  }
  CHECK_EQ(fcntl(ends[1], F_SETFL, 0), 0);
  CHECK_EQ(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
  return ServerLog::Open({}).value();
}

[[noreturn]] void LogAndExit(std::unique_ptr<ServerLog> log, int lines) {
  for (int i = 1; i <= lines; ++i) LOG(INFO) << "line " << i << " of the log";
  std::quick_exit(log == nullptr ? 1 : 7);
}

void FailCheck(std::unique_ptr<ServerLog> log) { CHECK(log == nullptr) << "the reason"; }

TEST(ServerLogDeathTest, AWorkingOutputGetsTheLastLines) {
  EXPECT_EXIT(LogAndExit(ServerLog::Open({}).value(), 100), testing::ExitedWithCode(7), "line 100 of the log");
  EXPECT_DEATH(FailCheck(ServerLog::Open({}).value()), "the reason");
}

TEST(ServerLogDeathTest, ABlockedOutputPreventsNoEnd) {
  EXPECT_EXIT(LogAndExit(OpenBlockedLog(), 20'000), testing::ExitedWithCode(7), "");
  EXPECT_EXIT(FailCheck(OpenBlockedLog()), testing::KilledBySignal(SIGABRT), "");
  EXPECT_EXIT((OpenBlockedLog().release(), std::terminate()), testing::KilledBySignal(SIGABRT), "");
  const auto destroy = [] {
    const std::unique_ptr<ServerLog> log = OpenBlockedLog();
    LOG(INFO) << "stopping";
  };
  EXPECT_EXIT((destroy(), _exit(7)), testing::ExitedWithCode(7), "");
}

}  // namespace
}  // namespace regent::server
