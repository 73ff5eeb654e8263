// What a scan counts, how it groups and prints it, and its bounds.
#include "server/features/usage/usage_scanner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <random>

#include "api/contract/key_range.h"
#include "server/features/usage/usage_output.h"
#include "storage/engine/keys.h"
#include "tests/storage/store_fixture.h"

namespace regent::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using By = UsageQuery::By;

StoreUsage Scanned(const storage::Store& store, const UsageQuery& query) {
  return UsageScan(store.view()->Freeze(), query).Step(SIZE_MAX).value().value();
}

std::vector<std::string> NamesIn(const std::vector<NamedUsage>& rows) {
  std::vector<std::string> names(rows.size());
  std::ranges::transform(rows, names.begin(), &NamedUsage::name);
  return names;
}

UsageAmounts SumOfParts(const StoreUsage& usage) {
  UsageAmounts sum = usage.rest;
  for (const NamedUsage& group : usage.groups) sum += group.amounts;
  return sum;
}

// A store with random changes. It knows its totals from the counters and the event rows, neither of which a scan adds up.
class ChangingStore {
 public:
  explicit ChangingStore(uint64_t seed) : random_(seed) {}

  void Change() {
    const std::array<std::string, 6> folders = {"/registry/pods/a/",  "/registry/pods/b/",   "/registry/x.io/cats/a/",
                                                "/registry/minions/", std::string("\0/", 2), "\xff"};
    const std::string& folder = folders[random_() % folders.size()];
    const std::string key = folder + std::to_string(random_() % 4);
    const uint64_t choice = random_() % 20;
    if (choice < 11) {
      store.Put(key, std::string(random_() % 300, 'v'), choice < 2 ? lease_ : 0);
    } else if (choice < 14) {
      store.Delete(key, choice == 11 ? api::PrefixEnd(folder) : "");
    } else if (choice == 14) {
      store.Compact(std::max<int64_t>(1, store.view()->revision().value - static_cast<int64_t>(random_() % 20)))
          .IgnoreError();
    } else if (choice == 15) {
      if (random_() % 2 == 0) store.Apply(api::LeaseRevokeRequest{.id = {lease_}}).IgnoreError();
      ASSERT_TRUE(store.Grant(++lease_).ok());
    } else if (const auto plan = store.machine().PlanPurge(*store.view(), 1 + random_() % 8)) {
      store.machine().RunPurge(*plan);
    }
  }

  UsageAmounts Totals() const {
    const std::map<std::string, std::string> rows = store.Rows();
    const storage::Counters counters = storage::DecodeCounters(rows.at(std::string(storage::kCountersRow)));
    const auto history = static_cast<uint64_t>(counters.dead - counters.dead_released);
    const auto is_recent_event = [&counters](const auto& row) {
      return row.first[0] == storage::kEventRows &&
             storage::PositionOfEventRow(row.first).revision > counters.compacted;
    };
    return {.keys = static_cast<uint64_t>(store.Count(storage::kFirstKey, storage::kNoEnd)),
            .live_bytes = static_cast<uint64_t>(counters.size) - history,
            .history_bytes = history,
            .writes = static_cast<uint64_t>(std::ranges::count_if(rows, is_recent_event))};
  }

  storage::Store store;

 private:
  std::mt19937_64 random_;
  int64_t lease_ = 0;
};

enum class ScanBug { kNone, kRowsAreNotFrozen };
struct ScanCounts {
  int wrong = 0;
  int began_within_purge = 0;
  int overtaken_by_compaction = 0;
  int had_rest = 0;
};

