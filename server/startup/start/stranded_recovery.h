// The offline path of `regent recover`, the command with which one member continues a cluster that has lost its quorum.
// Normally the running server handles the command. But the server may have exited or may be waiting for a repair,
// although its store is intact; such a store is *stranded* (server/startup/restore/stranded_store.h). The command then
// examines the data directory itself, and leaves a request there, which the server's start carries out
// (recovery_steps.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/startup/restore/stranded_store.h"

namespace regent::server {

struct StrandedRecovery {
  bool is_requested = false;  // the request has been written
  std::string text;           // for the operator; it may contain unescaped bytes of paths
};

// Describes the stranded store and, if `is_confirmed` (--yes), writes the request with the time `unix_seconds`. Without
// `is_confirmed`, changes nothing. `read_rows` reads the store. nullopt: the directory has no stranded store, so the
// command must go to the server.
std::optional<StrandedRecovery> RecoverStranded(storage::Files& files, const storage::DataFolderOptions& options,
                                                const ReadRows& read_rows, bool is_confirmed, int64_t unix_seconds);

}  // namespace regent::server
