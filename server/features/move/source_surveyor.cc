#include "server/features/move/source_surveyor.h"

#include <algorithm>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/net/certificate_dates.h"
#include "server/features/move/source_version.h"
#include "storage/cluster/archive_rows.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using storage::MovePhase;

constexpr Duration kUrlTimeout = seconds(2);
constexpr Duration kUrlsEvery = milliseconds(1500);
constexpr Duration kFullQuotaEvery = seconds(5);

// No lease has this ID, so the revocation changes nothing. But a fence refuses it first.
SourceRequest<api::WriteResult> TestOfFence() { return WriteOnSource(api::LeaseRevokeRequest{}); }

// Whether the source has refused TestOfFence. An error: it has not answered.
absl::StatusOr<bool> IsRefusedByFence(const absl::Status& status) {
  if (absl::IsNotFound(status)) return false;
  if (absl::IsDataLoss(status)) return true;
  return status.ok() ? absl::InternalError("it has revoked a lease that cannot exist") : status;
}

// Before 3.6, etcd does not tell its quota. It weighs both branches of a transaction, so this put is never made.
SourceRequest<api::WriteResult> TestOfQuota() {
  api::TxnRequest txn;
  txn.failure.emplace_back(api::PutRequest{.key = "/regent/probe", .value = std::string(4096, 'x')});
  return WriteOnSource(txn);
}

// The client's chain ends with its first certificate, and a bundle of authorities with its last one.
int64_t EndOfCertificates(const storage::MoveSource& source) {
  std::vector<int64_t> dates = ExpiryDatesInText(source.certificate);
  const std::vector<int64_t> authorities = ExpiryDatesInText(source.authorities);
  if (!authorities.empty()) dates.push_back(std::ranges::max(authorities));
  return dates.empty() ? 0 : std::ranges::min(dates);
}

}  // namespace

SourceSurveyor::SourceSurveyor(MoveJob& job, MoveLead& lead, SourceLeases& leases)
    : job_(job), lead_(lead), leases_(leases) {
  const std::shared_ptr<const storage::MoveRecord> record = context_.record();
  awaited_[record->evidence.source_revision] = job_.Now() - milliseconds(record->evidence.lag_ms);
}

const SourceSurvey& SourceSurveyor::Take(std::shared_ptr<const storage::MoveRecord> record) {
  const std::shared_ptr<const storage::MoveRecord> before = std::exchange(record_, std::move(record));
  if (before->state != record_->state) {
    survey_.was_unfenced = false;
    survey_.restored_urls.clear();
    survey_.full_urls.clear();
    for (SurveyedUrl& url : survey_.urls) url.takes_writes = false;
  }
  if (before->source != record_->source) survey_.certificate_ends = EndOfCertificates(record_->source);
  survey_.copied_revision = context_.revision();
  survey_.has_users = context_.store.auth()->enabled;
  is_complete_ = false;
  absl::StatusOr<SourceMember> chosen = job_.ChooseMember();
  const std::shared_ptr<SourceLink> link = chosen.ok() ? chosen->link : context_.link.Load();
  if (std::exchange(link_, link) != link || before->check != record_->check || ShouldBeFenced()) urls_at_.reset();
  const int64_t digest = DigestOfSource(record_->source);
  survey_.source_digest = link_ != nullptr && DigestOfSource(link_->source()) == digest ? digest : 0;
  const bool is_due = !urls_at_.has_value() || (job_.Now() - *urls_at_ > kUrlsEvery && !Is(MovePhase::kHolding)) ||
                      (chosen.ok() && !survey_.member.has_value());
  if (is_due && link_ != nullptr) SurveyUrls();
  if (chosen.ok()) {
    member_ = *chosen;
    const auto open = std::ranges::find_if(survey_.urls, &SurveyedUrl::takes_writes);
    if (open != survey_.urls.end()) member_.index = static_cast<size_t>(open - survey_.urls.begin());
  }
  const absl::StatusOr<SurveyedMember> seen = chosen.ok() ? SurveyMember() : chosen.status();
  survey_.member = seen.ok() ? std::optional(*seen) : std::nullopt;
  survey_.error = std::string(seen.status().message());
  survey_.direct_leases = seen.ok() ? leases_.Direct() : std::vector<DirectLease>();
  if (!seen.ok() || !record_->state.TakesCopies()) MeasureLag(std::nullopt);
  return survey_;
}

