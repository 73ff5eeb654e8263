#include "server/features/move/full_copy.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/admin/describe.h"
#include "server/features/move/kine_lists.h"
#include "storage/etcd_file/etcd_users.h"
#include "storage/etcd_file/sha256.h"

namespace regent::server {
namespace {

class FullCopier {
 public:
  FullCopier(MoveJob& job, MoveLead& lead, const FullCopy& copy) : job_(job), lead_(lead), copy_(copy) {}

  absl::Status Run() {
    REGENT_RETURN_IF_ERROR(context_.files.CreateFolder(context_.folder));
    if (copy_.has_keys) lead_.With([](MoveNotes& notes) { notes.writers.Pause(); });
    return copy_.member.is_kine() ? CopyKine() : CopyEtcd();
  }

 private:
  using Copied = absl::StatusOr<storage::CopiedSnapshot>;

  static constexpr Duration kSilenceMax = std::chrono::minutes(2);  // of a snapshot
  static constexpr size_t kWriteBytes = 4 << 20;

  absl::Status CopyEtcd() {
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, Download(copy_.member));
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::BoltReader> reader, storage::BoltReader::Open(*file));
    REGENT_ASSIGN_OR_RETURN(const api::AuthState users, storage::ReadEtcdUsers(*reader));
    if (users.DiffersFrom(*context_.store.auth()))
      REGENT_RETURN_IF_ERROR(job_.Propose(storage::UsersCommand(copy_.state, users)));
    if (!copy_.has_keys) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR(BeginKeys([&](const storage::SnapshotCopy& into) {
      return storage::FindOtherHistory(*reader, into, !copy_.state.IsIncomplete());
    }));
    return CopyKeys(std::bind_front(storage::CopySnapshot, std::ref(*reader)));
  }

  absl::Status CopyKine() {
    job_.Sleep(std::chrono::seconds(1));  // in PostgreSQL and MySQL, an earlier revision may still be uncommitted
    storage::SortedRows list = NewScratch("/move-list");
    const auto add = [&](const storage::SourceChange& key, int64_t count) {
      ShowCopy(
          absl::StrCat("received ", CountText(list.count()), " of ", CountText(static_cast<uint64_t>(count)), " keys"));
      return storage::AddToKeyList(key, list);
    };
    REGENT_RETURN_IF_ERROR(ListKine(job_, copy_.member, copy_.newest, add));
    REGENT_RETURN_IF_ERROR(list.Finish());
    REGENT_RETURN_IF_ERROR(BeginKeys(
        [&](const storage::SnapshotCopy& into) { return storage::FindOtherHistory(list, copy_.newest, into); }));
    return CopyKeys([&](const storage::SnapshotCopy& into, storage::SendRevisions send) -> Copied {
      REGENT_RETURN_IF_ERROR(storage::CopyKeyList(list, copy_.newest, into, send));
      return storage::CopiedSnapshot{.compacted = copy_.newest};
    });
  }

  // An incomplete store cannot become one that differs, because that may be restored and served.
  absl::Status BeginKeys(absl::FunctionRef<absl::StatusOr<std::string>(const storage::SnapshotCopy&)> find_difference) {
    const std::shared_ptr<const storage::Rows> rows = context_.store.view()->Freeze();
    storage::SortedRows scratch = NewScratch("/move-keys");
    REGENT_ASSIGN_OR_RETURN(const std::string difference, find_difference({*rows, scratch}));
    if (!difference.empty() && !PLANTED(context_.options.mutants.copies_other_history)) {
      if (!state_.IsIncomplete()) REGENT_RETURN_IF_ERROR(lead_.ReportDifference(job_, state_, difference));
      lead_.With([&](MoveNotes& notes) { notes.evidence.difference = difference; });
      return state_.IsIncomplete() ? absl::DataLossError(difference + ". Begin again with a new cluster")
                                   : absl::AbortedError(difference);
    }
    if (state_.IsIncomplete()) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR(job_.Propose(storage::TransitionCommand(state_, storage::MovePhase::kCopying)));
    state_.phase = storage::MovePhase::kCopying;
    return absl::OkStatus();
  }

