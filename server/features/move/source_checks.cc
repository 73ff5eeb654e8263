#include "server/features/move/source_checks.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "api/service/guard.h"
#include "server/admin/describe.h"
#include "server/base/config/url.h"
#include "server/features/move/kine_lists.h"
#include "server/features/move/move_routes.h"
#include "server/features/move/source_version.h"

namespace regent::server {
namespace {

constexpr size_t kSourceUrlsMax = 15;

absl::Status WithSourceAdvice(const absl::Status& status, const SourceMember& member) {
  if (status.ok() || absl::IsAborted(status)) return status;
  const auto mentions = [&status](const char* text) { return absl::StrContains(status.message(), text); };
  if (mentions(api::kCallOfOwnMove))
    return absl::InvalidArgumentError(member.url() + " is this cluster itself: give the URLs of etcd");
  const char* advice =
      member.url().starts_with("http:")
          ? "Check that a voter of etcd serves clients there. With TLS, give --cacert, --cert and --key"
          : "Check that a voter of etcd serves clients there, that --cacert has signed its "
            "certificate for this address, and that it accepts --cert";
  if (member.url().starts_with("unix:"))
    advice = "Check that the socket exists on every node, and that Regent's user may use it";
  if (absl::IsUnimplemented(status)) advice = "Check that etcd or kine serves there. kine takes no --user";
  if (mentions("not supported for learner")) advice = "Name only the members that vote";
  if (mentions("authentication failed")) advice = "Check --user and the password";
  if (mentions("permission denied") || mentions("user name"))
    advice =
        "A move needs the role root: give --user, or such a user's certificate if etcd runs with --client-cert-auth";
  return {status.code(), absl::StrCat(status.message(), ". ", advice)};
}

absl::Status OfDifferentSources(const SourceMember& member) {
  return absl::InvalidArgumentError(absl::StrCat(member.url(), " and ", member.link->source().urls[0],
                                                 " belong to different clusters: give the members of one"));
}

absl::Status CheckSourceUrls(const std::vector<std::string>& urls) {
  if (urls.empty() || urls.size() > kSourceUrlsMax)
    return absl::InvalidArgumentError(absl::StrCat("--from takes 1 to ", kSourceUrlsMax, " URLs"));
  for (const std::string& text : urls) {
    REGENT_ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
    if (url.scheme == "unix" && url.host.starts_with('/')) continue;
    if (url.is_unix() || url.host.empty() || url.port == 0 || url.port > UINT16_MAX)
      return absl::InvalidArgumentError(
          text + ": expected a URL that all nodes can reach, such as https://10.0.0.1:2379 or unix:///run/kine.sock");
  }
  return absl::OkStatus();
}

// kine has no cluster ID, so only its keys show whether all URLs lead to one database, and to that of the copy. A few pages
// suffice for that, and to refuse a version that lists in another way.
absl::Status CheckKine(MoveJob& job, const storage::MoveSource& source) {
  const auto link = std::make_shared<SourceLink>(source, job.context().options, job.context().loop);
  constexpr int64_t kKeys = 150;
  const int64_t own = job.context().revision();
  REGENT_ASSIGN_OR_RETURN(const int64_t newest, job.ReadRevision({link, 0}));
  if (job.context().state().phase == storage::MovePhase::kFollowing) {
    const absl::StatusOr<uint64_t> copied = HashCopyOfKine(job, own, kKeys),
                                   theirs = HashKine(job, {link, 0}, own, kKeys);
    if (newest < own || (copied.ok() && theirs.ok() && *copied != *theirs))
      return absl::FailedPreconditionError(
          source.urls[0] + " has other data than this cluster has copied: use a new Regent cluster for it");
  }
  REGENT_ASSIGN_OR_RETURN(const uint64_t first, HashKine(job, {link, 0}, newest, kKeys));
  for (SourceMember member{link, 1}; member.index < link->size(); ++member.index) {
    const absl::StatusOr<uint64_t> hash = HashKine(job, member, newest, kKeys);
    if (!hash.ok() && !absl::IsOutOfRange(hash.status())) return hash.status();
    if (!hash.ok() || *hash != first) return OfDifferentSources(member);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<IdentifiedSource> IdentifySource(MoveJob& job, const std::shared_ptr<SourceLink>& link) {
  IdentifiedSource found{.source = link->source()};
  for (SourceMember member{link, 0}; member.index < link->size(); ++member.index) {
    const absl::Status of_users = job.Ask(member, HasUsersOnSource()).status();
    const absl::StatusOr<SourceStatus> asked =
        of_users.ok() || absl::IsUnimplemented(of_users) ? job.Ask(member, StatusOnSource()) : of_users;
    REGENT_RETURN_IF_ERROR(WithSourceAdvice(asked.status(), member));
    const SourceStatus& status = *asked;
    found.source.is_kine = !of_users.ok() && status.cluster_id == 0;
    if (!found.source.is_kine) REGENT_RETURN_IF_ERROR(WithSourceAdvice(of_users, member));
    const SourceVersion version = SourceVersion::Of(status.version);
    if (member.index > 0 && status.cluster_id != found.source.cluster_id) return OfDifferentSources(member);
    if (!found.source.is_kine && !version.CanBeFenced()) {
      return absl::FailedPreconditionError(absl::StrCat(
          member.url(), " runs version ", status.version,
          ". A live move needs etcd 3.4.23, 3.5.5 or a later one up to 3.7: upgrade it, or move with regent restore"));
    }
    if (member.index == 0 || version < SourceVersion::Of(found.source.version)) found.source.version = status.version;
    found.source.cluster_id = status.cluster_id;
    found.used_bytes = std::max(found.used_bytes, status.used_bytes);
  }
  return found;
}

absl::StatusOr<storage::MoveSource> CheckSource(MoveJob& job, storage::MoveSource given, int64_t quota_bytes) {
  REGENT_RETURN_IF_ERROR(CheckSourceUrls(given.urls));
  given.cluster_id = 0;
  given.empty_row = job.context().record()->source.empty_row;
  const auto link = std::make_shared<SourceLink>(std::move(given), job.context().options, job.context().loop);
  REGENT_ASSIGN_OR_RETURN(const IdentifiedSource found, IdentifySource(job, link));
  const std::shared_ptr<const storage::MoveRecord> record = job.context().record();
  if (record->state.phase != storage::MovePhase::kNone && found.source.is_kine != record->source.is_kine) {
    return absl::FailedPreconditionError(absl::StrCat("this cluster has copied ", record->source.name(),
                                                      ", but these URLs belong to ", found.source.name(),
                                                      ": use a new Regent cluster for that"));
  }
  if (found.source.is_kine) {
    REGENT_RETURN_IF_ERROR(CheckKine(job, found.source));
    return found.source;
  }
  REGENT_ASSIGN_OR_RETURN(const api::AlarmResult list, job.Ask({link, 0}, AlarmOnSource({})));
  if (record->state.phase != storage::MovePhase::kNone) {
    // The way back can give the source a new ID. Any other etcd would be fenced.
    const bool has_switched = RouteOfRead(record->state) == MoveRoute::kStore;
    if (found.source.cluster_id == record->source.cluster_id ||
        (has_switched && !FencesIn(list.alarms, *record).empty()))
      return found.source;
    return absl::FailedPreconditionError(
        absl::StrCat("this cluster has copied the etcd cluster ", Hexadecimal(record->source.cluster_id),
                     ", but these URLs belong to ", Hexadecimal(found.source.cluster_id),
                     ": use a new Regent cluster for that one"));
  }
  if (!list.alarms.empty()) return absl::FailedPreconditionError(kSourceHasAlarm);
  if (quota_bytes > 0 && found.used_bytes >= quota_bytes) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "etcd has ", BytesText(static_cast<uint64_t>(found.used_bytes)), " of data, but this cluster's quota is ",
        BytesText(static_cast<uint64_t>(quota_bytes)), ": raise --quota-backend-bytes, or compact etcd"));
  }
  return found.source;
}

}  // namespace regent::server
