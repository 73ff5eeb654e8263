// Parses the arguments of `regent inspect`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/base/config/help.h"
#include "server/features/usage/usage_query.h"

namespace regent::server {

struct InspectArguments {
  enum class Subject { kLog, kStore, kUsage };
  Subject subject = Subject::kLog;
  std::string data_dir;
  std::string wal_dir;  // empty: inside the data directory
  bool summary = false;
  bool json = false;
  UsageQuery query;  // for kUsage
};

struct ParsedInspect {
  std::optional<InspectArguments> arguments;
  bool help = false;
  std::string error;  // set if neither of the others is
};

ParsedInspect ParseInspect(const std::vector<std::string>& words);

std::string InspectHelp();
SubCommand InspectCommand();

}  // namespace regent::server