  absl::Status CopyKeys(absl::FunctionRef<Copied(const storage::SnapshotCopy&, storage::SendRevisions)> read) {
    const std::shared_ptr<const storage::Rows> rows = context_.store.view()->Freeze();
    storage::SortedRows scratch = NewScratch("/move-keys");
    const auto send = [this](storage::SourceRevisions revisions) {
      ShowCopy(absl::StrCat("at revision ", revisions.after, " of ", std::max(copy_.newest, revisions.through)));
      return copy_.send(std::move(revisions));
    };
    REGENT_ASSIGN_OR_RETURN(const storage::CopiedSnapshot copied,
                            read({*rows, scratch, context_.options.batch_bytes}, send));
    if (copied.compacted > context_.store.view()->compacted().value)
      REGENT_RETURN_IF_ERROR(
          job_.Propose(storage::MoveCommand(storage::MoveKind::kCompaction, state_, copied.compacted)));
    api::MoveRequest follow = storage::TransitionCommand(state_, storage::MovePhase::kFollowing);
    storage::MoveSource source = context_.record()->source;
    if (std::exchange(source.empty_row, copied.empty_row) != copied.empty_row)
      follow.data = storage::EncodeMoveSource(source);
    return job_.Propose(std::move(follow));
  }

  storage::SortedRows NewScratch(const char* name) {
    return {context_.files, context_.folder + name, {.free_bytes_min = context_.options.free_bytes_min}};
  }

  // The file has no name, so a crash frees its space. The last response is the hash of all before it.
  absl::StatusOr<std::unique_ptr<storage::File>> Download(const SourceMember& member) {
    const std::string path = context_.folder + "/move-snapshot";
    context_.files.Remove(path).IgnoreError();
    REGENT_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file,
                            context_.files.Open(path, storage::OpenMode::kCreateNew));
    REGENT_RETURN_IF_ERROR(context_.files.Remove(path));
    REGENT_ASSIGN_OR_RETURN(const SourceMember apart, job_.ConnectApart(member));
    SourceResponses responses(job_, apart, kSourceSnapshot, "");
    storage::Sha256 hash;
    std::string unwritten;
    for (uint64_t written = 0, left = 1; left > 0;) {
      REGENT_ASSIGN_OR_RETURN(const api::SnapshotPiece piece, NextPiece(responses));
      left = piece.remaining_bytes;
      unwritten += piece.bytes;
      if (unwritten.size() < kWriteBytes && left > 0) continue;
      REGENT_RETURN_IF_ERROR(CheckRoom(unwritten.size() + left));
      hash.Add(unwritten);
      REGENT_RETURN_IF_ERROR(file->WriteAt(written, unwritten));
      REGENT_RETURN_IF_ERROR(file->AwaitWriteback(written, unwritten.size()));
      written += unwritten.size();
      unwritten.clear();
      ShowCopy(absl::StrCat("received ", BytesText(written), " of ", BytesText(written + left)));
    }
    REGENT_ASSIGN_OR_RETURN(const api::SnapshotPiece last, NextPiece(responses));
    if (last.bytes != hash.Finish())
      return absl::DataLossError(member.url() + ": its snapshot does not match its hash");
    return file;
  }

  static absl::StatusOr<api::SnapshotPiece> NextPiece(SourceResponses& responses) {
    REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> response, responses.Next(kSilenceMax));
    if (!response.has_value()) return absl::DataLossError("etcd's snapshot ends early");
    return DecodeSnapshotResponse(*response);
  }

  absl::Status CheckRoom(uint64_t bytes) {
    REGENT_ASSIGN_OR_RETURN(const uint64_t free, context_.files.FreeBytes(context_.folder));
    const uint64_t needed = bytes + context_.options.free_bytes_min;
    if (free >= needed) return absl::OkStatus();
    return absl::ResourceExhaustedError(absl::StrCat("the leader lacks ", BytesText(needed - free),
                                                     " for etcd's snapshot in ", context_.folder,
                                                     ": free some disk space, or defragment etcd"));
  }

  void ShowCopy(const std::string& text) {
    lead_.With([&](MoveNotes& notes) { notes.evidence.copy = text; });
    lead_.Note(MoveDuty::kCopier, absl::OkStatus());
  }

  MoveJob& job_;
  MoveLead& lead_;
  const FullCopy& copy_;
  MoveContext& context_ = job_.context();
  storage::MoveState state_ = copy_.state;
};

}  // namespace

absl::Status MakeFullCopy(MoveJob& job, MoveLead& lead, const FullCopy& copy) {
  return FullCopier(job, lead, copy).Run();
}

}  // namespace regent::server
