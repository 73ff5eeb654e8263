// JSON objects that arrive in portions: where they end, and how much memory they may take.
#include "server/transport/json/json_input.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace regent::server {
namespace {

constexpr size_t kObjectBytesMax = 100'000;

struct OpenInput {
  explicit OpenInput(RequestMemory& memory) : input(channel, memory, kObjectBytesMax, [this] { ++admissions; }) {}

  absl::StatusOr<std::string> Add(const std::string& bytes, std::optional<absl::Status> end = std::nullopt) {
    channel.AddInput(bytes, std::move(end));
    return input.Take();
  }

  int admissions = 0;
  HttpChannel channel{std::make_shared<ResponseMemory>(), [] {}};
  JsonInput input;
};

class JsonInputTest : public ::testing::Test {
 protected:
  const std::string large_ = "{" + std::string(20'000, ' ');
  RequestMemory memory_{kObjectBytesMax};
  OpenInput first_{memory_}, second_{memory_};
};

TEST_F(JsonInputTest, AnObjectIsHeldUntilItsLastByte) {
  const std::string object = R"({"a":"}\"}\\","b":[{"{":{}}]})";
  for (size_t size = 1; size < object.size(); ++size) {
    EXPECT_EQ(first_.Add("{} " + object.substr(0, size)).value(), "{} ");
    EXPECT_EQ(first_.Add(object.substr(size)).value(), object);
  }
  EXPECT_FALSE(first_.input.has_ended());
}

TEST_F(JsonInputTest, OtherTextAndATruncatedObjectArePassedOn) {
  EXPECT_EQ(first_.Add("}\"[").value(), "}\"[");
  EXPECT_EQ(first_.Add("{}{", absl::OkStatus()).value(), "{}{");
  EXPECT_TRUE(first_.input.has_ended());
}

TEST_F(JsonInputTest, AnErrorOfTheConnectionFollowsTheCompleteObjects) {
  EXPECT_EQ(first_.Add("{}{", absl::InvalidArgumentError("malformed")).value(), "{}");
  EXPECT_FALSE(first_.input.has_ended());
  EXPECT_EQ(first_.input.Take().status(), absl::InvalidArgumentError("malformed"));
}

TEST_F(JsonInputTest, AnIncompleteObjectHasALimit) {
  EXPECT_TRUE(first_.Add(std::string(kObjectBytesMax, '{')).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(first_.Add(" ").status()));
}

TEST_F(JsonInputTest, ALargeObjectWaitsForItsAdmission) {
  EXPECT_EQ(first_.Add(large_).value(), "");
  EXPECT_EQ(second_.Add(large_).value(), "");
  EXPECT_EQ(second_.Add("}").value(), "");
  EXPECT_EQ(second_.channel.unread_bytes(), 1U);
  EXPECT_EQ(second_.admissions, 0);
  EXPECT_EQ(first_.Add("}").value(), large_ + "}");
  EXPECT_EQ(second_.admissions, 1);
  EXPECT_EQ(second_.input.Take().value(), large_ + "}");
  EXPECT_EQ(memory_.use().bytes, 0U);
}

TEST_F(JsonInputTest, AStalledObjectIsCancelledOnlyIfAnotherWaits) {
  EXPECT_FALSE(first_.input.needs_review());
  EXPECT_EQ(first_.Add(large_).value(), "");
  EXPECT_TRUE(first_.input.needs_review());
  for (int second = 0; second < 10; ++second) EXPECT_TRUE(first_.input.Review().ok());
  EXPECT_EQ(second_.Add(large_).value(), "");
  EXPECT_TRUE(absl::IsUnavailable(first_.input.Review()));
}

}  // namespace
}  // namespace regent::server
