#include "server/features/move/source_evaluation.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/hexadecimal.h"
#include "raft/planted_bug.h"
#include "server/admin/describe.h"
#include "server/base/runtime/time_text.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/source_version.h"

namespace regent::server {
namespace {

using storage::MovePhase;

constexpr int64_t kCertificateWarningSeconds = int64_t{30} * 24 * 3600;
constexpr int64_t kLagWarningMilliseconds = 10'000;
constexpr size_t kFindingBytesMax = 2000;
constexpr size_t kNamedLeasesMax = 5;

constexpr char kNameAllMembers[] = "Repeat regent move start with the client URL of each member";
constexpr char kLiftByHand[] = "run etcdctl alarm disarm with the URL of a member itself";

enum class Weight : uint8_t { kNote, kWarns, kStops, kWarnsAndStops };

std::set<uint64_t> VotersAt(const SurveyedUrl& url) {
  std::set<uint64_t> voters;
  for (const api::Member& member : url.members) {
    if (!member.is_learner) voters.insert(member.id);
  }
  return voters;
}

// Empty: nothing shows that the URLs lead to more than one cluster.
std::string FindSplit(const std::vector<SurveyedUrl>& urls) {
  const auto first = std::ranges::find_if(urls, Answers);
  std::map<uint64_t, std::string> url_of_member;
  for (const SurveyedUrl& url : urls) {
    if (!Answers(url)) continue;
    const auto [known, is_new] = url_of_member.try_emplace(url.status.member_id, url.url);
    if (!is_new)
      return absl::StrCat(known->second, " and ", url.url, " both answer as the member ", Hexadecimal(known->first));
    if (url.status.cluster_id != first->status.cluster_id || VotersAt(url) != VotersAt(*first))
      return absl::StrCat(first->url, " and ", url.url, " list different members");
  }
  return "";
}

class Evaluate {
 public:
  Evaluate(const SourceSurvey& survey, const storage::MoveRecord& record, const MoveMutants& mutants)
      : survey_(survey), record_(record), mutants_(mutants) {
    if (survey.member.has_value()) fences_ = FencesIn(survey.member->alarms, record);
  }

  SourceEvaluation Run(int64_t now) {
    EvaluateCertificate(now);
    EvaluateReach();
    if (record_.state.TakesCopies() && !record_.state.IsIncomplete() && survey_.lag_ms > kLagWarningMilliseconds) {
      Add("lag", Weight::kWarns, "The copy is not known to have been current for ",
          DurationText(std::chrono::milliseconds(survey_.lag_ms)), ". Backups of this cluster lack the later writes.");
    }
    if (!record_.source.is_kine) {
      EvaluateMembers();
      Is(MovePhase::kServing) || Is(MovePhase::kLeaving) ? EvaluateRaisedFence() : EvaluateAlarms();
      if (Is(MovePhase::kLeaving)) EvaluateRestore();
      EvaluateLeases();
      EvaluatePermissions();
    }
    return {.findings = findings_, .facts = Facts()};
  }

 private:
  bool Is(MovePhase phase) const { return record_.state.phase == phase; }
  // After the switch, the source may be stopped at any time, so its faults stop nothing.
  Weight Fault() const { return Is(MovePhase::kServing) ? Weight::kWarns : Weight::kWarnsAndStops; }
  bool HasOtherAlarm(api::AlarmType type) const {
    return std::ranges::any_of(survey_.member->alarms, [&](const api::AlarmMember& one) {
      return one.alarm == type && !record_.IsFenceId(one.member_id);
    });
  }
  bool IsBehind() const {
    return survey_.member->contents.revision < survey_.copied_revision && !PLANTED(mutants_.trusts_urls);
  }
  bool IsSplit() const {
    return !record_.source.is_kine && !IsOneCluster(survey_.urls) && !PLANTED(mutants_.trusts_urls);
  }

