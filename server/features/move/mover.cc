#include "server/features/move/mover.h"

#include "glog/logging.h"
#include "server/admin/control_endpoints.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/large_values.h"
#include "server/features/move/move_endpoints.h"
#include "server/features/move/move_lead.h"
#include "server/features/move/move_routes.h"

namespace regent::server {
namespace {

absl::Status CheckRouteOfReads(const MoveContext& context) {
  const std::shared_ptr<const storage::MoveRecord> record = context.record();
  const MoveRoute route = RouteOfRead(record->state);
  if (route == MoveRoute::kUnavailable)
    return absl::UnavailableError(AboutSource(*record, "the first copy of etcd is not complete"));
  const std::shared_ptr<SourceLink> link = context.link.Load();
  if (route != MoveRoute::kSource || (link != nullptr && link->HasSoundMember())) return absl::OkStatus();
  return absl::UnavailableError(AboutSource(*record, "this node cannot use etcd: see regent move status"));
}

}  // namespace

void MovingHealth::Range(api::RangeRequest request, MonotonicTime deadline, api::Done<api::RangeResult> done) {
  const absl::Status route = request.serializable ? absl::OkStatus() : CheckRouteOfReads(context_);
  route.ok() ? node_.Range(std::move(request), deadline, std::move(done)) : done(route);
}

Mover::Mover(MoveParts parts, Metrics& metrics) : metrics_(metrics), context_(std::move(parts)) {}

Mover::~Mover() { Stop(); }

std::shared_ptr<MoveLead> Mover::lead() {
  const MutexLock lock(mutex_);
  return lead_;
}

StatusSection Mover::Describe(const ClusterStatus& /*status*/, StatusForm /*form*/) {
  return DescribeMove(context_.store.move_record().get());
}

void Mover::RefreshGauges() { SetMoveGauges(*context_.record(), metrics_); }

void Mover::OnApplied(const AppliedChange& change) {
  if (change.is_store_replaced || change.cluster_changed) ReadLimitSettings();
  if (change.is_store_replaced || change.move_changed) OnRowsChanged(change.move_reports);
}

// A snapshot can skip a whole move, but then no call has been routed by it.
void Mover::OnRowsChanged(std::vector<std::string> reports) {
  if (context_.store.move_record() != nullptr) has_moved_ = true;
  if (!has_moved_) return;
  context_.reports += reports.size();
  context_.loop.Post([this, reports = std::move(reports)] {
    if (const std::shared_ptr<MoveLead> leading = lead()) {
      for (const std::string& report : reports)
        leading->OnReport(storage::ParseMoveReport(report).value_or(storage::MoveReport()), context_.loop.Now());
    }
    Review();
  });
}

void Mover::Review() {
  if (context_.is_stopped.load()) return;
  const std::shared_ptr<const storage::MoveRecord> record = context_.record();
  WakeWorkers();
  if (std::exchange(state_, record->state) != record->state) {
    LOG(INFO) << "move from " << record->source.name() << ": " << MovePhaseText(*record);
    backend_.ReviewWatches();
  }
  const std::string& difference = record->evidence.difference;
  if (std::exchange(difference_, difference) != difference && !difference.empty())
    LOG(ERROR) << "the data differs from the source of the move: " << difference;
  ReviewLink(*record);
  if (!std::exchange(is_ticking_, true)) Tick();
}

void Mover::Tick() {
  constexpr Duration kTick = std::chrono::milliseconds(250);
  is_ticking_ = state_.phase != storage::MovePhase::kNone && !context_.is_stopped.load();
  context_.raft_loop.Post([this] { context_.loop.Post([this, term = context_.led_term()] { ReviewLead(term); }); });
  PublishLimit();
  if (!is_ticking_) return;
  context_.loop.PostAfter(kTick, [this] { Tick(); });
  if (const std::shared_ptr<SourceLink> link = context_.link.Load()) link->Probe();
  backend_.ReviewWatches();
  if (++ticks_ % 2 == 0) reports_.Tick();
  if (const std::shared_ptr<MoveLead> leading = lead()) PublishEvidence(*leading);
}

// A restore can give the source a new cluster ID.
void Mover::ReviewLink(const storage::MoveRecord& record) {
  storage::MoveSource source = record.source;
  if (record.state.phase == storage::MovePhase::kLeaving) source.cluster_id = 0;
  const std::shared_ptr<SourceLink> former = context_.link.Load();
  if (former != nullptr && former->source() == source) return;
  const auto link = source.urls.empty()
                        ? nullptr
                        : std::make_shared<SourceLink>(source, context_.options, context_.loop, context_.rank());
  context_.link.Store(link);
  if (link != nullptr) link->Probe();
  if (former != nullptr) former->EndStreams();
}

void Mover::ReviewLead(uint64_t term) {
  struct Duty {
    const char* name;
    void (*run)(MoveJob&, MoveLead&);
  };
  constexpr std::array<Duty, kDuties> kAll{
      {{"move-copy", RunCopier}, {"move-steps", RunCutoverDriver}, {"move-proof", RunMoveVerifier}}};
  const std::shared_ptr<const storage::MoveRecord> record = context_.store.move_record();
  if (record == nullptr) term = 0;
  {
    const MutexLock lock(mutex_);
    if (context_.is_stopped.load() || (lead_ == nullptr ? 0 : lead_->term) == term) return;
    if (lead_ != nullptr) lead_->is_ended = true;
    lead_ = term == 0 ? nullptr : std::make_shared<MoveLead>(term, *record);
    for (size_t i = 0; i < kDuties && lead_ != nullptr; ++i) {
      if (workers_[i] == nullptr) workers_[i] = context_.options.new_worker(kAll[i].name);
      workers_[i]->Post([this, worker = std::weak_ptr(workers_[i]), leading = lead_, run = kAll[i].run] {
        MoveJob job(context_, worker.lock(), leading->is_ended, leading->term);
        run(job, *leading);
      });
    }
  }
  WakeWorkers();
}

void Mover::PublishEvidence(MoveLead& lead) {
  const storage::MoveEvidence evidence = lead.Evidence(context_);
  if (evidence == context_.record()->evidence || is_publishing_.exchange(true)) return;
  context_.Propose(storage::MoveCommand(storage::MoveKind::kEvidence, {}, 0, storage::EncodeMoveEvidence(evidence)),
                   lead.term, [this](const absl::Status&) { is_publishing_ = false; });
}

void Mover::ReadLimitSettings() {
  context_.limit_settings.Store(
      std::make_shared<const storage::SettingMap>(LimitSettingsIn(context_.store.Settings())));
}

void Mover::PublishLimit() {
  std::optional<api::SettingRequest> setting = FindLimitSetting(context_);
  if (!setting.has_value() || context_.is_stopped.load() || is_publishing_limit_.exchange(true)) return;
  context_.raft_loop.Post([this, setting = *std::move(setting)] {
    context_.propose(setting, 0, [this](const absl::Status&) { is_publishing_limit_ = false; });
  });
}

void Mover::WakeWorkers() {
  const MutexLock lock(mutex_);
  for (const std::shared_ptr<Worker>& worker : workers_) {
    if (worker != nullptr) worker->Wake();
  }
}

void Mover::AddRoutes(Routes& routes) { routes.Add({"GET, POST", "/move/", std::bind_front(&Mover::Handle, this)}); }

void Mover::Handle(const HttpRequest& request, HttpDone done) {
  const MutexLock lock(mutex_);
  if (context_.is_stopped.load()) return done(Answer({kExitNot, "the server stops: use another node"}));
  if (endpoints_ == nullptr) {
    workers_.back() = context_.options.new_worker("move-commands");
    endpoints_ = std::make_unique<MoveEndpoints>(context_, workers_.back());
  }
  workers_.back()->Post(
      [&endpoints = *endpoints_, request, done = std::move(done)]() mutable { done(endpoints.Handle(request)); });
}

void Mover::Stop() {
  std::array<std::shared_ptr<Worker>, kDuties + 1> workers;
  std::unique_ptr<MoveEndpoints> endpoints;
  {
    const MutexLock lock(mutex_);
    if (context_.is_stopped.exchange(true)) return;
    if (lead_ != nullptr) lead_->is_ended = true;
    workers = workers_;
    endpoints = std::move(endpoints_);
  }
  WakeWorkers();
  backend_.ReviewWatches();
  for (const std::shared_ptr<Worker>& worker : workers) {
    if (worker != nullptr) worker->Stop(Duration::max());
  }
}

}  // namespace regent::server
