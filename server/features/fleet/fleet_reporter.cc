#include "server/features/fleet/fleet_reporter.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "server/admin/control_endpoints.h"
#include "server/admin/describe.h"
#include "server/admin/report_filter.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/place_bytes.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr Duration kLookInterval = std::chrono::seconds(5);
constexpr Duration kReportInterval = std::chrono::minutes(5);
constexpr Duration kRetryInterval = std::chrono::minutes(1);
constexpr Duration kExtraReportInterval = std::chrono::minutes(20);
constexpr int kExtraReportsBurst = 10;
constexpr int kReportersWithoutQuorum = 2;
constexpr int kWritesPerName = 250;  // each with up to three attempts
constexpr std::string_view kFailureCode = "fleet_failing";

bool HasToReport(const ClusterStatus& status) {
  if (status.lacks_data || status.was_removed) return false;
  if (status.quorum) return status.leader == status.member_id;
  const auto comes_first = [&status](const MemberStatus& one) { return one.id < status.member_id && Responds(one); };
  return std::ranges::count_if(status.members, comes_first) < kReportersWithoutQuorum;
}

std::optional<uint32_t> BackupAge(const ClusterStatus& status, std::optional<int64_t> archive_age, double now) {
  std::optional<int64_t> age = status.quorum ? archive_age : std::nullopt;  // this member may lack the last writes
  if (status.backup.has_value() && !status.backup->backups.empty()) {
    const int64_t own = static_cast<int64_t>(now) - status.backup->backups.back().unix_seconds;
    if (own >= 0) age = std::min(own, age.value_or(own));
  }
  return age.has_value() ? std::optional<uint32_t>(std::clamp<int64_t>(*age, 0, UINT32_MAX)) : std::nullopt;
}

bool IsReportOf(uint64_t cluster_id, storage::Bucket& bucket, const std::string& object) {
  const absl::StatusOr<SiteReport> report = ParseSiteReport(bucket.Get(object, kSiteReportBytesMax).value_or(""));
  return report.ok() && report->cluster_id == cluster_id;
}

StatusWarning FleetWarning(const std::string& failure) {
  return {.code = kFailureCode, .text = "The reports to the fleet fail: " + failure};
}

// Stores the settings in their order.
void StoreSettings(ClusterControl& control, std::vector<api::SettingRequest> settings, std::string text,
                   OperatorCommands::Done done) {
  if (settings.empty()) return done({kExitDone, std::move(text)});
  const api::SettingRequest first = settings.front();
  settings.erase(settings.begin());
  control.ChangeSetting(first, [&control, settings = std::move(settings), text = std::move(text),
                                done = std::move(done)](const absl::Status& stored) mutable {
    if (stored.ok()) return StoreSettings(control, std::move(settings), std::move(text), std::move(done));
    done({kExitNot, "cannot change the setting fleet: " + Printable(std::string(stored.message()))});
  });
}

}  // namespace

void FleetReporter::AddRoutes(Routes& routes) {
  const auto set = [this](const HttpRequest& request, HttpDone done) {
    const std::optional<BucketPlace> given = DecodePlace(request.body);
    if (!given.has_value()) return done(Answer({kExitNoAnswer, "the request has no place: use regent set fleet="}));
    Loop& loop = OpenLoop();
    AwaitQuorum(
        parts_.control, loop, [done = std::move(done)](const CommandAnswer& answer) mutable { done(Answer(answer)); },
        [this, &loop, given](const ClusterStatus& status, OperatorCommands::Done answer) {
          loop.Post(
              [this, given, status, answer = std::move(answer)]() mutable { Set(*given, status, std::move(answer)); });
        });
  };
  routes.Add({"POST", kSetFleetPath, set});
}

void FleetReporter::OnApplied(const AppliedChange& change) {
  if ((change.cluster_changed || change.is_store_replaced) && !parts_.settings().to.empty()) OpenLoop();
}

void FleetReporter::OnTakeover(bool is_pending) {
  std::shared_ptr<storage::Bucket> bucket;
  {
    const MutexLock lock(mutex_);
    is_paused_ = is_pending;
    is_cancelled_ |= is_pending;
    if (is_pending) bucket = bucket_;
  }
  if (bucket != nullptr) bucket->Cancel();
}

