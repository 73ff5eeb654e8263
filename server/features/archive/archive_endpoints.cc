#include "server/features/archive/archive_endpoints.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "server/admin/await_status.h"
#include "server/admin/control_endpoints.h"
#include "server/admin/describe.h"
#include "server/base/bucket/retrying_bucket.h"
#include "server/base/config/duration.h"
#include "server/base/runtime/printable.h"
#include "server/features/archive/describe_archive.h"

namespace regent::server {
namespace {

constexpr Duration kFirstTestTimeout = std::chrono::seconds(10);  // an operator waits for the test of the bucket
// A new cluster needs a moment to find its quorum.
constexpr std::chrono::seconds kNewClusterTimeout{5};
constexpr char kNoArchive[] = "The cluster has no archive.";

std::string CauseOf(const absl::Status& status) { return Printable(std::string(status.message())); }

HttpResponse RefuseStart(const absl::Status& why) {
  HttpResponse response = Answer({kExitNot, CauseOf(why)});
  response.status = kArchiveRefused;
  return response;
}

absl::Status CheckClusterForArchive(const ClusterStatus& status) {
  if (!status.quorum) return absl::UnavailableError("the cluster has no quorum: " + AdviceText(status));
  const MemberStatus* const own = FindId(status, status.member_id);
  if (own != nullptr && own->state == MemberState::kCatchingUp)  // it may not know of a running archive
    return absl::UnavailableError(NameOf(status, own->id) + " is catching up: wait, or use another node");
  return absl::OkStatus();
}

// A new timeline replaces the earlier ones in a restore. And an operator who is about to begin a second archive in one place
// may be about to overwrite the site file of the first, which has its only key.
absl::Status CheckDescent(const std::vector<uint64_t>& in_bucket, const std::vector<uint64_t>& ancestors,
                          const SiteFile& site) {
  if (in_bucket.empty() || std::ranges::find_first_of(in_bucket, ancestors) != in_bucket.end()) return absl::OkStatus();
  const bool has_key =
      std::ranges::any_of(in_bucket, [&site](uint64_t timeline) { return timeline >> 32 == site.key.Fingerprint(); });
  return absl::FailedPreconditionError(
      site.place.to + " has an archive" + (has_key ? "" : " with another key") +
      " from which this cluster is not known to descend. To get its data back, run regent init --restore FILE "
      "--move-data-aside with the site file of that archive. Otherwise, choose another prefix. To archive there "
      "anyway" +
      (has_key ? ", so that later restores prefer this cluster's data" : "") + ", add --new-history");
}

CommandAnswer DescribeFirstBase(const ArchiveStatus* archive, std::string_view fingerprint) {
  if (archive == nullptr || std::to_string(archive->timeline >> 32) != fingerprint)
    return {kExitNot, "the cluster has no archive with this key"};
  if (IsRestorable(*archive)) return {kExitDone, "The archive is " + RestorableText(*archive) + "."};
  const std::string& error = ArchiveError(*archive);
  return {kExitNot, RestorableText(*archive) + (error.empty() ? "" : ": " + Printable(error))};
}

std::string UnarchivedText(const ArchiveStatus& archive) {
  if (!IsRestorable(archive)) return "It has no complete base, so nothing can be restored from this timeline.";
  return "It lacks all changes after revision " + std::to_string(archive.progress.restorable.revision) +
         ", which are those of the last " + DurationText(std::chrono::seconds(archive.age_seconds)) + ".";
}

}  // namespace

void ArchiveEndpoints::AddTo(Routes& routes) {
  for (const char* path : {"/archive/test", "/archive/start"})
    routes.Add({"POST", path, std::bind_front(&ArchiveEndpoints::Start, this)});
  routes.Add({"POST", "/archive/site-file", [this](const HttpRequest&, HttpDone done) {
                const std::optional<SiteFile> site = archive_.site_file();
                done(site.has_value() ? WithExit(kExitDone, "text/plain", FormatSiteFile(*site))
                                      : Answer({kExitNot, kNoArchive}));
              }});
  routes.Add({"GET", "/archive/base", [this](const HttpRequest& request, HttpDone done) {
                done(Answer(DescribeFirstBase(archive_.status().get(), request.Query("key"))));
              }});
  const auto show = [this](const HttpRequest& request, const ClusterStatus& status) {
    return AnswerWith(request, status, ArchiveStatusPart(archive_.status().get(), status));
  };
  routes.Add({"GET", "/archive/status", HandleWithStatus(control_, loop_, show)});
  routes.Add({"POST", "/archive/stop", std::bind_front(&ArchiveEndpoints::StopArchive, this)});
}

void ArchiveEndpoints::StopArchive(const HttpRequest& request, HttpDone done) {
  absl::StatusOr<std::chrono::nanoseconds> timeout = kArchiveStopTimeout;
  if (request.HasQuery("timeout")) timeout = ParseOwnDuration(request.Query("timeout"));
  if (!timeout.ok()) return done(Answer({kExitNoAnswer, CauseOf(timeout.status())}));
  const StopTerms terms{.timeout = *timeout, .may_lose = request.HasQuery("yes")};
  AwaitQuorum(
      control_, loop_, [done = std::move(done)](const CommandAnswer& answer) mutable { done(Answer(answer)); },
      [this, terms](const ClusterStatus& status, OperatorCommands::Done answer) {
        RecordStop(status, terms, std::move(answer));
      });
}

// The timeline is recorded before the last upload, so that the archive itself shows that it was stopped. If that fails, as
// with an older command format, the only consequence is that the next start in this place needs --new-history.
void ArchiveEndpoints::RecordStop(const ClusterStatus& status, StopTerms terms, OperatorCommands::Done done) {
  auto record_timeline = [this, terms, known = status.timelines,
                          done = std::move(done)](const absl::Status& waived) mutable {
    if (!waived.ok()) return done({kExitNot, "cannot stop the archive: " + CauseOf(waived)});
    const std::shared_ptr<const ArchiveStatus> archive = archive_.status();
    if (archive == nullptr) return done({kExitDone, kNoArchive});
    control_.ChangeSetting(
        storage::TimelinesSetting(std::move(known), archive->timeline),
        [this, terms, done = std::move(done)](const absl::Status&) mutable { Flush(terms, std::move(done)); });
  };
  if (!status.expects_archive) return record_timeline(absl::OkStatus());
  control_.ChangeSetting({storage::kExpectArchiveSetting, ""}, std::move(record_timeline));
}

void ArchiveEndpoints::Start(const HttpRequest& request, HttpDone done) {
  const absl::StatusOr<SiteFile> site = ParseSiteFile(request.body);
  if (!site.ok()) return done(RefuseStart(site.status()));
  const bool only_tests = request.path == "/archive/test";
  const OtherArchives others = request.HasQuery("new-history") ? OtherArchives::kAllowed : OtherArchives::kRefused;
  Check(*site, others,
        [this, only_tests, site = *site, done = std::move(done)](const BucketTester::Result& checked) mutable {
          if (!checked.ok()) return done(RefuseStart(checked.status()));
          std::string text =
              (only_tests ? "The server can use " : "The cluster archives to ") + Printable(site.place.to) + ".";
          for (const std::string& warning : checked->warnings) text += "\nWarning: " + Printable(warning);
          if (only_tests) return done(Answer({kExitDone, text}));
          Begin(site, text, std::move(done));
        });
}

void ArchiveEndpoints::Check(const SiteFile& site, OtherArchives others, BucketTester::Done done) {
  const auto is_ready = [](const ClusterStatus& status) { return CheckClusterForArchive(status).ok(); };
  auto test = [this, site, others, done = std::move(done)](const ClusterStatus& status, bool) mutable {
    absl::Status checked = CheckClusterForArchive(status);
    checked.Update(CheckSameArchive(site));
    if (!checked.ok()) return done(checked);
    const std::optional<ArchiveControl::Access> running = archive_.access();
    const bool leaves_witness = status.witness.has_value() && status.witness->to == site.place.to &&
                                running.has_value() &&
                                running->bucket.place.secret_access_key != site.place.secret_access_key;
    BucketOptions options{.place = site.place};
    if (const auto archive = archive_.status(); archive != nullptr && !archive->settings.proxy.empty())
      options.place.proxy = archive->settings.proxy;
    const std::string failure = NameOf(status, status.member_id) + " cannot use " + site.place.to + ": ";
    auto bucket = std::make_shared<RetryingBucket>(open_(options), RetryRules{.first_timeout = kFirstTestTimeout});
    const bool must_descend = !running.has_value() && others == OtherArchives::kRefused;
    tester_.Test(std::move(bucket), [failure, leaves_witness, must_descend, site, ancestors = status.timelines,
                                     done = std::move(done)](BucketTester::Result tested) mutable {
      if (!tested.ok()) return done(absl::Status(tested.status().code(), failure + CauseOf(tested.status())));
      if (leaves_witness)
        tested->warnings.emplace_back(
            "the witness keeps its own credentials: to give it these, run regent witness start");
      const absl::Status descends = must_descend ? CheckDescent(tested->timelines, ancestors, site) : absl::OkStatus();
      done(descends.ok() ? tested : descends);
    });
  };
  AwaitStatus(control_, loop_, kNewClusterTimeout, is_ready, std::move(test));
}

absl::Status ArchiveEndpoints::CheckSameArchive(const SiteFile& site) const {
  const std::optional<ArchiveControl::Access> running = archive_.access();
  if (!running.has_value()) return absl::OkStatus();
  const bool has_key = running->key == site.key;
  if (has_key && running->bucket.place.to == site.place.to) return absl::OkStatus();
  return absl::AlreadyExistsError(
      "the cluster archives to " + running->bucket.place.to + " already" + (has_key ? "" : ", with another key") +
      ". Use the site file of that archive. If that file is lost, regent archive start FILE without other flags "
      "writes it again. To begin another archive, run regent archive stop first, which makes the cluster forget its "
      "key");
}

void ArchiveEndpoints::Begin(const SiteFile& site, const std::string& text, HttpDone done) {
  // Another start may have succeeded while the bucket was tested.
  if (const absl::Status same = CheckSameArchive(site); !same.ok()) return done(RefuseStart(same));
  archive_.Begin(site, [text, done = std::move(done)](const absl::Status& begun) mutable {
    if (begun.ok()) return done(Answer({kExitDone, text}));
    if (absl::IsAlreadyExists(begun) || absl::IsFailedPrecondition(begun)) return done(RefuseStart(begun));
    done(Answer({kExitNot, "the archive may not have started: " + CauseOf(begun)}));
  });
}

void ArchiveEndpoints::Flush(StopTerms terms, OperatorCommands::Done done) {
  const std::shared_ptr<const ArchiveStatus> before = archive_.status();
  if (before == nullptr) return done({kExitDone, kNoArchive});
  archive_.MakeRestorePoint(
      [this, terms, before, done = std::move(done)](const absl::StatusOr<uint64_t>& restore_point) mutable {
        if (!restore_point.ok()) return End(terms, CauseOf(restore_point.status()), std::move(done));
        const auto is_over = [this, before, number = *restore_point](const ClusterStatus&) {
          const std::shared_ptr<const ArchiveStatus> now = archive_.status();
          return now == nullptr || (now->timeline == before->timeline && now->progress.restorable.number >= number);
        };
        AwaitStatus(control_, loop_, terms.timeout, is_over,
                    [this, terms, done = std::move(done)](const ClusterStatus&, bool holds) mutable {
                      const std::shared_ptr<const ArchiveStatus> now = archive_.status();
                      if (holds || now == nullptr) return End(terms, "", std::move(done));
                      const std::string& error = ArchiveError(*now);
                      End(terms, error.empty() ? "the upload takes longer than --timeout" : Printable(error),
                          std::move(done));
                    });
      });
}

void ArchiveEndpoints::End(StopTerms terms, const std::string& obstacle, OperatorCommands::Done done) {
  const std::shared_ptr<const ArchiveStatus> last = archive_.status();
  if (last == nullptr) return done({kExitDone, kNoArchive});
  if (!obstacle.empty() && !terms.may_lose) {
    return done({kExitNot, "cannot archive the last changes: " + obstacle + "\nThe archive keeps running. " +
                               UnarchivedText(*last) + "\nTo stop it anyway: regent archive stop --yes"});
  }
  const std::string complete = "It ends at revision " + std::to_string(last->progress.restorable.revision) + ".";
  std::string text = "The archive is stopped. " + (obstacle.empty() ? complete : UnarchivedText(*last)) +
                     "\nIts objects stay in " + Printable(last->to) + ". Keep the site file to restore them.";
  archive_.End([text = std::move(text), done = std::move(done)](const absl::Status& ended) mutable {
    if (!ended.ok()) return done({kExitNot, "the archive may not have stopped: " + CauseOf(ended)});
    done({kExitDone, std::move(text)});
  });
}

}  // namespace regent::server
