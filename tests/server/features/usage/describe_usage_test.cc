// The usage of the store in the text, the JSON and the page of the status.
#include "server/features/usage/describe_usage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/admin/status_json.h"
#include "server/admin/status_page.h"
#include "server/admin/status_text.h"
#include "tests/server/admin/check_nesting.h"
#include "tests/server/admin/clusters.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

ClusterStatus WithQuota() {
  ClusterStatus status = ThreeNodes();
  status.quota_bytes = 1000 << 10;
  return status;
}

std::string Shown(UsageStatus usage, StatusForm form, const ClusterStatus& status = WithQuota()) {
  usage.used_bytes = 850 << 10;
  usage.resources = std::make_shared<StoreUsage>(StoreUsage{.groups = {{"events", {9, 400 << 10, 100 << 10, 12}},
                                                                       {"", {1, 200 << 10, 0, 1}},
                                                                       {"<u>", {2, 100 << 10, 0, 0}},
                                                                       {"pods", {3, 10 << 10, 0, 0}}}});
  const std::vector<StatusSection> sections = {DescribeUsage(usage, status, form)};
  if (form == StatusForm::kText) return StatusText(DescribeCluster(status, sections), kNow);
  return form == StatusForm::kJson ? StatusJson(DescribeCluster(status, sections))
                                   : StatusPage(DescribeCluster(status, sections));
}

TEST(StatusUsageTest, NamesTheThreeLargestGroupsOfANearlyFullStore) {
  const UsageStatus full{.is_nearly_full = true, .age = std::chrono::minutes(3)};
  ClusterStatus status = WithQuota();
  EXPECT_THAT(Shown(full, StatusForm::kText, status), HasSubstr("run regent set event-guard=on"));
  status.event_guard.on = true;
  EXPECT_THAT(
      Shown(full, StatusForm::kText, status),
      HasSubstr("Warning: The store uses 850.0 KiB of 1000.0 KiB (85% of the quota). Largest 3m ago: events 500.0 KiB, "
                "(other keys) 200.0 KiB, <u> 100.0 KiB. For details, run regent usage\n"));
  EXPECT_THAT(Shown(full, StatusForm::kJson),
              HasSubstr(R"("usage":{"used_bytes":870400,"nearly_full":true,"largest":[{"name":"events",)"
                        R"("keys":9,"live_bytes":409600,"history_bytes":102400,"writes":12},)"));
  EXPECT_THAT(Shown(full, StatusForm::kJson), Not(HasSubstr("pods")));
  EXPECT_THAT(Shown(full, StatusForm::kPage), HasSubstr("(other keys) 200.0 KiB, &lt;u&gt; 100.0 KiB."));
  EXPECT_THAT(Shown({}, StatusForm::kText) + Shown({}, StatusForm::kJson), Not(HasSubstr("events")));
}

TEST(StatusUsageTest, ThePageDrawsBarsAndCharts) {
  const std::string page = Shown({.activity = {{40, 0.002, 0, 1}, {0, 0, 0, 1}, {10, 0.001, 0, 1}}}, StatusForm::kPage);
  EXPECT_EQ(CheckNesting(page), "");
  EXPECT_THAT(page, HasSubstr("<span>&lt;u&gt;</span>"));
  EXPECT_THAT(page, HasSubstr(R"("live: 400.0 KiB" style="width:80%")"));
  EXPECT_THAT(page, HasSubstr("Writes <b>10/s</b><small>peak 40/s"));
  EXPECT_THAT(page, HasSubstr(R"(line d="M3 0h1V100h1V75h1")"));
  EXPECT_THAT(page, HasSubstr(R"(line d="M3 0h1M5 50h1")")) << "an interval without writes has no latency";
}

}  // namespace
}  // namespace regent::server
