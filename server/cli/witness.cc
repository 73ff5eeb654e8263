#include "server/cli/witness.h"

#include <iostream>

#include "api/contract/status_macros.h"
#include "server/admin/witness_endpoints.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/place_bytes.h"
#include "server/base/bucket/site_files.h"
#include "server/base/runtime/printable.h"
#include "server/cli/archive/archive_start.h"
#include "server/cli/control.h"

namespace regent::server {
namespace {

constexpr std::chrono::minutes kWitnessTrialMax{10};  // with a slow bucket; each request has its own timeout

constexpr char kWitnessHelp[] = R"(Usage: regent witness start|status|stop [FLAG...]

Keep a cluster of two machines highly available. When they lose each other, an S3 bucket decides which one continues.

  start   test the bucket from both machines, and use it
  status  show whether either machine may fail
  stop    stop using it, so that one machine votes alone

regent witness COMMAND --help explains a command.

Examples:
  regent witness start --to=s3://witness/site1 --credentials=credentials
  regent witness status
)";

Command WitnessStatusCommand() {
  return {
      .name = "witness status",
      .summary = "Show whether the witness is in use, and its warnings.",
      .details =
          "Exit code: 0 if the witness has no warning, and is in use or not needed because there are more than two\n"
          "voters. Otherwise 1, also if the cluster has no witness; 3 if no server answers.\n",
      .examples = "  regent witness status\n  regent witness status --json\n",
      .flags = {"--json"}};
}

Command WitnessPart(bool starts) {
  if (!starts)
    return {
        .name = "witness stop",
        .summary = "Stop the witness of the cluster.",
        .details =
            "Of two machines, one then votes alone. The credentials remain in old log and store files for a while,\n"
            "so revoke the key, unless the archive or older disk images still need it.\n"
            "A last check-in holds back older disk images. If it fails or is interrupted, discard those images.\n",
        .examples = "  regent witness stop\n",
        .flags = {"--timeout="}};
  return {
      .name = "witness start",
      .summary = "Start the witness, and wait until two machines are highly available.",
      .details =
          "Without --to, it uses the bucket of the archive, or the witness's present one. Repeat the command\n"
          "to replace the credentials. While the bucket is unreachable, the failure of either machine stops writes.\n",
      .examples =
          "  regent witness start\n"
          "  regent witness start --to=s3://witness/site1 --credentials=credentials\n",
      .flags = {"--to=", "--endpoint=", "--region=", "--credentials=", "--cacert=", "--proxy=", "--timeout="}};
}

std::vector<FlagText> WitnessFlags() {
  return WithSocketFlags(
      WithPlaceFlags({{"--to=", "  --to=PLACE       s3://BUCKET/PREFIX, on neither of the two machines\n"},
                      {"--timeout=", "  --timeout=60s    how long to wait for the change of the voters\n"}}));
}

absl::StatusOr<BucketPlace> ReadWitnessPlace(const PlaceFlags& flags) {
  BucketPlace place;
  if (const auto to = flags.find("to"); to != flags.end()) {
    if (IsS3({.to = to->second})) return PlaceWithFlags(place, flags);
    return absl::InvalidArgumentError(
        "--to=" + Printable(to->second) +
        " is no bucket: use s3://BUCKET/PREFIX, and give the server with --endpoint. A directory cannot be a witness");
  }
  for (const auto& [flag, value] : flags) {
    if (flag == "credentials") {
      REGENT_RETURN_IF_ERROR(ReadCredentials(value, place));
    } else if (IsPlaceFlag(flag)) {
      return absl::InvalidArgumentError("--" + flag + " needs --to and --credentials: give the whole place");
    }
  }
  return place;
}

// Returns the error, if any.
std::string ReadWitnessArguments(const SplitArguments& parsed, ControlRequest& request) {
  if (!parsed.error.empty()) return parsed.error;
  if (!parsed.words.empty()) return "unexpected argument \"" + Printable(parsed.words[0]) + "\"";
  PlaceFlags flags;
  for (const auto& [flag, value] : parsed.flags) {
    if (std::string error = SetRequestFlag(flag, value, request); !error.empty()) return error;
    flags[flag] = value;
  }
  const absl::StatusOr<BucketPlace> place = ReadWitnessPlace(flags);
  if (place.ok()) request.body = EncodePlace(*place);
  return std::string(place.status().message());
}

}  // namespace

SubCommand WitnessCommand() {
  return {.name = "witness",
          .help = "Keep two machines highly available, with a bucket.",
          .words = {},
          .flags = {},
          .text = kWitnessHelp,
          .parts = {DescribeCommand(WitnessPart(/*starts=*/true), WitnessFlags()),
                    DescribeStatusPart(WitnessStatusCommand()),
                    DescribeCommand(WitnessPart(/*starts=*/false), WitnessFlags())}};
}

int RunWitness(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment) {
  const std::string name = words.empty() ? "" : words[0];
  if (name == "status") return RunStatusPart(WitnessStatusCommand(), {words.begin() + 1, words.end()}, environment);
  if (name != "start" && name != "stop") {
    std::cerr << UsageErrorText(
        "witness", "expected start, status or stop" + (name.empty() ? "" : ", not \"" + Printable(name) + "\""));
    return kExitNoAnswer;
  }
  const Command command = WitnessPart(name == "start");
  const SplitArguments parsed = Split(command, {words.begin() + 1, words.end()});
  if (parsed.help) {
    std::cout << HelpText(command, WitnessFlags());
    return kExitDone;
  }
  ControlRequest request{.method = "POST", .timeout = kWitnessTimeout};
  if (const std::string error = ReadWitnessArguments(parsed, request); !error.empty()) {
    std::cerr << UsageErrorText(command.name, error);
    return kExitNoAnswer;
  }
  request.target = "/witness/" + name + "?timeout=" + std::to_string(request.timeout.count()) + "ns";
  request.timeout += kWitnessTrialMax;
  return SendAndPrint(command.name, FindControlSocket(request, environment), request);
}

}  // namespace regent::server
