// Parses the arguments of the commands for a running cluster into a request to the control socket
// (server/admin/control_endpoints.h).
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/config/help.h"
#include "server/cli/command_line.h"

namespace regent::server {

struct ControlRequest {
  std::string method;    // "GET" or "POST"
  std::string target;    // "/status?node=n2"
  std::string data_dir;  // as given; empty: not given
  std::string socket;    // --control-socket, likewise
  // How long the server may take. With --wait, the command also waits for a server that does not run yet.
  std::chrono::nanoseconds timeout{0};
  bool awaits_server = false;
  std::string body;                                    // the place for secrets
  bool is_confirmed = false;                           // --yes
  bool is_json = false;                                // --json
  bool repeats = false;                                // --watch
  std::string backup_to;                               // --to
  std::optional<std::chrono::seconds> kubernetes_ttl;  // set by `token --kubernetes`
};

struct ParsedControl {
  std::optional<ControlRequest> request;
  bool help = false;
  std::string error;  // set if neither of the others is
};

// `words` are the arguments after the command's name. REQUIRES: ControlCommands() has the name.
ParsedControl ParseControl(std::string_view name, const std::vector<std::string>& words);
std::string ControlHelp(std::string_view name);

std::vector<SubCommand> ControlCommands();

// The help for --data-dir and --control-socket, after `texts`.
std::vector<FlagText> WithSocketFlags(std::vector<FlagText> texts);
// Stores --data-dir, --control-socket, --json or --timeout in `request`, and ignores other flags. Returns the error, if any.
std::string SetRequestFlag(const std::string& flag, const std::string& value, ControlRequest& request);

}  // namespace regent::server
