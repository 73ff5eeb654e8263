// `regent inspect log`: prints the log entries in effect, or a summary of the log.
//
//   {"index":7,"term":2,"type":"normal","request":{"put":{"key":"YQ==","value":"MQ=="}}}
//
// The entry without a command that begins a leader's term has an empty request. An entry that changes the configuration
// has the type "configuration"; its request describes the configuration (request_json.h).
#pragma once

#include "absl/status/status.h"
#include "server/cli/inspect/findings.h"
#include "server/cli/inspect/inspect_arguments.h"
#include "server/cli/output.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

absl::Status InspectLog(const InspectArguments& arguments, storage::Files& files, const storage::DataFolder& folder,
                        Findings& findings, Output& output);

// Adds the member's identity to the summary, as its first facts.
void DescribeOwner(const InspectArguments& arguments, const storage::DataFolder& folder, class Summary& summary);

}  // namespace regent::server
