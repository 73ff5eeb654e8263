#include "server/core/watch/watch_hub.h"

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "api/contract/wire.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/server/core/watch/watch_hub_fixture.h"
#include "tests/server/ticking_loop.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(WatchHubTest, ALiveWatcherGetsItsEventsWithTheirRevision) {
  Start({});
  Open();
  EXPECT_THAT(Create({.key = "a"}), ElementsAre("0: created @1"));
  Put("a");
  Put("b");
  Delete("a");
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=2 @2", "0: -a=4 @4"));
}

TEST_F(WatchHubTest, WhatWasPublishedBeforeOneDeliveryComesInOneMessage) {
  Start({});
  Open();
  Create({.key = "a", .range_end = "b"});
  Publish({{.key = "a"}, {.key = "aa"}});
  Publish({{.key = "c"}});
  Publish({{.key = "ab"}});
  EXPECT_THAT(Run(), ElementsAre("0: a=2 aa=2 ab=4 @4"));
}

TEST_F(WatchHubTest, AutomaticIdsBeginAtZeroAndSkipTheOnesInUse) {
  Start({});
  Open();
  EXPECT_THAT(Create({.watch_id = 1, .key = "a"}), ElementsAre("1: created @1"));
  EXPECT_THAT(Create({.key = "a"}), ElementsAre("0: created @1"));
  EXPECT_THAT(Create({.key = "a"}), ElementsAre("2: created @1"));
}

TEST_F(WatchHubTest, ADuplicateIdAnEmptyRangeAndANegativeStartAreRefusedWithEtcdsWords) {
  Start({});
  Open();
  Create({.watch_id = 7, .key = "a"});
  EXPECT_THAT(Create({.watch_id = 7, .key = "b"}),
              ElementsAre("-1: created canceled (mvcc: duplicate watch ID provided on the WatchStream) @1"));
  EXPECT_THAT(Create({.key = "b", .range_end = "a"}),
              ElementsAre("-1: created canceled (mvcc: watcher range is empty) @1"));
  EXPECT_THAT(Create({.key = "b", .range_end = "b"}),
              ElementsAre("-1: created canceled (mvcc: watcher range is empty) @1"));
  EXPECT_THAT(Create({.key = "b", .start_revision = {-1}}),
              ElementsAre("-1: created canceled (etcdserver: mvcc: required revision has been compacted) @1"));
}

TEST_F(WatchHubTest, AnEmptyKeyMeansTheFirstKeyAndAZeroByteAsRangeEndMeansNoEnd) {
  Start({});
  Open();
  Create({.key = "", .range_end = std::string(1, '\0')});
  Create({.key = "b", .range_end = std::string(1, '\0')});
  Put("a");
  Put("x");
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=2 @2", "0: x=3 @3", "1: x=3 @3"));
}

TEST_F(WatchHubTest, CancelAnswersForALiveIdAndIsSilentForAnUnknownOne) {
  Start({});
  Open();
  Create({.key = "a"});
  stream->Cancel(5);
  EXPECT_THAT(Run(), IsEmpty());
  stream->Cancel(0);
  EXPECT_THAT(Run(), ElementsAre("0: canceled @1"));
  Put("a");
  EXPECT_THAT(sink->Take(), IsEmpty());
}

TEST_F(WatchHubTest, AWatcherFromAnOldRevisionGetsTheHistoryAndThenWhatIsNew) {
  for (int i = 0; i < 300; ++i) store.Apply({{.key = i % 3 == 0 ? "a" : "b"}}, [](std::string_view) { return true; });
  Start({});
  Open();
  EXPECT_THAT(Create({.key = "a", .start_revision = {290}}),
              ElementsAre("0: created @301", "0: a=290 a=293 a=296 a=299 @301"));
  Put("a");
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=302 @302"));
}

TEST_F(WatchHubTest, AStartBelowTheCompactedRevisionIsCreatedAndThenCancelledAtItIsServed) {
  for (int i = 0; i < 5; ++i) store.Apply({{.key = "a"}}, [](std::string_view) { return true; });
  store.Compact(4);
  Start({});
  Open();
  EXPECT_THAT(Create({.key = "a", .start_revision = {3}}), ElementsAre("0: created @6", "0: canceled compacted=4 @0"));
  EXPECT_THAT(Create({.key = "a", .start_revision = {4}}), ElementsAre("1: created @6", "1: a=4 a=5 a=6 @6"));
}

