// The contract of storage::Bucket. It runs against a directory, and also against the place that these variables name:
//
//   REGENT_TEST_SITE                                  a site file, or
//   REGENT_TEST_TO, _ENDPOINT, _CREDENTIALS, _CACERT  the flags of `regent archive start`
#include <cstdlib>
#include <random>
#include <thread>

#include "glog/logging.h"
#include "server/base/bucket/open_bucket.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/s3_bucket.h"
#include "server/base/bucket/site_files.h"
#include "server/base/bucket/test_bucket.h"
#include "storage/disk/hex.h"
#include "tests/server/base/bucket/bucket_testing.h"

namespace regent::server {
namespace {

using absl::OkStatus;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using enum absl::StatusCode;

std::string Variable(const std::string& name) {
  const char* const value = std::getenv(("REGENT_TEST_" + name).c_str());
  return value == nullptr ? "" : value;
}

std::vector<BucketPlace> GivenPlaces() {
  if (!Variable("SITE").empty()) return {ReadSiteFile(Variable("SITE")).value().place};
  if (Variable("TO").empty()) return {};
  BucketPlace place{.to = Variable("TO"), .endpoint = Variable("ENDPOINT")};
  CHECK(!place.endpoint.empty()) << "set REGENT_TEST_ENDPOINT";
  CHECK_EQ(ReadCredentials(Variable("CREDENTIALS"), place), OkStatus());
  if (!Variable("CACERT").empty()) {
    CHECK_EQ(ReadCaCertificates(Variable("CACERT"), place), OkStatus());
  }
  return {CompletePlace(place).value()};
}

int64_t Now() { return static_cast<int64_t>(UnixSeconds()); }

class BucketContract : public ::testing::TestWithParam<BucketPlace> {
 protected:
  void SetUp() override {
    place_.to = (place_.to.empty() ? scratch_.path : place_.to) + "/" + UniqueSuffix() + " ü+&=%41";
    if (!IsS3(place_)) std::filesystem::create_directory(place_.to);
    bucket_ = OpenBucket({place_});
    const auto warnings = TestBucket(*bucket_, Now());
    ASSERT_EQ(warnings.status(), OkStatus());
    EXPECT_THAT(*warnings, IsEmpty());
  }

  void TearDown() override {
    if (HasFatalFailure()) return;
    bucket_ = OpenBucket({place_});
    for (const std::string& name : Names("", "", 1000)) EXPECT_EQ(bucket_->Delete(name), OkStatus());
    EXPECT_THAT(Names("", "", 1), IsEmpty());
  }

  std::vector<std::string> Names(const std::string& prefix, const std::string& after, size_t count_max) {
    std::vector<std::string> names;
    while (true) {
      const storage::ListedPage page = bucket_->List(prefix, names.empty() ? after : names.back(), count_max).value();
      EXPECT_LE(page.objects.size(), count_max);
      for (const storage::ListedObject& object : page.objects) names.push_back(object.name);
      if (!page.has_more) return names;
      CHECK(!page.objects.empty());
    }
  }

