#include "server/features/archive/archiver.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/base/bucket/retrying_bucket.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

using RequestKind = api::ArchiveRequest::Kind;

constexpr int kProposalsMax = 4;  // without a quorum, the leader's repeated commands would pile up

absl::Status NoArchive() { return absl::NotFoundError("the cluster has no archive"); }

}  // namespace

Archiver::Archiver(Parts parts) : parts_(std::move(parts)) {
  history_.OnApplied(/*is_replaced=*/true);
  ReadSite();
  advanced_at_.store(parts_.raft_loop.Now());
}

void Archiver::Start() {
  if (history_.state()->timeline != 0) parts_.raft_loop.Post([this] { Review(); });
}

// A crash after the end of an archive may have left its spool.
void Archiver::OnReady() {
  is_ready_.store(true);
  if (!parts_.files.Exists(layout::In(layout::MemberFolder(parts_.data_dir), layout::kArchive)).value_or(false)) return;
  parts_.raft_loop.Post([this] { Review(); });
}

void Archiver::OnHistory(bool is_replaced) {
  const uint64_t timeline_before = history_.state()->timeline;
  history_.OnApplied(is_replaced);
  if (PLANTED(parts_.options.mutants.forgets_compacted)) history_.Release(timeline_before, {UINT64_MAX, INT64_MAX});
  if (timeline_before == 0 && history_.state()->timeline == 0) return;
  ReadSite();
  parts_.raft_loop.Post([this] { Review(); });
}

void Archiver::ReadSite() {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  const std::shared_ptr<const Site> site = site_.Load();
  if (site != nullptr && site->timeline == state->timeline && site->text == state->site) return;
  site_.Store(std::make_shared<const Site>(
      Site{state->timeline, state->site, state->timeline == 0 ? NoArchive() : ParseSiteFile(state->site)}));
}

void Archiver::OnOffer(uint64_t member) {
  if (uploader_ == nullptr || parts_.led_term() == 0) return;
  orders_.offer = {member, parts_.raft_loop.Now()};
  Review();
}

void Archiver::Flush(Loop::Task done) {
  static constexpr Duration kFlushTimeout = std::chrono::seconds(5);
  if (history_.state()->timeline == 0 || !is_ready_.load()) return done();
  parts_.raft_loop.Post([this, done = std::move(done)]() mutable {
    const auto flushing = std::make_shared<Flushing>(Flushing{parts_.raft_loop.Now() + kFlushTimeout, std::move(done)});
    orders_.is_flushing = true;
    Review();
    if (parts_.expects_leader())
      MakeRestorePoint([flushing](const absl::StatusOr<uint64_t>& restore_point) {
        flushing->restore_point = restore_point.value_or(0);
      });
    AwaitFlush(flushing);
  });
}

void Archiver::AwaitFlush(const std::shared_ptr<Flushing>& flushing) {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  const bool has_ended = flushing->restore_point.has_value() &&
                         (state->progress.restorable.number >= *flushing->restore_point || state->timeline == 0);
  if (has_ended || !parts_.expects_leader() || parts_.raft_loop.Now() >= flushing->until) return flushing->done();
  parts_.raft_loop.PostAfter(std::chrono::milliseconds(20), [this, flushing] { AwaitFlush(flushing); });
}

void Archiver::Stop() {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  const int64_t archived = state->progress.restorable.revision, own = parts_.store.view()->revision().value;
  LOG_IF(WARNING, state->timeline != 0 && archived < own)
      << "the archive ends at revision " << archived << ", and this member at " << own
      << ". The rest is archived only while a quorum runs and reaches the bucket";
  CancelCalls();
  if (uploader_ == nullptr) return;
  loop_->Stop();
  upkeep_loop_->Stop();
}

void Archiver::CancelCalls() {
  for (const std::shared_ptr<storage::Bucket>& bucket : {orders_.bucket, orders_.upkeep_bucket}) {
    if (bucket != nullptr) bucket->Cancel();
  }
}

void Archiver::Tick() {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  is_ticking_ = state->timeline != 0;
  if (!is_ticking_) return;
  parts_.raft_loop.PostAfter(restore_point_maker_.Note(*state, parts_.led_term()), [this] { Tick(); });
  Review();
  if (restore_point_maker_.IsDue(*state, orders_.settings.interval_seconds, parts_.options.restore_point_bytes)) {
    ProposeAsLeader({.kind = RequestKind::kMark, .timeline = state->timeline}, orders_.term);
  }
}

