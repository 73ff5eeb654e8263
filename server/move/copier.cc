// The copier of move_lead.h.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/control/describe.h"
#include "server/move/move_lead.h"
#include "server/move/move_routes.h"
#include "server/move/watched_revisions.h"
#include "storage/etcd_file/etcd_contents.h"
#include "storage/etcd_file/etcd_users.h"
#include "storage/etcd_file/sha256.h"
#include "storage/follow/snapshot_copy.h"

namespace regent::server {
namespace {

using storage::MovePhase;

class Copier {
 public:
  Copier(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  void Run() {
    while (!job_.is_ended()) {
      state_ = context_.state();
      const absl::Status status = Step();
      ShowCopy("");
      lead_.Note(MoveDuty::kCopier, status);
      if (!status.ok()) job_.Sleep(std::exchange(pause_, kPause));
    }
  }

 private:
  static constexpr Duration kPause = std::chrono::milliseconds(200);
  static constexpr Duration kSilenceMax = std::chrono::minutes(2);  // of a snapshot
  static constexpr size_t kWriteBytes = 4 << 20;
  static constexpr int64_t kBacklogRevisions = 100;

  absl::Status Step() {
    if (!state_.TakesCopies() && !LacksUsers()) {
      lead_.With([](MoveNotes& notes) { notes.writers.Pause(); });
      job_.WaitUntil([this] { return context_.state() != state_ || LacksUsers(); }, MoveJob::kPatience).IgnoreError();
      return absl::OkStatus();
    }
    REGENT_ASSIGN_OR_RETURN(const SourceMember member, job_.ChooseMember());
    // Afterwards, this member of the source has all that the store has.
    const int64_t own = context_.revision();
    REGENT_ASSIGN_OR_RETURN(const int64_t newest, job_.ReadRevision(member));
    if (newest < own && state_.phase != MovePhase::kDiffers) {
      const std::string loss =
          absl::StrCat("etcd is at revision ", newest, ", but had ", own, " before: it has lost data, or was restored");
      return state_.phase == MovePhase::kFollowing ? lead_.ReportDifference(job_, state_, loss)
                                                   : absl::DataLossError(loss);
    }
    if (LacksKeys() || LacksUsers()) return Copy(member, newest);
    lead_.With([&](MoveNotes& notes) { notes.writers.Watch(newest, job_.Now()); });
    absl::Status followed = Follow(member, own, newest);
    if (member.link != context_.link.Load()) return absl::OkStatus();
    if (!absl::IsOutOfRange(followed)) return followed;
    LOG(WARNING) << followed.message() << ": copying a snapshot";
    return job_.Propose(storage::TransitionCommand(context_.state(), MovePhase::kCopying));
  }

  bool LacksKeys() const { return state_.phase == MovePhase::kFirstCopy || state_.phase == MovePhase::kCopying; }

  bool LacksUsers() {
    return RouteOfRead(context_.state()) == MoveRoute::kSource &&
           lead_.With([](const MoveNotes& notes) { return notes.copies_done < notes.copies_wanted; });
  }

  // One command takes all that has arrived while the last one was committed.
  //
  // etcd sends a backlog in responses of up to 1,000 revisions, unless it may split them. But the time for that grows with the
  // square of the number of events, to minutes for a large delete. So fragments are only for catching up.
  absl::Status Follow(const SourceMember& member, int64_t from, int64_t newest) {
    const bool is_behind = newest - from > kBacklogRevisions;
    const std::string all(1, '\0');
    const api::WatchCreate watch{.key = all, .range_end = all, .start_revision = {from}, .fragment = is_behind};
    SourceResponses responses(job_, member, kSourceWatch, EncodeWatchRequest(watch));
    WatchedRevisions revisions(from);
    while (context_.state().TakesCopies() && !LacksUsers() && !(is_behind && context_.revision() >= newest)) {
      const auto response = responses.Next(revisions.bytes() > 0 ? Duration::zero() : kPause);
      const bool is_idle = absl::IsDeadlineExceeded(response.status());
      if (!is_idle) {
        REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> bytes, response);
        REGENT_RETURN_IF_ERROR(bytes.has_value() ? revisions.Add(*bytes)
                                                 : absl::UnavailableError("etcd has ended the watch"));
        if (revisions.bytes() < context_.options.batch_bytes) continue;
      }
      if (revisions.bytes() > 0) REGENT_RETURN_IF_ERROR(Send(revisions.Take()));
      lead_.Note(MoveDuty::kCopier, absl::OkStatus());
    }
    return absl::OkStatus();
  }

