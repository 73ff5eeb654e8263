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
    Store({2}, {{{4}, {95}}, 0});
    objects_[BidName(kTestedWitness, 3, {2}, 1)] = EncodeCheckIn({{{9}, {99}}});
    Store({4}, {kOfImage, 99});
    Store({4}, {kOfToday, 120});
    objects_[CheckInName(kTestedWitness, {5}, 0)] = "malformed";
    objects_[CheckInName(kTestedWitness + 1, {2}, 0)] = EncodeCheckIn({{{9}, {99}}});
  }

  void Store(raft::NodeId member, const CheckInRecord& record) {
    objects_[CheckInName(kTestedWitness, member, record.number)] = EncodeCheckIn(record);
  }

  // Carries the result over to the next visit, as a running member does.
  CheckInResult Visit(CheckInPlan& plan) {
    CheckInResult result = CheckIn(*this, plan);
    for (const auto& [member, record] : result.found) plan.known[member] = record;
    plan.used_number = result.used_number;
    return result;
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    ++requests_;
    if (!puts_.ok()) return puts_;
    if (versions_[name] == 500) return absl::FailedPreconditionError("too many versions");
    ++versions_[name];
    objects_[name] = bytes;
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t /*bytes_max*/) override {
    ++requests_;
    if (!objects_.contains(name)) return absl::NotFoundError(name);
    return objects_[name];
  }
  absl::StatusOr<storage::ListedPage> List(const std::string& prefix, const std::string& after,
                                           size_t /*count_max*/) override {
    ++requests_;
    if (!listing_.ok()) return listing_;
    const auto next = objects_.upper_bound(std::max(prefix, after));
    if (next == objects_.end() || !next->first.starts_with(prefix)) return storage::ListedPage{};
    return storage::ListedPage{.objects = {{.name = next->first}}, .has_more = true};
  }
  absl::Status Delete(const std::string& name) override { return absl::PermissionDeniedError(name); }
  std::optional<int64_t> answered_at() const override { return std::nullopt; }
  void Cancel() override {}

  std::map<std::string, std::string> objects_;
  std::map<std::string, int> versions_;
  int requests_ = 0;
  absl::Status listing_, puts_;
  CheckInPlan plan_{.witness = kTestedWitness, .self = {1}, .read = {{1}}, .applied = kOfImage, .may_search = true};
  CheckInPlan writer_{.witness = kTestedWitness, .self = {8}, .read = {{8}}, .applied = kOfImage};
  CheckInPlan reader_{.witness = kTestedWitness, .self = {9}, .read = {{8}}};  // as before a race
};

TEST_F(CheckInTest, AnImageThatKnowsNoCurrentIdFindsTheNewestCheckInAlsoAfterARestart) {
  for (const uint64_t start : {1, 2}) {
    const CheckInResult result = CheckIn(*this, plan_);
    EXPECT_TRUE(result.status.ok()) << result.status;
    EXPECT_THAT(result.found, ElementsAre(Pair(plan_.self, CheckInRecord{kOfToday, start})));
  }
}

TEST_F(CheckInTest, AMemberThatFindsACheckInIgnoresFormerMembers) {
  plan_.read.push_back({2});
  EXPECT_EQ(CheckIn(*this, plan_).found[plan_.self].applied, kOfImage);
  plan_.read.pop_back();
  EXPECT_EQ(CheckIn(*this, plan_).found[plan_.self].applied, kOfImage);
}

// That check-in would keep the next attempt from searching.
TEST_F(CheckInTest, AFailedSearchWritesNoCheckIn) {
  listing_ = absl::UnavailableError("down");
  EXPECT_EQ(CheckIn(*this, plan_).status, listing_);
  EXPECT_FALSE(objects_.contains(CheckInName(kTestedWitness, plan_.self, 0)));
}

TEST_F(CheckInTest, NoNameIsReplacedOftenAndReadersAlwaysFindTheNewest) {
  int reads = 0;
  for (uint64_t visit = 1; visit <= 3000; ++visit) {
    if (visit % 350 == 0) writer_.known = {}, writer_.used_number = 0;  // a restart
    writer_.applied = {{5}, {visit}};
    ASSERT_EQ(Visit(writer_).status, absl::OkStatus());
    const int before = requests_;
    ASSERT_EQ(Visit(reader_).found[{8}].applied, writer_.applied);
    reads += requests_ - before;
    CheckInPlan starting{.witness = kTestedWitness, .self = {9}, .read = {{8}}};
    ASSERT_EQ(Visit(starting).found[{8}].applied, writer_.applied);
  }
  EXPECT_LT(reads, 3000 * 21 / 20) << "a read before a race rarely takes a second request";
}

TEST_F(CheckInTest, ARoutineVisitFindsANameThatWasNotAnnounced) {
  Store({8}, {kOfImage, 96});
  Visit(reader_);
  puts_ = absl::UnavailableError("down");
  for (int visit = 0; visit < 3; ++visit) Visit(writer_);
  puts_ = absl::OkStatus();
  writer_.applied = kOfToday;
  Visit(writer_);
  reader_.applied = kOfImage;
  EXPECT_EQ(Visit(reader_).found[{8}], (CheckInRecord{kOfToday, 100}));
}

TEST_F(CheckInTest, AMalformedNewestCheckInIsReplaced) {
  Store({8}, {kOfImage, 99});
  objects_[CheckInName(kTestedWitness, {8}, 300)] = "malformed";
  Visit(writer_);
  EXPECT_EQ(Visit(reader_).found[{8}].number, 301U);
}

TEST_F(CheckInTest, ANumberedCheckInReplacesThatOfAnEarlierRelease) {
  Store({8}, {kOfImage});
  EXPECT_EQ(Visit(reader_).found[{8}], CheckInRecord{kOfImage});
  writer_.applied = kOfToday;
  for (int visit = 0; visit < 2; ++visit) Visit(writer_);
  EXPECT_EQ(Visit(reader_).found[{8}], (CheckInRecord{kOfToday, 2}));
}

TEST_F(CheckInTest, AnUpgradeGetsPastANameWithTooManyVersions) {
  Store({8}, {kOfImage});
  versions_[CheckInName(kTestedWitness, {8}, 0)] = 500;
  EXPECT_EQ(Visit(writer_).status, absl::OkStatus());
}

}  // namespace
}  // namespace regent::server