void ScanWhileChanging(uint64_t seed, ScanBug bug, ScanCounts& counts) {
  ChangingStore changing(seed);
  storage::Store& store = changing.store;
  for (const By by : {By::kResource, By::kNamespace, By::kPrefix}) {
    for (int i = 0; i < 60; ++i) changing.Change();
    const UsageAmounts expected = changing.Totals();
    const auto view = store.view();
    const auto used = static_cast<uint64_t>(storage::kEmptyStoreBytes + view->logical_size());
    counts.began_within_purge += storage::WeightOfRows(store.Rows()) > static_cast<int64_t>(expected.bytes());
    const std::shared_ptr<const storage::Rows> live(view, &store.engine());
    UsageScan scan(bug == ScanBug::kRowsAreNotFrozen ? live : view->Freeze(), {.by = by, .groups = 1 + seed % 4});
    std::optional<absl::StatusOr<StoreUsage>> result;
    while (!(result = scan.Step(1 + seed % 500))) changing.Change();
    const StoreUsage& usage = result->value();
    counts.overtaken_by_compaction += view->compacted().value > usage.revision;
    counts.had_rest += usage.rest != UsageAmounts();
    counts.wrong += usage.total != expected || SumOfParts(usage) != expected || usage.used_bytes != used ||
                    usage.overhead_bytes + usage.total.bytes() != used;
  }
}

TEST(UsageScanTest, TotalsEqualTheCountersOfTheStore) {
  ScanCounts counts;
  for (uint64_t seed = 0; seed < 500; ++seed) {
    ScanWhileChanging(seed, ScanBug::kNone, counts);
    ASSERT_EQ(counts.wrong, 0) << "seed " << seed << "; replay: tests/run unit --only TotalsEqualTheCountersOfTheStore";
  }
  EXPECT_GT(counts.began_within_purge, 0);
  EXPECT_GT(counts.overtaken_by_compaction, 0);
  EXPECT_GT(counts.had_rest, 0);
}

TEST(UsageScanTest, TheComparisonFindsAPlantedBug) {
  ScanCounts counts;
  for (uint64_t seed = 400; seed < 420; ++seed) ScanWhileChanging(seed, ScanBug::kRowsAreNotFrozen, counts);
  EXPECT_GT(counts.wrong, 0);
}

TEST(UsageScanTest, IgnoresTheRowsOfAnIncompleteEntry) {
  storage::Store store;
  const int64_t revision = store.Put("a", "v");
  const UsageAmounts before = Scanned(store, {}).total;
  storage::Batch batch;
  batch.Put(storage::VersionRow("a", {revision + 1, 0}), "");
  store.engine().Write(batch);
  EXPECT_EQ(Scanned(store, {}).total, before);
}

TEST(UsageScanTest, OutlivesAStoreThatASnapshotReplaces) {
  const auto engine_with = [](uint64_t keys) {
    storage::Store store;
    for (uint64_t i = 0; i < keys; ++i) store.Put(std::to_string(i), "v");
    const auto disk = std::make_shared<storage::MemoryDisk>();
    disk->rows.merge(store.Rows());
    return std::make_shared<storage::MemoryEngine>(disk, keys);
  };
  const auto machine = storage::StateMachine::Open(engine_with(3), {}).value();
  UsageScan scan(machine->view()->Freeze(), {});
  ASSERT_FALSE(scan.Step(1).has_value());
  machine->Replace(engine_with(5));
  EXPECT_EQ(scan.Step().value().value().total.keys, 3U);
}

