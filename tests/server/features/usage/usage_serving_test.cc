// When and how fast a member scans, in virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/base/runtime/metrics.h"
#include "server/features/usage/usage_endpoint.h"
#include "server/features/usage/usage_monitor.h"
#include "tests/sim/scheduler.h"
#include "tests/storage/store_fixture.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;

// Within a task, the clock jumps by `work` after its first reading, so each step of a scan seems to take that long.
class WorkingLoop final : public Loop {
 public:
  explicit WorkingLoop(sim::Scheduler& scheduler) : scheduler_(scheduler), loop_(scheduler.NewLoop("usage")) {}

  void Post(Task task) override { loop_->Post(std::move(task)); }
  TimerId PostAfter(Duration delay, Task task) override { return loop_->PostAfter(delay, std::move(task)); }
  void Cancel(TimerId timer) override { loop_->Cancel(timer); }
  MonotonicTime Now() const override {
    const bool is_same_task = std::exchange(task_, scheduler_.steps()) == scheduler_.steps();
    return loop_->Now() + (is_same_task ? work : Duration());
  }

  Duration work{0};

 private:
  const sim::Scheduler& scheduler_;
  const std::unique_ptr<sim::SimulatedLoop> loop_;
  mutable uint64_t task_ = 0;
};

class UsageServingTest : public ::testing::Test {
 protected:
  void FillForSteps(int steps) {
    for (int i = 1; i < steps; ++i) store_.Put(std::to_string(i), std::string(UsageScan::kStepBytes, 'v'));
  }
  HttpResponse Ask(const std::string& parameters, const std::string& method = "GET") {
    HttpRequest request{.method = method};
    EXPECT_TRUE(ParseHttpTarget("/usage?" + parameters, request));
    return endpoint_.Handle(request);
  }
  // Reads ten times a second, and returns how many new results appear.
  int ScansDuring(Duration time, UsageReader reader, const std::function<void()>& change) {
    int scans = 0;
    std::shared_ptr<const StoreUsage> last = monitor_.Read(reader).resources;
    for (; time > 0s; time -= 100ms) {
      change();
      scheduler_.RunFor(100ms);
      const std::shared_ptr<const StoreUsage> seen = monitor_.Read(reader).resources;
      scans += std::exchange(last, seen) != seen;
    }
    return scans;
  }

  storage::Store store_;
  const std::function<void()> write_ = [this] { store_.Put("k", "v"); };
  sim::Scheduler scheduler_{1};
  WorkingLoop loop_{scheduler_};
  Metrics metrics_;
  int64_t quota_ = 0;
  UsageScanner scanner_{store_.machine(), loop_};
  UsageEndpoint endpoint_{scanner_, loop_, [this] { return quota_; }};
  UsageMonitor monitor_{{store_.machine(), scanner_, loop_, metrics_, [this] { return quota_; }}};
};

TEST_F(UsageServingTest, AllScansShareOnePace) {
  FillForSteps(5);
  loop_.work = 1s;
  int ended = 0;
  const auto count = [&ended](const absl::StatusOr<StoreUsage>&, Duration) { ++ended; };
  const auto first = scanner_.Start({}, count);
  const auto second = scanner_.Start({}, count);
  scheduler_.RunFor(8 * 3s - 1s);
  EXPECT_EQ(ended, 0);
  scheduler_.RunFor(5s);
  EXPECT_EQ(ended, 2);
  EXPECT_FALSE(first->scan.has_value()) << "the frozen rows must be released";
}

TEST_F(UsageServingTest, AClientPollsForAsLongAsTheScanTakes) {
  FillForSteps(10);
  loop_.work = 10s;
  HttpResponse response;
  int polls = 0;
  for (; (response = Ask("format=json")).status == 202 && polls < 1000; ++polls) scheduler_.RunFor(9s);
  EXPECT_GE(polls, 30);
  EXPECT_THAT(response.body, ::testing::HasSubstr(R"("total":{"keys":9,)"));
  EXPECT_EQ(Ask("format=json").body, "0 keys counted\n");
}