// Asks those that have answered so far. `keep` returns an error if this one has not.
template <typename Result, typename Keep>
void SourceSurveyor::AskUrls(const SourceRequest<Result>& request, Keep keep) {
  std::vector<SurveyedUrl>& urls = survey_.urls;
  const auto results = job_.AwaitAll<Result>(urls.size(), [&](size_t i, api::Done<Result> done) {
    Answers(urls[i]) ? link_->Ask(i, request, job_.Now() + kUrlTimeout, std::move(done))
                     : done(absl::UnavailableError(urls[i].error));
  });
  for (size_t i = 0; i < urls.size(); ++i) {
    const absl::Status kept = results.ok() ? keep(urls[i], (*results)[i]) : results.status();
    if (!kept.ok()) urls[i].error = kept.message().empty() ? "no answer" : std::string(kept.message());
  }
}

void SourceSurveyor::SurveyUrls() {
  survey_.urls.clear();
  for (size_t i = 0; i < link_->size(); ++i)
    survey_.urls.push_back({.url = link_->source().urls[i], .error = std::string(link_->FailureOf(i).message())});
  if (!record_->source.is_kine) {
    AskUrls(StatusOnSource(), [](SurveyedUrl& url, const auto& status) {
      if (status.ok()) url.status = *status;
      return status.status();
    });
    AskUrls(MembersOnSource(), [](SurveyedUrl& url, const auto& members) {
      if (members.ok()) url.members = *members;
      return members.status();
    });
  }
  if (ShouldBeFenced()) {
    AskUrls(TestOfFence(), [](SurveyedUrl& url, const auto& result) {
      const absl::StatusOr<bool> is_refused = IsRefusedByFence(result.status());
      url.takes_writes = !is_refused.value_or(true);
      return is_refused.status();
    });
  }
  if (!Is(MovePhase::kLeaving) && std::ranges::none_of(survey_.urls, Answers)) {
    for (size_t i = 0; i < link_->size() && !job_.is_ended(); ++i) survey_.urls[i].is_listening = link_->IsListening(i);
  }
  // A new state ends the calls, which says nothing about the source.
  urls_at_ = context_.state() == record_->state ? std::optional(job_.Now()) : std::nullopt;
}

// A member that is full raises NOSPACE, which must be disarmed again. So it is asked less often.
void SourceSurveyor::TestQuotas() {
  if (!survey_.full_urls.empty() && job_.Now() - quotas_at_.value_or(MonotonicTime()) < kFullQuotaEvery) return;
  quotas_at_ = job_.Now();
  AskUrls(TestOfQuota(), [this](const SurveyedUrl& url, const auto& result) {
    const bool is_full = result.status() == api::ErrNoSpace();
    if (!is_full && !result.ok() && result.status() != api::ErrCorrupt()) return result.status();
    is_full ? void(survey_.full_urls.insert(url.url)) : void(survey_.full_urls.erase(url.url));
    return absl::OkStatus();
  });
}