TEST(UsageScanTest, SelectsAndOrders) {
  storage::Store store;
  store.Put("/registry/secrets/a/large", std::string(5000, 'v'));
  for (int i = 0; i < 5; ++i) store.Put("/registry/leases/b/busy", "v");
  for (const std::string name : {"a/1", "a/2", "ab/3"}) store.Put("/registry/pods/" + name, "v");
  EXPECT_THAT(NamesIn(Scanned(store, {}).groups), ElementsAre("secrets", "leases", "pods"));
  EXPECT_THAT(NamesIn(Scanned(store, {.sort = UsageQuery::Sort::kKeys, .groups = 1}).groups), ElementsAre("pods"));
  EXPECT_THAT(NamesIn(Scanned(store, {.sort = UsageQuery::Sort::kWrites, .groups = 1}).groups), ElementsAre("leases"));
  EXPECT_EQ(Scanned(store, {.in_namespace = "a"}).total.keys, 3U);
  EXPECT_EQ(Scanned(store, {.prefix = "/registry/pods/a/1"}).total.keys, 1U);
  const UsageQuery query{.by = By::kNamespace, .groups = 2, .keys = 1};
  EXPECT_EQ(StoreUsageText(query, Scanned(store, query), 20 << 10),
            "The store uses 9.7 KiB of 20.0 KiB (48% of the quota) at revision 10.\n"
            "It was never compacted, so history and writes count from its beginning.\n\n"
            "      KEYS        LIVE     HISTORY      WRITES  NAMESPACE\n"
            "         3     5.2 KiB     0 bytes           3  a\n"
            "         1    96 bytes   384 bytes           5  b\n"
            "         1    92 bytes     0 bytes           1  (the rest; see --groups)\n"
            "         5     5.3 KiB   384 bytes           9  (total)\n\n"
            "      KEYS        LIVE     HISTORY      WRITES  LARGEST KEYS\n"
            "         1     5.0 KiB     0 bytes           1  /registry/secrets/a/large\n\n"
            "      KEYS        LIVE     HISTORY      WRITES  MOST WRITTEN KEYS\n"
            "         1    96 bytes   384 bytes           5  /registry/leases/b/busy\n");
}

TEST(UsageScanTest, FollowsThePrefixOfTheApiServer) {
  for (const std::string prefix : {"/kubernetes.io/", "/tenants/one/"}) {
    storage::Store store;
    store.Put(prefix + "namespaces/kube-system", "v");
    store.Put(prefix + "events/a/large", std::string(5000, 'v'));
    EXPECT_THAT(NamesIn(Scanned(store, {}).groups), ElementsAre("events", "namespaces")) << prefix;
    EXPECT_EQ(Scanned(store, {.in_namespace = "a"}).total.keys, 1U) << prefix;
  }
}

TEST(UsageScanTest, HistoryDoesNotMakeAKeyLarge) {
  storage::Store store;
  store.Put("large", std::string(100, 'v'));
  for (int i = 0; i < 10; ++i) store.Put("busy", "v");
  EXPECT_THAT(NamesIn(Scanned(store, {}).largest_keys), ElementsAre("large", "busy"));
}

TEST(UsageQueryTest, GroupsKeys) {
  const std::vector<std::array<std::string, 4>> cases = {
      {"/registry/pods/a/p", "pods", "a", "/registry/"},
      {"/registry/minions/n", "minions", "", "/registry/"},
      {"/registry/namespaces/a", "namespaces", "a", "/registry/"},
      {"/registry/services/specs/a/s", "services/specs", "a", "/registry/"},
      {"/registry/x.io/cats/a/c", "x.io/cats", "a", "/registry/"},
      {"/registry/x.io/cats/c", "x.io/cats", "", "/registry/"},
      {"/registry/services/billing/host", "", "", "/registry/"},
      {"/registry/<b>/<i>/c", "", "", "/registry/"},
      {"/registry/<b>.io/cats/c", "", "", "/registry/"},
      {"/registry/" + std::string(253, 'a') + "./cats/c", "", "", "/registry/"},
      {"users/ann/token", "", "", "users/"},
      {"compact_rev_key", "", "", "compact_rev_key"}};
  for (const auto& [key, resource, in_namespace, prefix] : cases) {
    EXPECT_EQ(GroupOfKey({.by = By::kResource}, key), resource) << key;
    EXPECT_EQ(GroupOfKey({.by = By::kNamespace}, key), in_namespace) << key;
    EXPECT_EQ(GroupOfKey({.by = By::kPrefix}, key), prefix) << key;
  }
  for (const char* prefix : {"/a", "/a/", "/a/b"})
    EXPECT_EQ(GroupOfKey({.by = By::kPrefix, .prefix = prefix}, "/a/bc/d/e"), "/a/bc/");
}

