#include "server/startup/restore/restore_arguments.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <map>
#include <string_view>
#include <utility>
#include <variant>

#include "server/base/config/flags.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/config/suggestion.h"
#include "server/startup/restore/archive_target.h"

namespace regent::server {
namespace {

// Flags that the server has as well. They have the same syntax and defaults there.
constexpr std::array<std::string_view, 6> kServerFlags = {
    "data-dir", "wal-dir", "name", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls"};
constexpr std::array<std::string_view, 2> kNumbers = {"bump-revision", "initial-memory-map-size"};
constexpr std::string_view kSourceLogFlag = "source-wal-dir";

template <size_t size>
bool IsIn(const std::array<std::string_view, size>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

ParsedRestore RefuseRestore(std::string error) { return {.error = std::move(error)}; }

std::optional<int64_t> ParseCount(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number < 0) return std::nullopt;
  return number;
}

absl::Status SetOwnOption(std::string_view name, const std::string& value, RestoreArguments& arguments) {
  if (IsTargetOption(name)) return SetTargetOption(name, value, std::time(nullptr), arguments.target);
  if (IsPlaceFlag(name)) {
    arguments.place[std::string(name)] = value;
    return absl::OkStatus();
  }
  if (name == kSourceLogFlag) {
    arguments.source_wal_dir = value;
    return absl::OkStatus();
  }
  const std::optional<int64_t> number = ParseCount(value);
  if (!number.has_value())
    return absl::InvalidArgumentError("--" + std::string(name) + ": \"" + value + "\" is not a valid number");
  if (name == "bump-revision") arguments.revisions.bump = *number;
  return absl::OkStatus();
}

absl::Status SetRestoreDefaults(ParsedFlags& flags) {
  return flags.settings.self_healing ? SetHealingDefaults(ThisMachine(), flags) : absl::OkStatus();
}

}  // namespace

ParsedRestore ParseRestore(const std::vector<std::string>& words) {
  RestoreArguments arguments;
  std::vector<std::string> of_server, files;
  bool mark_compacted = false;
  const std::map<std::string_view, bool*> switches = {{"skip-hash-check", &arguments.skip_hash_check},
                                                      {"allow-incomplete", &arguments.allows_incomplete},
                                                      {"keep-revisions", &arguments.revisions.keeps},
                                                      {"mark-compacted", &mark_compacted},
                                                      {"list", &arguments.list},
                                                      {"if-exists", &arguments.if_exists}};
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (word.size() < 2 || word[0] != '-') {
      files.push_back(words[i]);
      continue;
    }
    const std::string_view flag = word.substr(word[1] == '-' ? 2 : 1);
    const std::string_view name = flag.substr(0, flag.find('='));
    std::string value(flag.substr(std::min(name.size() + 1, flag.size())));
    const bool joined = name.size() < flag.size();
    if (name == "help" || name == "h") return {.help = true};
    if (name == "self-healing") {
      of_server.push_back(words[i]);
      continue;
    }
    if (switches.contains(name)) {
      if (joined && value != "true" && value != "false")
        return RefuseRestore("--" + std::string(name) + " is true or false");
      *switches.at(name) = value != "false";
      continue;
    }
    if (!IsIn(kServerFlags, name) && !IsIn(kNumbers, name) && !IsTargetOption(name) && !IsPlaceFlag(name) &&
        name != kSourceLogFlag)
      return RefuseRestore("unknown flag " + words[i] + SuggestFlag(name, RestoreHelp()));
    if (!joined && i + 1 == words.size()) return RefuseRestore("--" + std::string(name) + " needs a value");
    if (!joined) value = words[++i];
    if (IsIn(kServerFlags, name)) {
      of_server.push_back("--" + std::string(name) + "=" + value);
      continue;
    }
    if (const absl::Status set = SetOwnOption(name, value, arguments); !set.ok())
      return RefuseRestore(std::string(set.message()));
  }
  if (files.empty()) return RefuseRestore("name the snapshot file, or the directory of the backups");
  if (files.size() > 1) return RefuseRestore("unexpected argument \"" + files[1] + "\"");
  if ((arguments.revisions.bump > 0) != mark_compacted) {
    return RefuseRestore("--mark-compacted required if --bump-revision > 0, and only then");
  }
  FlagsOrError parsed = ParseFlags(of_server, {});
  if (const auto* error = std::get_if<UsageError>(&parsed)) return RefuseRestore(error->message);
  if (const absl::Status set = SetRestoreDefaults(std::get<ParsedFlags>(parsed)); !set.ok())
    return RefuseRestore(std::string(set.message()));
  arguments.source = files[0];
  arguments.settings = std::move(std::get<ParsedFlags>(parsed).settings);
  return {.arguments = std::move(arguments)};
}

std::string RestoreHelp() {
  return "Usage: regent restore FILE|BACKUPS --data-dir DIR [flags]\n"
         "\n"
         "Create the data directory of a member from FILE, a snapshot file of Regent or etcd, or from the newest\n"
         "backup in BACKUPS, the directory of --backup-dir or of regent backup --to. For an older backup, name its "
         "file.\n"
         "For a cluster that regent init has made, use regent init --restore instead.\n"
         "For a static cluster, run the command for each member, with the same backup and the same --initial-cluster.\n"
         "\n"
         "FILE may also be the SQLite database of kine or k8s-dqlite (keep its -wal file beside it), the data\n"
         "directory of a stopped etcd, or a backup of MicroK8s. Each may be in a directory, or in a zip, tar or\n"
         "gzip file, such as the directory server/db of k3s, a snapshot of RKE, or the archive of k0s backup.\n"
         "FILE may be a data directory of Regent that has lost its log or its identity, too.\n"
         "The source is never changed. Read the warnings: they say if data may be missing.\n"
         "\n"
         "If FILE is the site file of an archive, the newest state is restored, or the one that these flags choose.\n"
         "A site file may come from a pipe, or as -.\n"
         "\n"
         "  --time TIME          a second, such as 2026-01-02T03:04:05Z or \"10m ago\"\n"
         "  --revision N         a revision\n"
         "  --timeline ID        one of several timelines; regent archive list FILE shows them\n"
         "  --credentials FILE, --endpoint URL, --region NAME, --cacert FILE, --proxy URL\n"
         "                       replace the values of the site file, as in regent archive start\n"
         "\n"
         "  --list               only list the backups in BACKUPS\n"
         "  --if-exists          succeed without a restore if FILE does not exist, as in an init container\n"
         "  --source-wal-dir DIR\n"
         "                       the log of FILE, if that is a data directory whose server had a separate --wal-dir\n"
         "  --data-dir DIR       the new data directory, which must be empty or missing. Default: NAME.etcd\n"
         "  --wal-dir DIR        a separate directory for the log, which must not exist\n"
         "  --self-healing       for a server with that flag: the machine's host name and address are the defaults\n"
         "  --name NAME          the name of this member. Default: default\n"
         "  --initial-cluster NAME=URL,...\n"
         "                       all members of the new cluster. Default: default=http://localhost:2380\n"
         "  --initial-cluster-token TOKEN\n"
         "                       a name for the cluster, so that its members differ from those of others.\n"
         "                       Default: etcd-cluster\n"
         "  --initial-advertise-peer-urls URL,...\n"
         "                       the peer URLs of this member. Default: http://localhost:2380\n"
         "  --skip-hash-check    accept a file without a hash, such as a copy of member/snap/db\n"
         "  --allow-incomplete   accept a source that is known to lack data, such as a database with a damaged -wal "
         "file\n"
         "\n"
         "A single node begins at a revision that is derived from the time, and is above all that clients have seen.\n"
         "Several members must agree on their revision, so for Kubernetes' data, they need one of these flags.\n"
         "\n"
         "  --bump-revision N    increase the revision by N; on a single node, by at least N\n"
         "  --mark-compacted     required with --bump-revision: reads and watches at older revisions fail\n"
         "  --keep-revisions     keep the source's revision and history, so that later revisions repeat. Together "
         "with\n"
         "                       --bump-revision, the revision rises by exactly N\n"
         "\n"
         "Exit code: 0 success, 1 failure, 2 wrong usage.\n"
         "\n"
         "Examples:\n"
         "  regent restore --list /root/backups\n"
         "  regent restore /root/backups --self-healing --data-dir /var/lib/regent\n"
         "  regent restore site.archive --data-dir restored --time \"10m ago\"\n";
}

SubCommand RestoreCommand() {
  return {.name = "restore",
          .help = "Create a data directory from a snapshot, backup or archive.",
          .words = {},
          .flags = {"--data-dir",
                    "--wal-dir",
                    "--source-wal-dir",
                    "--name",
                    "--initial-cluster",
                    "--initial-cluster-token",
                    "--initial-advertise-peer-urls",
                    "--bump-revision",
                    "--mark-compacted",
                    "--keep-revisions",
                    "--skip-hash-check",
                    "--allow-incomplete",
                    "--self-healing",
                    "--list",
                    "--if-exists",
                    "--time",
                    "--revision",
                    "--timeline",
                    "--credentials",
                    "--endpoint",
                    "--region",
                    "--cacert",
                    "--proxy",
                    "--help"},
          .text = RestoreHelp()};
}

}  // namespace regent::server
