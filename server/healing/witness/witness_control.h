// What operators' commands need from the witness of a member. All functions may be called from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "storage/cluster/witness_record.h"

namespace regent::server {

class WitnessControl {
 public:
  virtual ~WitnessControl() = default;

  // As applied on this member. It is a secret, and must not leave the cluster.
  virtual std::optional<storage::WitnessRecord> record() const = 0;
  // Tests the record's bucket between this member and each of `others` (bucket_trial.h), and returns the record. One without an ID gets
  // a new one. `done` runs on a loop of the member and must not block.
  virtual void Prepare(storage::WitnessRecord record, std::vector<uint64_t> others,
                       absl::AnyInvocable<void(absl::StatusOr<storage::WitnessRecord>)> done) = 0;
  // Checks in once more at a witness that the cluster has left. An old image still has that witness and its pact, and
  // would win it. `done`: as above.
  virtual void CheckOut(storage::WitnessRecord former, absl::AnyInvocable<void(absl::Status)> done) = 0;
};

}  // namespace regent::server
