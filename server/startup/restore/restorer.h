// Turns the source of a restore into the store of a new cluster, for `regent restore` and `regent init --restore`. It
// recognizes the kind of the source, imports it (source_import.h), and gives the store its revision and its settings
// (restored_state.h). It changes nothing outside the directories of the ImportTarget, so a caller can keep the former data
// in place until the source has proved to be sound.
//
// Owner: the main thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "server/startup/restore/deferred_signals.h"
#include "server/startup/restore/restore_arguments.h"
#include "server/startup/restore/site_archive.h"
#include "server/startup/restore/source_import.h"

namespace regent::server {

// Reads the source if it is the site file of an archive; nullopt if it is anything else. Call it only once, because the
// source may be a pipe.
absl::StatusOr<std::optional<SiteFile>> ReadSiteFileOf(const RestoreArguments& arguments);

class Restorer {
 public:
  // Lists the archive, if `site`, the result of ReadSiteFileOf, names one. From then on, a signal makes Build fail, and ends
  // the process only when the object is destroyed, so that the caller can clean up first. `members` is the size of the new
  // cluster. `arguments` must outlive the object.
  static absl::StatusOr<std::unique_ptr<Restorer>> Open(const RestoreArguments& arguments,
                                                        const std::optional<SiteFile>& site, size_t members);
  Restorer(const RestoreArguments& arguments, size_t members) : arguments_(arguments), members_(members) {}

  // Builds the store, and prints the warnings.
  absl::StatusOr<ImportedStore> Build(const ImportTarget& target);

 private:
  absl::StatusOr<ImportedStore> ImportFiles(const ImportTarget& target) const;
  absl::StatusOr<ImportedStore> Download(const ImportTarget& target) const;
  std::optional<FormerCluster::Newest> ReadNewest(const FormerCluster& former) const;

  const RestoreArguments& arguments_;
  const size_t members_;
  // Only if the source is an archive:
  std::optional<SiteArchive> archive_;
  storage::RestorePlan plan_;
  std::unique_ptr<DeferredSignals> signals_;
};

}  // namespace regent::server
