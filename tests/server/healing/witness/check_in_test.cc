#include "server/healing/witness/check_in.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "server/healing/witness/objects.h"

namespace regent::server {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

constexpr uint32_t kTestedWitness = 7;
constexpr raft::LogEnd kOfImage{{2}, {10}}, kOfToday{{5}, {90}};

// The bucket lists one object on each page.
class CheckInTest : public ::testing::Test, public storage::Bucket {
 protected:
  CheckInTest() {
    objects_[CheckInName(kTestedWitness, {2})] = EncodeCheckIn({{4}, {95}});
    objects_[BidName(kTestedWitness, 3, {2}, 1)] = EncodeCheckIn({{9}, {99}});
    objects_[CheckInName(kTestedWitness, {4})] = EncodeCheckIn(kOfToday);
    objects_[CheckInName(kTestedWitness, {5})] = "malformed";
    objects_[CheckInName(kTestedWitness + 1, {2})] = EncodeCheckIn({{9}, {99}});
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    objects_[name] = bytes;
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t /*bytes_max*/) override {
    if (!objects_.contains(name)) return absl::NotFoundError(name);
    return objects_[name];
  }
  absl::StatusOr<storage::ListedPage> List(const std::string& prefix, const std::string& after,
                                           size_t /*count_max*/) override {
    if (!listing_.ok()) return listing_;
    const auto next = objects_.upper_bound(std::max(prefix, after));
    if (next == objects_.end() || !next->first.starts_with(prefix)) return storage::ListedPage{};
    return storage::ListedPage{.objects = {{.name = next->first}}, .has_more = true};
  }
  absl::Status Delete(const std::string& name) override { return absl::PermissionDeniedError(name); }
  std::optional<int64_t> answered_at() const override { return std::nullopt; }
  void Cancel() override {}

  std::map<std::string, std::string> objects_;
  absl::Status listing_;
  CheckInPlan plan_{.witness = kTestedWitness, .self = {1}, .read = {{1}}, .applied = kOfImage, .may_search = true};
};

TEST_F(CheckInTest, AnImageThatKnowsNoCurrentIdFindsTheNewestCheckInAlsoAfterARestart) {
  for (int start = 0; start < 2; ++start) {
    const CheckInResult result = CheckIn(*this, plan_);
    EXPECT_TRUE(result.status.ok()) << result.status;
    EXPECT_THAT(result.found, ElementsAre(Pair(plan_.self, kOfToday)));
  }
}

TEST_F(CheckInTest, AMemberThatFindsACheckInIgnoresFormerMembers) {
  plan_.read.push_back({2});
  EXPECT_EQ(CheckIn(*this, plan_).found[plan_.self], kOfImage);
  plan_.read.pop_back();
  EXPECT_EQ(CheckIn(*this, plan_).found[plan_.self], kOfImage);
}

// That check-in would keep the next attempt from searching.
TEST_F(CheckInTest, AFailedSearchWritesNoCheckIn) {
  listing_ = absl::UnavailableError("down");
  EXPECT_EQ(CheckIn(*this, plan_).status, listing_);
  EXPECT_FALSE(objects_.contains(CheckInName(kTestedWitness, plan_.self)));
}

}  // namespace
}  // namespace regent::server
