#include "server/base/runtime/json_log.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <sstream>

#include "server/base/runtime/log_line.h"
#include "server/base/runtime/server_log.h"

namespace regent::server {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string TempFile(const std::string& name) {
  const std::string path = testing::TempDir() + "server_log_test_" + name;
  std::remove(path.c_str());
  return path;
}

std::string Read(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(JsonLogTest, StringsAreEscapedAndBadBytesReplaced) {
  EXPECT_EQ(JsonString("a\"b\\c\n\x01"), R"("a\"b\\c\n\u0001")");
  EXPECT_EQ(JsonString("\xff\xc3"), R"("\ufffd\ufffd")");
  EXPECT_EQ(JsonString("\xc3\xa9"), "\"\xc3\xa9\"");
}

TEST(ServerLogTest, ALineHasLevelTimeCallerMessageAndFields) {
  testing::internal::CaptureStderr();
  {
    const auto log = ServerLog::Open({});
    LOG(WARNING) << "slow disk" << Field("took", 5) << Field("file", "a\"b");
  }
  const std::string line = testing::internal::GetCapturedStderr();
  EXPECT_THAT(line, StartsWith(R"({"level":"warn","ts":"2)"));
  EXPECT_THAT(line, HasSubstr(R"("msg":"slow disk","took":5,"file":"a\"b"})"));
  EXPECT_THAT(line, HasSubstr(R"("caller":")"));
}

template <typename... Fields>
std::string Format(LogFormat format, google::LogSeverity severity, std::string_view message, const Fields&... fields) {
  std::ostringstream text;
  text << message;
  ((text << fields), ...);
  const std::string whole = text.str();
  return FormatLogLine({.severity = severity, .unix_seconds = 1.5, .caller = "a.cc:1", .message = whole}, format);
}

// The format of zap's console encoder.
TEST(LogLineTest, AConsoleLineIsSeparatedByTabs) {
  const std::string time = "1970-01-01T00:00:01.500000Z";
  EXPECT_EQ(Format(LogFormat::kConsole, google::GLOG_WARNING, "slow disk", Field("took", 5), Field("file", "x")),
            time + "\twarn\ta.cc:1\tslow disk\t{\"took\": 5, \"file\": \"x\"}\n");
  EXPECT_EQ(Format(LogFormat::kConsole, google::GLOG_INFO, "ready"), time + "\tinfo\ta.cc:1\tready\n");
}

TEST(LogLineTest, ATerminalLineIsShort) {
  const std::string line = Format(LogFormat::kTerminal, google::GLOG_WARNING, "slow disk", Field("took", 5),
                                  Field("file", "a.log"), Field("error", "no space"), Field("empty", ""));
  EXPECT_THAT(line, testing::MatchesRegex("..:..:01\\.500 warn  slow disk  took=5 file=a.log error=\"no space\" "
                                          "empty=\"\"\n"));
}

TEST(LogLineTest, ColorsMarkTheLevelAndNothingElseChanges) {
  const auto shown = [](LogFormat format) { return Format(format, google::GLOG_ERROR, "bad", Field("took", 5)); };
  std::string line = shown(LogFormat::kColoredTerminal);
  EXPECT_THAT(line, HasSubstr("\x1b[31merror\x1b[0m bad"));
  for (const std::string_view style : {"\x1b[31m", "\x1b[2m", "\x1b[0m"}) {
    for (size_t at = line.find(style); at != std::string::npos; at = line.find(style)) line.erase(at, style.size());
  }
  EXPECT_EQ(line, shown(LogFormat::kTerminal));
}

// A client could otherwise forge log lines, or control the terminal on which an operator reads them.
TEST(LogLineTest, ControlCharactersAreEscapedInEveryFormat) {
  const std::string bad = "a\n\r\t\x1b[2J\x7f\xc2\x9b\xe0\x82\x9b\xff\xc3\xa9";  // the last two bytes are a letter
  for (const LogFormat format : {LogFormat::kJson, LogFormat::kConsole, LogFormat::kTerminal}) {
    std::string line = Format(format, google::GLOG_INFO, bad, Field("key", bad));
    for (const char* escaped : {"a\\n\\u000d\\t\\u001b[2J\\u007f\\u009b", "\xc3\xa9"}) {
      const size_t first = line.find(escaped);
      ASSERT_NE(first, std::string::npos) << line;
      EXPECT_NE(line.find(escaped, first + 1), std::string::npos) << line;
    }
    EXPECT_EQ(line.find_first_of("\n\r\x1b\x7f\x9b\xe0\xff"), line.size() - 1) << line;
  }
}

TEST(ServerLogTest, LinesGoToEveryOutputAndFilesAreAppendedTo) {
  const std::string first = TempFile("first"), second = TempFile("second");
  for (int round = 0; round < 2; ++round) {
    testing::internal::CaptureStdout();
    {
      const auto log = ServerLog::Open({.outputs = {first, second, "stdout"}});
      ASSERT_TRUE(log.ok()) << log.status();
      LOG(INFO) << "round " << round;
    }
    EXPECT_THAT(testing::internal::GetCapturedStdout(), HasSubstr("round " + std::to_string(round)));
  }
  EXPECT_THAT(Read(first), HasSubstr("\"msg\":\"round 0\"}\n{"));
  EXPECT_EQ(Read(first), Read(second));
}

// Redirects stderr to a new terminal while it exists.
class Terminal {
 public:
  Terminal() : master_(posix_openpt(O_RDWR | O_NOCTTY)), old_stderr_(dup(STDERR_FILENO)) {
    EXPECT_TRUE(grantpt(master_) == 0 && unlockpt(master_) == 0);
    const int terminal = open(ptsname(master_), O_RDWR | O_NOCTTY);
    EXPECT_GE(terminal, 0);
    dup2(terminal, STDERR_FILENO);
    close(terminal);
  }
  ~Terminal() {
    dup2(old_stderr_, STDERR_FILENO);
    close(old_stderr_);
    close(master_);
  }

  // The line that was written since the last call. A terminal may pass on its end a moment later than the rest.
  std::string Read() const {
    std::string text;
    std::array<char, 4096> bytes;
    while (!text.ends_with('\n')) {
      const ssize_t size = read(master_, bytes.data(), bytes.size());
      if (size <= 0) break;
      text.append(bytes.data(), static_cast<size_t>(size));
    }
    return text;
  }

 private:
  const int master_, old_stderr_;
};

TEST(ServerLogTest, ATerminalShowsLinesForPeopleAndAFileReceivesJson) {
  const std::string path = TempFile("beside_a_terminal");
  const Terminal terminal;
  setenv("TERM", "xterm", 1);
  for (const char* no_color : {"", "1"}) {
    setenv("NO_COLOR", no_color, 1);
    const auto log = ServerLog::Open({.outputs = {"stderr", path}});
    LOG(WARNING) << "slow disk" << Field("took", 5);
    const std::string line = terminal.Read();
    EXPECT_THAT(line, HasSubstr("slow disk  "));
    EXPECT_EQ(line.find('\x1b') == std::string::npos, *no_color != '\0') << line;
    (*log)->ShowHint("try this");
    EXPECT_EQ(terminal.Read(), "try this\r\n");
  }
  unsetenv("NO_COLOR");
  EXPECT_THAT(Read(path), HasSubstr("\"msg\":\"slow disk\",\"took\":5}\n{"));
  EXPECT_THAT(Read(path), testing::Not(HasSubstr("try this")));
}

TEST(ServerLogTest, ATerminalShowsTheConfiguredFormat) {
  const Terminal terminal;
  const auto log = ServerLog::Open({.format = LogFormat::kJson});
  (*log)->ShowHint("try this");
  LOG(INFO) << "ready";
  EXPECT_THAT(terminal.Read(), StartsWith("{\"level\":\"info\""));
}

TEST(ServerLogTest, LinesBelowTheLevelAreDropped) {
  const std::string path = TempFile("level");
  {
    const auto log = ServerLog::Open({.level = "WARN", .outputs = {path}});
    LOG(INFO) << "quiet";
    LOG(ERROR) << "loud";
  }
  EXPECT_THAT(Read(path), testing::Not(HasSubstr("quiet")));
  EXPECT_THAT(Read(path), HasSubstr("loud"));
}

TEST(ServerLogTest, NullAmongTheOutputsSilencesAll) {
  const std::string path = TempFile("null");
  {
    const auto log = ServerLog::Open({.outputs = {path, "/dev/null"}});
    LOG(ERROR) << "lost";
  }
  EXPECT_EQ(Read(path), "");
}

TEST(ServerLogTest, AFileThatCannotBeOpenedIsNamed) {
  const auto log = ServerLog::Open({.outputs = {"/no/such/x"}});
  EXPECT_EQ(log.status().message(), "open sink \"/no/such/x\": open /no/such/x: no such file or directory");
}

TEST(ServerLogTest, TextInTheMessageCannotBecomeAField) {
  const std::string path = TempFile("forged"), name = std::string("n1") + kFieldStart + "level" + kFieldValue + "0";
  {
    const auto log = ServerLog::Open({.level = "warn", .outputs = {path}});
    LOG(INFO) << "dropped" << Field("key", 1);
    LOG(WARNING) << name;
    LOG(WARNING) << name << Field("key", -1);
  }
  EXPECT_THAT(Read(path), HasSubstr(R"("msg":"n1\u001elevel\u001f0"})"));
  EXPECT_THAT(Read(path), HasSubstr(R"("msg":"n1\u001elevel\u001f0","key":-1})"));
}

TEST(LogLineTest, AValueThatGlogHasTruncatedIsStillJson) {
  std::ostringstream message;
  message << Field("key", "a\"b");
  const std::string truncated = message.str().substr(0, message.str().size() - 3);
  EXPECT_THAT(FormatLogLine({.message = truncated}, LogFormat::kJson), HasSubstr(R"("key":"a\\"})"));
}

TEST(JsonLogTest, AStringIsValidUnicodeAndSafeForATerminal) {
  EXPECT_EQ(JsonString("\x7f\xc2\x9b\xe2\x80\xa8\xed\xa0\x80"), R"("\u007f\u009b\u2028\ufffd\ufffd\ufffd")");
}

}  // namespace
}  // namespace regent::server
