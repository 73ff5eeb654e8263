// Damaged objects, and authentic ones that a faulty writer could make.
#include <functional>

#include "storage/disk/hex.h"
#include "tests/server/features/archive/archived_store.h"

namespace regent::storage {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using RecordList = std::vector<ArchiveRecord>;

// The restore points 1 and 3 have bases, and number 5 is the last. Most parts have two changes.
class DamagedArchive : public ArchiveReading {
 public:
  DamagedArchive() {
    for (int point = 1; point <= 5; ++point) {
      for (const char* key : {"a", "b", "c", "d"}) store.Put(key, "value");
      restore_points.push_back(store.PutWithRestorePoint(std::to_string(point), point));
      if (point == 3) store.Upload(SeriesKind::kBase);
    }
    intact = bucket.objects;
  }

  std::string Name(SeriesKind kind, uint64_t number, int part) {
    return std::next(intact.lower_bound(NumberPrefix(store.timeline, kind, number)), part)->first;
  }
  void Rewrite(const std::string& name, const std::function<void(RecordList&)>& change) {
    bucket.objects = intact;
    const std::string before = Unseal(kTestKey, name, intact[name]).value();
    RecordList records;
    CHECK(VisitRecords(name, before, [&](const ArchiveRecord& record, std::string_view) {
            records.push_back(record);
            return absl::OkStatus();
          }).ok());
    change(records);
    std::string after;
    for (const ArchiveRecord& record : records) AppendRecord(after, record);
    bucket.objects[name] = Seal(kTestKey, name, after).value();
  }
  absl::Status VerifySecondBase() {
    return VerifyBase(bucket, kTestKey, store.timeline, restore_points[0], restore_points[2], scratch);
  }

  void ExpectNamed(const std::string& name) {
    const ObjectName parsed = ParseObjectName(name).value_or(ObjectName());
    const uint64_t number = parsed.series.restore_point.number;
    const auto names_it = HasSubstr(name.substr(0, name.find("-end")));
    const ArchiveFindings findings = Verify();
    const bool looks_unfinished =
        parsed.is_end && !bucket.objects.contains(name) && (parsed.series.kind == SeriesKind::kBase || number == 5);
    EXPECT_THAT(looks_unfinished ? findings.warnings : findings.problems, Contains(names_it));
    if (number <= 3) {
      EXPECT_THAT(VerifySecondBase().ToString(), ::testing::AllOf(HasSubstr("DATA_LOSS"), names_it));
    }
    Store restored;
    const auto warnings = Restore({.revision = store.revision()}, restored);
    if (number > 3) {
      EXPECT_THAT(warnings.status().ToString(), names_it);
      return;
    }
    EXPECT_EQ(AllKeys(restored), AllKeys(store));
    if (number == 3 && parsed.series.kind == SeriesKind::kBase && !looks_unfinished) {
      EXPECT_THAT(warnings.value(), Contains(names_it));
    }
  }

