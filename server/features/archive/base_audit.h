// Detects that a bucket's lifecycle rule has made the archive (the cluster's continuous backup) unrestorable.
//
// A restore of the latest state needs the newest base, which is a full copy of the keys, and the logs of all changes
// since. The base and the first log after it are the oldest of these objects, so a lifecycle rule deletes them first,
// or moves them to cold storage. An audit therefore tests that they are still readable, without downloading them. It
// lists the base's objects, and then probes (Bucket::Touch) three objects: the base's first object, another object of
// the base that changes with each audit, and the first object of the first log.
//
// An audit usually takes four small requests. Each step makes one of them, so that uploads continue in between.
//
// Owner: the archive loop.
#pragma once

#include <cstdint>

#include "storage/archive/names.h"

namespace regent::server {

class BaseAudit {
 public:
  // kGoesOn: the audit needs more steps. kIntact: it has ended and found everything. kLacksLog: it has ended, and the
  // first log after the base is missing.
  enum class Result : uint8_t { kGoesOn, kIntact, kLacksLog };

  // Takes the next step in the audit of `progress.base`, the newest base of `timeline` (the ID of the current run of
  // the archive). The audit starts again after it has ended, or when the base has changed.
  //
  // DataLoss: the base is incomplete, or an object is in cold storage; the message names the object. After other
  // errors, the next call repeats the step. REQUIRES: `progress.restorable` is set.
  absl::StatusOr<Result> Step(storage::Bucket& bucket, uint64_t timeline, const storage::ArchiveProgress& progress);

 private:
  enum class Next : uint8_t { kList, kFirstPart, kOtherPart, kLog };

  absl::Status List(storage::Bucket& bucket);
  absl::StatusOr<Result> LookAtLog(storage::Bucket& bucket);

  Next next_ = Next::kList;
  storage::Series base_;
  std::string first_log_;  // the name of the first log's first object; empty: not listed yet
  uint32_t audits_ = 0;    // the number of completed audits, which selects the other object to probe
};

}  // namespace regent::server