TEST_F(WatchHubTest, AFutureStartBringsNeitherEarlierEventsNorProgress) {
  Start({.progress_interval = 1s});
  Open();
  Create({.key = "a", .start_revision = {4}, .progress_notify = true});
  Put("a");
  Put("a");
  stream->RequestProgress();
  scheduler->RunFor(3s);
  EXPECT_THAT(sink->Take(), IsEmpty());
  Put("a");
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=4 @4"));
  stream->RequestProgress();
  EXPECT_THAT(Run(), ElementsAre("-1: @4"));
}

TEST_F(WatchHubTest, FiltersDropEventsAndMessagesWithoutEventsAreNotSent) {
  Start({});
  Open();
  Create({.key = "a", .no_put = true});
  Create({.key = "a", .no_delete = true});
  Put("a");
  Delete("a");
  EXPECT_THAT(sink->Take(), ElementsAre("1: a=2 @2", "0: -a=3 @3"));
}

TEST_F(WatchHubTest, PreviousValuesComeWithUpdatesAndDeletesButNotWithCreations) {
  Start({});
  Open();
  Create({.key = "a", .prev_kv = true});
  Create({.key = "a"});
  Put("a", "one");
  Put("a", "two");
  Delete("a");
  EXPECT_THAT(sink->Take(),
              ElementsAre("0: a=2 @2", "1: a=2 @2", "0: a=3(one) @3", "1: a=3 @3", "0: -a=4(two) @4", "1: -a=4 @4"));
}

TEST_F(WatchHubTest, APreviousValueBelowTheCompactedRevisionIsLeftOutOfRecentEventsToo) {
  Start({});
  Open();
  Create({.key = "a", .prev_kv = true});
  for (const char* value : {"one", "two", "three", "four"}) Put("a", value);
  sink->Take();
  store.Compact(4);
  hub->Publish(nullptr, store.view());
  EXPECT_THAT(Create({.key = "a", .start_revision = {4}, .prev_kv = true}),
              ElementsAre("1: created @5", "1: a=4 a=5(three) @5"));
}

TEST_F(WatchHubTest, RecentEventsSpanOnlyAFewSeconds) {
  RecentEvents recent(100, 1 << 20);
  for (const auto second : {0s, 5s, 12s}) {  // the revisions 2 to 4
    recent.Add(std::make_shared<WatchEvents>(store.Apply({{.key = "a"}}, [](std::string_view) { return true; })),
               MonotonicTime() + second);
  }
  EXPECT_FALSE(recent.Cover({2}));
  EXPECT_TRUE(recent.Cover({3}));
}

TEST_F(WatchHubTest, AnEventWhosePreviousValueApplyDidNotKnowIsReadFromTheHistory) {
  Start({});
  Open();
  Put("a", "one");
  auto batch = store.Apply({{.key = "a", .value = "two"}}, [](std::string_view) { return false; });
  Create({.key = "a", .prev_kv = true});
  hub->Publish(std::move(batch), store.view());
  EXPECT_THAT(Run(), ElementsAre("0: a=3(one) @3"));
  Put("a", "three");
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=4(two) @4"));
}

TEST_F(WatchHubTest, ARevisionIsNeverSplitAndMessagesSayWhetherTheSinkMaySplitThem) {
  Start({.message_bytes_max = 10});
  Open();
  Create({.key = "a", .range_end = "z"});
  Create({.key = "a", .range_end = "z", .fragment = true});
  Publish({{.key = "b"}, {.key = "c"}, {.key = "d"}, {.key = "e"}});
  Publish({{.key = "f"}});
  EXPECT_THAT(Run(), ElementsAre("0: b=2 c=2 d=2 e=2 @2", "1: b=2 c=2 d=2 e=2 ... @2", "0: f=3 @3", "1: f=3 ... @3"));
}

