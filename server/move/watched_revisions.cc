#include "server/move/watched_revisions.h"

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"

namespace regent::server {

absl::Status WatchedRevisions::Add(std::string_view response) {
  REGENT_ASSIGN_OR_RETURN(const api::WatchMessage message, DecodeWatchResponse(response));
  if (message.compact_revision.value != 0)
    return absl::OutOfRangeError("etcd has compacted revisions that the copy lacks");
  if (message.canceled) return absl::UnavailableError("etcd has cancelled the watch: " + message.cancel_reason);
  for (const api::SharedBytes& event : message.events) {
    REGENT_ASSIGN_OR_RETURN(storage::SourceChange change, DecodeWatchEvent(*event));
    if (change.position.revision == start_) continue;
    if (change.position.revision > whole_.through + 1) EndRevision();
    if (change.position.revision != whole_.through + 1)
      return absl::OutOfRangeError(absl::StrCat("etcd's watch has left out revision ", whole_.through + 1));
    change.position.sub = static_cast<uint32_t>(open_.size());
    open_.push_back(std::move(change));
  }
  if (!message.fragment) EndRevision();
  return absl::OkStatus();
}

void WatchedRevisions::EndRevision() {
  if (open_.empty()) return;
  ++whole_.through;
  for (storage::SourceChange& change : std::exchange(open_, {})) {
    bytes_ += sizeof change + change.key.size() + change.rest.size();
    whole_.changes.push_back(std::move(change));
  }
}

}  // namespace regent::server
