#include "server/features/move/forwarding_reports.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/direct_writers.h"
#include "server/features/move/kine_keys.h"
#include "storage/disk/crc32c.h"

namespace regent::server {
namespace {

constexpr uint64_t kComparedOneIn = 100;
constexpr size_t kSamplesMax = 100;
constexpr size_t kSampleBytesMax = 4 << 20;
constexpr size_t kReportedPutsMax = 100'000;

bool HasPut(const api::TxnResult& txn) {
  return std::ranges::any_of(txn.responses, [](const api::ResponseOp& response) {
    const auto* nested = std::get_if<std::shared_ptr<const api::TxnResult>>(&response);
    return nested != nullptr ? HasPut(**nested) : std::holds_alternative<api::PutResult>(response);
  });
}

}  // namespace

uint64_t ForwardingReports::DigestOf(const api::RangeRequest& request, const api::RangeResult& result) const {
  if (context_.record()->source.is_kine) return DigestOfKineRange(request, result);
  uint32_t digest = storage::Crc32c(absl::StrCat(result.count, result.more ? "+" : "."));
  for (const std::string& chunk : result.kvs.chunks()) digest = storage::ExtendCrc32c(digest, chunk);
  return digest;
}

void ForwardingReports::OnRenewal(api::LeaseId id) {
  const MutexLock lock(mutex_);
  if (leases_.size() < kReportedPutsMax) leases_.insert(id.value);
}

void ForwardingReports::OnWrite(const api::WriteResult& result) {
  if (const auto* grant = std::get_if<api::LeaseGrantResult>(&result))
    OnRenewal(grant->id);  // its ID may be used again
  const auto* put = std::get_if<api::PutResult>(&result);
  const auto* txn = std::get_if<api::TxnResult>(&result);
  if (put == nullptr && (txn == nullptr || !HasPut(*txn))) return;
  const MutexLock lock(mutex_);
  if (report_.puts.size() < kReportedPutsMax)
    report_.puts.push_back((put != nullptr ? put->revision : txn->revision).value);
}

// The versions of etcd order ties differently, and leave out different fields with `keys_only`.
void ForwardingReports::OnRange(const api::RangeRequest& request, const api::RangeResult& result) {
  if (request.sort_target != api::SortTarget::kKey || request.keys_only || result.kvs.size_bytes() > kSampleBytesMax)
    return;
  // k8s-dqlite answers for a future revision with its newest one.
  if (context_.record()->source.is_kine && (!IsRangeOfKineData(request) || request.revision > result.revision)) return;
  if (ranges_++ % kComparedOneIn != 0) return;
  Sample sample{request, DigestOf(request, result)};
  if (request.revision.value <= 0) sample.request.revision = result.revision;
  const MutexLock lock(mutex_);
  if (samples_.size() < kSamplesMax) samples_.push_back(std::move(sample));
}

void ForwardingReports::Tick() {
  Report();
  const MutexLock lock(mutex_);
  if (samples_.empty() || is_comparing_.exchange(true)) return;
  context_.background.Post([this, samples = std::exchange(samples_, {})] {
    Compare(samples);
    is_comparing_ = false;
  });
}

// While a snapshot is copied, the store passes through states that the source never had.
void ForwardingReports::Compare(const std::vector<Sample>& samples) {
  for (const Sample& sample : samples) {
    const std::shared_ptr<const storage::View> view = context_.store.view();
    if (context_.state().phase != storage::MovePhase::kFollowing) return;
    const absl::StatusOr<api::RangeResult> own = view->Range(sample.request);
    const MutexLock lock(mutex_);
    if (sample.request.revision > view->revision() && samples_.size() < kSamplesMax) samples_.push_back(sample);
    if (!own.ok()) continue;
    ++report_.compared;
    if (DigestOf(sample.request, *own) == sample.digest) continue;
    ++report_.different;
    report_.different_key = sample.request.key.substr(0, kShownKeyBytes);
  }
}

// Even an empty report tells a leader which is cut off from the source that it should hand over.
void ForwardingReports::Report() {
  const std::shared_ptr<SourceLink> link = context_.link.Load();
  const bool is_wanted =
      HasFinding(*context_.record(), kUnreachableSource) && link != nullptr && link->HasSoundMember();
  storage::MoveReport report;
  {
    const MutexLock lock(mutex_);
    const bool is_empty = report_.puts.empty() && report_.compared == 0 && leases_.empty();
    if ((is_empty && !is_wanted) || is_reporting_.exchange(true)) return;
    report = std::exchange(report_, {});
    report.leases.assign(leases_.begin(), leases_.end());
    leases_.clear();
  }
  const api::MoveRequest command =
      storage::MoveCommand(storage::MoveKind::kReport, {}, 0, storage::EncodeMoveReport(report));
  // Its outcome may be unknown. Puts can be reported twice, and a difference must not get lost.
  context_.Propose(command, 0, [this, report](const absl::Status& status) {
    const MutexLock lock(mutex_);
    is_reporting_ = false;
    if (status.ok()) return;
    if (leases_.size() < kReportedPutsMax) leases_.insert(report.leases.begin(), report.leases.end());
    if (report_.puts.size() + report.puts.size() < kReportedPutsMax)
      report_.puts.insert(report_.puts.end(), report.puts.begin(), report.puts.end());
    if (report.different == 0 || report_.different > 0) return;
    report_.compared += report_.different = 1;
    report_.different_key = report.different_key;
  });
}

}  // namespace regent::server