  template <typename... Parts>
  storage::SourceFinding& Add(const char* name, Weight weight, const Parts&... parts) {
    findings_.push_back({.name = name,
                         .warns = weight == Weight::kWarns || weight == Weight::kWarnsAndStops,
                         .stops = weight == Weight::kStops || weight == Weight::kWarnsAndStops,
                         .text = absl::StrCat(parts...).substr(0, kFindingBytesMax)});
    return findings_.back();
  }

  // A connection outlives the certificate, so calls fail only when etcd restarts.
  void EvaluateCertificate(int64_t now) {
    const int64_t ends = survey_.certificate_ends;
    if (ends == 0 || ends - now > kCertificateWarningSeconds) return;
    Add(ends <= now ? kExpiredCertificate : "expires", ends <= now ? Fault() : Weight::kWarns,
        "The stored certificate for ", record_.source.name(), ends <= now ? " has expired at " : " expires at ",
        TimeText(ends), ", and no new connection succeeds after that. Renew it, and repeat regent move start.");
  }

  void EvaluateReach() {
    const char* const name = record_.source.name();
    if (!survey_.member.has_value()) {
      const auto listening = std::ranges::find_if(survey_.urls, &SurveyedUrl::is_listening);
      // The proxy in front of a socket outlasts kine.
      if (listening != survey_.urls.end() && !(record_.source.is_kine && Is(MovePhase::kServing))) {
        Add(kRefusingSource, Fault(), listening->url, " accepts connections, but not this cluster's calls (",
            listening->error, "). So ", name,
            " may still serve other clients. Check it, or repeat regent move start with valid credentials.");
      } else if (Is(MovePhase::kServing)) {
        Add("stopped", Weight::kNote, name, " does not answer, so it is not known whether it takes writes.");
      }
      if (Is(MovePhase::kServing)) return;
      return void(
          Add(kUnreachableSource, Fault(), "The leader cannot ask ", name,
              Is(MovePhase::kLeaving)
                  ? ". Restore and start it. If it runs with other URLs or passwords, repeat regent move start: "
                  : ": ",
              survey_.error));
    }
    for (const SurveyedUrl& url : survey_.urls) {
      // A member that is not restored yet could form a cluster of its own.
      const Weight weight = Is(MovePhase::kLeaving)   ? Fault()
                            : Is(MovePhase::kServing) ? Weight::kNote
                                                      : Weight::kWarns;
      if (Answers(url)) continue;
      Add(kSilentUrl, weight, url.url, " does not answer the leader (", url.error,
          "). If it is lost for good, repeat regent move start without it.");
    }
  }

  // A balancer that checks /health drops a fenced etcd, and then nothing can lift the fence.
  void EvaluateMembers() {
    if (!survey_.member.has_value() || PLANTED(mutants_.trusts_urls)) return;
    if (IsSplit()) {
      Add("split", Fault(), FindSplit(survey_.urls), ", so they may be separate clusters. ",
          Is(MovePhase::kLeaving) ? "Restore the file again, with the commands of regent move back --dry-run"
                                  : kNameAllMembers,
          ".");
      return;
    }
    const auto first = std::ranges::find_if(survey_.urls, Answers);
    if (first == survey_.urls.end()) return void(Add("members", Fault(), "The members of etcd are not known."));
    std::vector<std::string> missing;
    for (const api::Member& member : first->members) {
      const auto url = std::ranges::find_if(
          survey_.urls, [&](const SurveyedUrl& one) { return Answers(one) && one.status.member_id == member.id; });
      if (url == survey_.urls.end()) {
        if (!member.is_learner) missing.push_back(member.name.empty() ? Hexadecimal(member.id) : member.name);
      } else if (record_.state.TakesCopies() && std::ranges::count(member.client_urls, url->url) == 0) {
        Add("address", Weight::kNote, url->url, " leads to the member ", member.name, ", which advertises ",
            absl::StrJoin(member.client_urls, ", "),
            ". It must not be a balancer that checks /health, because that fails behind the fence.");
      }
    }
    if (missing.empty() || Is(MovePhase::kServing)) return;
    std::ranges::sort(missing);
    const bool has_majority = 2 * missing.size() < VotersAt(*first).size();
    if (VotersAt(*first).size() <= survey_.urls.size()) {  // EvaluateReach has named them
      if (!has_majority) Add("members", Fault(), "Most members of etcd do not answer the leader.");
      return;
    }
    Add("members", has_majority ? Weight::kWarns : Fault(), "No URL leads to etcd's ",
        missing.size() == 1 ? "member " : "members ", ListText(missing, "and"), ". ", kNameAllMembers,
        ", and not that of a balancer.");
  }

