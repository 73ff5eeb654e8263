#include "server/cli/fleet.h"

#include <unistd.h>

#include <iostream>

#include "api/contract/status_macros.h"
#include "server/admin/operator_commands.h"
#include "server/base/bucket/open_bucket.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/duration.h"
#include "server/cli/archive/archive_start.h"
#include "server/cli/output.h"
#include "server/features/fleet/fleet_output.h"

namespace regent::server {
namespace {

struct FleetArguments {
  BucketPlace place;
  std::chrono::nanoseconds silent_after = kSiteSilentAfter;
  std::string (*format)(const Fleet&) = FleetText;
};

Command FleetDefinition() {
  return {.name = "fleet",
          .arguments = "s3://BUCKET/PREFIX",
          .summary = "List the sites that report to a bucket, worst first.",
          .details =
              "A cluster reports there after regent set fleet=s3://BUCKET/PREFIX. The command runs on any machine,\n"
              "and its credentials need only the permissions to list and to read.\n"
              "Exit code: 0 if no site needs attention, 1 if a site does, 3 if the sites cannot be listed or there are "
              "none.\n",
          .examples =
              "  regent fleet s3://backups/fleet --credentials=credentials\n"
              "  regent fleet s3://backups/fleet --credentials=credentials --html >fleet.html\n",
          .flags = {"--json", "--html", "--prometheus",
                    "--silent-after=", "--endpoint=", "--region=", "--credentials=", "--cacert=", "--proxy="},
          .asks_server = false,
          .needs_root = false};
}

std::vector<FlagText> FleetFlags() {
  return WithPlaceFlags({{"--silent-after=", "  --silent-after=15m  a site is silent if its last report is older\n"},
                         {"--json", "  --json           print JSON; docs/reference/json.md lists the fields\n"},
                         {"--html", "  --html           print a web page\n"},
                         {"--prometheus", "  --prometheus     print metrics in Prometheus' text format\n"}});
}

absl::StatusOr<FleetArguments> ReadFleetArguments(const SplitArguments& parsed) {
  if (!parsed.error.empty()) return absl::InvalidArgumentError(parsed.error);
  if (parsed.words.size() != 1 || !IsS3({.to = parsed.words[0]}))
    return absl::InvalidArgumentError("expected one place, as s3://BUCKET/PREFIX");
  FleetArguments arguments;
  PlaceFlags flags;
  for (const auto& [flag, value] : parsed.flags) {
    if (IsPlaceFlag(flag)) {
      flags[flag] = value;
    } else if (flag == "silent-after") {
      REGENT_ASSIGN_OR_RETURN(arguments.silent_after, ParseOwnDuration(value));
    } else if (arguments.format != FleetText) {
      return absl::InvalidArgumentError("give only one of --json, --html and --prometheus");
    } else {
      arguments.format = flag == "json" ? FleetJson : flag == "html" ? FleetPage : FleetMetrics;
    }
  }
  if (!flags.contains("credentials"))
    return absl::InvalidArgumentError("give the bucket's key with --credentials=FILE");
  REGENT_ASSIGN_OR_RETURN(arguments.place, PlaceWithFlags({.to = parsed.words[0]}, flags));
  return arguments;
}

absl::StatusOr<size_t> PrintFleet(const FleetArguments& arguments) {
  const auto open = [&arguments] {
    return std::make_unique<RetryingBucket>(OpenBucket({.place = arguments.place}),
                                            RetryRules{.first_timeout = std::chrono::seconds(10), .retries = 3});
  };
  REGENT_ASSIGN_OR_RETURN(const Fleet fleet, ReadFleet(open, arguments.silent_after / std::chrono::seconds(1)));
  Output output(STDOUT_FILENO);
  absl::Status printed = output.Write(arguments.format(fleet));
  if (printed.ok()) printed = output.Flush();
  if (!printed.ok() && !absl::IsCancelled(printed)) return printed;
  return CountNeedingPerson(fleet);
}

}  // namespace

SubCommand FleetCommand() { return DescribeCommand(FleetDefinition(), FleetFlags()); }

int RunFleet(const std::vector<std::string>& words) {
  const SplitArguments parsed = Split(FleetDefinition(), words);
  if (parsed.help) {
    std::cout << FleetCommand().text;
    return kExitDone;
  }
  const absl::StatusOr<FleetArguments> arguments = ReadFleetArguments(parsed);
  if (!arguments.ok()) {
    std::cerr << UsageErrorText("fleet", std::string(arguments.status().message()));
    return kExitNoAnswer;
  }
  const absl::StatusOr<size_t> needing_person = PrintFleet(*arguments);
  if (needing_person.ok()) return *needing_person == 0 ? kExitDone : kExitNot;
  std::cerr << "regent fleet: " << needing_person.status().message() << "\n";
  return kExitNoAnswer;
}

}  // namespace regent::server
