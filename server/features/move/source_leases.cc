#include "server/features/move/source_leases.h"

#include <algorithm>

#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/random.h"
#include "storage/mvcc/leases.h"

namespace regent::server {
namespace {

using storage::LeaseTtls;
using storage::MovePhase;

constexpr Duration kLeaseTimeout = std::chrono::seconds(1);
constexpr Duration kLastSeconds = std::chrono::seconds(10);  // of a lease, in which each survey samples it
constexpr size_t kLeaseCallsAtOnce = 64;
constexpr size_t kLeasesPerCommand = 20'000;
constexpr size_t kSamplesPerSurvey = 256;
constexpr size_t kNamedKeysOfLease = 3;

LeaseTtls LeasesOfStore(const storage::View& view) {
  const std::shared_ptr<const storage::Rows> rows = view.Freeze();
  const auto row = rows->Iterate(api::PrefixEnd(storage::kLeaseRows), storage::Scope::kRange);
  LeaseTtls leases;
  for (row->Seek(storage::kLeaseRows); row->Valid(); row->Next()) {
    const auto id = static_cast<int64_t>(storage::ReadBigEndian64(row->row().substr(storage::kLeaseRows.size())));
    leases[id] = storage::ParseLeaseTtl(row->value()).value_or(0);
  }
  return leases;
}

std::vector<std::string> FirstKeysOf(const storage::View& view, api::LeaseId id) {
  std::vector<std::string> keys;
  view.VisitLeaseKeys(id, [&keys](std::string_view key) {
    keys.emplace_back(key.substr(0, kShownKeyBytes));
    return keys.size() < kNamedKeysOfLease;
  });
  return keys;
}

}  // namespace

uint64_t DigestOfLeases(const LeaseTtls& leases) {
  uint64_t digest = 0;
  for (const auto& [id, ttl] : leases)
    digest += Random(Random(static_cast<uint64_t>(id)).Next() + static_cast<uint64_t>(ttl)).Next();
  return digest;
}

void SourceLeases::Begin(const storage::MoveRecord& record, MonotonicTime until) {
  const bool is_new = std::exchange(state_, record.state) != record.state;
  if (is_new) {
    since_ = job_.Now();
    renewed_.clear();
  }
  // A lease may have been granted again with another TTL.
  if (std::exchange(check_, record.check) != record.check || (is_new && Is(MovePhase::kLeaving))) ttls_.clear();
  is_checking_ = Is(MovePhase::kFollowing) && record.check > record.evidence.checked;
  until_ = until;
  if (Is(MovePhase::kLeaving)) lead_.With([](MoveNotes& notes) { notes.renewals = {}; });
}

template <typename Result, typename Take>
absl::Status SourceLeases::AskEach(const SourceMember& member, std::span<const api::LeaseId> leases,
                                   SourceRequest<Result> (*make)(api::LeaseId), Take take) {
  for (size_t count = 0; !leases.empty(); leases = leases.subspan(count)) {
    const MonotonicTime asked = job_.Now();
    if (asked > until_) return absl::DeadlineExceededError("etcd has too many new leases");
    count = std::min(kLeaseCallsAtOnce, leases.size());
    const auto results = job_.AwaitAll<Result>(count, [&](size_t i, api::Done<Result> done) {
      member.link->Ask(member.index, make(leases[i]), asked + kLeaseTimeout, std::move(done));
    });
    REGENT_RETURN_IF_ERROR(results.status());
    for (size_t i = 0; i < count; ++i) REGENT_RETURN_IF_ERROR(take(leases[i], (*results)[i], asked));
  }
  return absl::OkStatus();
}

// On the way back, the leases' time runs on the source before clients can renew them there.
absl::StatusOr<uint64_t> SourceLeases::Read(const SourceMember& member) {
  const MonotonicTime begun = job_.Now();
  const Duration timeout = Is(MovePhase::kHolding) ? kLeaseTimeout : MoveJob::kTimeout;
  REGENT_ASSIGN_OR_RETURN(api::LeaseLeasesResult list, job_.Ask(member, LeasesOnSource(), timeout));
  std::vector<api::LeaseId>& all = list.leases;
  std::ranges::sort(all);
  if (Is(MovePhase::kLeaving)) REGENT_RETURN_IF_ERROR(Renew(member, all));
  std::erase_if(ttls_, [&](const auto& one) { return !std::ranges::binary_search(all, api::LeaseId{one.first}); });
  lead_.With([&](MoveNotes& notes) { notes.renewals.OnList(all); });
  const auto keep = [this](api::LeaseId id, const absl::StatusOr<SourceLease>& lease, MonotonicTime asked) {
    if (!lease.ok()) return lease.status();
    if (lease->granted_ttl > 0) ttls_[id.value] = lease->granted_ttl;
    lead_.With([&](MoveNotes& notes) { notes.renewals.OnSample(id, *lease, asked, job_.Now()); });
    // Behind the fence, no lease ends. The source's leader has just not applied this one yet.
    const bool is_early = lease->granted_ttl <= 0 && Is(MovePhase::kHolding);
    return is_early ? absl::UnavailableError("etcd's members disagree on a lease") : absl::OkStatus();
  };
  const std::vector<api::LeaseId> samples = ChooseSamples(all);
  REGENT_RETURN_IF_ERROR(AskEach(member, samples, LeaseOnSource, keep));
  const std::vector<api::LeaseId> suspects = lead_.With([&](MoveNotes& notes) {
    if (samples.size() == all.size()) notes.renewals.OnRound(begun, job_.Now());
    return notes.renewals.Suspects();
  });
  // A client that renews less often than the quiet time is found only after the switch. It must not lose its lock unknowingly.
  if (Is(MovePhase::kServing) && !PLANTED(context_.options.mutants.trusts_leases)) {
    for (const api::LeaseId id : suspects) context_.node.LeaseKeepAlive(id, [](const auto&) {});
  }
  return DigestOfLeases(ttls_);
}

// While calls wait, only new leases are asked for.
std::vector<api::LeaseId> SourceLeases::ChooseSamples(const std::vector<api::LeaseId>& all) {
  std::set<api::LeaseId> chosen;
  if (!Is(MovePhase::kHolding) && !Is(MovePhase::kLeaving)) {
    if (is_checking_ || lead_.With([](const MoveNotes& notes) { return notes.renewals.needs_round(); })) return all;
    lead_.With([&](const MoveNotes& notes) {
      std::ranges::copy(notes.renewals.Suspects(), std::inserter(chosen, chosen.end()));
      // The cluster's own lease ends no earlier than etcd's would.
      if (Is(MovePhase::kServing))
        std::ranges::copy(notes.renewals.EndingBefore(job_.Now() + kLastSeconds), std::inserter(chosen, chosen.end()));
    });
    for (size_t left = std::min(kSamplesPerSurvey, all.size()); left > 0; --left)
      chosen.insert(all[next_sample_++ % all.size()]);
  }
  for (const api::LeaseId id : all) {
    if (!ttls_.contains(id.value)) chosen.insert(id);
  }
  return {chosen.begin(), chosen.end()};
}

std::vector<DirectLease> SourceLeases::Direct() {
  constexpr size_t kLeasesMax = 10;
  std::vector<DirectLease> direct;
  for (const api::LeaseId id : lead_.With([](const MoveNotes& notes) { return notes.renewals.Direct(); })) {
    if (direct.size() < kLeasesMax) direct.push_back({id.value, FirstKeysOf(*context_.store.view(), id)});
  }
  return direct;
}

LeaseTtls SourceLeases::Own(const storage::View& view) const {
  LeaseTtls own = LeasesOfStore(view);
  if (Is(MovePhase::kLeaving)) return own;  // the file has all of them
  std::erase_if(own,
                [&](const auto& one) { return !ttls_.contains(one.first) && !FirstKeysOf(view, {one.first}).empty(); });
  return own;
}

absl::Status SourceLeases::Copy(const LeaseTtls& own) {
  LeaseTtls changes;
  std::ranges::set_difference(ttls_, own, std::inserter(changes, changes.end()));
  for (const auto& [id, ttl] : own) {
    if (!ttls_.contains(id)) changes[id] = 0;
  }
  while (!changes.empty()) {
    LeaseTtls part;
    while (!changes.empty() && part.size() < kLeasesPerCommand) part.insert(changes.extract(changes.begin()));
    REGENT_RETURN_IF_ERROR(job_.Propose(storage::LeasesCommand(state_, part)));
  }
  return absl::OkStatus();
}

absl::Status SourceLeases::Renew(const SourceMember& member, std::span<const api::LeaseId> leases) {
  return AskEach(member, leases, RenewalOnSource, [this](api::LeaseId id, const auto& renewal, MonotonicTime) {
    if (renewal.ok()) renewed_.insert(id.value);
    lead_.With([&](MoveNotes& notes) { notes.renewals.OnForwarded(id, job_.Now()); });
    return absl::OkStatus();
  });
}

absl::Status SourceLeases::HonourRenewals(const SourceMember& member) {
  const auto find_owed = [this, own = LeasesOfStore(*context_.store.view())] {
    std::vector<api::LeaseId> owed;
    for (const auto& [id, ttl] : own) {
      if (!renewed_.contains(id) && (job_.Now() - since_) / std::chrono::seconds(1) < ttl) owed.push_back({id});
    }
    return owed;
  };
  REGENT_RETURN_IF_ERROR(Renew(member, find_owed()));
  if (find_owed().empty()) return absl::OkStatus();
  return absl::UnavailableError(
      "a lease has run out on etcd, so writes wait for its TTL. A restart of etcd's leader renews it");
}

}  // namespace regent::server