  ScratchDirectory scratch_;
  BucketPlace place_ = GetParam();
  std::unique_ptr<storage::Bucket> bucket_;
};

TEST_P(BucketContract, ReplacesAndReturnsObjectsOfAnySize) {
  std::mt19937 random(1);
  for (const size_t size : {3000, 0, 9 << 20, 1}) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    ASSERT_EQ(bucket_->Put("a/log/1", bytes), OkStatus());
    EXPECT_NEAR(bucket_->answered_at().value_or(0), Now(), 600);
    EXPECT_TRUE(bucket_->Get("a/log/1", size).value() == bytes);
    EXPECT_THAT(bucket_->List("", "", 5).value().objects, ElementsAre(storage::ListedObject{"a/log/1", size}));
  }
}

TEST_P(BucketContract, NamesAnObjectThatIsTooLargeOrMissing) {
  ASSERT_EQ(bucket_->Put("a/log/1", "12345"), OkStatus());
  EXPECT_THAT(bucket_->Get("a/log/1", 4).status(), FailsWith(kDataLoss, "a/log/1"));
  for (const char* name : {"a/log/1", "a/log/1", "b/log/1"}) {
    EXPECT_EQ(bucket_->Delete(name), OkStatus());
    EXPECT_THAT(bucket_->Get(name, 0).status(), FailsWith(kNotFound, name));
  }
}

// Like every name, `after` is no folder of another one. SeaweedFS would skip that folder.
TEST_P(BucketContract, ListsByAnyPrefixFromAnyName) {
  const std::vector<std::string> names = {"aa/base/10-0", "aa/base/10-1-end", "aa/log/10-0", "aa/log/11-0",
                                          "aa/log/20-0",  "ab/base/10-0",     "bb/log/10-0", "top"};
  for (const std::string& name : names) ASSERT_EQ(bucket_->Put(name, "x"), OkStatus());
  for (const char* prefix : {"", "a", "aa/", "aa/l", "aa/log/", "aa/log/1", "aa/log/11-0", "c", "cc/log/"}) {
    for (const char* after : {"", "a", "aa/", "aa/base/10-1-end", "aa/log/", "aa/log/11", "aa/log/11-0", "aa/z", "z"}) {
      std::vector<std::string> expected = names;
      std::erase_if(expected, [&](const std::string& name) { return !name.starts_with(prefix) || name <= after; });
      for (const size_t count : {1, 3, 100})
        EXPECT_EQ(Names(prefix, after, count), expected) << prefix << " after " << after << " by " << count;
    }
  }
}

TEST_P(BucketContract, ListsMoreNamesThanFitIntoAPageOfS3) {
  std::vector<std::string> names;
  for (int i = 0; i < 1010; ++i)
    ASSERT_EQ(bucket_->Put(names.emplace_back("a/log/" + storage::ToHex(i)), ""), OkStatus());
  EXPECT_EQ(Names("", "", 5000), names);
}

TEST_P(BucketContract, ReadersSeeWholeObjectsWhileTwoMembersWrite) {
  const std::string first(300'000, '1');
  const std::string second(200'000, '2');
  ASSERT_EQ(bucket_->Put("a/log/1", first), OkStatus());
  const auto write = [this](const std::string& bytes) {
    const auto own = OpenBucket({place_});
    for (int i = 0; i < 10; ++i) EXPECT_EQ(own->Put("a/log/1", bytes), OkStatus());
  };
  const std::jthread one(write, first);
  const std::jthread other(write, second);
  for (int i = 0; i < 20; ++i) {
    const auto read = bucket_->Get("a/log/1", 1 << 20);
    EXPECT_TRUE(read.ok() ? *read == first || *read == second : IsS3(place_) && absl::IsUnavailable(read.status()))
        << read.status();
    EXPECT_THAT(Names("", "", 10), ElementsAre("a/log/1"));
  }
}

// Only a lower bound, which no load on the machine can break.
TEST_P(BucketContract, KeepsToTheRateInBothDirections) {
  const auto slow = OpenBucket({place_, 100'000});
  const MonotonicTime start = SteadyNow();
  ASSERT_EQ(slow->Put("a", std::string(40'000, 'x')), OkStatus());
  ASSERT_EQ(slow->Get("a", 40'000).status(), OkStatus());
  EXPECT_GE(SteadyNow() - start, std::chrono::milliseconds(700));
}

TEST_P(BucketContract, CancelEndsTheRunningCallAndAllLaterOnes) {
  const auto slow = OpenBucket({place_, 1000});
  const std::jthread canceller([&slow] {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
    slow->Cancel();
  });
  EXPECT_EQ(slow->Put("a", std::string(4 << 20, 'x')).code(), kCancelled);
  EXPECT_EQ(slow->Get("a", 1).status().code(), kCancelled);
  EXPECT_EQ(slow->List("", "", 1).status().code(), kCancelled);
  EXPECT_EQ(slow->Delete("a").code(), kCancelled);
}

class S3Contract : public BucketContract {
 protected:
  absl::Status PutWith(std::string BucketPlace::*field, const std::string& value) {
    BucketPlace place = place_;
    place.*field = value;
    if (place.endpoint.starts_with("http:")) place.ca_certificates.clear();
    return OpenBucket({place})->Put("a", std::string(2 << 20, 'x'));
  }
};

TEST_P(S3Contract, NamesEachWrongSetting) {
  EXPECT_THAT(PutWith(&BucketPlace::access_key_id, "unknown"), FailsWith(kPermissionDenied, "access key ID"));
  EXPECT_THAT(PutWith(&BucketPlace::secret_access_key, "mistyped"), FailsWith(kPermissionDenied, "secret access key"));
  const bool has_tls = place_.endpoint.starts_with("https");
  const std::string other = (has_tls ? "http" : "https") + place_.endpoint.substr(place_.endpoint.find(':'));
  EXPECT_THAT(PutWith(&BucketPlace::endpoint, other).ToString(),
              ::testing::HasSubstr(has_tls ? "with https://" : "with http://"));
  if (!place_.ca_certificates.empty()) {
    EXPECT_THAT(PutWith(&BucketPlace::ca_certificates, ""), FailsWith(kFailedPrecondition, "--cacert"));
  }
  BucketPlace absent = place_;
  absent.to = "s3://absent-" + UniqueSuffix();
  EXPECT_THAT(OpenBucket({absent})->List("", "", 1).status(), FailsWith(kFailedPrecondition, "does not exist"));
}

TEST_P(S3Contract, WorksWhileTheClockJumpsByYears) {
  double error = 0;
  const auto bucket =
      OpenS3Bucket(place_, std::make_shared<BucketWaiter>(), [&error] { return UnixSeconds() + error; });
  for (const double years : {1, -1, 0}) {
    error = years * 365 * 86400;
    EXPECT_EQ(bucket->Put("a", std::string(2 << 20, 'x')), OkStatus());
    EXPECT_NEAR(bucket->answered_at().value_or(0), Now(), 600);
  }
}

std::vector<BucketPlace> GivenS3Places() {
  std::vector<BucketPlace> places = GivenPlaces();
  std::erase_if(places, std::not_fn(IsS3));
  return places;
}

INSTANTIATE_TEST_SUITE_P(Directory, BucketContract, ::testing::Values(BucketPlace{}));
INSTANTIATE_TEST_SUITE_P(Given, BucketContract, ::testing::ValuesIn(GivenPlaces()));
INSTANTIATE_TEST_SUITE_P(Given, S3Contract, ::testing::ValuesIn(GivenS3Places()));
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(S3Contract);

}  // namespace

// Otherwise a failure prints the place's bytes, which may include its secret.
void PrintTo(const BucketPlace& place, std::ostream* out) { *out << place.to; }

}  // namespace regent::server
