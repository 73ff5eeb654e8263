// A member takes keys and addresses only from a list of its own cluster.
#include "server/transport/peer/questions.h"

#include <gtest/gtest.h>

namespace regent::server {
namespace {

TEST(RefuseForeignListTest, OnlyAListWithTheOwnClusterIdAndOriginPasses) {
  const ClusterMembers restored{.cluster_id = 7, .members = {{.id = 1}, {.id = 2}}, .origin = 5};
  EXPECT_EQ(RefuseForeignList(restored, 7, 5).value().members.size(), 2U);
  EXPECT_TRUE(absl::IsUnavailable(RefuseForeignList(restored, 8, 5).status()));
  EXPECT_TRUE(absl::IsUnavailable(RefuseForeignList(restored, 7, 3).status()));
  EXPECT_TRUE(absl::IsUnavailable(RefuseForeignList(restored, 7, 0).status()));
  EXPECT_TRUE(absl::IsUnavailable(RefuseForeignList(ClusterMembers{.cluster_id = 7}, 7, 5).status()));
}

TEST(RefuseForeignListTest, AnErrorStaysAsItIs) {
  const absl::Status late = absl::DeadlineExceededError("no answer");
  EXPECT_EQ(RefuseForeignList(late, 7, 5).status(), late);
}

}  // namespace
}  // namespace regent::server
