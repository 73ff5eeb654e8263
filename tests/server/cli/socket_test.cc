// The commands of `regent` against a real control socket.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <thread>

#include "server/admin/control_endpoints.h"
#include "server/admin/control_socket.h"
#include "server/base/runtime/thread_loop.h"
#include "server/cli/control.h"
#include "server/cli/control_arguments.h"
#include "server/cli/control_client.h"
#include "tests/server/admin/clusters.h"
#include "tests/server/admin/fake_control.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;

class ControlSocketTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "controlXXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    data_dir_ = pattern;
  }
  void TearDown() override {
    if (socket_ != nullptr) socket_->Stop();
    std::filesystem::remove_all(data_dir_);
  }
  void Open() {
    auto opened = ControlSocket::Open(data_dir_, metrics_);
    ASSERT_TRUE(opened.ok()) << opened.status();
    socket_ = *std::move(opened);
  }
  void Serve() {
    if (!std::exchange(has_routes_, true)) endpoints_.AddTo(routes_);
    socket_->Serve(routes_.HandlerFor(Routes::Asker::kOperator));
  }

  struct Run {
    int exit_code = 0;
    std::string out, error;
  };
  Run RunCommand(std::vector<std::string> words) {
    const std::string name = words[0];
    words.erase(words.begin());
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    Run run;
    run.exit_code = RunControl(name, words, {{"ETCD_DATA_DIR", data_dir_}});
    run.out = testing::internal::GetCapturedStdout();
    run.error = testing::internal::GetCapturedStderr();
    return run;
  }

  std::string data_dir_;
  Metrics metrics_;
  FakeControl control_{Replaced()};
  ThreadLoop loop_{{.name = "calls"}};
  ControlEndpoints endpoints_{control_, loop_, [] { return static_cast<double>(kNow); }, nullptr, nullptr};
  Routes routes_;
  bool has_routes_ = false;
  std::unique_ptr<ControlSocket> socket_;
};

TEST_F(ControlSocketTest, CommandsPrintTheResponseAndEndWithItsCode) {
  Open();
  Serve();
  Run run = RunCommand({"status"});
  EXPECT_EQ(run.exit_code, 0);
  EXPECT_THAT(run.out, HasSubstr("Highly available: yes"));
  run = RunCommand({"set", "n9", "zone=b"});
  EXPECT_EQ(run.exit_code, 3);
  EXPECT_THAT(run.error, HasSubstr("there is no member \"n9\""));
  run = RunCommand({"remove", "n2"});
  EXPECT_EQ(run.exit_code, 0);
  EXPECT_THAT(run.out, HasSubstr("n2 was removed"));
  control_.status = NoQuorum();
  EXPECT_EQ(RunCommand({"status", "--json"}).exit_code, 2);
}

TEST_F(ControlSocketTest, OnlyTheOwnerCanOpenIt) {
  Open();
  struct stat entry {};
  ASSERT_EQ(stat(ControlSocketPath(data_dir_).c_str(), &entry), 0);
  EXPECT_EQ(entry.st_mode & 0777, 0600u);
}

TEST_F(ControlSocketTest, AnswersBeforeTheNodeIsOpen) {
  Open();
  const Run run = RunCommand({"status"});
  EXPECT_EQ(run.exit_code, 3);
  EXPECT_THAT(run.error, HasSubstr("The node is starting: it reads its log and its store in " + data_dir_));
}

TEST_F(ControlSocketTest, AWaitingCommandAlsoWaitsForTheServer) {
  std::thread server([this] {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    Open();
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
    Serve();
  });
  EXPECT_EQ(RunCommand({"status", "--wait=ha", "--timeout=60s"}).exit_code, 0);
  server.join();
}

TEST_F(ControlSocketTest, AWaitingCommandDoesNotWaitForAPermission) {
  Open();
  constexpr uid_t kNobody = 65534;
  const bool is_root = geteuid() == 0;  // root may open every socket
  ASSERT_EQ(is_root ? seteuid(kNobody) : chmod(data_dir_.c_str(), 0), 0);
  const auto begun = std::chrono::steady_clock::now();
  const Run run = RunCommand({"status", "--wait=ha", "--timeout=120s"});
  EXPECT_LT(std::chrono::steady_clock::now() - begun, std::chrono::seconds(120)) << "it has waited for its timeout";
  ASSERT_EQ(is_root ? seteuid(0) : chmod(data_dir_.c_str(), 0700), 0);
  EXPECT_EQ(run.exit_code, 3);
  EXPECT_THAT(run.error, HasSubstr("permission denied.\nRun the command as the user of the server, or as root."));
}

TEST_F(ControlSocketTest, WithoutAServerTheErrorNamesThePathTheReasonAndWhatToDo) {
  Run run = RunCommand({"status"});
  EXPECT_EQ(run.exit_code, 3);
  EXPECT_THAT(run.error, HasSubstr(data_dir_ + "/control.sock: no such file or directory.\nStart the server"));
}

