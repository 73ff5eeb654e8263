// Lets the power fail at every disk call while a start carries out `regent recover`. The next start must complete it, and
// must not repeat it: the revisions jump only once.
#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "server/base/runtime/clock.h"
#include "server/startup/start/forced_cluster.h"
#include "server/startup/start/open_node_storage.h"
#include "storage/mvcc/clock_revision.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_engine.h"

namespace regent::server {
namespace {

// A member of a cluster of three. The store forgets everything at each start, so the log is replayed as a whole.
absl::StatusOr<std::unique_ptr<NodeStorage>> OpenMember(const std::shared_ptr<testing::MemoryDisk>& disk,
                                                        Metrics& metrics) {
  Settings settings;
  settings.data_dir = "/data";
  settings.name = "n1";
  settings.initial_cluster = "n1=http://localhost:2380,n2=http://127.0.0.1:1,n3=http://127.0.0.1:2";
  StorageParts parts{.files = disk,
                     .open_engine = [disk](const std::string& folder,
                                           uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
                       if (absl::Status made = disk->CreateFolder(folder); !made.ok()) return made;
                       return std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>(),
                                                                      generation, disk.get());
                     },
                     .state_machine = {},
                     .log = {.segment_bytes = 64 << 10, .prefill_bytes = 8 << 10},
                     .reserve = {.bytes = 4096, .for_start_bytes = 512}};
  return OpenNodeStorage(settings, std::move(parts), 1, metrics);
}

int64_t RevisionOf(NodeStorage& storage) {
  while (storage.state_machine->applied() < storage.log->last_index()) {
    const auto entries = storage.log->Read({storage.state_machine->applied().value + 1}, 1);
    if (!entries.ok()) return -1;
    storage.state_machine->Apply({entries->data(), 1}, [](std::string_view) { return false; });
  }
  return storage.state_machine->view()->revision().value;
}

TEST(RecoveryRequest, ACrashAtAnyCallLeavesARecoveryThatTheNextStartCompletes) {
  const double begun = UnixSeconds();
  FLAGS_minloglevel = google::ERROR;
  auto disk = std::make_shared<testing::MemoryDisk>();
  Metrics metrics;
  {
    const auto first = OpenMember(disk, metrics);
    ASSERT_TRUE(first.ok()) << first.status();
    ASSERT_TRUE((*first)->folder->RequestRecovery(static_cast<int64_t>(UnixSeconds())).ok());
  }
  std::mt19937_64 random(1);
  std::vector<std::shared_ptr<testing::MemoryDisk>> crashed;
  disk->set_observer([&](uint64_t) {
    crashed.push_back(disk->AfterKill());
    crashed.push_back(disk->AfterCrash([](const testing::UnsyncedPiece&) { return false; }));
    crashed.push_back(disk->AfterCrash([&](const testing::UnsyncedPiece&) { return random() % 2 == 0; }));
  });
  {
    const auto recovered = OpenMember(disk, metrics);
    ASSERT_TRUE(recovered.ok()) << recovered.status();
  }
  disk->set_observer(nullptr);
  crashed.push_back(disk);
  ASSERT_GT(crashed.size(), 20u);
  int requested = 0;
  for (const auto& left : crashed) {
    int64_t recovered = 0;
    for (int start = 0; start < 2; ++start) {
      requested += *left->Exists("/data/member/recover") ? 1 : 0;
      const auto opened = OpenMember(left, metrics);
      ASSERT_TRUE(opened.ok()) << opened.status();
      if (start == 0) recovered = RevisionOf(**opened);
      EXPECT_EQ(RevisionOf(**opened), recovered);
      EXPECT_GE(recovered, storage::ClockRevision(begun - 1));
      EXPECT_LE(recovered, storage::ClockRevision(UnixSeconds()));  // a second jump would lead beyond the clock
      EXPECT_EQ((*opened)->state_machine->Members().size(), 1u);
      EXPECT_FALSE(*left->Exists("/data/member/recover"));
    }
  }
  EXPECT_GT(requested, 10);
}

// Its start was interrupted, and the lost members may run again since.
TEST(RecoveryRequest, AnOldRequestIsNotCarriedOut) {
  FLAGS_minloglevel = google::ERROR;
  const auto disk = std::make_shared<testing::MemoryDisk>();
  Metrics metrics;
  ASSERT_TRUE((*OpenMember(disk, metrics))->folder->RequestRecovery(static_cast<int64_t>(UnixSeconds()) - 600).ok());
  const auto opened = OpenMember(disk, metrics);
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(RevisionOf(**opened), 1);
  EXPECT_EQ((*opened)->state_machine->Members().size(), 3u);
  EXPECT_FALSE(*disk->Exists("/data/member/recover"));
}

}  // namespace
}  // namespace regent::server