// Passes the applied state, the settings and the role on to the uploader.
void Archiver::Review() {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  const std::shared_ptr<const storage::ArchiveState> before = std::exchange(reviewed_, state);
  const bool is_new = state->timeline != before->timeline;
  LOG_IF(INFO, is_new) << (state->timeline == 0 ? "the archive has stopped"
                                                : "the archive has the timeline " + storage::ToHex(state->timeline));
  LOG_IF(ERROR, !state->incident.empty() && state->incident != before->incident) << state->incident;
  if (is_new || state->progress.restorable != before->progress.restorable) advanced_at_.store(parts_.raft_loop.Now());
  if (is_ready_.load() && HasEverything(*state)) complete_at_.store(parts_.raft_loop.Now());
  history_.Release(state->timeline, state->progress.restorable);

  const Access present = access().value_or(Access());
  if (present.bucket != bucket_options_) OpenBuckets(present);
  orders_.timeline = present.timeline;
  orders_.term = parts_.led_term();
  orders_.may_offer = parts_.may_offer();
  orders_.is_ready = is_ready_.load();
  orders_.key = present.key;
  orders_.settings = parts_.settings();
  if (uploader_ == nullptr) CreateUploader();
  uploader_->Wake(orders_);
  if (!is_ticking_) Tick();
}

// The uploader must not sleep between attempts, because it also seals the changes. An upkeep job makes thousands of
// requests, so one failure must not end it. After an outage, the leader repeats the whole job.
void Archiver::OpenBuckets(const Access& present) {
  CancelCalls();
  bucket_options_ = present.bucket;
  orders_.bucket = orders_.upkeep_bucket = nullptr;
  if (present.timeline == 0) return;
  const auto now = [&loop = parts_.raft_loop] { return loop.Now(); };
  orders_.bucket = std::make_shared<RetryingBucket>(parts_.options.open_bucket(present.bucket),
                                                    RetryRules{.retries = 0, .now = now});
  orders_.upkeep_bucket =
      std::make_shared<RetryingBucket>(parts_.options.open_bucket(present.bucket), RetryRules{.now = now});
  if (yields_) CancelCalls();
}

void Archiver::Yield(bool yields) {
  yields_ = yields;
  if (orders_.bucket == nullptr) return;
  LOG(INFO) << (yields ? "the archive leaves the uplink to the witness" : "the archive uses the uplink again");
  if (yields) return CancelCalls();
  OpenBuckets(access().value_or(Access()));
  Review();
}

void Archiver::CreateUploader() {
  loop_ = parts_.options.new_loop("archive");
  upkeep_loop_ = parts_.options.new_loop("archive-upkeep");
  const auto propose = [this](api::ArchiveRequest request, uint64_t term) {
    parts_.raft_loop.Post([this, request = std::move(request), term] { ProposeAsLeader(request, term); });
  };
  const auto offer = [this] { parts_.raft_loop.Post([this] { parts_.offer(); }); };
  const auto hand_over = [this](uint64_t member) {
    parts_.raft_loop.Post([this, member] { parts_.hand_over(member); });
  };
  uploader_ = std::make_unique<Uploader>(
      Uploader::Parts{parts_.options, *loop_, *upkeep_loop_, parts_.store, parts_.files, parts_.data_dir, history_,
                      clock_, parts_.metrics, upload_, propose, parts_.defragment, offer, hand_over});
}

// ---- commands ------------------------------------------------------------------------------------------------------

// The time tells apart the clones of a running virtual machine, which have the same seed.
uint64_t Archiver::Draw() {
  return Random(random_.Next() ^ static_cast<uint64_t>(parts_.raft_loop.Now().time_since_epoch().count())).Next();
}

void Archiver::Propose(api::ArchiveRequest request, uint64_t term, Done done) {
  if (request.kind == RequestKind::kMark) {
    request.number = Draw();
    storage::RestorePointRow row = restore_point_maker_.Next(*history_.state(), parts_.led_term());
    if (PLANTED(parts_.options.mutants.trusts_late_notes))
      std::erase_if(row.notes, [](const storage::TimeNote& note) { return note.second == 0; });
    if (PLANTED(parts_.options.mutants.rounds_time_down) && !row.notes.empty() && row.notes.front().second > 0)
      --row.notes.front().second;
    if (PLANTED(parts_.options.mutants.drops_notes)) row.notes.clear();
    if (PLANTED(parts_.options.mutants.asks_on_raft_loop)) orders_.bucket->List("", "", 1).IgnoreError();
    request.data = storage::EncodeRestorePointRow(row);
  }
  if (request.kind == RequestKind::kFork) request.number = orders_.key.NewTimeline(Draw());
  parts_.propose(std::move(request), term, std::move(done));
}

