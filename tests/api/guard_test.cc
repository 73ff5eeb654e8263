// The checks of permissions when a member is behind, or when users change during a call. tests/conformance/auth compares
// the rules themselves with etcd.
#include "api/service/guard.h"

#include <memory>
#include <string>
#include <vector>

#include "tests/api/fakes.h"

namespace regent::api {
namespace {

using Kind = AuthRequest::Kind;
constexpr char kRangePath[] = "/etcdserverpb.KV/Range";
constexpr char kKeyK[] = "\x0a\x01k";

class GuardTest : public ServiceTest {
 protected:
  void Change(const AuthRequest& request) {
    backend_.users = std::make_shared<const AuthState>(AfterRequest(*backend_.users, request).value());
  }
  void Grant(const std::string& user) { Change({.kind = Kind::kUserGrantRole, .user = user, .role = kRootName}); }
  void Enable() {
    for (const char* user : {kRootName, "user", "ahead"}) Change({.kind = Kind::kUserAdd, .user = user});
    Grant(kRootName);
    Change({.kind = Kind::kEnable});
  }
  static std::shared_ptr<FakeCall> As(const std::string& token) {
    auto call = std::make_shared<FakeCall>();
    call->metadata["token"] = token;
    return call;
  }
  void EndWait(const absl::Status& status = absl::OkStatus()) {
    ASSERT_EQ(backend_.waits.size(), 1u);
    std::exchange(backend_.waits, {})[0](status);
  }
};

TEST_F(GuardTest, AMethodWithoutARuleIsRefusedEvenToRoot) {
  Enable();
  ServiceContext context(backend_, {.now = [] { return kNow; }, .credentials = &credentials_});
  const auto run = [](const std::shared_ptr<Call>& call, std::string_view) { Answer(*call, std::string()); };
  const auto call = As(kRootName);
  Guard(context, {.path = "/etcdserverpb.KV/New", .unary = run, .stream = nullptr}).unary(call, "");
  EXPECT_EQ(call->finished, ErrPermissionDenied());
}

TEST_F(GuardTest, AMemberThatWasOffCatchesUpBeforeItPermitsAChange) {
  Services started(backend_, {.now = [] { return kNow; }, .credentials = &credentials_});
  backend_.holds_waits = true;
  const auto call = std::make_shared<FakeCall>();
  for (const Method& method : started.Methods()) {
    if (method.path == "/etcdserverpb.Cluster/MemberRemove") method.unary(call, "");
  }
  Enable();
  EndWait();
  EXPECT_EQ(call->finished, ErrUserEmpty());
  EXPECT_FALSE(backend_.proposed.has_value());
}

TEST_F(GuardTest, APermissionThatIsRevokedDuringAReadHidesTheResult) {
  Enable();
  Grant("user");
  backend_.during_range = [this] { Change({.kind = Kind::kUserRevokeRole, .user = "user", .role = kRootName}); };
  EXPECT_EQ(Unary(kRangePath, kKeyK, As("user"))->finished, ErrPermissionDenied());
}

TEST_F(GuardTest, AuthenticationThatIsEnabledDuringAReadHidesTheResult) {
  backend_.during_range = [this] { Enable(); };
  EXPECT_EQ(Unary(kRangePath, kKeyK)->finished, ErrUserEmpty());
}

TEST_F(GuardTest, AMemberCatchesUpBeforeItRefusesALinearizableRead) {
  Enable();
  backend_.holds_waits = true;
  const auto call = As("user");
  methods_.at(kRangePath).unary(call, kKeyK);
  EXPECT_FALSE(backend_.ranged.has_value());
  Grant("user");
  EndWait();
  EXPECT_EQ(call->finished, absl::OkStatus());
}

TEST_F(GuardTest, AWriteWaitsForTheLoginOfItsToken) {
  backend_.holds_waits = true;
  backend_.answer_write = WriteResult(PutResult{});
  methods_.at("/etcdserverpb.KV/Put").unary(As("ahead"), kKeyK);
  EXPECT_FALSE(backend_.proposed.has_value());
  Enable();
  EndWait();
  EXPECT_EQ(backend_.caller, (Identity{"ahead", backend_.users->revision}));
}

TEST_F(GuardTest, ARestartedMemberDecidesOnlyWhenItKnowsItsUsers) {
  backend_.shows_state = false;
  backend_.holds_waits = true;
  EXPECT_EQ(Unary("/etcdserverpb.Maintenance/Status", "")->finished, absl::OkStatus());
  const auto call = std::make_shared<FakeCall>();
  const std::unique_ptr<StreamHandler> watch = Open("/etcdserverpb.Watch/Watch", call);
  watch->OnMessage(std::string("\x0a\x03") + kKeyK);
  EndWait(ErrTimeout());
  EXPECT_TRUE(backend_.watches->creates.empty());
  Enable();
  EndWait();
  ASSERT_EQ(backend_.watches->creates.size(), 1u);
  EXPECT_EQ(backend_.watches->creates[0].refusal,
            "rpc error: code = InvalidArgument desc = etcdserver: user name is empty");
  watch->OnDone();
  EXPECT_TRUE(backend_.watches->closed);
}

TEST_F(GuardTest, AStreamThatWaitsHoldsFourMebibytes) {
  backend_.shows_state = false;
  backend_.holds_waits = true;
  const auto call = std::make_shared<FakeCall>();
  const std::unique_ptr<StreamHandler> watch = Open("/etcdserverpb.Watch/Watch", call);
  const std::string message(1 << 20, 'x');
  for (int i = 0; i < 3; ++i) watch->OnMessage(message);
  EXPECT_FALSE(call->finished.has_value());
  watch->OnMessage(message);
  EXPECT_EQ(call->finished, ErrTooManyRequests());
  watch->OnDone();
}

TEST(AuthNames, MustFitAKeyOfEtcdsDatabaseFile) {
  for (const Kind kind : {Kind::kUserAdd, Kind::kRoleAdd}) {
    const auto add = [kind](const std::string& name) { return AfterRequest({}, {kind, name, name}).status(); };
    EXPECT_EQ(add(std::string(kAuthNameBytesMax, 'n')), absl::OkStatus());
    EXPECT_EQ(add(std::string(kAuthNameBytesMax + 1, 'n')), ErrRequestTooLarge());
  }
}

}  // namespace
}  // namespace regent::api
