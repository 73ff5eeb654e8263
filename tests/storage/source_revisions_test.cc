#include "storage/mvcc/source_revisions.h"

#include <memory>

#include "api/contract/wire.h"
#include "gtest/gtest.h"
#include "storage/state/import_writer.h"
#include "tests/support/memory_engine.h"

namespace regent::storage {
namespace {

SourceChange PutAt(int64_t revision, uint32_t sub, int64_t lease = 0) {
  return {{revision, sub}, "key", api::EncodeKeyValueRest({2}, {revision}, 1 + sub, "value", {lease})};
}

TEST(SourceRevisions, MalformedOnesChangeNothing) {
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  ImportWriter writer(engine);
  for (const SourceChange& wrong :
       {PutAt(2, 0), PutAt(4, 0), SourceChange{Through(3), "key"}, SourceChange{{3, 0}, ""},
        SourceChange{{3, 0}, "key", "\xff"}, SourceChange{{3, 0}, "key", PutAt(2, 0).rest}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ApplySourceRevisions({1, 3, {PutAt(2, 0), wrong}}, writer.mvcc()).status()));
  }
  EXPECT_TRUE(absl::IsInvalidArgument(ApplySourceRevisions({1, kRevisionMax + 1}, writer.mvcc()).status()));
  EXPECT_TRUE(absl::IsAborted(ApplySourceRevisions({2, 3, {PutAt(3, 0)}}, writer.mvcc()).status()));
  EXPECT_TRUE(writer.mvcc().batch().empty());
  EXPECT_EQ(writer.mvcc().revision(), 1);
}

TEST(SourceRevisions, GiveALeaseOfKineItsIdAsTtl) {
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  ImportWriter writer(engine);
  ASSERT_TRUE(ApplySourceRevisions({1, 3, {PutAt(2, 0, 15), PutAt(3, 0, -4)}}, writer.mvcc(), TtlOfKineLease).ok());
  EXPECT_EQ(writer.mvcc().leases().ttls(), (absl::btree_map<int64_t, int64_t>{{-4, 1}, {15, 15}}));
}

TEST(SourceRevisions, CreateUnknownLeasesOnce) {
  MemoryEngine engine(std::make_shared<MemoryDisk>());
  ImportWriter writer(engine);
  Mvcc& mvcc = writer.mvcc();
  mvcc.leases().Grant(7, 10);
  EXPECT_EQ(ApplySourceRevisions({1, 9, {PutAt(2, 0, 7), PutAt(2, 1, 8), PutAt(5, 0, 8)}}, mvcc).value(),
            std::vector<int64_t>{8});
  EXPECT_EQ(mvcc.leases().ttls(), (absl::btree_map<int64_t, int64_t>{{7, 10}, {8, kUnknownLeaseTtl}}));
  EXPECT_EQ(mvcc.FindHead("key").lease, 8);
  EXPECT_EQ(mvcc.revision(), 9);
}

}  // namespace
}  // namespace regent::storage
