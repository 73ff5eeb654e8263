#include "server/cli/archive/archive_start.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <system_error>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/site_files.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/terminal_line.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "server/cli/output.h"
#include "server/features/archive/archive_endpoints.h"

namespace regent::server {
namespace {

using ArchiveFlags = PlaceFlags;

constexpr std::chrono::minutes kFirstBaseTimeout{10};
constexpr std::chrono::minutes kBucketTestTimeout{5};  // the server's calls to the bucket fail earlier

Command ArchiveChangeCommand(const std::string& name) {
  if (name == "stop") {
    return {.name = "archive stop",
            .summary = "Archive the last changes, and stop the archive of the cluster.",
            .details = "The cluster forgets the key and the credentials. The bucket keeps its objects.\n",
            .examples = "  regent archive stop\n",
            .flags = {"--yes", "--timeout="}};
  }
  std::vector<std::string_view> flags = {
      "--to=", "--endpoint=", "--region=", "--credentials=", "--cacert=", "--proxy="};
  if (name == "prepare") {
    return {
        .name = "archive prepare",
        .summary = "Print a site file with a new key.",
        .details = "The output is a secret. Nothing is tested or started until regent archive start gets the file.\n",
        .examples = "  regent archive prepare --to=s3://backups/site1 --credentials=credentials >site.archive\n",
        .flags = flags,
        .asks_server = false,
        .needs_root = false};
  }
  flags.insert(flags.end(), {"--new-history", "--timeout="});
  return {.name = "archive start",
          .arguments = "FILE",
          .summary = "Start the archive of the cluster, and wait until it can be restored.",
          .details =
              "The server tests the bucket. The command then writes the site file FILE, with the place, the\n"
              "credentials and a new key. Keep a copy at another site: nothing can be restored without it.\n"
              "If FILE exists, it keeps its key and its --to. Other flags replace its values, also in the cluster.\n"
              "If FILE is lost while the archive runs, the command without --to writes it again.\n",
          .examples =
              "  regent archive start site.archive --to=s3://backups/site1 --credentials=credentials\n"
              "  regent archive start site.archive --to=/mnt/archive\n"
              "  regent archive start site.archive --credentials=new-credentials\n",
          .flags = flags};
}

std::vector<FlagText> ArchiveChangeFlags(const std::string& name) {
  return WithSocketFlags(WithPlaceFlags(
      {{"--to=", "  --to=PLACE       s3://BUCKET/PREFIX, or the absolute path of a directory that all nodes share\n"},
       {"--new-history",
        "  --new-history    start even if the place has an archive from which this cluster does not descend\n"},
       {"--yes", "  --yes            stop even if the last changes cannot be archived\n"},
       {"--timeout=", name == "stop" ? "  --timeout=30s    how long to wait for the last changes\n"
                                     : "  --timeout=10m    how long to wait for the first base\n"}}));
}

// Returns the text of a success. FailedPrecondition: the server has changed nothing. Unavailable: no server answers.
absl::StatusOr<std::string> ArchiveAnswer(absl::StatusOr<ControlResponse> response) {
  if (!response.ok()) return absl::UnavailableError(response.status().message());
  if (response->exit_code == kExitDone) return response->body;
  if (response->status == kHttpNotFound) return absl::FailedPreconditionError(kOlderServer);
  if (response->body.ends_with('\n')) response->body.pop_back();
  if (response->status == kArchiveRefused) return absl::FailedPreconditionError(response->body);
  return response->exit_code == kExitNoAnswer ? absl::UnavailableError(response->body)
                                              : absl::UnknownError(response->body);
}

absl::StatusOr<std::string> AskArchive(const std::string& socket, const ControlRequest& request) {
  return ArchiveAnswer(SendToControlSocket(socket, request));
}

absl::StatusOr<std::string> PostSite(const std::string& socket, const std::string& path, const SiteFile& site) {
  const TerminalLine line;
  line.Show("Testing " + site.place.to);
  return AskArchive(socket,
                    {.method = "POST", .target = path, .timeout = kBucketTestTimeout, .body = FormatSiteFile(site)});
}

absl::Status AwaitFirstBase(const std::string& socket, const SiteFile& site, Duration timeout) {
  const MonotonicTime deadline = SteadyNow() + timeout;
  const ControlRequest request{.method = "GET",
                               .target = "/archive/base?key=" + std::to_string(site.key.Fingerprint())};
  const TerminalLine line;
  const auto is_final = [&](const ControlResponse& response) {
    const absl::Status base = ArchiveAnswer(response).status();
    line.Show(base.ok() ? "" : "Waiting: " + std::string(base.message().substr(0, base.message().find(':'))));
    return base.ok() || SteadyNow() >= deadline;
  };
  const absl::StatusOr<std::string> answer = ArchiveAnswer(PollControlSocket(socket, request, is_final, {timeout}));
  if (!answer.ok()) {
    return absl::DeadlineExceededError("the archive has started, but " + std::string(answer.status().message()) +
                                       "\nThe cluster keeps trying; regent status shows its progress.");
  }
  std::cout << *answer;
  return absl::OkStatus();
}

std::string WarnOfLocalDisk(const std::string& to) {
  constexpr auto kLocalTypes = std::to_array<uint32_t>(
      {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC, TMPFS_MAGIC, OVERLAYFS_SUPER_MAGIC});
  struct statfs system {};
  if (!to.starts_with('/') || statfs(to.c_str(), &system) != 0) return "";
  if (std::ranges::count(kLocalTypes, static_cast<uint32_t>(system.f_type)) == 0) return "";
  return "Warning: " + Printable(to) + " is not a network mount, so the archive is lost with this machine.\n";
}

std::string WarnOfPlace(const BucketPlace& place) {
  if (place.session_token.empty()) return WarnOfLocalDisk(place.to);
  return "Warning: These credentials have a session token, so they expire, usually within hours. Uploads and restores "
         "then fail. Use an access key that does not expire.\n";
}

absl::Status StartAndAwait(const std::string& socket, const std::string& path, const SiteFile& site, Duration timeout) {
  REGENT_ASSIGN_OR_RETURN(const std::string begun, PostSite(socket, path, site));
  std::cout << begun << WarnOfPlace(site.place) << std::flush;
  return AwaitFirstBase(socket, site, timeout);
}

absl::Status PrintNewSite(const ArchiveFlags& flags) {
  SiteFile site{.key = storage::ArchiveKey::Generate()};
  REGENT_ASSIGN_OR_RETURN(site.place, PlaceWithFlags({}, flags));
  if (IsS3(site.place)) std::cerr << WarnOfPlace(site.place);
  KeepOutputPrivate();
  if (!(std::cout << FormatSiteFile(site) << std::flush)) return absl::DataLossError("cannot write the output");
  return absl::OkStatus();
}

// `stored`: the result of reading `path`.
absl::StatusOr<SiteFile> ChooseSite(const std::string& path, const absl::StatusOr<SiteFile>& stored,
                                    const ArchiveFlags& flags, const std::string& socket) {
  if (!stored.ok() && !absl::IsNotFound(stored.status())) return stored.status();
  SiteFile site = stored.value_or(SiteFile{.key = storage::ArchiveKey::Generate()});
  if (!stored.ok() && !flags.contains("to")) {
    const absl::StatusOr<std::string> running = AskArchive(socket, {.method = "POST", .target = "/archive/site-file"});
    if (!running.ok())
      return absl::InvalidArgumentError("there is no site file " + Printable(path) +
                                        ": to create it, name the place with --to");
    REGENT_ASSIGN_OR_RETURN(site, ParseSiteFile(*running));
  }
  REGENT_ASSIGN_OR_RETURN(site.place, PlaceWithFlags(site.place, flags));
  if (stored.ok() && site.place.to != stored->place.to) {
    return absl::AlreadyExistsError(Printable(path + " belongs to the archive in " + stored->place.to) +
                                    ": name a new file for another place");
  }
  return site;
}

absl::Status StartFromFile(const std::string& path, const ArchiveFlags& flags, const std::string& socket,
                           Duration timeout) {
  const absl::StatusOr<SiteFile> stored = ReadSiteFile(path);
  REGENT_ASSIGN_OR_RETURN(const SiteFile site, ChooseSite(path, stored, flags, socket));
  const std::string query = flags.contains("new-history") ? "?new-history" : "";
  if (stored.ok() && site == *stored) return StartAndAwait(socket, "/archive/start" + query, site, timeout);
  if (!stored.ok() &&
      std::ranges::none_of(flags, [](const auto& flag) { return flag.first == "to" || IsPlaceFlag(flag.first); })) {
    REGENT_RETURN_IF_ERROR(WriteSiteFile(path, site));  // that needs neither a quorum nor the bucket
    std::cout << "Wrote " << Printable(path)
              << " for the running archive. Keep a copy in a safe place at another site.\n";
    return absl::OkStatus();
  }
  REGENT_RETURN_IF_ERROR(PostSite(socket, "/archive/test" + query, site).status());
  REGENT_RETURN_IF_ERROR(WriteSiteFile(path, site));
  const absl::StatusOr<std::string> begun = PostSite(socket, "/archive/start" + query, site);
  if (absl::IsFailedPrecondition(begun.status()) && !stored.ok()) {
    std::error_code ignored;  // a file that stays does no harm
    std::filesystem::remove(path, ignored);
    return begun.status();
  }
  if (!begun.ok()) {
    return {begun.status().code(), std::string(begun.status().message()) + "\nKeep " + Printable(path) +
                                       ", which has been written, and run the command again."};
  }
  std::cout << *begun << WarnOfPlace(site.place) << (stored.ok() ? "Updated " : "Wrote ") << Printable(path)
            << ". It has the key and the credentials, and nothing can be restored without it.\n"
               "Keep a copy in a safe place at another site. For Kubernetes, also keep its CAs, sa.key and the\n"
               "encryption configuration there: the archive does not contain them.\n"
            << std::flush;
  return AwaitFirstBase(socket, site, timeout);
}

// Returns the error, if any.
std::string ReadChangeArguments(const Command& command, const SplitArguments& parsed, ArchiveFlags& flags,
                                ControlRequest& request) {
  if (!parsed.error.empty()) return parsed.error;
  const size_t word_count = command.arguments.empty() ? 0 : 1;
  if (parsed.words.size() < word_count) return "name the site file, such as site.archive";
  if (parsed.words.size() > word_count) return "unexpected argument \"" + parsed.words[word_count] + "\"";
  for (const auto& [flag, value] : parsed.flags) {
    if (std::string error = SetRequestFlag(flag, value, request); !error.empty()) return error;
    flags[flag] = value;
  }
  return "";
}

}  // namespace

int RunArchiveChange(const std::string& name, const std::vector<std::string>& words,
                     const std::map<std::string, std::string>& environment) {
  const Command command = ArchiveChangeCommand(name);
  const SplitArguments parsed = Split(command, words);
  if (parsed.help) {
    std::cout << HelpText(command, ArchiveChangeFlags(name));
    return kExitDone;
  }
  ArchiveFlags flags;
  ControlRequest request{.method = "POST", .timeout = name == "stop" ? kArchiveStopTimeout : kFirstBaseTimeout};
  if (const std::string error = ReadChangeArguments(command, parsed, flags, request); !error.empty()) {
    std::cerr << UsageErrorText(command.name, error);
    return kExitNoAnswer;
  }
  const std::string socket = FindControlSocket(request, environment);
  if (name == "stop") {
    request.target = "/archive/stop?timeout=" + std::to_string(request.timeout.count()) + "ns" +
                     (flags.contains("yes") ? "&yes" : "");
    return SendAndPrint(command.name, socket, request);
  }
  const absl::Status status =
      name == "prepare" ? PrintNewSite(flags) : StartFromFile(parsed.words[0], flags, socket, request.timeout);
  if (status.ok()) return kExitDone;
  std::cerr << "regent " << command.name << ": " << status.message() << "\n";
  return absl::IsUnavailable(status) || absl::IsInvalidArgument(status) ? kExitNoAnswer : kExitNot;
}

absl::Status StartArchive(const std::string& socket, const SiteFile& site) {
  return StartAndAwait(socket, "/archive/start", site, kFirstBaseTimeout);
}

std::vector<FlagText> WithPlaceFlags(std::vector<FlagText> texts) {
  texts.insert(texts.begin() + 1,
               {{"--endpoint=", "  --endpoint=URL   of the storage service. Default: that of AWS\n"},
                {"--region=", "  --region=NAME    default: the one in the endpoint's name, else us-east-1\n"},
                {"--credentials=",
                 "  --credentials=FILE  has aws_access_key_id and aws_secret_access_key, like ~/.aws/credentials\n"},
                {"--cacert=", "  --cacert=FILE    the CA certificates of the endpoint. Default: those of the system\n"},
                {"--proxy=", "  --proxy=URL      an HTTP proxy, as http://HOST:PORT\n"}});
  return texts;
}

SubCommand DescribeArchiveChange(const std::string& name) {
  return DescribeCommand(ArchiveChangeCommand(name), ArchiveChangeFlags(name));
}

}  // namespace regent::server