absl::Status SourceSurveyor::SurveyFence(SurveyedMember& seen) {
  const auto list = [&]() -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(api::AlarmResult result, job_.Ask(member_, AlarmOnSource({}), Timeout()));
    seen.alarms = std::move(result.alarms);
    return absl::OkStatus();
  };
  REGENT_RETURN_IF_ERROR(list());
  const bool fences_with_nospace = PLANTED(context_.options.mutants.fences_with_nospace);
  for (api::AlarmMember& alarm : seen.alarms) {
    if (fences_with_nospace) alarm.alarm = api::AlarmType::kCorrupt;
  }
  const std::set<uint32_t> fences = FencesIn(seen.alarms, *record_);
  const bool has_fence = fences.contains(record_->state.fence);
  if (Is(MovePhase::kLeaving) && has_fence) {
    for (const SurveyedUrl& url : survey_.urls) {
      if (url.url == seen.url || (Answers(url) && IsOneCluster(survey_.urls))) survey_.restored_urls.insert(url.url);
    }
    const api::AlarmMember guard{record_->FenceId(record_->state.fence), api::AlarmType::kNoSpace};
    const bool is_guarded = std::ranges::any_of(seen.alarms, [&](const api::AlarmMember& one) {
      return one.member_id == guard.member_id && one.alarm == guard.alarm;
    });
    is_guarded || SourceVersion::Of(record_->source.version).KeepsFenceWhenFull() ? TestQuotas()
                                                                                  : survey_.full_urls.clear();
    if (!survey_.full_urls.empty()) REGENT_RETURN_IF_ERROR(list());
  }
  if (fences_with_nospace || (!ShouldBeFenced() && !(Is(MovePhase::kHolding) && has_fence))) {
    if (fences.empty() && !Is(MovePhase::kHolding)) survey_.lifted_fence = record_->state.fence;
    return absl::OkStatus();
  }
  REGENT_ASSIGN_OR_RETURN(const bool is_refused,
                          IsRefusedByFence(job_.Ask(member_, TestOfFence(), Timeout()).status()));
  seen.takes_writes = !is_refused;
  survey_.was_unfenced |= seen.takes_writes;
  return absl::OkStatus();
}

absl::StatusOr<SurveyedMember> SourceSurveyor::SurveyMember() {
  SurveyedMember seen{.url = member_.url(), .contents = {.users = storage::UsersVersion(*context_.store.auth())}};
  if (!member_.is_kine()) REGENT_RETURN_IF_ERROR(SurveyFence(seen));
  REGENT_ASSIGN_OR_RETURN(seen.contents.revision, job_.ReadRevision(member_, Timeout()));
  const std::set<uint32_t> fences = FencesIn(seen.alarms, *record_);
  const bool must_lift =
      NextMoveStep({.state = record_->state, .survey = SourceFacts{.fences = fences}}).kind == MoveStep::Kind::kLift;
  if (must_lift || seen.takes_writes || (Is(MovePhase::kLeaving) && !fences.contains(record_->state.fence)))
    return seen;
  if (record_->state.TakesCopies()) MeasureLag(seen.contents.revision);
  if (!member_.is_kine()) {
    REGENT_ASSIGN_OR_RETURN(seen.contents.leases, leases_.Read(member_));
    if (SourceVersion::Of(record_->source.version).HasAuthStatus()) {
      REGENT_ASSIGN_OR_RETURN(seen.contents.users, job_.Ask(member_, UsersVersionOnSource(), Timeout()));
    }
  }
  is_complete_ = true;
  return seen;
}

// The lag is the time since the source was seen at a revision that the store has not reached, or since it was last seen at all.
void SourceSurveyor::MeasureLag(std::optional<int64_t> revision) {
  constexpr size_t kAwaitedMax = 1000;
  const int64_t copied = context_.revision();
  if (!record_->state.TakesCopies()) awaited_ = {{copied, job_.Now()}};
  if (revision.has_value()) {
    awaited_.erase(awaited_.begin(), awaited_.upper_bound(copied));
    if (awaited_.size() < kAwaitedMax) awaited_.try_emplace(*revision, job_.Now());
    if (!record_->state.IsIncomplete()) job_.AwaitRevision(*revision, seconds(1)).IgnoreError();
  }
  const auto oldest = awaited_.upper_bound(context_.revision());
  survey_.lag_ms = (job_.Now() - (oldest == awaited_.end() ? std::prev(oldest) : oldest)->second) / milliseconds(1);
  if (!record_->state.TakesCopies()) return;
  lead_.With([&](MoveNotes& notes) {
    notes.evidence.lag_ms = survey_.lag_ms;
    if (!revision.has_value()) return;
    notes.evidence.at = context_.Seconds();
    notes.evidence.source_revision = *revision;
  });
}

}  // namespace regent::server
