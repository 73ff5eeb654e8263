// Parses the arguments of `regent restore`, which has the flags of `etcdutl snapshot restore`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/base/bucket/site_files.h"
#include "server/base/config/help.h"
#include "server/base/config/settings.h"
#include "server/startup/restore/restored_state.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

struct RestoreArguments {
  std::string source;          // a snapshot file, a backup, a directory with backups, or a site file
  std::string source_wal_dir;  // the separate log directory of a `source` that is a data directory; empty: none
  Settings settings;           // name, directories, and the members of the new cluster
  bool skip_hash_check = false;
  bool allows_incomplete = false;  // accept a source that is known to lack data
  RevisionFlags revisions;
  RestorePurpose purpose = RestorePurpose::kReplacement;
  bool list = false;              // only list the backups in `source`
  bool if_exists = false;         // a missing `source` is no error
  storage::RestoreTarget target;  // in an archive
  PlaceFlags place;               // of an archive
};

struct ParsedRestore {
  std::optional<RestoreArguments> arguments;
  bool help = false;
  std::string error;  // set if neither of the others is
};

// `words` are the arguments after "restore".
ParsedRestore ParseRestore(const std::vector<std::string>& words);
std::string RestoreHelp();
SubCommand RestoreCommand();

}  // namespace regent::server