TEST_F(WatchHubTest, AFullSinkIsLeftAloneAndServedFromTheHistoryAfterItDrained) {
  Start({.sink_bytes_max = 10, .recent_events_max = 1});
  Open();
  Create({.key = "a"});
  Put("a");
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=2 @2"));
  for (int i = 0; i < 5; ++i) Put("a");
  EXPECT_THAT(sink->Take(), IsEmpty());
  stream->RequestProgress();
  EXPECT_THAT(Run(), IsEmpty());
  sink->unsent = 0;
  stream->Drained();
  EXPECT_THAT(Run(), ElementsAre("0: a=3 a=4 a=5 a=6 a=7 @7"));
  EXPECT_EQ(store.reads(), 1);
}

TEST_F(WatchHubTest, ASlowWatcherThatFellBelowACompactionIsCancelledAndNeverSkips) {
  Start({.sink_bytes_max = 10, .recent_events_max = 1});
  Open();
  Create({.key = "a"});
  for (int i = 0; i < 5; ++i) Put("a");
  sink->Take();
  store.Compact(5);
  sink->unsent = 0;
  stream->Drained();
  EXPECT_THAT(Run(), ElementsAre("0: canceled compacted=5 @0"));
}

TEST_F(WatchHubTest, ARevisionTooLargeToBePostedIsReadFromTheHistory) {
  Start({});
  Open();
  Create({.key = "a"});
  store.Apply({{.key = "a"}, {.key = "b"}}, [](std::string_view) { return true; });
  auto batch = std::make_shared<storage::EventBatch>();
  batch->first = batch->last = {2};
  batch->too_large = true;
  hub->Publish(batch, store.view());
  EXPECT_THAT(Run(), ElementsAre("0: a=2 @2"));
}

TEST_F(WatchHubTest, WatchersThatMissedNothingSearchTheHistoryTogether) {
  Start({});
  Open();
  for (int i = 0; i < 100; ++i) Create({.key = "k" + std::to_string(i), .range_end = i % 2 == 0 ? "" : "k99~"});
  store.Apply({{.key = "a"}, {.key = "k50"}}, [](std::string_view) { return true; });
  auto batch = std::make_shared<storage::EventBatch>();
  batch->first = batch->last = {2};
  batch->too_large = true;
  hub->Publish(batch, store.view());
  const std::vector<std::string> sent = Run();
  EXPECT_THAT(sent, ::testing::Contains("50: k50=2 @2"));
  const int concerned = static_cast<int>(sent.size());  // all ranges that begin before k50, and the key itself
  EXPECT_GT(concerned, 20);
  EXPECT_EQ(store.searches(), 1);
  EXPECT_LE(store.reads(), concerned + 1) << "others read the history, too";
  Put("k98");
  EXPECT_THAT(sink->Take(), ::testing::Contains("98: k98=3 @3"));
}

TEST_F(WatchHubTest, ABusyWatcherDoesNotKeepTheStreamForItself) {
  Start({.sink_bytes_max = 10, .message_bytes_max = 1});
  Open();
  Create({.key = "busy"});
  Create({.key = "calm"});
  for (int i = 0; i < 5; ++i) Put("busy");
  Put("calm");
  sink->Take();
  for (int round = 0; round < 20; ++round) {
    Put("busy");
    sink->unsent = 0;
    stream->Drained();
    for (const std::string& message : Run()) {
      if (message.starts_with("1: calm=7")) return;
    }
  }
  ADD_FAILURE() << "the event of the calm watcher does not arrive";
}

TEST_F(WatchHubTest, StreamsThatCloseBeforeTheHubServesAreForgotten) {
  Start({}, 1, {}, /*serves=*/false);
  for (int i = 0; i < 100; ++i) {
    Open();
    stream->Create({.key = "a"});
  }
  stream = nullptr;
  scheduler->RunReady();
  EXPECT_EQ(sink.use_count(), 1);
  hub->Serve();
  EXPECT_THAT(Run(), IsEmpty());
}