  absl::Status Send(const storage::SourceRevisions& revisions) {
    lead_.With([&](MoveNotes& notes) {
      for (const storage::SourceChange& change : revisions.changes) {
        if (!change.rest.empty()) notes.writers.OnPut(change.position.revision, change.key, job_.Now());
      }
    });
    const api::MoveRequest command = storage::RevisionsCommand(revisions);
    if (command.data.size() > api::kMaxRequestBytesMax) {
      pause_ = std::chrono::minutes(1);
      return absl::ResourceExhaustedError(absl::StrCat("revision ", revisions.through, " exceeds the limit of ",
                                                       BytesText(api::kMaxRequestBytesMax),
                                                       ": compact etcd beyond it"));
    }
    // A refusal must not cost a new snapshot.
    while (true) {
      absl::Status status = job_.Propose(command);
      if (context_.revision() == revisions.through) return absl::OkStatus();
      if (status == api::ErrNoSpace()) {
        status = absl::ResourceExhaustedError(
            "this cluster has no space for the copy: free disk space, or raise --quota-backend-bytes on all nodes. "
            "Deleting keys does not help");
      } else if (!absl::IsUnavailable(status)) {
        return status;
      }
      lead_.Note(MoveDuty::kCopier, status);
      job_.Sleep(MoveJob::kPatience);
    }
  }

  // A snapshot costs the source and the link much, so the pause after a failure grows.
  absl::Status Copy(const SourceMember& member, int64_t newest) {
    const uint64_t wanted = lead_.With([](const MoveNotes& notes) { return notes.copies_wanted; });
    pause_ = copy_pause_ = std::min<Duration>(2 * copy_pause_, std::chrono::minutes(1));
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, Download(member));
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::BoltReader> reader, storage::BoltReader::Open(*file));
    REGENT_ASSIGN_OR_RETURN(const api::AuthState users, storage::ReadEtcdUsers(*reader));
    if (users.DiffersFrom(*context_.store.auth()))
      REGENT_RETURN_IF_ERROR(job_.Propose(storage::UsersCommand(state_, users)));
    if (LacksKeys()) REGENT_RETURN_IF_ERROR(CopyKeys(*reader, newest));
    lead_.With([wanted](MoveNotes& notes) { notes.copies_done = wanted; });
    pause_ = copy_pause_ = kPause;
    return absl::OkStatus();
  }

  absl::Status CopyKeys(storage::BoltReader& reader, int64_t newest) {
    lead_.With([](MoveNotes& notes) { notes.writers.Pause(); });
    REGENT_ASSIGN_OR_RETURN(const int64_t empty_row, storage::FindEtcdEmptyRow(reader));
    const std::shared_ptr<const storage::Rows> rows = context_.store.view()->Freeze();
    storage::SortedRows scratch(context_.files, context_.folder + "/move-keys",
                                {.free_bytes_min = context_.options.free_bytes_min});
    const auto send = [&](const storage::SourceRevisions& revisions) {
      ShowCopy(absl::StrCat("at revision ", revisions.after, " of ", std::max(newest, revisions.through)));
      lead_.Note(MoveDuty::kCopier, absl::OkStatus());
      return Send(revisions);
    };
    REGENT_ASSIGN_OR_RETURN(const int64_t compacted,
                            storage::CopySnapshot({reader, *rows, scratch, context_.options.batch_bytes}, send));
    if (compacted > context_.store.view()->compacted().value)
      REGENT_RETURN_IF_ERROR(job_.Propose(storage::MoveCommand(storage::MoveKind::kCompaction, state_, compacted)));
    api::MoveRequest follow = storage::TransitionCommand(state_, MovePhase::kFollowing);
    storage::MoveSource source = context_.record()->source;
    if (std::exchange(source.empty_row, empty_row) != empty_row) follow.data = storage::EncodeMoveSource(source);
    return job_.Propose(std::move(follow));
  }

  // The file has no name, so a crash frees its space. The last response is the hash of all before it.
  absl::StatusOr<std::unique_ptr<storage::File>> Download(const SourceMember& member) {
    const std::string path = context_.folder + "/move-snapshot";
    REGENT_RETURN_IF_ERROR(context_.files.CreateFolder(context_.folder));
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
      lead_.Note(MoveDuty::kCopier, absl::OkStatus());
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
  }

  MoveJob& job_;
  MoveLead& lead_;
  MoveContext& context_ = job_.context();
  storage::MoveState state_;  // when the step began
  Duration pause_ = kPause, copy_pause_ = kPause;
};

}  // namespace

void RunCopier(MoveJob& job, MoveLead& lead) { Copier(job, lead).Run(); }

}  // namespace regent::server
