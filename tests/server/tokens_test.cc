// The lifetime of tokens in virtual time, and passwords at the limits of bcrypt.
#include <chrono>
#include <fstream>
#include <memory>
#include <random>
#include <string>

#include "gtest/gtest.h"
#include "server/auth/passwords.h"
#include "server/auth/simple_tokens.h"
#include "server/auth/web_tokens.h"
#include "server/runtime/secrets.h"

namespace regent::server {
namespace {

using std::chrono::seconds;
using Kind = api::AuthRequest::Kind;

class SimpleTokensTest : public testing::Test {
 protected:
  SimpleTokensTest() { Change(Kind::kUserAdd); }

  void Change(Kind kind) { state_ = api::AfterRequest(state_, {.kind = kind, .user = "user"}).value(); }
  std::string LogIn(uint64_t index) {
    const std::string secret = SimpleTokens::DrawSecret().value();
    tokens_.Add({{index, {.user = "user", .hash = HashSecret(secret), .revision = state_.revision}}}, now_);
    return SimpleTokens::MakeToken(secret, index);
  }
  bool IsValid(const std::string& token) { return tokens_.Identify(token, state_, now_).has_value(); }

  api::AuthState state_;
  MonotonicTime now_;
  SimpleTokens tokens_{seconds(300)};
};

TEST_F(SimpleTokensTest, EachUseRestartsTheTtl) {
  const std::string token = LogIn(11);
  for (int i = 0; i < 3; ++i) {
    now_ += seconds(300);
    EXPECT_TRUE(IsValid(token));
  }
  now_ += seconds(301);
  EXPECT_FALSE(IsValid(token));
}

TEST_F(SimpleTokensTest, ANewUserWithTheSameNameDoesNotInheritTokens) {
  const std::string token = LogIn(11);
  Change(Kind::kUserDelete);
  Change(Kind::kUserAdd);
  EXPECT_FALSE(IsValid(token));
  EXPECT_TRUE(IsValid(LogIn(12)));
}

// Changes, removes or adds a byte, before and after the valid token was used.
template <typename IsValid>
void ExpectNoOtherTextIsValid(const std::string& token, IsValid is_valid) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is seeded
  for (int i = 0; i < 5000; ++i) {
    std::string other = token;
    const size_t at = random() % (token.size() + 1), removed = random() % 2, added = random() % 2;
    other.replace(at, removed, added, static_cast<char>(random()));
    ASSERT_EQ(is_valid(other), other == token) << other;
  }
}

TEST_F(SimpleTokensTest, AlteredTokensAreRefused) {
  ExpectNoOtherTextIsValid(LogIn(11), [this](const std::string& token) { return IsValid(token); });
}

TEST(WebTokens, ExpireAlsoAfterTheyWereVerified) {
  const JwtOptions options{
      .method = "HS256", .private_key_file = testing::TempDir() + "jwt-secret", .ttl = seconds(60)};
  std::ofstream(options.private_key_file) << "secret";
  WebTokens tokens(options, SigningKey::Load(options).value());
  const api::Identity caller{"a \"user\" ✓\n", 7};
  const std::string token = tokens.Make(caller, 1000).value();
  EXPECT_EQ(tokens.Identify(token, 1059), caller);
  EXPECT_EQ(tokens.Identify(token, 1060), std::nullopt);
  ExpectNoOtherTextIsValid(token, [&](const std::string& other) { return tokens.Identify(other, 1000).has_value(); });
}

TEST(Passwords, OnlyTheSamePasswordMatchesAndOnlyWithBcrypt) {
  const std::string hash = HashPassword("pass", kBcryptCostMin).value();
  EXPECT_TRUE(hash.starts_with("$2a$04$") && MatchesHash("pass", hash));
  EXPECT_NE(hash, HashPassword("pass", kBcryptCostMin).value());
  EXPECT_FALSE(MatchesHash("pas", hash));
  EXPECT_FALSE(MatchesHash(std::string("pass\0word", 9), hash));
  for (const char* other : {"", "$2a$", "*0", "abJnggxhB/yWI"}) EXPECT_FALSE(MatchesHash("password", other)) << other;
}

}  // namespace
}  // namespace regent::server
