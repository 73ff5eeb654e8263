// The parts of `regent init` and `regent join` that need no service. tests/cluster/joining.py runs the commands.
#include "server/cli/setup/setup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <chrono>
#include <filesystem>

#include "server/cli/setup/service_settings.h"
#include "server/cli/setup/start_deadline.h"
#include "server/cli/setup/unit_text.h"
#include "server/transport/peer/join_token.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;

TEST(SetupArgumentsTest, BecomeAPlan) {
  const SetupPlan init = PlanSetup("init", {"--name=n1", "--zone", "eu-1"});
  EXPECT_EQ(init.error, "");
  EXPECT_EQ(init.name, "n1");
  EXPECT_EQ(init.zone, "eu-1");
  const SetupPlan join = PlanSetup("join", {"10.0.0.1:2380/token", "--move-data-aside"});
  EXPECT_EQ(join.target, "10.0.0.1:2380/token");
  EXPECT_TRUE(join.moves_data_aside);
  EXPECT_EQ(PlanSetup("join", {"-"}).target, "-");
  EXPECT_TRUE(PlanSetup("join", {"--help"}).help);
}

TEST(SetupArgumentsTest, ErrorsSayWhatIsWrong) {
  EXPECT_THAT(PlanSetup("join", {}).error, HasSubstr("regent token prints them"));
  EXPECT_THAT(PlanSetup("join", {""}).error, HasSubstr("regent token prints them"));  // an unset variable in a script
  EXPECT_EQ(PlanSetup("join", {"--nmae=n1"}).error, "unknown flag --nmae=n1; did you mean --name?");
  EXPECT_EQ(PlanSetup("init", {"n1"}).error, "too many arguments");
  EXPECT_EQ(PlanSetup("init", {"--move-data-aside"}).error, "--move-data-aside needs --restore");
  EXPECT_THAT(PlanSetup("init", {"--zone=a b"}).error, HasSubstr("--zone must consist of"));
  EXPECT_THAT(PlanSetup("init", {"--name="}).error, HasSubstr("--name must consist of"));
}

// A join command's address and token, from the member whose key consists of this character.
std::string TokenOf(char issuer, char secret = 's') {
  return "10.0.0.1:2380/" + FormatJoinToken({.issuer_key = std::string(kIssuerKeyBytes, issuer),
                                             .secret = std::string(kJoinSecretBytes, secret)});
}

TEST(SetupTest, TokensOfOneMemberAreRecognised) {
  EXPECT_TRUE(HaveSameIssuer(TokenOf('k', 'a'), TokenOf('k', 'b')));
  EXPECT_FALSE(HaveSameIssuer(TokenOf('k'), TokenOf('o')));
  EXPECT_FALSE(HaveSameIssuer(TokenOf('k'), ""));
  EXPECT_FALSE(HaveSameIssuer("", ""));
}

TEST(SetupTest, ARemovedNodeRecognisesTokensOfTheClusterThatRemovedIt) {
  const std::string data_dir = testing::TempDir() + "removed-node";
  std::filesystem::remove_all(data_dir);
  storage::PosixFiles files;
  const auto folder = storage::DataFolder::Open(files, {.data_dir = data_dir, .wal_dir = ""});
  ASSERT_TRUE(folder.ok()) << folder.status();
  ASSERT_TRUE((*folder)->RecordRemoval({std::string(kIssuerKeyBytes, 'k'), std::string(kIssuerKeyBytes, 'l')}).ok());
  const std::vector<std::string> removal = (*folder)->RemovedBy().value().value();
  EXPECT_TRUE(IsFromThatCluster(removal, TokenOf('k')));
  EXPECT_TRUE(IsFromThatCluster(removal, TokenOf('l')));
  EXPECT_FALSE(IsFromThatCluster(removal, TokenOf('o')));
  ASSERT_TRUE((*folder)->ForgetRemoval().ok());
  EXPECT_EQ(ReadSmallFile(data_dir + "/member/removed"), "");
  EXPECT_TRUE((*folder)->ForgetRemoval().ok());
}

