#include "server/features/move/watched_revisions.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/features/move/kine_keys.h"

namespace regent::server {
namespace {

size_t BytesOfChange(const storage::SourceChange& change) {
  return sizeof change + change.key.size() + change.rest.size();
}

}  // namespace

absl::Status WatchedRevisions::Add(std::string_view response) {
  REGENT_ASSIGN_OR_RETURN(const api::WatchMessage message, DecodeWatchResponse(response));
  // k8s-dqlite gives only the reason.
  if (message.compact_revision.value != 0 || absl::StrContains(message.cancel_reason, "compacted"))
    return absl::OutOfRangeError("the source has compacted revisions that the copy lacks");
  if (message.canceled) return absl::UnavailableError("the source has cancelled the watch: " + message.cancel_reason);
  for (const api::SharedBytes& event : message.events) {
    REGENT_ASSIGN_OR_RETURN(storage::SourceChange change, DecodeWatchEvent(*event));
    REGENT_RETURN_IF_ERROR(source_ == Of::kKine ? AddOfKine(std::move(change)) : AddOfEtcd(std::move(change)));
  }
  if (!message.fragment) EndRevision();
  return absl::OkStatus();
}

absl::Status WatchedRevisions::AddOfEtcd(storage::SourceChange change) {
  if (change.position.revision == start_) return absl::OkStatus();
  if (change.position.revision > whole_.through + 1) EndRevision();
  if (change.position.revision != whole_.through + 1)
    return absl::OutOfRangeError(absl::StrCat("etcd's watch has left out revision ", whole_.through + 1));
  change.position.sub = static_cast<uint32_t>(open_.size());
  open_.push_back(std::move(change));
  return absl::OkStatus();
}

// A k8s-dqlite that has just started also sends earlier events.
absl::Status WatchedRevisions::AddOfKine(storage::SourceChange change) {
  const int64_t revision = change.position.revision;
  if (revision <= start_) return absl::OkStatus();
  if (revision <= whole_.through)
    return absl::OutOfRangeError(absl::StrCat("kine's watch has sent revision ", revision, " after ", whole_.through));
  whole_.through = revision;
  if (std::optional<storage::SourceChange> copy = CopyOfKineChange(std::move(change)))
    bytes_ += BytesOfChange(whole_.changes.emplace_back(*std::move(copy)));
  return absl::OkStatus();
}

void WatchedRevisions::EndRevision() {
  if (open_.empty()) return;
  ++whole_.through;
  for (storage::SourceChange& change : std::exchange(open_, {}))
    bytes_ += BytesOfChange(whole_.changes.emplace_back(std::move(change)));
}

storage::SourceRevisions WatchedRevisions::Take() {
  storage::SourceRevisions taken{.after = whole_.after};
  size_t bytes = 0;
  auto next = whole_.changes.begin();
  for (; next != whole_.changes.end() && (bytes < kTakenBytes || next->position.sub > 0); ++next)
    bytes += BytesOfChange(taken.changes.emplace_back(std::move(*next)));
  whole_.after = taken.through = next == whole_.changes.end() ? whole_.through : next->position.revision - 1;
  whole_.changes.erase(whole_.changes.begin(), next);
  bytes_ -= bytes;
  return taken;
}

}  // namespace regent::server