TEST(UsageQueryTest, NamesWhatIsWrong) {
  const auto error = [](const char* name, const char* value) {
    return std::string(ParseUsageQuery({{name, value}}).status().message());
  };
  EXPECT_EQ(error("by", "size"), "--by must be resource, namespace or prefix, not size");
  EXPECT_EQ(error("groups", "1001"), "--groups must be a number from 1 to 1000, not 1001");
  EXPECT_EQ(error("namespace", "A B"), "--namespace must be the name of a Kubernetes namespace, not 'A B'");
  for (const char* count : {"101", "-1", ""}) EXPECT_THAT(error("keys", count), HasSubstr("from 0 to 100"));
  EXPECT_NE(error("groups", "0"), "");
  EXPECT_EQ(error("groups", "1000") + error("keys", "100"), "");
  EXPECT_EQ(ParseUsageQuery({{"prefix", "a"}})->by, By::kPrefix);
  EXPECT_EQ(ParseUsageQuery({{"by", "namespace"}, {"prefix", "a"}})->by, By::kNamespace);
}

// Each namespace has a pod and a secret. Those of the one in the middle are larger.
StoreUsage CountNamespaces(size_t count, const UsageQuery& query) {
  UsageCounter counter(query);
  for (const std::string folder : {"/registry/pods/", "/registry/secrets/"}) {
    for (size_t i = 0; i < count; ++i)
      counter.Add(storage::VersionRow(folder + std::to_string(100'000 + i) + "/x", {1, 0}),
                  i == count / 2 ? "large" : "v");
  }
  return counter.Finish();
}

TEST(UsageCounterTest, SaysWhenThereAreTooManyNamespaces) {
  const UsageQuery query{.by = By::kNamespace};
  EXPECT_TRUE(CountNamespaces(UsageCounter::kNamespacesMax, query).is_exact);
  const StoreUsage usage = CountNamespaces(UsageCounter::kNamespacesMax + 1, query);
  EXPECT_THAT(StoreUsageText(query, usage, 0), HasSubstr("more than 32,768 namespaces"));
  EXPECT_EQ(usage.groups[0].name, "116384");
  EXPECT_EQ(SumOfParts(usage).keys, 2 * (UsageCounter::kNamespacesMax + 1));
}

TEST(UsageCounterTest, FindsTheLargestOfAnyNumberOfPrefixes) {
  const StoreUsage usage = CountNamespaces(100'000, {.by = By::kPrefix, .prefix = "/registry/pods/", .groups = 2});
  EXPECT_TRUE(usage.is_exact);
  EXPECT_THAT(NamesIn(usage.groups), ElementsAre("/registry/pods/150000/", "/registry/pods/100000/"));
  EXPECT_EQ(usage.rest.keys, 99'998U);
}

TEST(UsageCounterTest, CutsLongNamesButCountsThemInFull) {
  storage::Store store;
  const std::string longest(UsageCounter::kNameBytesMax, 'a');
  store.Put(longest, "v");
  store.Put(longest + std::string(1 << 20, 'b'), "v");
  const UsageQuery query{.by = By::kPrefix};
  const StoreUsage usage = Scanned(store, query);
  for (const auto& rows : {usage.groups, usage.largest_keys})
    EXPECT_THAT(NamesIn(rows), ElementsAre(longest + "b", longest));
  EXPECT_GT(usage.total.live_bytes, 1U << 20);
  EXPECT_THAT(StoreUsageJson(query, usage, 0), HasSubstr(longest + R"(","shortened":true,"keys")"));
  EXPECT_THAT(StoreUsageJson(query, usage, 0), HasSubstr(longest + R"(","keys")"));
}

}  // namespace
}  // namespace regent::server
