// The lifetime of tokens in virtual time, and passwords at the limits of bcrypt.
#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <chrono>
#include <fstream>
#include <future>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "gtest/gtest.h"
#include "server/base/net/openssl_handles.h"
#include "server/base/runtime/pool.h"
#include "server/base/runtime/secrets.h"
#include "server/transport/auth/logins.h"
#include "server/transport/auth/passwords.h"
#include "server/transport/auth/simple_tokens.h"
#include "server/transport/auth/web_tokens.h"
#include "tests/api/fakes.h"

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

TEST_F(SimpleTokensTest, BeyondTheLimitTheOldestLoginEnds) {
  const std::string oldest = LogIn(1), second = LogIn(2);
  for (uint64_t index = 3; index <= SimpleTokens::kTokensMax; ++index) tokens_.Add({{index, {}}}, now_);
  EXPECT_TRUE(IsValid(oldest));
  LogIn(SimpleTokens::kTokensMax + 1);
  EXPECT_FALSE(IsValid(oldest));
  EXPECT_TRUE(IsValid(second));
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

TEST(WebTokens, TheLongestNameFitsAndOutlastsAFullCache) {
  const JwtOptions options{.method = "HS256", .private_key_file = testing::TempDir() + "jwt-secret-of-long-names"};
  std::ofstream(options.private_key_file) << "secret";
  WebTokens tokens(options, SigningKey::Load(options).value());
  for (uint64_t i = 0; i < 300; ++i) {  // twice through 6 MiB of tokens
    const api::Identity caller{std::string(api::kAuthNameBytesMax, 'n'), 1 + i % 150};
    ASSERT_EQ(tokens.Identify(tokens.Make(caller, 0).value(), 0), caller);
  }
  const api::Identity too_long{std::string(WebTokens::kTokenBytesMax, 'n'), 1};
  EXPECT_EQ(tokens.Identify(tokens.Make(too_long, 0).value(), 0), std::nullopt);
}

// A copy of the RSA key whose public half is intact, and whose signatures are wrong.
KeyHandle WithWrongPrivateHalf(const KeyHandle& key) {
  OSSL_PARAM* numbers = nullptr;
  EVP_PKEY_todata(key.get(), EVP_PKEY_KEYPAIR, &numbers);
  for (const char* name : {OSSL_PKEY_PARAM_RSA_D, OSSL_PKEY_PARAM_RSA_EXPONENT1})
    static_cast<uint8_t*>(OSSL_PARAM_locate(numbers, name)->data)[16] ^= 1U;
  EVP_PKEY_CTX* context = EVP_PKEY_CTX_new_from_pkey(nullptr, key.get(), nullptr);
  EVP_PKEY* copy = nullptr;
  EVP_PKEY_fromdata_init(context);
  EVP_PKEY_fromdata(context, &copy, EVP_PKEY_KEYPAIR, numbers);
  EVP_PKEY_CTX_free(context);
  OSSL_PARAM_free(numbers);
  return KeyHandle(copy);
}

std::unique_ptr<const SigningKey> LoadForRs256(const KeyHandle& key) {
  const JwtOptions options{.method = "RS256", .private_key_file = testing::TempDir() + "jwt-rsa-key"};
  PEM_write_bio_PrivateKey(BioHandle(BIO_new_file(options.private_key_file.c_str(), "w")).get(), key.get(), nullptr,
                           nullptr, 0, nullptr, nullptr);
  return SigningKey::Load(options).value();
}

// Anybody can send wrong tokens. To check each one by signing it again would cost about thirty times as much.
TEST(SigningKey, VerifiesWithThePublicHalfAlone) {
  const KeyHandle key(EVP_RSA_gen(2048));
  const std::string signature = LoadForRs256(key)->Sign("text").value();
  const std::unique_ptr<const SigningKey> cannot_sign = LoadForRs256(WithWrongPrivateHalf(key));
  ASSERT_NE(cannot_sign->Sign("text").value_or(""), signature);
  EXPECT_TRUE(cannot_sign->Verifies("text", signature));
  EXPECT_FALSE(cannot_sign->Verifies("other text", signature));
}

TEST(Logins, PasswordsBeyondTheLimitAreRefusedAtOnce) {
  api::FakeBackend backend;
  Pool hashing("passwords", 1, 0);
  Logins logins({}, {.backend = backend, .hashing = hashing, .unix_seconds = nullptr});
  std::promise<void> resume;
  hashing.Post([resumed = resume.get_future()] { resumed.wait(); });
  std::vector<absl::Status> answers;
  const auto note = [&answers](const absl::StatusOr<std::string>& hash) { answers.push_back(hash.status()); };
  for (size_t i = 0; i <= Logins::kWaitingMax; ++i) logins.Hash("password", MonotonicTime::max(), note);
  EXPECT_EQ(answers, std::vector{api::ErrTooManyRequests()});
  logins.Stop();
  resume.set_value();
  hashing.Stop();
  EXPECT_EQ(answers.size(), Logins::kWaitingMax + 1);
  EXPECT_EQ(answers.back(), api::ErrStopped());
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