void FleetReporter::OnLoopsStopped() {
  OnTakeover(/*is_pending=*/true);
  StoppableLoop* const loop = [this] {
    const MutexLock lock(mutex_);
    return loop_.get();
  }();
  if (loop != nullptr) loop->Stop();
}

StatusSection FleetReporter::Describe(const ClusterStatus& status, StatusForm /*form*/) {
  const storage::FleetSettings settings = parts_.settings();
  if (settings.to.empty()) return {};
  std::string failure = Printable(std::string(FindPlace(settings, status.name).status().message()));
  if (const MutexLock lock(mutex_); failure.empty()) failure = failure_;
  const std::string state = HasToReport(status) ? "this member reports" : "another member reports";
  StatusSection section{
      .title = "Fleet",
      .severity = failure.empty() ? Severity::kNeutral : Severity::kBad,
      .state = failure.empty() ? state : "the reports fail",
      .facts = {{"Place", Printable(settings.to)}},
      .brief = Printable(settings.to),
      .json_name = "fleet",
      .json = JsonObject().Text("to", settings.to).Flag("reports", HasToReport(status)).Text("error", failure).Take()};
  if (!failure.empty()) section.warnings.push_back(FleetWarning(failure));
  return section;
}

Loop& FleetReporter::OpenLoop() {
  const MutexLock lock(mutex_);
  if (loop_ != nullptr) return *loop_;
  loop_ = parts_.options.new_loop();
  loop_->Post([this] {
    written_at_ = loop_->Now();
    Look();
  });
  return *loop_;
}

absl::StatusOr<BucketPlace> FleetReporter::FindPlace(const storage::FleetSettings& settings,
                                                     const std::string& site) const {
  if (site.empty()) return absl::FailedPreconditionError("the cluster has no name: run regent set name=NAME");
  BucketPlace place =
      settings.has_own_access ? DecodePlace(settings.access).value_or(BucketPlace()) : parts_.archive_place();
  if (!IsS3(place)) {
    return absl::FailedPreconditionError(
        std::string(settings.has_own_access ? "a restore has dropped their credentials"
                                            : "the cluster has no archive in S3 whose credentials could be used") +
        ": run regent set fleet=s3://BUCKET/PREFIX with --credentials" +
        (settings.has_own_access ? "" : ", or start the archive"));
  }
  if (!settings.has_own_access) place.to = settings.to;
  return CompletePlace(std::move(place));
}

// ---- reports -------------------------------------------------------------------------------------------------------

void FleetReporter::Look() {
  parts_.control.ReadStatus([this](ClusterStatus status) {
    loop_->Post([this, status = std::move(status)] {
      Review(status);
      loop_->PostAfter(kLookInterval, [this] { Look(); });
    });
  });
}

void FleetReporter::Review(const ClusterStatus& status) {
  quorum_lost_at_ = status.quorum ? std::nullopt : std::optional(quorum_lost_at_.value_or(loop_->Now()));
  if (std::string former = std::exchange(site_, status.name); !former.empty()) former_sites_.insert(std::move(former));
  former_sites_.erase(site_);
  const storage::FleetSettings settings = parts_.settings();
  const absl::StatusOr<BucketPlace> place = FindPlace(settings, status.name);
  if (settings.to.empty() || !place.ok() || !HasToReport(status)) {
    seen_ = reported_ = {};
    written_at_ = loop_->Now();
    has_deleted_ = false;
    return ShowFailure(absl::OkStatus());
  }
  const SiteReport report = MakeReport(status);
  const Condition condition{*place, status.name, report.health, report.responding, report.warnings.size()};
  if (!IsDue(condition)) return;
  written_at_ = loop_->Now();
  const absl::Status written = Write(*place, status.name, report);
  reported_ = written.ok() ? condition : Condition();  // a put that has failed may still have taken effect
  if (absl::IsCancelled(written)) return;
  ShowFailure(written);
  if (!written.ok()) retry_at_ = loop_->Now() + kRetryInterval;
  if (written.ok() && status.quorum) DeleteOutdatedReports(status.cluster_id);
}

