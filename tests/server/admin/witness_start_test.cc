// regent witness start on one of two voters that has no quorum, with the credentials that the cluster has stored.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/admin/witness_endpoints.h"
#include "server/base/bucket/place_bytes.h"
#include "tests/server/admin/endpoints_fixture.h"

namespace regent::server {
namespace {

class WitnessStartTest : public ControlEndpointsTest, public WitnessControl {
 protected:
  WitnessStartTest() {
    control_.status = NoQuorum();
    control_.status.members.resize(2);
    witness_endpoints_.AddTo(routes_);
  }

  std::optional<storage::WitnessRecord> record() const override {
    const BucketPlace place{
        .to = "s3://backups/site", .endpoint = "http://127.0.0.1:1", .access_key_id = "id", .secret_access_key = "key"};
    return storage::WitnessRecord{.id = 7, .to = place.to, .access = EncodePlace(CompletePlace(place).value())};
  }
  void Prepare(storage::WitnessRecord record, std::vector<uint64_t>,
               absl::AnyInvocable<void(absl::StatusOr<storage::WitnessRecord>)> done) override {
    bucket_answer_.ok() ? done(std::move(record)) : done(bucket_answer_);
  }
  void UseUnstored(storage::WitnessRecord) override { ADD_FAILURE() << "the credentials are not new"; }
  void CheckOut(storage::WitnessRecord, absl::AnyInvocable<void(absl::Status)> done) override {
    done(absl::OkStatus());
  }

  absl::Status bucket_answer_;
  WitnessEndpoints witness_endpoints_{control_, *this, [] { return BucketPlace(); }, *loop_};
};

TEST_F(WitnessStartTest, ARevokedKeyShowsTheErrorOfTheBucket) {
  bucket_answer_ = absl::PermissionDeniedError("the access key ID is unknown");
  EXPECT_EQ(Post("/witness/start"), "1 the access key ID is unknown\nNothing was changed.\n");
}

TEST_F(WitnessStartTest, AValidKeyShowsTheMissingQuorum) {
  EXPECT_THAT(Post("/witness/start"), ::testing::StartsWith("1 the cluster has no quorum"));
  EXPECT_THAT(control_.changes, ::testing::IsEmpty());
}

}  // namespace
}  // namespace regent::server
