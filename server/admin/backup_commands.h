// The command `regent backup`: the text or JSON that it prints.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "server/admin/operator_commands.h"
#include "server/healing/health/backup_control.h"

namespace regent::server {

enum class BackupForm : uint8_t { kText, kJson };

// The answer of a server without --backup-dir.
CommandAnswer WhyNoBackups();

CommandAnswer DescribeBackup(const absl::StatusOr<MadeBackup>& made, BackupForm form);

// The list for `regent backup --list`, oldest first.
CommandAnswer DescribeBackups(const BackupStatus& status, BackupForm form);

}  // namespace regent::server