bool FleetReporter::IsDue(const Condition& condition) {
  const MonotonicTime now = loop_->Now();
  const bool is_steady = std::exchange(seen_, condition) == condition;
  if (const MutexLock lock(mutex_); is_paused_) return false;
  const int reporters = condition.health == SiteHealth::kNoQuorum ? kReportersWithoutQuorum : 1;
  if (now >= written_at_ + reporters * kReportInterval) return true;
  const MonotonicTime refilled_at = std::max(refilled_at_, now) + kExtraReportInterval;
  if (!is_steady || condition == reported_ || refilled_at > now + kExtraReportsBurst * kExtraReportInterval)
    return false;
  if (now < retry_at_ && condition.place == place_) return false;
  refilled_at_ = refilled_at;
  return true;
}

SiteReport FleetReporter::MakeReport(ClusterStatus status) const {
  parts_.options.complete_status(status);
  const StatusDocument document = DescribeCluster(status, parts_.features.Describe(status, StatusForm::kJson));
  SiteReport report{.cluster_id = status.cluster_id,
                    .health = document.health,
                    .backup_age_seconds = BackupAge(status, parts_.archive_age(), parts_.unix_seconds()),
                    .warnings = AlarmTexts(status)};
  if (!status.quorum && quorum_lost_at_.has_value())
    report.outage_seconds = static_cast<uint32_t>((loop_->Now() - *quorum_lost_at_) / std::chrono::seconds(1));
  for (const std::vector<MemberStatus>* nodes : {&status.members, &status.spares}) {
    for (const MemberStatus& node : *nodes) {
      ++report.nodes;
      report.responding += Responds(node) ? 1 : 0;
      if (!node.version.empty()) report.versions.insert(node.version);
    }
  }
  if (!document.troubled_nodes.empty()) report.warnings.push_back(ListText(document.troubled_nodes, ""));
  if (const std::string advice = AdviceText(status); NeedsPerson(report.health) && !advice.empty())
    report.warnings.push_back("What to do: " + advice);
  for (const StatusWarning& warning : document.warnings) {
    if (warning.code != kFailureCode) report.warnings.push_back(warning.Line());  // a report that arrives disproves it
  }
  for (std::string& warning : report.warnings) warning = HideCredentials(std::move(warning));
  return report;
}

absl::Status FleetReporter::Write(const BucketPlace& place, const std::string& site, const SiteReport& report) {
  const bool is_same_place = place.to == place_.to && place.endpoint == place_.endpoint;
  const std::shared_ptr<storage::Bucket> bucket = Connect(place);
  if (bucket == nullptr) return absl::CancelledError("the member is taking over or stopping: try again");
  const std::string former = object_;
  const bool is_renamed = is_same_place && !former.starts_with(SiteReportPrefix(site));
  if (!is_same_place || is_renamed || writes_ >= kWritesPerName) {
    // The time tells apart the clones of a running virtual machine, which have the same seed.
    object_ = SiteReportName(site, random_.Next() ^ static_cast<uint64_t>(loop_->Now().time_since_epoch().count()));
    writes_ = 0;
    has_deleted_ = false;
  }
  ++writes_;
  absl::Status written = bucket->Put(object_, EncodeSiteReport(report));
  if (written.ok() && is_renamed && !former.empty()) bucket->Delete(former).IgnoreError();
  return written;
}

void FleetReporter::DeleteOutdatedReports(uint64_t cluster_id) {
  if (!has_deleted_) has_deleted_ = DeleteReportsOf(site_, cluster_id);
  std::erase_if(former_sites_, [&](const std::string& site) { return DeleteReportsOf(site, cluster_id); });
}