  void EvaluateAlarms() {
    const uint32_t fence = record_.state.fence;
    if (!survey_.member.has_value()) {
      if (fence <= survey_.lifted_fence) return;
      Add(kRemainingFence, Weight::kWarns, "A fence of this cluster may remain on etcd, and then all writes fail. ",
          kNameAllMembers, ", or ", kLiftByHand, ".");
      return;
    }
    EvaluateOtherAlarms();
    if (fences_.empty()) return;
    if (Is(MovePhase::kHolding)) {
      if (survey_.member->takes_writes) Add("no_fence", Fault(), "etcd lists the fence, but takes writes.");
    } else if (*fences_.rbegin() > fence) {
      Add(kRemainingFence, Weight::kWarns,
          "Writes fail, because a recovery has lost the switch that fenced etcd: run regent move switch");
    } else if (IsBehind() || IsSplit()) {
      Add(kRemainingFence, Fault(), survey_.member->url,
          " stays fenced, because it may lack writes: it is at revision ", survey_.member->contents.revision,
          ", and the copy at ", survey_.copied_revision,
          ". Start the members that have them. To give up those writes, ", kLiftByHand, ".");
    } else {
      Add(kRemainingFence, Weight::kWarns, "Writes fail until this cluster has lifted its fence. If that lasts, ",
          kLiftByHand, ".");
    }
  }

  // Of two clusters that switch at once, at least the later one lists both fences.
  void EvaluateOtherAlarms() {
    if (HasOtherAlarm(api::AlarmType::kCorrupt) && !PLANTED(mutants_.ignores_other_fences)) {
      Add("alarm", Fault(),
          "etcd has an alarm CORRUPT that is not this cluster's. Either its members differ, or another cluster has "
          "switched, and the reads here are outdated. Find out which before you disarm it.");
    }
    if (HasOtherAlarm(api::AlarmType::kNoSpace)) Add("alarm", Fault(), kSourceHasAlarm);
  }

  void EvaluateRaisedFence() {
    const auto open = std::ranges::find_if(survey_.urls, &SurveyedUrl::takes_writes);
    const bool is_open = survey_.member.has_value() && survey_.member->takes_writes;
    if (is_open || open != survey_.urls.end()) {
      Add("no_fence", Weight::kWarnsAndStops, is_open ? survey_.member->url : open->url,
          " takes writes, which this cluster lacks. If that lasts, stop it.");
    }
    if (!survey_.was_unfenced) return;
    Add("unfenced", Weight::kWarns, "etcd ran without its fence, and was fenced again. ",
        Is(MovePhase::kLeaving) ? "Do not disarm its alarm: this cluster does that when all members are restored."
                                : "Its alarm was disarmed, or replaced by NOSPACE. Stop the clients that use it.");
  }

  void EvaluateRestore() {
    if (!survey_.member.has_value()) return;
    if (!fences_.contains(record_.state.fence)) {
      Add("not_restored", Fault(), survey_.member->url, " is not restored from the last file yet",
          survey_.was_unfenced ? ", or was disarmed at once. Restore it again." : ".");
      return;
    }
    for (const SurveyedUrl& url : survey_.urls) {
      if (!survey_.full_urls.contains(url.url)) continue;
      Add("quota", Fault(), url.url, " would refuse all writes, because its ",
          BytesText(static_cast<uint64_t>(url.status.file_bytes)),
          " of data exceed its quota. Restart it with --quota-backend-bytes=", QuotaFor(url.status.file_bytes),
          ", or run: regent move back --cancel");
    }
  }