// Its callers repeat a command until they see it applied.
void Archiver::ProposeAsLeader(api::ArchiveRequest request, uint64_t term) {
  if (term == 0 || term != parts_.led_term() || proposals_ >= kProposalsMax) return;
  ++proposals_;
  Propose(std::move(request), term, [this](const absl::Status&) { --proposals_; });
}

void Archiver::ProposeOnce(RequestKind kind, Done done) {
  parts_.raft_loop.Post([this, kind, done = std::move(done)]() mutable {
    const uint64_t timeline = history_.state()->timeline;
    timeline == 0 ? done(NoArchive()) : Propose({.kind = kind, .timeline = timeline}, 0, std::move(done));
  });
}

void Archiver::Begin(const SiteFile& site, Done done) {
  parts_.raft_loop.Post([this, site, done = std::move(done)]() mutable {
    const Access present = access().value_or(Access());
    const bool goes_on = present.key == site.key && present.bucket.place.to == site.place.to;
    // A new timeline must not be a former one, also if the present one ends before the command is applied.
    Propose({RequestKind::kStart, site.key.NewTimeline(Draw()), goes_on ? present.timeline : 0, FormatSiteFile(site)},
            0, std::move(done));
  });
}

void Archiver::MakeRestorePoint(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  if (state->timeline != 0 && !restore_point_maker_.HasChanges(*state)) return done(state->newest.restore_point.number);
  ProposeOnce(RequestKind::kMark, [this, done = std::move(done)](const absl::Status& status) mutable {
    if (absl::IsAborted(status)) return MakeRestorePoint(std::move(done));  // another restore point came first
    status.ok() ? done(history_.state()->newest.restore_point.number) : done(status);
  });
}

// ---- the status ----------------------------------------------------------------------------------------------------

bool Archiver::HasEverything(const storage::ArchiveState& state) const {
  return state.progress.restorable == state.newest.restore_point && !restore_point_maker_.HasChanges(state);
}

std::optional<ArchiveControl::Access> Archiver::access() const {
  const std::shared_ptr<const Site> site = site_.Load();
  if (!site->file.ok()) return std::nullopt;
  const storage::ArchiveSettings settings = parts_.settings();
  Access access{{site->file->place, settings.bytes_per_second}, site->file->key, site->timeline};
  if (!settings.proxy.empty()) access.bucket.place.proxy = settings.proxy;
  return access;
}

std::optional<SiteFile> Archiver::site_file() const {
  const std::shared_ptr<const Site> site = site_.Load();
  return site->file.ok() ? std::optional(*site->file) : std::nullopt;
}

std::shared_ptr<const ArchiveStatus> Archiver::status() const {
  const std::shared_ptr<const storage::ArchiveState> state = history_.state();
  const std::shared_ptr<const Site> site = site_.Load();
  if (state->timeline == 0 || site->timeline == 0) return nullptr;
  const std::optional<double> trusted = clock_.Now(*state);
  const double now = trusted.value_or(clock_.own());
  ArchiveStatus status{.to = site->file.ok() ? site->file->place.to : "",
                       .timeline = state->timeline,
                       .settings = parts_.settings(),
                       .progress = state->progress,
                       .newest = state->newest.restore_point,
                       .incident = state->incident,
                       .now = static_cast<int64_t>(now),
                       .clock_error_seconds = static_cast<int64_t>(clock_.own() - now)};
  if (const std::shared_ptr<const UploadState> upload = upload_.Load()) {
    status.spool_bytes = upload->spool_bytes;
    status.base_sent_bytes = upload->base_sent_bytes;
    status.error = upload->error;
  }
  if (!site->file.ok())
    status.error = "this member cannot read the site file: " + std::string(site->file.status().message());
  const auto since = [this](MonotonicTime then) {
    return static_cast<int64_t>(InSeconds(parts_.raft_loop.Now() - then));
  };
  const int64_t restorable = state->progress.restorable.time;
  status.age_seconds =
      std::max(since(advanced_at_.load()), trusted.has_value() && restorable != 0 ? status.now - restorable : 0);
  if (const MonotonicTime complete = complete_at_.load(); complete != MonotonicTime())
    status.age_seconds = std::min(status.age_seconds, since(complete));
  status.age_seconds = HasEverything(*state) ? 0 : std::max<int64_t>(status.age_seconds, 1);
  return std::make_shared<const ArchiveStatus>(std::move(status));
}

}  // namespace regent::server
