// `regent recover` on a machine whose server cannot answer it, because the server waits for a repair or has exited. The command
// then evaluates the data directory itself, and leaves the request that the server's start carries out (recovery_steps.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/startup/restore/stranded_store.h"

namespace regent::server {

struct StrandedRecovery {
  bool is_requested = false;
  std::string text;  // for the operator; it may contain any bytes of paths
};

// nullopt: the directory has no stranded store, so the command belongs to the server. Without `is_confirmed`, it changes nothing.
std::optional<StrandedRecovery> RecoverStranded(storage::Files& files, const storage::DataFolderOptions& options,
                                                const ReadRows& read_rows, bool is_confirmed, int64_t unix_seconds);

}  // namespace regent::server
