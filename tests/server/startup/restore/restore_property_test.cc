// Random histories go through the state machine into an archive. Each revision and second must come back exactly.
#include <algorithm>
#include <map>
#include <random>

#include "storage/mvcc/counters.h"
#include "tests/server/features/archive/archived_store.h"

namespace regent::storage {
namespace {

using UserRows = std::map<std::string, std::string>;

UserRows UserRowsOf(const Store& store) {
  UserRows rows = store.Rows();
  std::erase_if(rows, [](const auto& row) {
    return row.first != kAuthRow && !row.first.starts_with(kUserRows) && !row.first.starts_with(kRoleRows);
  });
  return rows;
}

class RandomArchive : public ArchiveReading, public ::testing::WithParamInterface<int> {
 public:
  RandomArchive() {
    for (int64_t count = Below(20); count > 0; --count) Step();
    for (int64_t second = 100; second <= 140; ++second) {
      for (int64_t count = Below(7); count > 0; --count) Step();
      if (second == 100 || second == 140 || Below(4) == 0) {
        const RestorePoint point = store.RestorePointAt(second);
        users_by_second[second] = users_by_revision[point.revision] = UserRowsOf(store);
        if (second == 100 || Below(3) == 0) bases.push_back(store.Upload(SeriesKind::kBase));
      }
      store.Note(second);
      revisions[second] = store.revision();
    }
  }

  int64_t Below(int64_t limit) { return static_cast<int64_t>(random() % static_cast<uint64_t>(limit)); }
  std::string AnyKey() {
    std::string key = Below(4) == 0 ? std::string(kFirstKeyBytes - 1, 'k') : "";
    for (int64_t count = 1 + Below(3); count > 0; --count) key += "\0k\xff"[Below(3)];
    return key;
  }
  api::PutRequest AnyPut(const std::string& key) {
    return {.key = key,
            .value = std::string(static_cast<size_t>(Below(20)), static_cast<char>(Below(256))),
            .lease = {Below(2) * Below(3)}};
  }
  api::WriteRequest AnyRequest() {
    const std::string key = AnyKey();
    const int64_t lease = 1 + Below(2);
    switch (Below(14)) {
      case 0:
        return api::DeleteRangeRequest{.key = key, .range_end = Below(2) == 0 ? "" : AnyKey()};
      case 1:
        return api::TxnRequest{.success = {AnyPut(key), AnyPut(AnyKey()), AnyPut(key)}};
      case 2:
        return api::TxnRequest{.success = {AnyPut(key), api::DeleteRangeRequest{.key = key}, AnyPut(key)}};
      case 3:
      case 4:
        return api::LeaseGrantRequest{.id = {lease}, .ttl = 1000 + lease};
      case 5:
        return api::LeaseRevokeRequest{.id = {lease}};
      case 6:
        store.Freeze();
        return api::CompactionRequest{.revision = {store.revision() - Below(3)}};
      case 7: {
        using Kind = api::AuthRequest::Kind;
        constexpr Kind kKinds[] = {Kind::kUserAdd, Kind::kUserDelete, Kind::kRoleAdd, Kind::kUserGrantRole};
        return api::AuthRequest{
            .kind = kKinds[Below(4)], .user = std::to_string(lease), .role = "role", .hash = "hash"};
      }
      default:
        return AnyPut(key);
    }
  }
  void Step() {
    store.Apply(AnyRequest()).IgnoreError();
    if (Below(5) == 0) store.PurgeAll();
    keys[store.revision()] = AllKeys(store);
  }