// Like a process that was killed.
TEST_F(ControlSocketTest, ReplacesAStaleSocket) {
  const int stale = socket(AF_UNIX, SOCK_STREAM, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  ControlSocketPath(data_dir_).copy(address.sun_path, sizeof address.sun_path - 1);
  ASSERT_EQ(bind(stale, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  close(stale);
  EXPECT_THAT(RunCommand({"status"}).error, HasSubstr("connection refused"));
  Open();
  Serve();
  EXPECT_EQ(RunCommand({"status"}).exit_code, 0);
}

TEST_F(ControlSocketTest, WorksInADirectoryWithALongPath) {
  data_dir_ += "/" + std::string(200, 'd');
  std::filesystem::create_directory(data_dir_);
  Open();
  Serve();
  EXPECT_EQ(RunCommand({"status"}).exit_code, 0);
  socket_->Stop();
  EXPECT_FALSE(std::filesystem::exists(ControlSocketPath(data_dir_)));
}

TEST(ControlArgumentsTest, BecomeARequest) {
  const auto target = [](std::string_view name, const std::vector<std::string>& words) {
    const ParsedControl parsed = ParseControl(name, words);
    return parsed.request ? parsed.request->method + " " + parsed.request->target : "error: " + parsed.error;
  };
  EXPECT_EQ(target("status", {}), "GET /status");
  EXPECT_EQ(target("status", {"n2", "--json", "--wait", "ha,synced", "-timeout=5s"}),
            "GET /status?format=json&wait=ha%2Csynced&timeout=5s&node=n2");
  EXPECT_EQ(target("drain", {}), "POST /drain");
  EXPECT_EQ(target("remove", {"n 2&", "--yes"}), "POST /remove?yes=&node=n%202%26");
  EXPECT_EQ(target("set", {"voters=5"}), "POST /set?voters=5");
  EXPECT_EQ(target("set", {"n2", "zone=b"}), "POST /set?node=n2&zone=b");
  EXPECT_EQ(target("token", {}), "POST /token");
  EXPECT_EQ(target("token", {"--ttl=5m", "--uses=1", "--json"}), "POST /token?ttl=5m&uses=1&format=json");
  EXPECT_EQ(target("token", {"revoke"}), "POST /token/revoke");
  EXPECT_EQ(target("token", {"list", "--json"}), "GET /token/list?format=json");
  EXPECT_EQ(target("get", {"voters"}), "GET /get?name=voters");
  EXPECT_EQ(target("status", {"--strict", "--json"}), "GET /status/strict?format=json");
  EXPECT_EQ(target("backup", {}), "POST /backup");
  EXPECT_EQ(target("backup", {"--list", "--json"}), "GET /backup?format=json");
}

TEST(ControlArgumentsTest, ErrorsNameTheInput) {
  const auto error = [](std::string_view name, const std::vector<std::string>& words) {
    return ParseControl(name, words).error;
  };
  EXPECT_EQ(error("status", {"--yaml"}), "unknown flag --yaml");
  EXPECT_EQ(error("status", {"--json=1"}), "--json takes no value");
  EXPECT_EQ(error("status", {"--wait"}), "--wait needs a value");
  EXPECT_EQ(error("status", {"n1", "n2"}), "unexpected argument \"n2\"");
  EXPECT_EQ(error("drain", {"--timeout=soon"}), "--timeout: \"soon\" is not a duration such as 300ms, 5s or 1h30m");
  EXPECT_EQ(error("drain", {"--yes"}), "unknown flag --yes");
  EXPECT_EQ(error("remove", {}), "name the node to remove");
  EXPECT_EQ(error("backup", {"/backups"}), "unexpected argument \"/backups\"");
  EXPECT_EQ(error("token", {"n2"}), "unexpected argument \"n2\"; only list, revoke and accept are possible");
  EXPECT_EQ(error("token", {"revoke", "--uses=1"}), "revoke takes no flags");
  EXPECT_EQ(error("token", {"list", "--ttl=1h"}), "list takes only --json");
  EXPECT_EQ(error("backup", {"--to="}), "--to needs a directory");
  EXPECT_THAT(error("backup", {"--to=d", "--list"}), HasSubstr("regent restore --list DIR"));
  EXPECT_THAT(error("status", {"--watch", "--wait=ha"}), HasSubstr("--watch never ends"));
  EXPECT_EQ(error("status", {"--data-dir="}), "--data-dir needs a directory");
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{}, {"n2"}, {"zone=b"}, {"quota=5"}, {"n2", "voters=5"}, {"n2", "zone=b", "c"}}) {
    EXPECT_THAT(error("set", words), HasSubstr("expected voters=NUMBER"));
  }
}

TEST(ControlArgumentsTest, HelpExplainsEveryFlag) {
  for (const SubCommand& command : ControlCommands()) {
    EXPECT_TRUE(ParseControl(command.name, {"--help"}).help);
    const std::string help = ControlHelp(command.name);
    EXPECT_THAT(help, HasSubstr("Usage: regent " + std::string(command.name)));
    for (const std::string_view flag : command.flags) EXPECT_THAT(help, HasSubstr("\n  " + std::string(flag)));
  }
}

TEST_F(ControlSocketTest, AResponseThatIsCutOffIsNoAnswer) {
  SocketAddress address{.is_unix = true, .host = data_dir_ + "/dying.sock"};
  const absl::StatusOr<OwnedFd> listener = OpenListenSocket(address);
  ASSERT_TRUE(listener.ok()) << listener.status();
  std::thread server([&] {
    pollfd waiting{.fd = listener->get(), .events = POLLIN, .revents = 0};
    poll(&waiting, 1, -1);
    const OwnedFd client(accept(listener->get(), nullptr, nullptr));
    std::string request(1024, '\0');
    EXPECT_GT(read(client.get(), request.data(), request.size()), 0);
    const std::string response = "HTTP/1.1 200 OK\r\nRegent-Exit: 0\r\nContent-Length: 8\r\n\r\nhalf";
    EXPECT_GT(write(client.get(), response.data(), response.size()), 0);
  });
  EXPECT_THAT(SendToControlSocket(address.host, {.method = "GET", .target = "/status"}).status().ToString(),
              HasSubstr("it has closed the connection"));
  server.join();
}

}  // namespace
}  // namespace regent::server
