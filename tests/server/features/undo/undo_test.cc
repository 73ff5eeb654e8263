#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "api/contract/wire.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/runtime/printable.h"
#include "server/features/undo/controller_restart.h"
#include "server/features/undo/deletion_search.h"
#include "server/features/undo/undo_plan.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;

constexpr char kShop[] = "/registry/namespaces/shop";
constexpr char kAccount[] = "/registry/serviceaccounts/shop/default";
constexpr char kActive[] = R"({"metadata": {"annotations": {"deletionTimestamp": "Terminating"}}})";
constexpr char kTerminating[] = R"({"metadata": {"deletionTimestamp": "2026-01-02T03:04:05Z"}})";
constexpr char kEncrypted[] = "k8s:enc:aescbc:v1:key1:\x12\xff";

std::string Wrapped(int field, const std::string& content) {
  std::string message;
  api::AppendMessage(message, field, content);
  return message;
}

TEST(UndoKeys, ANamespaceHasItsOwnKeyAndItsObjects) {
  for (const char* key : {kShop, "/registry/pods/shop/a", "/registry/services/specs/shop/a",
                          "/registry/services/endpoints/shop/a", "/registry/example.com/widgets/shop/a"}) {
    EXPECT_TRUE(IsInNamespace(key, "shop")) << key;
  }
}

TEST(UndoKeys, OtherObjectsWithTheNameAreNotInTheNamespace) {
  for (const char* key : {"/registry/namespaces/shop2", "/registry/pods/shop2/a", "/registry/pods/other/shop",
                          "/registry/clusterroles/shop", "/registry/example.com/widgets/shop",
                          "/registry/example.com/shop/a", "/registry/example.com/shop/other/a", "/registry/shop/a/b",
                          "/registry/example.com/shop", "/other/pods/shop/a", "/registry/shop", ""}) {
    EXPECT_FALSE(IsInNamespace(key, "shop")) << key;
  }
  EXPECT_FALSE(IsInNamespace("/registry/services/specs/other/a", "specs"));
}

