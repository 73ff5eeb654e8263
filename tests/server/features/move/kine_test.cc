#include <string>

#include "api/contract/wire.h"
#include "gmock/gmock.h"
#include "server/features/move/kine_keys.h"
#include "server/features/move/move_routes.h"
#include "server/features/move/watched_revisions.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"
#include "storage/state/move_commands.h"

namespace regent::server {
namespace {

std::string KinePut(const char* key, int64_t revision, const std::string& value = "", int64_t version = 0) {
  return api::EncodeWatchEvent(api::EventType::kPut, key, api::EncodeKeyValueRest({5}, {revision}, version, value, {}),
                               std::nullopt);
}

TEST(KineWatch, GapsAndOwnRowsOnlyAdvanceTheRevision) {
  WatchedRevisions watched(4, WatchedRevisions::Of::kKine);
  ASSERT_TRUE(watched
                  .Add(KinePut("/early", 3) + KinePut("/a", 5) + KinePut("/a", 8) + KinePut(kCompactionKey, 9, "8", 7) +
                       KinePut(kCompactionKey, 10) + KinePut(kKineHealthKey, 11) + KinePut("gap-12", 12))
                  .ok());
  const storage::SourceRevisions taken = watched.Take();
  EXPECT_EQ(taken.through, 12);
  std::vector<int64_t> versions;
  versions.reserve(taken.changes.size());
  for (const storage::SourceChange& change : taken.changes)
    versions.push_back(api::DecodeKeyValueRest(change.rest)->version);
  EXPECT_THAT(versions, testing::ElementsAre(1, 2, 7));
  EXPECT_TRUE(absl::IsOutOfRange(watched.Add(KinePut("/late", 7))));
}

TEST(KineWatch, ACompactionMayShowOnlyInTheReason) {
  std::string response;
  api::AppendBool(response, 4, true);
  api::AppendBytes(response, 6,
                   "rpc error: code = OutOfRange desc = etcdserver: mvcc: required revision has been compacted");
  EXPECT_TRUE(absl::IsOutOfRange(WatchedRevisions(4, WatchedRevisions::Of::kKine).Add(response)));
}

TEST(KineWatch, ALargeBacklogIsTakenInParts) {
  const std::string half(WatchedRevisions::kTakenBytes / 2, 'v');
  WatchedRevisions watched(4, WatchedRevisions::Of::kKine);
  ASSERT_TRUE(watched.Add(KinePut("/a", 5, half) + KinePut("/a", 6, half) + KinePut("/a", 9, half)).ok());
  EXPECT_EQ(watched.Take().through, 8);
  const storage::SourceRevisions rest = watched.Take();
  EXPECT_EQ(rest.after, 8);
  EXPECT_EQ(rest.changes.size(), 1U);
  EXPECT_TRUE(watched.empty());
  EXPECT_EQ(watched.bytes(), 0U);
}

TEST(KineKeys, OnlyRangesThatTheCopyHasAreCompared) {
  EXPECT_TRUE(IsRangeOfKineData({.key = "/registry/events/", .range_end = "/registry/events0"}));
  EXPECT_TRUE(IsRangeOfKineData({.key = "/registry/pods/", .range_end = "0"}));
  EXPECT_FALSE(IsRangeOfKineData({.key = "/registry/", .range_end = "/registry0"}));
  EXPECT_FALSE(IsRangeOfKineData({.key = "/z", .range_end = std::string(1, '\0')}));
  EXPECT_FALSE(IsRangeOfKineData({.key = kKineHealthKey}));
}

TEST(KineAnswers, AWriteCountsExactlyIfTheSwitchHasCopiedIt) {
  const storage::MoveRecord switched{.state = {storage::MovePhase::kServing, 1}, .switched_revision = 7};
  EXPECT_EQ(EvaluateKineAnswer(7, switched), KineAnswer::kValid);
  EXPECT_EQ(EvaluateKineAnswer(8, switched), KineAnswer::kVoid);
  EXPECT_EQ(EvaluateKineAnswer(7, {}), KineAnswer::kUnknown);
  EXPECT_EQ(EvaluateKineAnswer(0, {}), KineAnswer::kVoid);
}

TEST(KineFormat, OnlyAMoveFromKineNeedsIt) {
  for (const bool is_kine : {false, true}) {
    const auto start =
        storage::MoveCommand(storage::MoveKind::kSource, {}, 1, storage::EncodeMoveSource({.is_kine = is_kine}));
    EXPECT_EQ(storage::EncodeCommand({.body = start})[0], is_kine ? storage::kKineFormat : storage::kMoveFormat);
  }
}

}  // namespace
}  // namespace regent::server