TEST_F(WatchHubTest, EventsThatArriveFasterThanTheyAreDeliveredTakeLimitedMemory) {
  Start({.waiting_bytes_max = 10'000});
  Open();
  Create({.key = "a"});
  const std::string value(4000, 'v');
  for (int i = 0; i < 4; ++i) Publish({{.key = "a", .value = value}});
  EXPECT_THAT(Run(), ElementsAre("0: a=2 a=3 a=4 a=5 @5"));
  EXPECT_EQ(store.reads(), 1) << "the last two were not kept in memory";
  Put("a", value);
  EXPECT_THAT(sink->Take(), ElementsAre("0: a=6 @6"));
  EXPECT_EQ(store.reads(), 1);
}

TEST(WatcherTest, AfterABurstItHoldsLittleMemory) {
  Watcher watcher;
  watcher.gathered.resize(3000);
  watcher.ClearGathered();
  EXPECT_LT(watcher.gathered.capacity(), 100u);
}

TEST_F(WatchHubTest, ProgressOnRequestNeedsEveryWatcherOfTheStreamLiveAndAtLeastOne) {
  Start({.recent_events_max = 0});
  Open();
  stream->RequestProgress();
  EXPECT_THAT(Run(), IsEmpty());
  Put("a");
  Create({.key = "b"});
  stream->RequestProgress();
  EXPECT_THAT(Run(), ElementsAre("-1: @2"));
  stream->Create({.key = "a", .start_revision = {2}});
  stream->RequestProgress();
  const std::vector<std::string> got = Run();
  EXPECT_THAT(got, ElementsAre("1: created @2", "1: a=2 @2"));
  stream->RequestProgress();
  EXPECT_THAT(Run(), ElementsAre("-1: @2"));
}

TEST_F(WatchHubTest, PeriodicProgressComesOnlyForQuietWatchersThatAskedForIt) {
  Start({.progress_interval = 1s});
  Open();
  Create({.key = "a", .progress_notify = true});
  Create({.key = "b"});
  scheduler->RunFor(1200ms);
  EXPECT_THAT(sink->Take(), ElementsAre("0: @1"));
  Put("a");
  sink->Take();
  scheduler->RunFor(1100ms);
  EXPECT_THAT(sink->Take(), IsEmpty());
  scheduler->RunFor(1100ms);
  EXPECT_THAT(sink->Take(), ElementsAre("0: @2"));
}

TEST_F(WatchHubTest, RequestsBeforeTheNodeServesWaitAndThenRunInOrder) {
  scheduler = std::make_unique<sim::Scheduler>(1);
  loop = scheduler->NewLoop("watch");
  pool = scheduler->NewLoop("pool", {.parallel = true});
  hub = std::make_unique<WatchHub>(*loop, *pool, WatchOptions{}, 1, metrics, WatchMutants{});
  hub->Start(store.view());
  Open();
  stream->Create({.key = "a"});
  EXPECT_THAT(Run(), IsEmpty());
  Put("a");
  loop->Post([&] { hub->Serve(); });
  EXPECT_THAT(Run(), ElementsAre("0: created @2"));
}

// Otherwise the pool would read history without pause while clients write.
TEST_F(WatchHubTest, AfterACatchUpReadTheNextOneWaitsAsLongAsItTook) {
  Start({});
  const Duration took = std::chrono::milliseconds(30);
  TickingLoop slow_pool(*pool, took);
  hub = std::make_unique<WatchHub>(*loop, slow_pool, WatchOptions{.recent_events_max = 0}, 1, metrics, WatchMutants{});
  for (const char* key : {"a", "b"}) store.Apply({{.key = key, .value = "v"}}, [](std::string_view) { return true; });
  hub->Start(store.view());
  hub->Serve();
  Open();
  for (const char* key : {"a", "b"}) stream->Create({.key = key, .start_revision = {1}});
  EXPECT_EQ(Run().size(), 3u);  // two creations and the first read
  scheduler->RunFor(took * 9 / 10);
  EXPECT_TRUE(Run().empty());
  scheduler->RunFor(took / 5);
  EXPECT_EQ(Run().size(), 1u);
}

TEST_F(WatchHubTest, EachMessageIsCountedWithTheTimeThatSendingItTook) {
  const auto count = [](const Histogram& histogram) {
    uint64_t times = 0;
    for (size_t i = 0; i <= histogram.upper_bounds().size(); ++i) times += histogram.bucket(i);
    return times;
  };
  Start({.recent_events_max = 0});
  Open();
  Create({.watch_id = 1, .key = "a"});
  Create({.watch_id = 2, .key = "a"});
  Put("a");
  Publish({{.key = "a", .value = "1"}});
  Publish({{.key = "a", .value = "2"}});
  Run();                                                       // both events in one message
  Create({.watch_id = 3, .key = "a", .start_revision = {1}});  // three events from the history
  stream->RequestProgress();
  stream->Cancel(1);
  stream->Cancel(77);
  Run();
  EXPECT_EQ(count(metrics.debugging_server_watch_send_loop_control_stream_duration_seconds), 4u);
  EXPECT_EQ(count(metrics.debugging_server_watch_send_loop_watch_stream_duration_seconds), 5u);
  EXPECT_EQ(count(metrics.debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds), 5u);
  EXPECT_EQ(count(metrics.debugging_server_watch_send_loop_progress_duration_seconds), 1u);
  EXPECT_EQ(metrics.debugging_mvcc_events_total.value(), 9u);
}

TEST_F(WatchHubTest, ClosingAStreamAndFinishingTheHubBringTheGaugesBackToZero) {
  Start({});
  Open();
  Create({.key = "a", .prev_kv = true});
  EXPECT_EQ(metrics.debugging_mvcc_watcher_total.value(), 1);
  EXPECT_TRUE(hub->wanted()->Contains("a"));
  stream = nullptr;
  Run();
  EXPECT_EQ(metrics.debugging_mvcc_watcher_total.value(), 0);
  EXPECT_EQ(metrics.debugging_mvcc_watch_stream_total.value(), 0);
  EXPECT_FALSE(hub->wanted()->Contains("a"));
  Open();
  Create({.key = "a"});
  loop->Post([&] { hub->Finish(api::ErrStopped()); });
  Run();
  EXPECT_EQ(sink->finished, api::ErrStopped());
  EXPECT_EQ(metrics.debugging_mvcc_watch_stream_total.value(), 0);
}

// A brief task may run on the apply loop, where it delays the next write.
TEST_F(WatchHubTest, OnlyFewAndSmallEventsForFewWatchersAreDeliveredAsABriefTask) {
  struct CountingLoop final : Loop {
    explicit CountingLoop(Loop& wrapped) : inner(wrapped) {}
    void Post(Task task) override { inner.Post(std::move(task)); }
    void PostBrief(Task task) override { ++brief, inner.Post(std::move(task)); }
    TimerId PostAfter(Duration delay, Task task) override { return inner.PostAfter(delay, std::move(task)); }
    void Cancel(TimerId timer) override { inner.Cancel(timer); }
    MonotonicTime Now() const override { return inner.Now(); }
    Loop& inner;
    int brief = 0;
  };
  Start({});
  scheduler->RunReady();
  CountingLoop counting(*loop);
  const std::unique_ptr<WatchHub> unused =
      std::exchange(hub, std::make_unique<WatchHub>(counting, *pool, WatchOptions(), 1, metrics, WatchMutants()));
  hub->Start(store.view());
  hub->Serve();
  Open();
  Create({.key = "a", .range_end = "z"});
  const auto is_brief = [&](const std::vector<FakeStore::Change>& changes) {
    Publish(changes);
    EXPECT_EQ(Run().size(), 1u);
    return std::exchange(counting.brief, 0) == 1;
  };
  EXPECT_TRUE(is_brief({{.key = "a"}, {.key = "b"}, {.key = "c"}, {.key = "d"}}));
  EXPECT_FALSE(is_brief({{.key = "a"}, {.key = "b"}, {.key = "c"}, {.key = "d"}, {.key = "e"}}));
  EXPECT_FALSE(is_brief({{.key = "f", .value = std::string(33 << 10, 'v')}}));
  for (int i = 0; i < 500; ++i) Create({.key = "z"});
  EXPECT_FALSE(is_brief({{.key = "a"}}));
  TearDown();  // while `counting` exists
}

}  // namespace
}  // namespace regent::server
