// The responses of the Auth service while authentication is disabled, and to downgrade requests: the same as etcd's.
#include <string>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/proto/auth.pb.h"
#include "api/contract/proto/maintenance.pb.h"
#include "gtest/gtest.h"
#include "tests/api/fakes.h"

namespace regent::api {
namespace {

namespace pb = etcdserverpb;

constexpr char kHeaderText[] = "header { cluster_id: 11 member_id: 22 revision: 33 raft_term: 44 }";

class AuthServiceTest : public ServiceTest {
 protected:
  absl::Status Ask(const std::string& method, const google::protobuf::Message& request) {
    return *Unary("/etcdserverpb.Auth/" + method, request.SerializeAsString())->finished;
  }
  template <typename Response>
  std::string Answer(const std::string& path) {
    const auto call = Unary(path, "");
    Response response;
    EXPECT_TRUE(call->finished->ok() && response.ParseFromString(call->sent.at(0))) << path;
    return response.ShortDebugString();
  }
};

TEST_F(AuthServiceTest, AClientWithAPasswordHearsThatItNeedsNone) {
  pb::AuthenticateRequest request;
  request.set_name("root");
  request.set_password("secret");
  EXPECT_EQ(Ask("Authenticate", request), ErrAuthNotEnabled());
}

TEST_F(AuthServiceTest, TheStateIsThatOfAStoreWithoutUsersAndRoles) {
  const std::string header = kHeaderText;
  EXPECT_EQ(Answer<pb::AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus"), header + " authRevision: 1");
  EXPECT_EQ(Answer<pb::AuthDisableResponse>("/etcdserverpb.Auth/AuthDisable"), header);
  EXPECT_EQ(Answer<pb::AuthUserListResponse>("/etcdserverpb.Auth/UserList"), header);
  EXPECT_EQ(Answer<pb::AuthRoleListResponse>("/etcdserverpb.Auth/RoleList"), header);
  EXPECT_EQ(Ask("AuthEnable", pb::AuthEnableRequest()), ErrRootUserNotExist());
  for (const char* method : {"UserGet", "UserDelete", "UserChangePassword", "UserGrantRole", "UserRevokeRole"}) {
    EXPECT_EQ(*Unary("/etcdserverpb.Auth/" + std::string(method), "\x0a\x01u")->finished, ErrUserNotFound()) << method;
  }
  for (const char* method : {"RoleGet", "RoleDelete", "RoleRevokePermission"}) {
    EXPECT_EQ(*Unary("/etcdserverpb.Auth/" + std::string(method), "\x0a\x01r")->finished, ErrRoleNotFound()) << method;
  }
}

TEST_F(AuthServiceTest, OnlyTheHashOfAPasswordIsProposed) {
  pb::AuthUserAddRequest user;
  EXPECT_EQ(Ask("UserAdd", user), ErrUserEmpty());
  EXPECT_EQ(Ask("RoleAdd", pb::AuthRoleAddRequest()), ErrRoleEmpty());
  EXPECT_FALSE(backend_.proposed.has_value());
  user.set_name("root");
  user.set_password("secret");
  backend_.answer_write = WriteResult(AuthResult{});
  EXPECT_EQ(Ask("UserAdd", user), absl::OkStatus());
  EXPECT_EQ(std::get<AuthRequest>(*backend_.proposed),
            (AuthRequest{.kind = AuthRequest::Kind::kUserAdd, .user = "root", .hash = "hash of secret"}));
}

TEST_F(AuthServiceTest, APermissionIsCheckedBeforeItsRole) {
  pb::AuthRoleGrantPermissionRequest request;
  request.set_name("r");
  EXPECT_EQ(Ask("RoleGrantPermission", request), ErrPermissionNotGiven());
  const std::string zero(1, '\0');
  const struct {
    std::string key, range_end;
    absl::Status error;
  } rows[] = {{"", "", ErrInvalidAuthManagement()},  {"", "b", ErrInvalidAuthManagement()},
              {"a", "", ErrRoleNotFound()},          {"a", "b", ErrRoleNotFound()},
              {"a", zero, ErrRoleNotFound()},        {"b", "a", ErrInvalidAuthManagement()},
              {"a", "a", ErrInvalidAuthManagement()}};
  for (const auto& row : rows) {
    request.mutable_perm()->set_key(row.key);
    request.mutable_perm()->set_range_end(row.range_end);
    EXPECT_EQ(Ask("RoleGrantPermission", request), row.error) << row.key << " to " << row.range_end;
  }
}

TEST_F(AuthServiceTest, TextsMustBeUtf8) {
  EXPECT_EQ(*Unary("/etcdserverpb.Auth/Authenticate", "\x12\x01\xff")->finished, ErrMalformedText());
  EXPECT_EQ(*Unary("/etcdserverpb.Auth/UserAdd", "\x22\x01\xff")->finished, ErrMalformedText());
  EXPECT_EQ(*Unary("/etcdserverpb.Auth/RoleGet", "\x0a\x01\xff")->finished, ErrMalformedText());
  EXPECT_EQ(*Unary("/etcdserverpb.Auth/RoleGrantPermission", "\x0a\x01\xff")->finished, ErrMalformedText());
  // The key of a permission is bytes.
  EXPECT_EQ(*Unary("/etcdserverpb.Auth/RoleRevokePermission", "\x12\x01\xff")->finished, ErrRoleNotFound());
}

TEST_F(AuthServiceTest, ADowngradeIsJudgedAndStored) {
  const auto ask = [this](pb::DowngradeRequest::DowngradeAction action, const std::string& version) {
    pb::DowngradeRequest request;
    request.set_action(action);
    request.set_version(version);
    return Unary("/etcdserverpb.Maintenance/Downgrade", request.SerializeAsString());
  };
  for (const auto& call : {ask(pb::DowngradeRequest::VALIDATE, "3.6"), ask(pb::DowngradeRequest::CANCEL, "")}) {
    pb::DowngradeResponse response;
    ASSERT_TRUE(call->finished->ok() && response.ParseFromString(call->sent.at(0)));
    EXPECT_EQ(response.ShortDebugString(), std::string(kHeaderText) + " version: \"3.7\"");
  }
  EXPECT_EQ(*ask(pb::DowngradeRequest::VALIDATE, "x")->finished, ErrWrongDowngradeVersionFormat());
  EXPECT_EQ(*ask(pb::DowngradeRequest::ENABLE, "3.5")->finished, ErrInvalidDowngradeTargetVersion());
  EXPECT_FALSE(backend_.proposed.has_value());
  backend_.answer_write = WriteResult(MembersResult{});
  EXPECT_EQ(*ask(pb::DowngradeRequest::ENABLE, "3.6")->finished, absl::OkStatus());
  EXPECT_EQ(std::get<SettingRequest>(*backend_.proposed), (SettingRequest{"downgrade", "3.6.0"}));
  backend_.is_downgraded = true;
  EXPECT_EQ(*ask(pb::DowngradeRequest::ENABLE, "3.6")->finished, ErrDowngradeInProcess());
  EXPECT_EQ(*Unary("/etcdserverpb.Maintenance/Downgrade", "\x08\x03")->finished,
            absl::UnknownError("etcdserver: unknown method"));
}

}  // namespace
}  // namespace regent::api