  void EvaluateLeases() {
    if (survey_.direct_leases.empty() || PLANTED(mutants_.trusts_leases)) return;
    std::vector<std::string> ids, keys;
    for (const DirectLease& lease : survey_.direct_leases) {
      if (ids.size() == kNamedLeasesMax) break;
      ids.push_back(Hexadecimal(static_cast<uint64_t>(lease.id)));
      keys.insert(keys.end(), lease.keys.begin(), lease.keys.end());
    }
    if (survey_.direct_leases.size() > ids.size()) ids.emplace_back("others");
    const char* advice =
        "After a switch, two clients could hold its lock. Point it at this cluster. If it has stopped, wait for the "
        "end of the lease, or run etcdctl lease keep-alive --once ID against this cluster.";
    if (Is(MovePhase::kServing))
      advice = "This cluster renews it, too, until the move is finished. Stop that client, or etcd.";
    Add("renewals", Is(MovePhase::kServing) ? Weight::kWarnsAndStops : Weight::kStops,
        "A client renews a lease on etcd directly: ", ListText(ids, "and"), ". ", advice)
        .keys = std::move(keys);
  }

  void EvaluatePermissions() {
    const auto is_open = [](const SurveyedUrl& url) {
      return Answers(url) && !SourceVersion::Of(url.status.version).ChecksPermissionsWhenFenced();
    };
    const auto open = std::ranges::find_if(survey_.urls, is_open);
    if (!survey_.has_users || open == survey_.urls.end() || Is(MovePhase::kLeaving)) return;
    Add("permissions", Weight::kNote, "Once it is fenced, etcd ", open->status.version,
        " lets any user change users and roles, and so read all keys, until it restarts. Right after the switch, stop "
        "its members or restart each one.");
  }

  std::optional<SourceFacts> Facts() const {
    if (!survey_.member.has_value()) return std::nullopt;
    const SurveyedMember& member = *survey_.member;
    return SourceFacts{.fences = fences_,
                       .contents = member.contents,
                       .takes_writes = member.takes_writes,
                       .was_restored = survey_.restored_urls.contains(member.url),
                       .lacks_space = HasOtherAlarm(api::AlarmType::kNoSpace),
                       .may_lack_writes = IsBehind() || IsSplit(),
                       .has_obstacle = std::ranges::any_of(findings_, &storage::SourceFinding::stops)};
  }

  const SourceSurvey& survey_;
  const storage::MoveRecord& record_;
  const MoveMutants& mutants_;
  std::set<uint32_t> fences_;
  std::vector<storage::SourceFinding> findings_;
};

}  // namespace

SourceEvaluation EvaluateSource(const SourceSurvey& survey, const storage::MoveRecord& record, int64_t now,
                                const MoveMutants& mutants) {
  return Evaluate(survey, record, mutants).Run(now);
}

bool IsOneCluster(const std::vector<SurveyedUrl>& urls) { return FindSplit(urls).empty(); }

std::set<uint32_t> FencesIn(const std::vector<api::AlarmMember>& alarms, const storage::MoveRecord& record) {
  std::set<uint32_t> fences;
  for (const api::AlarmMember& alarm : alarms) {
    if (alarm.alarm == api::AlarmType::kCorrupt && record.IsFenceId(alarm.member_id))
      fences.insert(static_cast<uint32_t>(alarm.member_id));
  }
  return fences;
}

// etcd's pages can be half empty.
int64_t QuotaFor(int64_t bytes) {
  constexpr int64_t kStep = 16 << 20, kBytesMax = int64_t{1} << 60;
  return (2 * std::clamp<int64_t>(bytes, 0, kBytesMax) / kStep + 1) * kStep;
}

}  // namespace regent::server
