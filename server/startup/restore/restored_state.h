// Decides with which revision and which settings a restored cluster begins, whatever the kind of its source. Both functions
// are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

// The operator's flags.
struct RevisionFlags {
  bool keeps = false;  // --keep-revisions: do not use the clock
  int64_t bump = 0;    // --bump-revision
};

struct RevisionFacts {
  int64_t highest =
      0;             // the highest revision that the source knows; in an archive, it may be later than the restored one
  int64_t time = 0;  // when the former cluster had that revision, in Unix seconds; 0: unknown
  bool is_archive = false;
  bool holds_kubernetes = false;
  size_t members = 1;  // of the new cluster
  double now = 0;      // in Unix seconds
};

// Returns the revision at which the cluster begins; 0: the store keeps its revision and its history.
//
// One node begins at the revision of the clock, which is above all revisions that the former cluster can have used
// (storage/mvcc/clock_revision.h). Several members restore at different times, but need the same revision, so they never use
// the clock. FailedPrecondition, with advice: the clock is evidently wrong, or several members restore Kubernetes' data
// without either flag. InvalidArgument: the bump is too large.
absl::StatusOr<int64_t> ChooseRestoredRevision(const RevisionFacts& facts, const RevisionFlags& flags);

// The cluster whose data is restored.
struct FormerCluster {
  storage::SettingMap settings;  // its ArchivedSettings at the restored moment (storage/cluster/archived_settings.h)
  uint64_t timeline = 0;         // of the archive that it was writing; 0: none

  // The end of the archive, if that is the source. A backup knows nothing of later times.
  struct Newest {
    storage::SettingMap settings;
    uint64_t timeline = 0;
  };
  std::optional<Newest> newest;
};

enum class RestorePurpose : uint8_t { kReplacement, kRehearsal };

// Returns the settings of the restored cluster:
//   * It expects the former archive and witness, so that the status warns until they run again, and it may continue that
//     archive. A rehearsal does neither, and does not report to the fleet.
//   * The cluster file stays valid only if the source rules out a later revocation. That needs an archive which was not
//     stopped, and whose newest state accepts the same file.
storage::SettingMap RestoredSettings(const FormerCluster& former, RestorePurpose purpose);

}  // namespace regent::server