// A report of the same second stays, so that two writers cannot delete each other's last reports. Another cluster's report
// stays while it is recent: that cluster may be a namesake in trouble, instead of the one from which this was restored.
bool FleetReporter::DeleteReportsOf(const std::string& site, uint64_t cluster_id) {
  constexpr size_t kListedMax = 1000;
  const std::shared_ptr<storage::Bucket> bucket = Connect(place_);
  if (bucket == nullptr) return false;
  const absl::StatusOr<storage::ListedPage> page = bucket->List(SiteReportPrefix(site), "", kListedMax);
  absl::Status status = page.status();
  const std::vector<storage::ListedObject> objects = page.value_or(storage::ListedPage()).objects;
  const auto own = std::ranges::find(objects, object_, &storage::ListedObject::name);
  const int64_t written_at = own == objects.end() ? 0 : own->modified;
  bool is_complete = true;
  for (const storage::ListedObject& object : objects) {
    if (!status.ok() || !IsSiteReportName(object.name) || (site == site_ && object.modified >= written_at)) continue;
    if (object.modified < written_at - kSiteSilentAfter.count() || IsReportOf(cluster_id, *bucket, object.name)) {
      status = bucket->Delete(object.name);
    } else if (site == site_) {
      is_complete = false;
    }
  }
  LOG_IF(WARNING, !status.ok() && !absl::IsCancelled(status))
      << "cannot delete this cluster's older reports to the fleet: " << status.message();
  return is_complete && !absl::IsCancelled(status);
}

// Returns null while the reporter is paused. The bucket is kept, because it resumes its TLS session.
std::shared_ptr<storage::Bucket> FleetReporter::Connect(const BucketPlace& place) {
  if (const MutexLock lock(mutex_); bucket_ != nullptr && !is_cancelled_ && place == place_) return bucket_;
  const RetryRules rules{
      .first_timeout = std::chrono::seconds(15), .retries = 2, .now = [this] { return loop_->Now(); }};
  std::shared_ptr<storage::Bucket> bucket =
      std::make_shared<RetryingBucket>(parts_.options.open_bucket({.place = place}), rules);
  const MutexLock lock(mutex_);
  if (is_paused_) return nullptr;
  is_cancelled_ = false;
  place_ = place;
  bucket_.swap(bucket);
  return bucket_;
}

void FleetReporter::ShowFailure(const absl::Status& status) {
  std::string failure = Printable(std::string(status.message()));
  if (const MutexLock lock(mutex_); !std::exchange(failure_, failure).empty()) return;
  LOG_IF(WARNING, !status.ok()) << FleetWarning(failure).Line();
}

// ---- regent set fleet= ---------------------------------------------------------------------------------------------

// The first report tests the place. The credentials are stored before the setting that refers to them, and removed
// after it.
void FleetReporter::Set(const BucketPlace& given, const ClusterStatus& status, OperatorCommands::Done done) {
  const api::SettingRequest no_access{storage::kFleetAccessSetting, ""};
  if (given.to.empty()) {
    return StoreSettings(parts_.control, {{storage::kFleetSetting, ""}, no_access},
                         "The cluster does not report. regent fleet shows it as silent until you delete its reports.",
                         std::move(done));
  }
  storage::FleetSettings settings = parts_.settings();
  if (!given.access_key_id.empty()) {
    settings = {.to = given.to, .has_own_access = true, .access = EncodePlace(given)};
  } else if (given.to != settings.to) {  // the line of `regent get` must not drop the credentials
    settings = {.to = given.to};
  }
  const absl::StatusOr<BucketPlace> place = FindPlace(settings, status.name);
  const absl::Status tested = place.ok() ? Write(*place, status.name, MakeReport(status)) : place.status();
  if (!tested.ok()) return done({kExitNot, Printable(std::string(tested.message())) + "\nNothing was changed."});
  ShowFailure(tested);
  std::vector<api::SettingRequest> changes = {{storage::kFleetSetting, place->to}, no_access};
  if (settings.has_own_access) {
    changes = {{storage::kFleetAccessSetting, EncodePlace(*place)},
               {storage::kFleetSetting, std::string(storage::kOwnAccessMark) + place->to}};
  }
  StoreSettings(parts_.control, std::move(changes),
                "fleet is now " + place->to + ". The first report of " + status.name + " has arrived.",
                std::move(done));
}

}  // namespace regent::server
