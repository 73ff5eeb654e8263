#include "server/startup/start/stranded_recovery.h"

#include "absl/strings/str_cat.h"

namespace regent::server {

std::optional<StrandedRecovery> RecoverStranded(storage::Files& files, const storage::DataFolderOptions& options,
                                                const ReadRows& read_rows, bool is_confirmed, int64_t unix_seconds) {
  const absl::StatusOr<std::optional<StrandedStore>> found = FindStrandedStore(files, options, read_rows);
  if (!found.ok()) {
    return StrandedRecovery{.text = absl::StrCat("This node cannot continue the cluster: ", found.status().message(),
                                                 ".\nTry regent recover on the other machines, or restore a backup.")};
  }
  if (!found->has_value()) return std::nullopt;
  const StrandedStore& store = **found;
  const std::string facts =
      absl::StrCat("This node cannot start: ", store.problem, ".\nIts store is sound, and has revision ",
                   store.revision, ". ", MissingWritesText(store.end, store.known), "\n");
  if (!store.has_identity) {
    return StrandedRecovery{.text = facts +
                                    "Without its identity, it can only begin a new cluster. Stop the server, move " +
                                    options.data_dir + " away, and give that copy to regent restore as the backup."};
  }
  if (!is_confirmed) {
    return StrandedRecovery{
        .text = facts +
                "If the cluster has further machines, run regent recover on each, and choose the one whose data or log "
                "ends at the highest term, and then at the highest index.\n"
                "On that machine, and on no other: regent recover --yes"};
  }
  if (const absl::Status left = storage::DataFolder(files, options).RequestRecovery(unix_seconds); !left.ok())
    return StrandedRecovery{.text = absl::StrCat(facts, "The request cannot be saved: ", left.message(), ".")};
  return StrandedRecovery{
      true, facts +
                "This node continues the cluster alone, unless the others have a leader. If its server is "
                "stopped, start it within five minutes.\nIn a self-healing cluster, the other nodes then "
                "join by themselves. With etcd's flags, add them as new members."};
}

}  // namespace regent::server
