// The arguments and the help of `regent init` and `regent join` (setup.h).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/cli/command_line.h"
#include "server/cli/setup/setup_kubernetes.h"

namespace regent::server {

std::vector<SubCommand> SetupCommands();

// What the arguments ask for.
struct SetupPlan {
  bool help = false;
  std::string error;   // set if the arguments are wrong
  std::string target;  // to join: ADDRESS/TOKEN, "-" or @FILE; empty: a new cluster
  std::string name, zone, address;
  bool moves_data_aside = false;
  bool waits = true;  // false: the command also succeeds if the node still waits for other machines
  std::map<std::string, std::string> restore;  // RestoreFlags of setup_restore.h
  std::optional<KubernetesPlan> kubernetes;
};

// In both functions, `name` is that of one of SetupCommands().
SetupPlan PlanSetup(std::string_view name, const std::vector<std::string>& arguments);
std::string SetupHelp(std::string_view name);

}  // namespace regent::server
