#include "server/transport/peer/join_token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace regent::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

const server::JoinToken kToken{.issuer_key = std::string(32, '\xfb'), .secret = "0123456789abcdef"};

TEST(JoinTokenTest, ATokenHas64CharactersAndKeepsItsParts) {
  const std::string text = server::FormatJoinToken(kToken);
  EXPECT_EQ(text.size(), server::kJoinTokenCharacters);
  EXPECT_EQ(*server::ParseJoinToken(text), kToken);
}

TEST(JoinTokenTest, ATargetNamesAHostAndAPort) {
  const std::string token = "/" + server::FormatJoinToken(kToken);
  for (const auto& [address, host] : std::vector<std::pair<std::string, std::string>>{
           {"10.0.0.1:2380", "10.0.0.1"}, {"[fd00::1]:2380", "fd00::1"}, {"n1.example:2380", "n1.example"}}) {
    const auto target = server::ParseJoinTarget(address + token);
    ASSERT_TRUE(target.ok()) << target.status();
    EXPECT_EQ(*target, (server::JoinTarget{.host = host, .port = 2380, .token = kToken}));
  }
}

TEST(JoinTokenTest, ErrorsSayWhatIsWrongWithoutTheToken) {
  const std::string token = server::FormatJoinToken(kToken);
  for (const auto& [text, expected] : std::vector<std::pair<std::string, std::string>>{
           {token, "no slash"},
           {"10.0.0.1:2380/" + token.substr(1), "63 characters instead of 64"},
           {"10.0.0.1:2380/" + token.substr(1) + "+", "invalid characters"},
           {"10.0.0.1/" + token, "HOST:PORT"},
           {"10.0.0.1:0/" + token, "HOST:PORT"},
           {"10.0.0.1:70000/" + token, "HOST:PORT"},
           {"10.0.0.1:/" + token, "HOST:PORT"},
           {":2380/" + token, "HOST:PORT"},
           {"fd00::1:2380/" + token, "HOST:PORT"},
           {"https://n1:2380/" + token, "HOST:PORT"}}) {
    const auto target = server::ParseJoinTarget(text);
    EXPECT_THAT(std::string(target.status().message()), HasSubstr(expected)) << text;
    EXPECT_THAT(std::string(target.status().message()), Not(HasSubstr(token.substr(8, 20))));
  }
}

TEST(JoinTokenTest, TokensAreHiddenInOtherTexts) {
  const std::string token = server::FormatJoinToken(kToken);
  EXPECT_EQ(server::HideJoinTokens("--join=10.0.0.1:2380/" + token), "--join=10.0.0.1:2380/...");
  EXPECT_EQ(server::HideJoinTokens("a/" + token + " b/" + token.substr(5)), "a/... b/...");
  EXPECT_EQ(server::HideJoinTokens("--data-dir=/var/lib/regent/short"), "--data-dir=/var/lib/regent/short");
}

}  // namespace
}  // namespace regent::testing