TEST(ServiceSettingsTest, AChangeKeepsAllOtherLines) {
  const EnvironmentFile before =
      *ParseEnvironmentFile("# mine\nETCD_QUOTA_BACKEND_BYTES=1\nETCD_JOIN=old\n\nETCD_NAME=\"n1\"\nETCD_JOIN=older");
  EXPECT_EQ(ChangeSettings(before, {{"ETCD_JOIN", ""}, {"ETCD_SELF_HEALING", "true"}}),
            "# mine\nETCD_QUOTA_BACKEND_BYTES=1\n\nETCD_NAME=\"n1\"\nETCD_SELF_HEALING=true\n");
  EXPECT_EQ(SettingIn(before, "ETCD_NAME"), "n1");
  EXPECT_EQ(SettingIn(before, "ETCD_JOIN"), "older");
  EXPECT_EQ(SettingIn(before, "ETCD_ZONE", "none"), "none");
}

TEST(ServiceSettingsTest, TheDataDirectoryIsThatOfTheServer) {
  const std::string path = testing::TempDir() + "service-directory-" + std::to_string(getpid());
  const auto directory = [&path](const std::string& text) {
    EXPECT_TRUE(WritePrivateFile(path, text).ok());
    const absl::StatusOr<EnvironmentFile> file = ReadServiceSettings(path);
    return file.ok() ? DirectoryIn(*file, "ETCD_DATA_DIR", kDataDirectory) : std::string(file.status().message());
  };
  EXPECT_EQ(directory("ETCD_DATA_DIR=/srv/d \r\n"), "/srv/d");
  EXPECT_EQ(directory("ETCD_DATA_DIR=srv/d"), "/srv/d");
  EXPECT_EQ(directory("export ETCD_DATA_DIR=/srv/d"), kDataDirectory);
  EXPECT_THAT(directory("ETCD_DATA_DIR="), HasSubstr("has an empty ETCD_DATA_DIR"));
  EXPECT_THAT(directory("ETCD_CONFIG_FILE=/c.yml"), HasSubstr("ignores all other variables"));
  EXPECT_THAT(directory("\nETCD_DATA_DIR='/d"), HasSubstr(path + " line 2: "));
  EXPECT_THAT(directory(std::string(1 << 20, '\n')), HasSubstr("smaller than 1 MiB"));
  std::filesystem::remove(path);
  EXPECT_TRUE(ReadServiceSettings(path).ok());
}

TEST(ServiceSettingsTest, OnlyTheOwnerCanReadTheFile) {
  const std::string path = testing::TempDir() + "service-settings";
  ASSERT_TRUE(WritePrivateFile(path, "A=1\n").ok());
  ASSERT_TRUE(WritePrivateFile(path, "A=2\n").ok());
  EXPECT_EQ(ReadSmallFile(path), "A=2\n");
  struct stat entry {};
  ASSERT_EQ(stat(path.c_str(), &entry), 0);
  EXPECT_EQ(entry.st_mode & 0777, 0600u);
  EXPECT_THAT(std::string(WritePrivateFile("/no-such-directory/file", "").message()),
              HasSubstr("cannot write /no-such-directory/file: no such file or directory"));
}

TEST(ServiceTest, TheProgramContainsItsUnit) {
  EXPECT_THAT(kUnitText, HasSubstr("\nExecStart=/usr/local/bin/regent\n"));
  EXPECT_THAT(kUnitText, HasSubstr("\nRestartPreventExitStatus=0\n")) << "a removed node would restart forever";
  EXPECT_THAT(kUnitText, HasSubstr("\n[Install]\nWantedBy=multi-user.target\n"));
}

TEST(StartDeadline, IsThirtySecondsOrThreeMinutesAfterACopyButAtMostAnHour) {
  const auto at = [](int seconds) { return MonotonicTime() + std::chrono::seconds(seconds); };
  StartDeadline deadline(at(0));
  const auto passes_at = [&](int seconds) {
    return !deadline.HasPassed(at(seconds - 1)) && deadline.HasPassed(at(seconds));
  };
  EXPECT_TRUE(passes_at(30));
  deadline.OnLogChanged(at(2));
  EXPECT_TRUE(passes_at(30));
  deadline.OnLogChanged(at(15));
  EXPECT_TRUE(passes_at(195));
  deadline.OnCopying(at(20));
  EXPECT_TRUE(passes_at(200));
  deadline.OnCopying(at(3500));
  EXPECT_TRUE(passes_at(3600));
}

}  // namespace
}  // namespace regent::server
