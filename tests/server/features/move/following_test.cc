#include <initializer_list>
#include <string>

#include "api/contract/wire.h"
#include "gmock/gmock.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/direct_writers.h"
#include "server/features/move/source_version.h"
#include "server/features/move/watched_revisions.h"

namespace regent::server {
namespace {

std::string ResponseWithPuts(std::initializer_list<int64_t> revisions, bool is_fragment = false) {
  std::string response;
  api::AppendBool(response, 7, is_fragment);
  for (const int64_t revision : revisions)
    response += api::EncodeWatchEvent(api::EventType::kPut, "k", api::EncodeKeyValueRest({2}, {revision}, 1, "", {}),
                                      std::nullopt);
  return response;
}

TEST(WatchedRevisions, AFragmentLeavesItsLastRevisionOpen) {
  WatchedRevisions watched(4);
  ASSERT_TRUE(watched.Add(ResponseWithPuts({4, 5, 6}, true)).ok());
  EXPECT_EQ(watched.Take().through, 5);
  ASSERT_TRUE(watched.Add(ResponseWithPuts({6})).ok());
  const storage::SourceRevisions rest = watched.Take();
  EXPECT_EQ(rest.after, 5);
  ASSERT_EQ(rest.changes.size(), 2U);
  EXPECT_EQ(rest.changes[1].position, (storage::Position{6, 1}));
}

TEST(WatchedRevisions, AMissingOrRepeatedRevisionNeedsASnapshot) {
  EXPECT_TRUE(absl::IsOutOfRange(WatchedRevisions(4).Add(ResponseWithPuts({5, 7}))));
  EXPECT_TRUE(absl::IsOutOfRange(WatchedRevisions(4).Add(ResponseWithPuts({5, 6, 5}))));
}

TEST(DirectWriters, AReportCountsWheneverItArrives) {
  const MonotonicTime now;
  DirectWriters writers;
  writers.Watch(1, now);
  writers.OnForwarded(2);
  for (const int64_t revision : {1, 2, 3, 4, 5}) writers.OnPut(revision, std::to_string(revision), now);
  writers.OnForwarded(3);
  EXPECT_EQ(writers.Evaluate(now).size(), 0U);
  EXPECT_EQ(writers.Evaluate(now + DirectWriters::kGrace).size(), 2U);
  writers.OnForwarded(5);
  EXPECT_THAT(writers.Evaluate(now + DirectWriters::kGrace),
              ::testing::ElementsAre(::testing::Field(&DirectWriters::Put::key, "4")));
}

TEST(DirectWriters, TheKeyOfAnApiServerOutlastsOthers) {
  DirectWriters writers;
  writers.Watch(1, {});
  writers.OnPut(2, "/registry/masterleases/10.0.0.3", {});
  for (int64_t revision = 3; revision < 100; ++revision) writers.OnPut(revision, std::to_string(revision), {});
  const auto& found = writers.Evaluate(MonotonicTime() + DirectWriters::kGrace);
  EXPECT_EQ(found.front().revision, 99);
  EXPECT_EQ(found.back().revision, 2);
}

TEST(SourceVersion, OnlyVersionsThatSurviveAnAlarmAreFenced) {
  for (const char* good : {"3.4.23", "3.5.5", "3.6.0", "3.7.0-rc.1"})
    EXPECT_TRUE(SourceVersion::Of(good).CanBeFenced()) << good;
  for (const char* bad : {"3.3.27", "3.4.22", "3.5.4", "3.8.0", "4.4.30", ""})
    EXPECT_FALSE(SourceVersion::Of(bad).CanBeFenced()) << bad;
}

TEST(MoveStatus, KeysAreShownOnlyOnTheControlSocket) {
  const storage::MoveRecord move{.state = {storage::MovePhase::kFollowing},
                                 .different = 1,
                                 .different_key = "private\x1b",
                                 .evidence = {.direct_writes = {{"private\x1b", 1}}}};
  for (const KeyNames names : {KeyNames::kHidden, KeyNames::kShown}) {
    for (const std::string& text : {MoveLines(move, names), MoveJson(move, names), MoveWarnings(move, names).at(0)}) {
      EXPECT_EQ(text.contains("private"), names == KeyNames::kShown) << text;
      EXPECT_EQ(text.find('\x1b'), std::string::npos);
    }
  }
}

}  // namespace
}  // namespace regent::server
