// Which state a restore chooses, and when it refuses.
#include "server/startup/restore/archive_target.h"

#include <map>
#include "api/contract/limits.h"
#include "server/startup/restore/restored_state.h"
#include "storage/cluster/archived_settings.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"
#include "storage/mvcc/clock_revision.h"
#include "tests/server/features/archive/archived_store.h"

namespace regent::storage {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// RestorePoint n has revision n + 1.
void RestorePointsAt(ArchivedStore& store, const std::vector<int64_t>& times) {
  for (const int64_t time : times) store.PutWithRestorePoint("key", time);
}

TEST_F(ArchiveReading, ARestoreHasTheTextSettingsOfItsTimeButNoSecret) {
  ArchivedStore store(bucket);
  ASSERT_TRUE(store.Apply(api::SettingRequest{kFleetAccessSetting, "secret"}).ok());
  const std::vector<std::string> names = {"in-the-base", "in-a-log", "in-a-log", ""};
  for (const std::string& name : names) {
    ASSERT_TRUE(store.Apply(api::SettingRequest{kNameSetting, name}).ok());
    store.PutWithRestorePoint("key", 10 * store.revision());
  }
  for (size_t i = 0; i < names.size(); ++i) {
    Store restored;
    ASSERT_TRUE(Restore({.revision = static_cast<int64_t>(i) + 2}, restored).ok());
    const ClusterSettings settings = DecodeSettings(restored.machine().Settings());
    EXPECT_EQ(settings.name, names[i]);
    EXPECT_EQ(settings.fleet.access, "");
    EXPECT_EQ(restored.machine().command_format().number, names[i].empty() ? 1 : kCommandFormatNewest);
  }
}

TEST_F(ArchiveReading, ARestoreHasTheSettingsOfItsTimeThatFitAnyMachine) {
  const SettingMap kept = {
      {kMembersSetting, " \n"},   {"voters", "5"},         {"standbys", "0"},        {"event-guard", "off"},
      {"archive-interval", "5m"}, {"archive-keep", "90d"}, {"archive-rate", "1000"}, {"archive-metered", "on"}};
  const SettingMap dropped = {{"healing", "off"}, {"expect-backups", "on"}, {"archive-proxy", "http://proxy:1"},
                              {"zone/1", "a"},    {"drained/1", "on"},      {"quota", "1000000"}};
  ArchivedStore store(bucket);
  ASSERT_TRUE(store.Apply(api::MemberBootstrapRequest{.members = {{.id = 1}}}).ok());
  for (const SettingMap& settings : {kept, dropped}) {
    for (const auto& [name, value] : settings) ASSERT_TRUE(store.Apply(api::SettingRequest{name, value}).ok()) << name;
  }
  store.PutWithRestorePoint("in the base", 10);
  ASSERT_TRUE(store.Apply(api::SettingRequest{"voters", ""}).ok());
  store.PutWithRestorePoint("in a log", 20);
  Store first, second;
  ASSERT_TRUE(Restore({.revision = 2}, first).ok());
  EXPECT_EQ(first.machine().Settings(), kept);
  ASSERT_TRUE(Restore({}, second).ok());
  SettingMap later = kept;
  later.erase("voters");
  EXPECT_EQ(second.machine().Settings(), later);
}

TEST_F(ArchiveReading, TheArchiveHasNoSettingsWhileOlderVersionsMayReadIt) {
  ArchivedStore store(bucket, 1, 30, kTextSettingsFormat - 1);
  ASSERT_TRUE(store.Apply(api::SettingRequest{"voters", "5"}).ok());
  store.PutWithRestorePoint("before", 10);
  EXPECT_EQ(store.machine().settings_checksum(), 0u);
  ASSERT_TRUE(store.Apply(api::FormatRaiseRequest{.format = kTextSettingsFormat, .version = "test"}).ok());
  store.PutWithRestorePoint("after", 20);
  Store before, after;
  ASSERT_TRUE(Restore({.revision = 2}, before).ok());
  EXPECT_EQ(before.machine().Settings(), SettingMap());
  ASSERT_TRUE(Restore({}, after).ok());
  EXPECT_EQ(after.machine().Settings(), (SettingMap{{"voters", "5"}}));
}

TEST_F(ArchiveReading, TargetsOutsideTheSpansGetTheNearestStates) {
  ArchivedStore store(bucket);
  RestorePointsAt(store, {10, 20, 30, 40, 50});
  store.Upload(SeriesKind::kBase);
  const std::string lost = store.Lose(SeriesKind::kLog, 3);
  for (const RestoreTarget& target :
       {RestoreTarget{.revision = 4}, {.revision = 5}, {.time = 21}, {.time = 40}, {.time = 49}}) {
    EXPECT_THAT(Refusal(target), AllOf(HasSubstr(lost), HasSubstr("are revision 3 ("), HasSubstr("and revision 6 (")));
  }
  EXPECT_THAT(Refusal({.revision = 1}), HasSubstr("oldest restorable state, which is revision 2 "));
  EXPECT_THAT(Refusal({.time = 9}), HasSubstr("1970-01-01T00:00:10Z"));
  EXPECT_THAT(Refusal({.revision = 7}), HasSubstr("newest restorable state, which is revision 6 "));
  EXPECT_THAT(Refusal({.time = 51}), HasSubstr("omit --time"));
  EXPECT_EQ(Plan({.time = 20}).value().revision, 3);
  EXPECT_EQ(Plan({}).value().revision, 6);
}

TEST_F(ArchiveReading, LogsBehindAMissingOneAreNotDroppedSilently) {
  ArchivedStore store(bucket);
  RestorePointsAt(store, {10, 20, 30, 40});
  const std::string lost = store.Lose(SeriesKind::kLog, 3);
  EXPECT_THAT(Refusal({}), AllOf(HasSubstr(lost), HasSubstr("--revision 3 ")));
  Store restored;
  ASSERT_TRUE(Restore({.revision = 3}, restored).ok());
  EXPECT_EQ(restored.view()->revision().value, 4);
  EXPECT_EQ(ReadCatalog(bucket, kTestKey)->highest.revision, 5);  // the restored cluster begins above it
}

TEST_F(ArchiveReading, AnUnfinishedLastLogIsAWarning) {
  ArchivedStore store(bucket, 1, 1);
  RestorePointsAt(store, {10, 20, 30});
  const std::string lost = store.Lose(SeriesKind::kLog, 3, "-end");
  EXPECT_EQ(Plan({}).value().revision, 3);
  EXPECT_THAT(Plan({}).value().warnings, ElementsAre(HasSubstr(lost)));
  EXPECT_THAT(Verify().problems, ElementsAre());
  EXPECT_THAT(Verify().warnings, ElementsAre(HasSubstr(lost)));
}

TEST_F(ArchiveReading, AWrongClockBringsInNoLaterWrite) {
  for (const int64_t wrong : {0, 5, 9000}) {
    bucket.objects.clear();
    ArchivedStore store(bucket);
    RestorePointsAt(store, {100, 200, wrong});
    store.Put("noted", "");
    store.Note(390);
    RestorePointsAt(store, {400, 500});
    EXPECT_EQ(Plan({.time = 150}).value().revision, 2) << wrong;
    EXPECT_EQ(Plan({.time = 250}).value().revision, 3) << wrong;
    EXPECT_EQ(Plan({.time = 395}).value().revision, 5) << wrong;
    EXPECT_EQ(Plan({.time = 450}).value().revision, 6) << wrong;
    EXPECT_THAT(Plan({.time = wrong > 500 ? 450 : 250}).value().warnings, ElementsAre(HasSubstr("clock")));
  }
}

TEST_F(ArchiveReading, BranchesNeverMix) {
  ArchivedStore one(bucket), clone(bucket);
  RestorePointsAt(one, {10, 20});
  RestorePointsAt(clone, {10, 20});
  const RestorePoint of_one = one.PutWithRestorePoint("one", 30), of_clone = clone.PutWithRestorePoint("clone", 30);
  clone.PutWithRestorePoint("more", 40);
  for (const RestoreTarget& target : {RestoreTarget{}, {.revision = 4}, {.time = 40}, {.timeline = one.timeline}}) {
    EXPECT_THAT(Refusal(target), AllOf(HasSubstr(ToHex(of_one.id)), HasSubstr(ToHex(of_clone.id))));
  }
  EXPECT_EQ(Plan({.time = 20}).value().revision, 3);
  for (const auto& [point, store] : {std::pair(of_one, &one), {of_clone, &clone}}) {
    Store restored;
    ASSERT_TRUE(Restore({.timeline = point.id}, restored).ok());
    EXPECT_EQ(AllKeys(restored), AllKeys(*store));
  }
  clone.Lose(SeriesKind::kLog, 3, ToHex(of_clone.id) + "-00000000-end");
  EXPECT_FALSE(Plan({.revision = 5}).ok());
}

TEST_F(ArchiveReading, ATimelineReplacesOnlyOneThatHadEnded) {
  ArchivedStore former(bucket, 2), later(bucket, 1);
  RestorePointsAt(former, {10, 20});
  for (int count = 0; count < 10; ++count) later.Put("key", "");
  RestorePointsAt(later, {30, 40});
  EXPECT_EQ(Plan({}).value().history, later.timeline);
  EXPECT_THAT(Plan({}).value().warnings, ElementsAre(HasSubstr("--timeline " + ToHex(former.timeline))));
  EXPECT_EQ(Plan({.time = 15}).value().history, former.timeline);
  EXPECT_EQ(Plan({.revision = 3}).value().highest_revision, 13);
  EXPECT_THAT(Refusal({.time = 25}), AllOf(HasSubstr("revision 3 "), HasSubstr("revision 12 ")));
  RestorePointsAt(former, {35});
  EXPECT_THAT(Refusal({}), AllOf(HasSubstr(ToHex(former.timeline)), HasSubstr(ToHex(later.timeline))));
  EXPECT_EQ(Plan({.timeline = former.timeline}).value().revision, 4);
  EXPECT_THAT(Refusal({.timeline = 7}), HasSubstr("no timeline"));
  const std::string lost = later.Lose(SeriesKind::kBase, 1, "-end");
  EXPECT_EQ(Plan({}).value().history, former.timeline);
  EXPECT_THAT(Plan({}).value().warnings, ElementsAre(HasSubstr(lost)));
}

TEST_F(ArchiveReading, TimelinesOfOtherKeysAreIgnored) {
  EXPECT_THAT(Refusal({}), HasSubstr("empty"));
  bucket.objects[ObjectName{{ArchiveKey().NewTimeline(1), SeriesKind::kBase, {1, 99, 99}}, 0, true}.Text()] = "x";
  EXPECT_THAT(Refusal({}), HasSubstr("wrong key"));
  ArchivedStore(bucket).PutWithRestorePoint("key", 10);
  EXPECT_EQ(Plan({}).value().highest_revision, 2);
}

TEST_F(ArchiveReading, MembersAgreeAlthoughTheArchiveGrows) {
  ArchivedStore store(bucket);
  RestorePointsAt(store, {10, 20});
  Store first, second, other;
  ASSERT_TRUE(Restore({.revision = 3}, first).ok());
  store.Upload(SeriesKind::kBase);
  RestorePointsAt(store, {30});
  ASSERT_TRUE(Restore({.revision = 3}, second).ok());
  ASSERT_TRUE(Restore({.revision = 4}, other).ok());
  EXPECT_EQ(first.Rows(), second.Rows());
  EXPECT_NE(first.machine().digest(), other.machine().digest());
  for (const int64_t highest : {3, 4})
    EXPECT_EQ(server::ChooseRestoredRevision({.highest = highest, .is_archive = true, .members = 3}, {}).value(),
              2'000'000'000);
}

TEST_F(ArchiveReading, TheLastSettingsAreFoundBehindLogsWithoutAny) {
  ArchivedStore store(bucket);
  for (const std::string name : {"in-the-base", "in-a-log"}) {
    ASSERT_TRUE(store.Apply(api::SettingRequest{kNameSetting, name}).ok());
    for (int i = 0; i < 70; ++i) store.PutWithRestorePoint("key", 10 * store.revision());
    EXPECT_EQ(ReadLastSettings(source, Plan({}).value()).value(), (SettingMap{{kNameSetting, name}}));
  }
}

TEST_F(ArchiveReading, TimelinesAreListedWithoutTheirObjects) {
  for (uint64_t number = 1; number <= 3000; ++number) {
    for (const uint64_t timeline : {uint64_t{1}, UINT64_MAX})
      bucket.objects[ObjectName{{timeline, SeriesKind::kLog, {.number = number}}}.Text()] = "x";
    bucket.objects["cafe/" + std::to_string(number)] = bucket.objects["other/" + std::to_string(number)] = "x";
  }
  EXPECT_THAT(ListTimelines(bucket).value(), ElementsAre(1, UINT64_MAX));
}

constexpr double kToday = 1'800'000'000;

TEST(RestoredRevision, ALaterRestoreOfOneNodeBeginsAboveAnEarlierOne) {
  constexpr int64_t kFastWrites = 500'000, kThen = kToday;
  const auto restored = [](int64_t highest, int64_t time, double now) {
    return server::ChooseRestoredRevision({.highest = highest, .time = time, .now = now}, {.bump = 1000}).value();
  };
  const int64_t first = restored(7, kThen, kToday + 60), ahead = 2 * first;
  EXPECT_GT(restored(7, kThen, kToday + 61), first + kFastWrites);
  EXPECT_GT(restored(9, kThen + 61, kToday + 61), first + kFastWrites) << "the former cluster still archives";
  EXPECT_GT(restored(7, 0, kToday + 71), restored(first, kThen + 60, kToday + 70) + kFastWrites);
  EXPECT_GT(restored(ahead, kThen, kToday + 2), restored(ahead, kThen, kToday + 1) + kFastWrites);
  EXPECT_GT(restored(ahead, kThen, kToday + 1), ahead + kFastWrites);
}

TEST(RestoredRevision, AClockThatIsEvidentlyWrongIsRefusedUnlessTheOperatorChoosesTheRevision) {
  const std::map<std::string, server::RevisionFacts> cases = {
      {"before this program was written", {.highest = 7, .now = 1000}},
      {"before the source was written", {.highest = 7, .time = static_cast<int64_t>(kToday), .now = kToday - 61}},
      {"too early for the source's revision", {.highest = ClockRevision(kToday), .now = kToday - 1}}};
  for (const auto& [evidence, facts] : cases) {
    EXPECT_THAT(server::ChooseRestoredRevision(facts, {.bump = 5}).status().ToString(), HasSubstr(evidence));
    EXPECT_EQ(server::ChooseRestoredRevision(facts, {.keeps = true}).value(), 0);
    EXPECT_EQ(server::ChooseRestoredRevision(facts, {.keeps = true, .bump = 5}).value(), facts.highest + 5);
  }
}

TEST(RestoredRevision, SeveralMembersIgnoreTheClockAndNeedAChoiceForKubernetes) {
  server::RevisionFacts facts{.highest = 7, .members = 3, .now = kToday};
  EXPECT_EQ(server::ChooseRestoredRevision(facts, {}).value(), 0);
  facts.holds_kubernetes = true;
  EXPECT_THAT(server::ChooseRestoredRevision(facts, {}).status().ToString(),
              HasSubstr("--bump-revision " + std::to_string(ClockRevision(kToday) - 7)));
  EXPECT_EQ(server::ChooseRestoredRevision(facts, {.bump = 5}).value(), 12);
  EXPECT_EQ(server::ChooseRestoredRevision(facts, {.keeps = true}).value(), 0);
  EXPECT_TRUE(absl::IsInvalidArgument(server::ChooseRestoredRevision(facts, {.bump = INT64_MAX}).status()));
}

TEST(RestoredSettings, AClusterFileStaysValidOnlyIfTheSourceRulesOutARevocation) {
  const auto with = [](const KnownClusterFile& file) {
    return SettingMap{{api::kClusterFileSetting, ClusterFileSetting(file).value}};
  };
  const auto restored = [](const server::FormerCluster& former) {
    return DecodeSettings(server::RestoredSettings(former, server::RestorePurpose::kReplacement)).cluster_file;
  };
  const KnownClusterFile valid{"a"}, revoked{"a", true}, unconfirmed{"a", true, true};
  SettingMap stopped = with(valid);
  stopped[kTimelinesSetting] = TimelinesSetting({}, 7).value;
  EXPECT_EQ(restored({with(valid), 7, {{with(valid), 7}}}), valid);
  EXPECT_EQ(restored({with(valid), 7, {{stopped, 8}}}), valid) << "the archive was started again";
  EXPECT_EQ(restored({with(valid), 7, {{with(revoked), 7}}}), revoked);
  EXPECT_EQ(restored({with(valid), 7, {{stopped, 7}}}), unconfirmed);
  EXPECT_EQ(restored({with(valid), 7, {{with({"b"}), 7}}}), (KnownClusterFile{"b", true, true}));
  EXPECT_EQ(restored({with(valid)}), unconfirmed);
  EXPECT_EQ(restored({with(revoked)}), revoked);
  EXPECT_EQ(restored({}), KnownClusterFile());
}

TEST_F(ArchiveReading, ALeaseThatEndedBeforeItsRestorePointGetsAMinute) {
  ArchivedStore store(bucket);
  store.RestorePointAt(10);
  ASSERT_TRUE(store.Grant(7, 500).ok());
  const int64_t revision = store.Put("key", "", 7);
  ASSERT_TRUE(store.Apply(api::LeaseRevokeRequest{.id = {7}}).ok());
  store.RestorePointAt(20);
  Store restored;
  ASSERT_TRUE(Restore({.revision = revision}, restored).ok());
  EXPECT_EQ(restored.machine().Leases().at(0).ttl, 60);
}

TEST_F(ArchiveReading, BranchesHaveALimit) {
  ArchivedStore store(bucket);
  store.RestorePointAt(10);
  for (uint64_t id = 1; id <= kBranchesMax; ++id) {
    EXPECT_TRUE(ReadCatalog(bucket, kTestKey).ok());
    bucket.objects[ObjectName{{store.timeline, SeriesKind::kBase, {.number = 1, .id = id}}}.Text()] = "x";
  }
  EXPECT_THAT(Refusal({}), HasSubstr("more than 100 branches"));
}

TEST(PointInTime, IsReadAsPeopleWriteIt) {
  constexpr int64_t kSecond = 1767323040, kNow = kSecond + 5400;
  for (const char* text :
       {"2026-01-02T03:04:00Z", "2026-01-02t03:04:00.999z", " 2026-01-02 04:04 +01:00\n", "2026-01-01T22:04:00-0500",
        "2026-01-02 03:04:00 UTC", "@1767323040", "90m ago", "1h30m", "-5400s", "1 hour 30 Minutes ago"}) {
    EXPECT_EQ(server::ParsePointInTime(text, kNow).value_or(0), kSecond) << text;
  }
  for (const char* text : {"", "10", "ago", "1.5h", "10ms", "1 month ago", "2026-01-02", "2026-02-30T00:00:00Z",
                           "2026-01-02 03:04 CET", "infinite-future", "9223372036854775807w", "9999w", "@-1"}) {
    EXPECT_FALSE(server::ParsePointInTime(text, kNow).ok()) << text;
  }
  EXPECT_THAT(server::ParsePointInTime("2026-01-02 03:04", kNow).status().ToString(), HasSubstr("no time zone"));
}

}  // namespace
}  // namespace regent::storage