TEST(UndoKeys, ThePhaseIsReadFromProtobufAndJson) {
  const auto object = [](const std::string& metadata) {
    return std::string("k8s\0", 4) + Wrapped(2, Wrapped(1, metadata));
  };
  const std::string terminating = object(Wrapped(1, "shop") + Wrapped(9, "\x08\x01"));
  EXPECT_EQ(PhaseOfNamespace(terminating), NamespacePhase::kTerminating);
  EXPECT_EQ(PhaseOfNamespace(object(Wrapped(1, "Terminating") + Wrapped(8, "\x08\x01"))), NamespacePhase::kActive);
  EXPECT_EQ(PhaseOfNamespace(kTerminating), NamespacePhase::kTerminating);
  EXPECT_EQ(PhaseOfNamespace(kActive), NamespacePhase::kActive);
  EXPECT_EQ(PhaseOfNamespace(R"({"metadata": {"deletionTimestamp": null}})"), NamespacePhase::kActive);
  for (const std::string& value : std::vector<std::string>{kEncrypted, "", "[]", R"({"metadata": 1})",
                                                           terminating.substr(0, 9), std::string(200'000, '[')}) {
    EXPECT_EQ(PhaseOfNamespace(value), NamespacePhase::kUnreadable);
  }
}

TEST(UndoMessages, WrongOrdersAreRefused) {
  const auto error = [](const UndoFields& fields) { return ParseUndoOrder(fields).status().ToString(); };
  EXPECT_THAT(error({}), HasSubstr("either"));
  EXPECT_THAT(error({{"namespace", "a"}, {"namespace", "b"}}), HasSubstr("either"));
  EXPECT_THAT(error({{"namespace", "a/b"}}), HasSubstr("--namespace a/b"));
  EXPECT_THAT(error({{"prefix", ""}}), HasSubstr("1 to 4096"));
  EXPECT_THAT(error({{"prefix", std::string(4097, 'a')}}), HasSubstr("1 to 4096"));
  EXPECT_THAT(error({{"prefix", "a"}, {"revision", "0"}}), HasSubstr("--revision 0"));
  EXPECT_THAT(error({{"prefix", "a"}, {"revision", "1"}, {"time", "1"}}), HasSubstr("at most one"));
}

TEST(UndoMessages, ANoteCannotBecomeOutput) {
  EXPECT_EQ(DecodeUndoReport(EncodeUndoReport({UndoReport::State::kFailed, 7, "a\nb", "c\n"})),
            (UndoReport{UndoReport::State::kFailed, 7, "a?b", "c\n"}));
}

TEST(UndoMessages, KeysBecomePrintableWords) {
  EXPECT_EQ(QuoteKey("/a/b-c"), "/a/b-c");
  EXPECT_EQ(QuoteKey("é $(x)"), "'é $(x)'");
  EXPECT_EQ(QuoteKey("'\x1b[\n\xff"), R"($'\'\x1b[\n\xff')");
  EXPECT_LT(QuoteKey(std::string(100'000, 'a')).size(), 600U);
}

TEST(UndoPlanText, CountsByResource) {
  UndoPlan plan({.is_namespace = true, .name = "shop"});
  plan.Add("/registry/pods/shop/a", {UndoFate::kCreate});
  plan.Add("/registry/pods/shop/b", {UndoFate::kCreate});
  plan.Add("/registry/pods/shop/c", {UndoFate::kMadeAgain, "in \x1b"});
  plan.Add("/registry/events/shop/d", {UndoFate::kLeased});
  EXPECT_THAT(plan.Text(),
              HasSubstr("       0       0       0       1  events\n       2       0       1       0  pods\n"));
  EXPECT_THAT(plan.Text(), HasSubstr("deleted (1 key):\n  /registry/pods/shop/c: in ?\n"));
  EXPECT_THAT(plan.Text(), HasSubstr("lease (1 key):\n  /registry/events/shop/d\n"));
}

TEST(UndoPlanText, StaysShortForManyKeys) {
  UndoPlan plan({.name = "/app"});
  for (int i = 0; i < 10'000; ++i) plan.Add("/app/" + std::to_string(i) + "/a", {UndoFate::kCreate});
  EXPECT_THAT(plan.Text(), HasSubstr("9900       0       0       0  (others)"));
  EXPECT_THAT(plan.Text(), HasSubstr("and 9980 more"));
  EXPECT_LT(plan.Text().size(), 5000U);
}

// Writes an archive in which each revision has a log of its own, and serves as its bucket.
class UndoSearch : public ::testing::Test, storage::Bucket {
 protected:
  UndoSearch() { AddBase(); }

  // Both return the revision.
  int64_t Write(const std::string& key, const std::string& value) {
    const api::Revision next{restore_point_.revision + 1};
    const api::KeyValueRest old = live_.contains(key) ? *api::DecodeKeyValueRest(live_[key]) : api::KeyValueRest{next};
    return AddLog(key, live_[key] = api::EncodeKeyValueRest(old.create_revision, next, old.version + 1, value, {}));
  }
  int64_t Remove(const std::string& key) {
    live_.erase(key);
    return AddLog(key, "");
  }
  void WriteOthers() {
    for (int i = 0; i < 50; ++i) Write("other", "x");
  }
  int64_t Terminate(const std::string& value) {
    const int64_t begun = Write(kShop, value);
    Remove(kAccount);
    Write(kShop, value);
    Write(kShop, value);
    Remove(kShop);
    return begun;
  }
  void Create(const std::string& value) {
    Write(kShop, value);
    Write(kAccount, "x");
    Write(kShop, value);
  }

  void AddBase() {
    std::string index;
    storage::TotalsRecord totals;
    uint32_t part = 0;
    for (const auto& [key, rest] : live_) {
      std::string record;
      AppendRecord(record, storage::ChangeRecord{{api::DecodeKeyValueRest(rest)->mod_revision.value, 0}, key, rest});
      AppendRecord(index, storage::FirstKeyRecord{key});
      totals = {totals.keys + 1, totals.sum + storage::ShortHash(record)};
      Store(storage::SeriesKind::kBase, part++, false, record);
    }
    AppendRecord(index, storage::AuthRecord{.revision = 1});
    AppendRecord(index, totals);
    Store(storage::SeriesKind::kBase, part, true, index);
  }

  // The revision, or the error.
  std::string Find(const UndoScope& scope = {true, "shop"}, const DeletionSearchLimits& limits = {}) {
    const storage::Catalog catalog = storage::ReadCatalog(*this, key_).value();
    const auto found =
        FindDeletion({*this, key_}, catalog.histories[0], scope, limits, [](const storage::RestorePoint&) {});
    return found.ok() ? std::to_string(*found) : found.status().ToString();
  }

  // Writes a letter as a renewal of the Lease by that holder, '-' as a deletion of the namespace, and '|' as the end of a log.
  ControllerRestart FindRestartOfB(std::string_view events) {
    std::string records;
    int64_t revision = restore_point_.revision;
    for (const char event : std::string(events) + "|") {
      if (event == '|') {
        restore_point_ = {restore_point_.number + 1, revision, restore_point_.time + 1, restore_point_.id,
                          restore_point_.id + 1};
        Store(storage::SeriesKind::kLog, 0, true, std::exchange(records, ""));
        continue;
      }
      const std::string lease = R"({"metadata": {}, "spec": {"holderIdentity": ")" + std::string(1, event) + "\"}}";
      const api::Revision next{++revision};
      const std::string rest = event == '-' ? "" : api::EncodeKeyValueRest(next, next, 1, lease, {});
      AppendRecord(records, storage::ChangeRecord{
                                {revision, 0}, event == '-' ? std::string_view(kShop) : kControllerLeaseKey, rest});
    }
    const storage::Catalog catalog = storage::ReadCatalog(*this, key_).value();
    return FindControllerRestart({*this, key_}, catalog.histories[0], "b",
                                 [](std::string_view key) { return key == kShop; })
        .value();
  }

  std::map<std::string, std::string> objects_;
  int downloads_ = 0;

 private:
  int64_t AddLog(const std::string& key, const std::string& rest) {
    restore_point_ = {restore_point_.number + 1, restore_point_.revision + 1, restore_point_.time + 1,
                      restore_point_.id, restore_point_.id + 1};
    std::string record;
    AppendRecord(record, storage::ChangeRecord{{restore_point_.revision, 0}, key, rest});
    Store(storage::SeriesKind::kLog, 0, true, record);
    return restore_point_.revision;
  }
  void Store(storage::SeriesKind kind, uint32_t part, bool is_end, const std::string& records) {
    const std::string name = storage::ObjectName{{key_.NewTimeline(1), kind, restore_point_}, part, is_end}.Text();
    objects_[name] = storage::Seal(key_, name, records).value();
  }

  absl::StatusOr<std::string> Get(const std::string& name, size_t) override {
    ++downloads_;
    return objects_.at(name);
  }
  absl::StatusOr<storage::ListedPage> List(const std::string&, const std::string&, size_t) override {
    storage::ListedPage page;
    for (const auto& [name, bytes] : objects_) page.objects.push_back({name, bytes.size()});
    return page;
  }
  absl::Status Put(const std::string&, std::string_view) override { return absl::PermissionDeniedError("read-only"); }
  absl::Status Delete(const std::string&) override { return absl::PermissionDeniedError("read-only"); }
  std::optional<int64_t> answered_at() const override { return std::nullopt; }
  void Cancel() override {}

  const storage::ArchiveKey key_ = storage::ArchiveKey::Generate();
  storage::RestorePoint restore_point_{1, 1, 1000, 0, 1};
  std::map<std::string, std::string> live_;
};

TEST_F(UndoSearch, OnlyANewHolderAfterTheLastDeletionIsARestart) {
  EXPECT_EQ(FindRestartOfB("-|b"), ControllerRestart::kUnknown);
  for (const auto& [events, expected] :
       std::map<std::string, ControllerRestart>{{"a-abb", ControllerRestart::kDone},
                                                {"a-bb", ControllerRestart::kDone},
                                                {"a-a-b", ControllerRestart::kDone},
                                                {"ab-b", ControllerRestart::kNeeded},
                                                {"a-ab-", ControllerRestart::kNeeded},
                                                {"a-b-b", ControllerRestart::kNeeded}}) {
    for (unsigned cuts = 0; cuts < 1U << (events.size() - 1); ++cuts) {
      std::string logs;
      for (size_t i = 0; i < events.size(); ++i) logs += events.substr(i, 1) + ((cuts >> i & 1U) != 0 ? "|" : "");
      EXPECT_EQ(FindRestartOfB(logs), expected) << logs;
    }
  }
}

TEST_F(UndoSearch, FindsTheLastChangeToTerminating) {
  Create(kActive);
  Terminate(kTerminating);
  Create(kActive);
  const int64_t begun = Terminate(kTerminating);
  EXPECT_EQ(Find(), std::to_string(begun));
}

TEST_F(UndoSearch, FindsTheSameRevisionWhenTheNamespaceIsBack) {
  Create(kActive);
  const int64_t begun = Terminate(kTerminating);
  Create(kActive);
  AddBase();
  EXPECT_EQ(Find(), std::to_string(begun));
}

TEST_F(UndoSearch, ABaseSavesReadingTheLogBeforeTheDeletion) {
  Create(kActive);
  AddBase();
  WriteOthers();
  const int64_t begun = Terminate(kTerminating);
  EXPECT_EQ(Find(), std::to_string(begun));
  EXPECT_LT(downloads_, 10);
}

TEST_F(UndoSearch, ATerminationMaySpanBases) {
  Create(kActive);
  const int64_t begun = Write(kShop, kTerminating);
  Write(kShop, kTerminating);
  AddBase();
  WriteOthers();
  AddBase();
  Terminate(kTerminating);
  EXPECT_EQ(Find(), std::to_string(begun));
}

TEST_F(UndoSearch, ANamespaceMayBeDeletedWithoutKubernetes) {
  Create(kActive);
  objects_.clear();
  AddBase();
  const int64_t deleted = Remove(kShop);
  EXPECT_EQ(Find(), std::to_string(deleted));
}

TEST_F(UndoSearch, TheAccountShowsWhenAnEncryptedNamespaceBeganToTerminate) {
  Create(kEncrypted);
  Remove(kAccount);
  Write(kAccount, "again");
  const int64_t begun = Terminate(kEncrypted);
  EXPECT_EQ(Find(), std::to_string(begun));
}

TEST_F(UndoSearch, AnEncryptedNamespaceWithoutThatClueNeedsATarget) {
  Create(kEncrypted);
  Write(kShop, kEncrypted);
  Remove(kShop);
  EXPECT_THAT(Find(), HasSubstr("encrypted"));
}

TEST_F(UndoSearch, APrefixHasItsLastDeletion) {
  for (const char* key : {"a/1", "a/2", "b"}) Write(key, "x");
  Remove("a/1");
  const int64_t last = Remove("a/2");
  Remove("b");
  Write("a/2", "x");
  EXPECT_EQ(Find({.name = "a/"}), std::to_string(last));
  EXPECT_EQ(downloads_, 3);
}

TEST_F(UndoSearch, EndsAtItsLimits) {
  WriteOthers();
  EXPECT_THAT(Find({true, "typo"}, {.logs_max = 5}), HasSubstr("typo was not deleted after revision 46"));
  EXPECT_THAT(Find({true, "typo"}, {.bytes_max = 1}), HasSubstr("after revision 50"));
  EXPECT_EQ(downloads_, 6);
}

TEST_F(UndoSearch, EndsAtAHole) {
  Create(kActive);
  Terminate(kTerminating);
  const int64_t lost = Write("other", "x");
  objects_.erase(objects_.rbegin()->first);
  AddBase();
  WriteOthers();
  EXPECT_THAT(Find(), HasSubstr("was not deleted after revision " + std::to_string(lost)));
}

}  // namespace
}  // namespace regent::server
