#include "storage/log/log_restart.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/disk/layout.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_hard_state.h"

namespace regent::storage {
namespace {

absl::Status SetSegmentAside(Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kExisting));
  if (file->Size().value_or(1) == 0) return files.Remove(path);
  std::string aside = path;
  do {
    aside += layout::kDamagedSuffix;
  } while (files.Exists(aside).value_or(false));
  return files.Rename(path, aside);
}

}  // namespace

absl::Status RestartLog(Files& files, const std::string& directory, LogIdentity identity, const LogOptions& options,
                        raft::LogEnd base, raft::Term term) {
  const absl::StatusOr<std::optional<raft::HardState>> former =
      HardStateFiles(files, directory, identity, LogMutant::kNone).Load(HardStateFiles::Log::kPresent);
  const bool is_useless = absl::IsDataLoss(former.status()) || absl::IsFailedPrecondition(former.status());
  if (!former.ok() && !is_useless) return former.status();
  term = std::max({term, base.term, former.value_or(std::nullopt).value_or(raft::HardState()).term});

  LogFolder folder(files, directory, options);
  REGENT_ASSIGN_OR_RETURN(const LogFolderContent content, folder.List());
  for (const uint64_t sequence : content.segments)
    REGENT_RETURN_IF_ERROR(SetSegmentAside(files, folder.PathOf(sequence)));
  for (const char* name : layout::kHardStates) {
    const std::string path = layout::In(directory, name);
    if (files.Exists(path).value_or(true)) REGENT_RETURN_IF_ERROR(files.Remove(path));
  }
  REGENT_RETURN_IF_ERROR(folder.Sync());

  RecoveredLog recovered;
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<LogStore> log,
                          LogStore::Open(files, directory, identity, options, &recovered));
  REGENT_RETURN_IF_ERROR(log->SaveHardState({.term = term}));
  return log->Reset(base.index, base.term);
}

}  // namespace regent::storage
