#include "server/base/config/environment_file.h"

#include <dlfcn.h>
#include <glob.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <random>

#include "absl/strings/str_replace.h"

namespace regent::server {
namespace {

using Assigned = std::map<std::string, std::string>;

TEST(EnvironmentFileTest, BlanksQuotationMarksAndLineEndsAreNoPartOfTheValue) {
  for (const char* text :
       {"A=/d ", "A=/d\r\n", "#\rA=/d\r", " A\t= /d\t\n", "A=\"/d\" \r\n", "A='/' \"d\"", "A=/\\\nd", "A=x\nA=/d"}) {
    EXPECT_EQ(ParseEnvironmentFile(text).value().variables, (Assigned{{"A", "/d"}})) << text;
  }
}

TEST(EnvironmentFileTest, IgnoredLinesGetAWarning) {
  const EnvironmentFile file = ParseEnvironmentFile("\ufeffA=1\r\nexport B=2\rC: 3\n# D\n\n").value();
  EXPECT_EQ(file.variables, Assigned());
  EXPECT_THAT(file.warnings, testing::ElementsAre(testing::ContainsRegex("^line 1: .*byte order mark"),
                                                  testing::ContainsRegex("^line 2: .*export"),
                                                  testing::ContainsRegex("^line 3: .*NAME=value")));
}

TEST(EnvironmentFileTest, ACommentAfterAValueIsAPartOfItAndGetsAWarning) {
  const EnvironmentFile file = ParseEnvironmentFile("A=/d # mine\nB='a #b'\n").value();
  EXPECT_EQ(file.variables, (Assigned{{"A", "/d # mine"}, {"B", "a #b"}}));
  EXPECT_THAT(file.warnings, testing::ElementsAre(testing::ContainsRegex("^line 1: .*comment")));
}

TEST(EnvironmentFileTest, ARefusalNamesLineAndCause) {
  const Assigned causes = {{"B='x\nC=1\n", "closing '"},
                           {"B=K\xf6ln", "UTF-8"},
                           {"# x\\\nB=1", "backslash"},
                           {std::string("B\0=", 3), "NUL"}};
  for (const auto& [text, cause] : causes) {
    EXPECT_THAT(std::string(ParseEnvironmentFile("A=1\n" + text).status().message()),
                testing::ContainsRegex("^line 2: .*" + cause));
  }
}

// Calls the two functions with which the installed systemd reads an EnvironmentFile=.
class SystemdReadingTest : public testing::Test {
 protected:
  void SetUp() override {
    glob_t found{};
    ASSERT_EQ(glob("/usr/{lib/*,lib,lib64}/systemd/libsystemd-shared-*.so", GLOB_BRACE, nullptr, &found), 0)
        << "install systemd";
    void* const library = dlopen(found.gl_pathv[0], RTLD_LAZY);
    globfree(&found);
    ASSERT_NE(library, nullptr) << dlerror();
    load_ = reinterpret_cast<decltype(load_)>(dlsym(library, "load_env_file"));
    clean_ = reinterpret_cast<decltype(clean_)>(dlsym(library, "strv_env_clean_with_callback"));
    ASSERT_TRUE(load_ != nullptr && clean_ != nullptr);
  }

  Assigned BySystemd(const std::string& text) const {
    const int fd = memfd_create("environment", MFD_CLOEXEC);
    EXPECT_EQ(write(fd, text.data(), text.size()), static_cast<ssize_t>(text.size()));
    char** list = nullptr;
    EXPECT_GE(load_(nullptr, ("/proc/self/fd/" + std::to_string(fd)).c_str(), &list), 0);
    close(fd);
    Assigned variables;
    for (char** one = clean_(list, nullptr, nullptr); one != nullptr && *one != nullptr; ++one) {
      const std::string line = *one;
      variables[line.substr(0, line.find('='))] = line.substr(line.find('=') + 1);
      std::free(*one);
    }
    std::free(static_cast<void*>(list));
    return variables;
  }

  std::string RandomText(size_t pieces_max) {
    constexpr std::array kPieces = {
        "\nA=", "\nB=", "\rA =", "\nC=",  "A",          "=", "x",   "1", " ",  "\t", "\n", "\r", "\r\n",   "\\",
        "\\\n", "'",    "\"",    "'a b'", "\"\\$\\x\"", "#", "\n#", ";", "$A", "`",  "\v", "é",  "\ufeff", "export "};
    std::string text;
    for (size_t left = 1 + random_() % pieces_max; left > 0; --left) text += kPieces.at(random_() % kPieces.size());
    return text;
  }

  std::mt19937 random_{static_cast<uint32_t>(GTEST_FLAG_GET(random_seed))};

 private:
  int (*load_)(FILE*, const char*, char***) = nullptr;
  char** (*clean_)(char**, void (*)(const char*, void*), void*) = nullptr;
};

TEST_F(SystemdReadingTest, RandomFilesAndTheirChangesMeanTheSameToSystemd) {
  SCOPED_TRACE("replay: config_tests --gtest_filter='SystemdReading*' --gtest_random_seed=" +
               std::to_string(GTEST_FLAG_GET(random_seed)));
  constexpr int kFiles = 10'000;
  int refused = 0, with_variables = 0, with_warnings = 0, planted_found = 0;
  for (int i = 0; i < kFiles; ++i) {
    const std::string text =
        RandomText(20) + (i % 100 == 0 ? std::array{"\xff", "\xed\xa0\x80", "\xef\xbf\xbe"}.at(i % 3) : "");
    SCOPED_TRACE(testing::PrintToString(text));
    const absl::StatusOr<EnvironmentFile> file = ParseEnvironmentFile(text);
    refused += file.ok() ? 0 : 1;
    if (!file.ok()) continue;
    Assigned expected = BySystemd(text);
    ASSERT_EQ(file->variables, expected);
    with_variables += expected.empty() ? 0 : 1;
    with_warnings += file->warnings.empty() ? 0 : 1;
    // The planted bug: a reader that keeps a blank at the end of a line.
    const auto planted = ParseEnvironmentFile(absl::StrReplaceAll(text, {{" \n", "\\ \n"}}));
    planted_found += planted.ok() && planted->variables != expected ? 1 : 0;

    expected["A"] = RandomText(3);
    expected.erase("B");
    ASSERT_EQ(BySystemd(ChangeSettings(*file, {{"A", expected["A"]}, {"B", ""}})), expected);
  }
  EXPECT_LT(refused, kFiles / 8);
  EXPECT_THAT((std::array{refused, with_variables, with_warnings, planted_found}), testing::Each(testing::Gt(0)));
}

}  // namespace
}  // namespace regent::server
