// Looks whether the bucket still has the newest base, and the beginning of its log. Those are the oldest objects that a restore
// needs, so a rule of the bucket deletes them first, or moves them to cold storage. An audit takes four small requests, one in each
// step, so that the uploads go on in between.
//
// Owner: the archive loop.
#pragma once

#include <cstdint>

#include "storage/archive/names.h"

namespace regent::server {

class BaseAudit {
 public:
  enum class Result : uint8_t { kGoesOn, kIntact, kLacksLog };

  // DataLoss: the base cannot be read; the message names the object. After other errors, the next call repeats the step.
  // REQUIRES: the progress has a restorable restore point.
  absl::StatusOr<Result> Step(storage::Bucket& bucket, uint64_t timeline, const storage::ArchiveProgress& progress);

 private:
  enum class Next : uint8_t { kList, kFirstPart, kOtherPart, kLog };

  absl::Status List(storage::Bucket& bucket);
  absl::StatusOr<Result> LookAtLog(storage::Bucket& bucket);

  Next next_ = Next::kList;
  storage::Series base_;
  std::string first_log_;  // its name; empty: it has not been listed yet
  uint32_t audits_ = 0;
};

}  // namespace regent::server