  void ExpectRestores(const RestoreTarget& target, int64_t revision, const UserRows& users) {
    SCOPED_TRACE(revision);
    Store restored;
    ASSERT_THAT(Restore(target, restored).value(), ::testing::IsEmpty());
    ASSERT_EQ(AllKeys(restored), keys[revision]);
    EXPECT_EQ(UserRowsOf(restored), users);
    EXPECT_EQ(restored.Count(kFirstKey, kNoEnd), std::ssize(keys[revision]));
    const Counters counters = DecodeCounters(restored.Rows().at(std::string(kCountersRow)));
    EXPECT_EQ(counters.revision, revision + 1);
    EXPECT_EQ(counters.compacted, counters.revision);
    EXPECT_EQ(counters.size, WeightOfRows(restored.Rows()));
    std::map<int64_t, std::vector<std::string>> expected, found;
    for (const KeyValue& kv : keys[revision]) expected[kv.lease].push_back(kv.key);
    expected.erase(0);
    for (const LeaseInfo& lease : restored.machine().Leases()) {
      found[lease.id.value] = restored.machine().LeaseKeys(lease.id);
      EXPECT_TRUE(lease.ttl == 1000 + lease.id.value || (lease.ttl == 60 && revision < store.revision()));
    }
    EXPECT_EQ(found, expected);
    restored.Put("new", "");
    ASSERT_TRUE(restored.Compact(restored.Delete(kFirstKey, kNoEnd)).ok());
    restored.PurgeAll();
    EXPECT_EQ(WeightOfRows(restored.Rows()), 0);
  }

  std::mt19937_64 random{static_cast<uint64_t>(GetParam())};
  ArchivedStore store{bucket, 1, size_t{1} << Below(12)};
  std::map<int64_t, std::vector<KeyValue>> keys;  // by revision
  std::map<int64_t, int64_t> revisions;           // by second
  std::map<int64_t, UserRows> users_by_revision, users_by_second;
  std::vector<RestorePoint> bases;
};

TEST_P(RandomArchive, RestoresEachRevisionAndSecond) {
  for (int64_t revision = bases[0].revision; revision <= store.revision(); ++revision) {
    ExpectRestores({.revision = revision}, revision, std::prev(users_by_revision.upper_bound(revision))->second);
  }
  for (const auto& [second, revision] : revisions) {
    ExpectRestores({.time = second}, revision, std::prev(users_by_second.upper_bound(second))->second);
  }
  ExpectRestores({}, store.revision(), UserRowsOf(store));
}

TEST_P(RandomArchive, ReplaysAnyRangeThroughATemporaryFile) {
  for (int round = 0; round < 40; ++round) {
    const int64_t revision = revisions[100 + round];
    const ArchiveRange range{AnyKey(), Below(3) == 0 ? "" : AnyKey()};
    std::vector<KeyValue> expected = keys[revision], found;
    std::erase_if(expected,
                  [&](const KeyValue& kv) { return !api::RangeContains(range.key, range.range_end, kv.key); });
    const auto collect = [&](const ArchivedChange& live) {
      found.push_back(DecodeKeyValue(api::EncodeKeyValue(live.key, live.rest)));
      return absl::OkStatus();
    };
    const ReplayOptions options{.range = range, .sort = {.run_bytes = 200, .read_bytes = 100, .free_bytes_min = 0}};
    ASSERT_EQ(ReplayArchive(source, Plan({.revision = revision}).value(), scratch, options, collect).status(),
              absl::OkStatus());
    EXPECT_EQ(found, expected);
  }
}

TEST_P(RandomArchive, IsVerifiedWithOneDownload) {
  const ArchiveFindings findings = Verify();
  EXPECT_THAT(findings.problems, ::testing::IsEmpty());
  EXPECT_THAT(findings.warnings, ::testing::IsEmpty());
  EXPECT_EQ(bucket.gets, bucket.objects.size() + bases.size() - 1);  // later indexes are read twice
  RestorePoint older;
  for (const RestorePoint& base : bases) {
    EXPECT_EQ(VerifyBase(bucket, kTestKey, store.timeline, std::exchange(older, base), base, scratch),
              absl::OkStatus());
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomArchive, ::testing::Range(0, 20));

}  // namespace
}  // namespace regent::storage