  ArchivedStore store{bucket};
  std::vector<RestorePoint> restore_points;
  std::map<std::string, std::string> intact;
};

TEST_F(DamagedArchive, EachFlippedCutRenamedOrMissingObjectIsNamed) {
  std::string another = intact.rbegin()->second;
  for (const auto& [name, bytes] : intact) {
    SCOPED_TRACE(name);
    std::string flipped = bytes;
    flipped[bytes.size() / 2] ^= 1;
    bucket.objects = intact;
    for (const std::string& damaged : {flipped, bytes.substr(0, bytes.size() - 1), std::string(), another}) {
      bucket.objects[name] = damaged;
      ExpectNamed(name);
    }
    bucket.objects.erase(name);
    ExpectNamed(name);
    another = bytes;
  }
}

TEST_F(DamagedArchive, AnObjectWithAChangedFieldInItsNameIsNamed) {
  for (const auto& [name, bytes] : intact) {
    const ObjectName original = ParseObjectName(name).value_or(ObjectName());
    const SeriesId& id = original.series;
    std::vector<ObjectName> renamed(6, original);
    ++renamed[0].series.restore_point.number;
    ++renamed[1].series.restore_point.revision;
    ++renamed[2].series.restore_point.time;
    --renamed[3].series.restore_point.time;
    ++renamed[4].series.restore_point.previous;
    ++renamed[5].series.restore_point.id;
    for (const ObjectName& other : renamed) {
      SCOPED_TRACE(other.Text());
      bucket.objects = intact;
      bucket.objects.erase(name);
      bucket.objects[other.Text()] = bytes;
      EXPECT_THAT(Verify().problems, Contains(HasSubstr(other.Text())));
      Store restored;
      const absl::Status status = Restore({}, restored).status();
      if (status.ok()) {
        EXPECT_EQ(AllKeys(restored), AllKeys(store));
      } else {
        EXPECT_THAT(status.ToString(), HasSubstr(ToHex(id.restore_point.number) + "-"));
        EXPECT_TRUE(absl::IsDataLoss(status) || other.series.restore_point.id != id.restore_point.id) << status;
      }
    }
  }
}

TEST_F(DamagedArchive, VerificationNamesAllBadObjectsOnce) {
  for (auto& [name, bytes] : bucket.objects) bytes.back() ^= 1;
  bucket.objects.erase(Name(SeriesKind::kBase, 3, 1));
  const std::vector<std::string> problems = Verify().problems;
  EXPECT_EQ(problems.size(), intact.size());
  for (const auto& [name, bytes] : intact) EXPECT_THAT(problems, Contains(HasSubstr(name)));
}

TEST_F(DamagedArchive, VerificationFindsEachLostOrChangedWrite) {
  std::string rest;
  const auto lose = [](RecordList& records) { records.erase(records.begin()); };
  const auto change = [&](RecordList& records) {
    auto& first = std::get<ChangeRecord>(records[0]);
    rest = first.rest;
    rest.back() ^= 1;
    first.rest = rest;
  };
  for (const auto& [kind, number] : {std::pair(SeriesKind::kBase, 1U), {SeriesKind::kLog, 3}, {SeriesKind::kBase, 3}}) {
    for (int fault = 0; fault < 6; ++fault) {
      const std::string name = Name(kind, number, fault / 2);
      fault % 2 == 0 ? Rewrite(name, lose) : Rewrite(name, change);
      EXPECT_TRUE(absl::IsDataLoss(VerifySecondBase())) << name << fault;
      EXPECT_FALSE(Verify().problems.empty()) << name << fault;
      Store restored;
      EXPECT_TRUE(!Restore({}, restored).ok() || AllKeys(restored) == AllKeys(store)) << name << fault;
    }
  }
  Rewrite(Name(SeriesKind::kLog, 2, 0), lose);  // a later write hides it from the totals
  EXPECT_THAT(VerifySecondBase().ToString(), HasSubstr("contradicts"));
}

TEST_F(DamagedArchive, AnAuthenticButWrongRecordIsAnError) {
  const Position next{store.revision(), 1};
  const std::string without_version = api::EncodeKeyValueRest({2}, {next.revision}, 0, "", {});
  const RecordList wrong = {ChangeRecord{next, "", ""},
                            ChangeRecord{next, "absent", ""},
                            ChangeRecord{next, "a", "junk"},
                            ChangeRecord{next, "a", without_version},
                            ChangeRecord{{next.revision, 0}, "a", ""},
                            ChangeRecord{{next.revision, 2}, "a", ""},
                            ChangeRecord{{next.revision + 1, 0}, "a", ""},
                            LeaseRecord{0, 5},
                            LeaseRecord{1, INT64_MAX},
                            TimeNote{5, next.revision + 1},
                            AuthRecord{true, 2},
                            AuthRecord{false, 0},
                            UserRecord{"name", ""},
                            RoleRecord{"name", ""},
                            TextSettingRecord{"name", "a"},
                            SettingRecord{"voters", "5"},
                            FirstKeyRecord{"a"},
                            TotalsRecord{}};
  for (const ArchiveRecord& record : wrong) {
    Rewrite(Name(SeriesKind::kLog, 5, 2), [&](RecordList& records) { records.push_back(record); });
    Store restored;
    EXPECT_THAT(Restore({}, restored).status().ToString(), HasSubstr(NumberPrefix(store.timeline, SeriesKind::kLog, 5)))
        << &record - wrong.data();
  }
}

TEST_F(DamagedArchive, TheAdviceWorksAfterADamagedLogWithoutRevisions) {
  store.RestorePointAt(6);
  bucket.objects.rbegin()->second.back() ^= 1;
  Store refused, restored;
  EXPECT_THAT(Restore({}, refused).status().ToString(), HasSubstr("--revision 26 "));
  EXPECT_THAT(Restore({.revision = 26}, restored).value(), Contains(HasSubstr("users")));
  EXPECT_EQ(AllKeys(restored), AllKeys(store));
}

TEST_F(DamagedArchive, AnOutageIsNoDamage) {
  ASSERT_TRUE(VerifySecondBase().ok());
  for (bucket.gets_max = bucket.gets; bucket.gets_max-- > 0;) {
    bucket.gets = 0;
    EXPECT_TRUE(absl::IsUnavailable(VerifySecondBase()));
  }
}

TEST_F(DamagedArchive, ARangeNeedsOnlyItsParts) {
  const RestorePlan plan = Plan({.revision = restore_points[2].revision}).value();
  const auto ignore = [](const ArchivedChange&) { return absl::OkStatus(); };
  EXPECT_EQ(ReplayArchive(source, plan, scratch, {.range = {"a", "b"}}, ignore).value().totals.keys, 1U);
  EXPECT_EQ(bucket.gets, 2U);
}

}  // namespace
}  // namespace regent::storage