TEST_F(UsageServingTest, TheFifthClientWaitsUntilOthersAreAbandoned) {
  FillForSteps(10);
  loop_.work = 1s;
  for (const std::string job : {"1", "2", "3", "4"}) EXPECT_EQ(Ask("job=" + job).body, "0 keys counted\n");
  EXPECT_EQ(Ask("job=5").body, "waiting for other scans\n");
  scheduler_.RunFor(UsageEndpoint::kAbandonedAfter + 3s);
  EXPECT_FALSE(scheduler_.Step(scheduler_.now() + 1h)) << "no scan may go on";
  EXPECT_EQ(Ask("job=5").body, "0 keys counted\n");
}

TEST_F(UsageServingTest, RefusesWrongRequests) {
  EXPECT_EQ(Ask("by=size").status, 400);
  EXPECT_EQ(Ask("format=xml").status, 400);
}

TEST_F(UsageServingTest, AStoreWithSpaceIsScannedOnlyForThePageAndAfterAChange) {
  quota_ = 1 << 30;
  monitor_.Start();
  EXPECT_EQ(ScansDuring(1min, UsageReader::kStatus, write_), 0);
  EXPECT_EQ(ScansDuring(1min, UsageReader::kPage, [] {}), 1);
  EXPECT_EQ(monitor_.Read(UsageReader::kPage).age, 0s);
  ASSERT_TRUE(store_.Compact(10).ok());
  EXPECT_GE(monitor_.Read(UsageReader::kPage).age, 59s);
  EXPECT_EQ(ScansDuring(1min, UsageReader::kPage, [] {}), 1);
}

TEST_F(UsageServingTest, VisitorsCauseFewScans) {
  // So few that a scan takes one step.
  const auto write_each_second = [this, reads = 0]() mutable {
    if (reads++ % 10 == 0) write_();
  };
  EXPECT_EQ(ScansDuring(55s, UsageReader::kPage, write_each_second), 6);
  loop_.work = 1s;
  EXPECT_EQ(ScansDuring(250s, UsageReader::kPage, write_each_second), 3);
}

TEST_F(UsageServingTest, ANearlyFullStoreIsScannedBeforeAnybodyAsks) {
  store_.Put("/registry/events/a/e", std::string(100'000, 'v'));
  const int64_t used = storage::kEmptyStoreBytes + store_.view()->logical_size();
  quota_ = used * 5 / 4 + 10;
  monitor_.Start();
  scheduler_.RunFor(1min);
  EXPECT_FALSE(monitor_.Read(UsageReader::kStatus).is_nearly_full);
  write_();
  scheduler_.RunFor(1min);
  write_();  // too little for another scan
  scheduler_.RunFor(1min);
  const UsageStatus status = monitor_.Read(UsageReader::kStatus);
  EXPECT_TRUE(status.is_nearly_full);
  ASSERT_NE(status.resources, nullptr);
  EXPECT_EQ(status.resources->total.writes, 2U);
  EXPECT_EQ(status.resources->groups[0].name, "events");
  EXPECT_TRUE(status.resources->largest_keys.empty() && status.resources->most_written_keys.empty());
}

TEST_F(UsageServingTest, KeepsTheSamplesOfOneHour) {
  monitor_.Start();
  scheduler_.RunFor(2h + 5s);
  EXPECT_EQ(metrics_.server_request_duration_seconds.Find({"true", "Put"}), nullptr);
  metrics_.mvcc_put_total.Increment(40);
  metrics_.mvcc_delete_total.Increment(10);
  metrics_.server_request_duration_seconds.With({"true", "Put"}).Observe(0.002);
  metrics_.server_request_duration_seconds.With({"true", "Txn"}).Observe(0.004);
  metrics_.server_request_duration_seconds.With({"true", "Range"}).Observe(1.0);
  metrics_.disk_wal_fsync_duration_seconds.Observe(100.0);
  scheduler_.RunFor(20s);
  const std::vector<ActivitySample> samples = monitor_.Read(UsageReader::kPage).activity;
  ASSERT_EQ(samples.size(), 360U);
  EXPECT_NEAR(samples[358].writes_per_second, 5, 0.01);
  EXPECT_DOUBLE_EQ(samples[358].write_seconds, 0.003);
  EXPECT_DOUBLE_EQ(samples[358].sync_seconds, 100);
  EXPECT_DOUBLE_EQ(samples[358].used_bytes, storage::kEmptyStoreBytes);
  EXPECT_EQ(samples[359].writes_per_second + samples[359].write_seconds, 0);
}

}  // namespace
}  // namespace regent::server
