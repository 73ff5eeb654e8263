// The commands `regent token` and `regent token revoke`: the text or JSON that they print.
#pragma once

#include "server/admin/operator_commands.h"
#include "server/base/runtime/loop.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

enum class TokenForm : uint8_t { kText, kJson };

// Creates a token and answers with the command that another machine has to run. The answer contains the secret, so it must
// not be logged. A cluster that has just started needs a moment before it can store tokens; the function waits for that on
// `loop`.
void IssueToken(ClusterControl& control, Loop& loop, TokenTerms terms, TokenForm form, OperatorCommands::Done done);

void RevokeTokens(ClusterControl& control, Loop& loop, OperatorCommands::Done done);
// Lets machines join with a cluster file (server/startup/start/cluster_file.h). `file` is its hash, followed by its name.
void AcceptClusterFile(ClusterControl& control, Loop& loop, const std::string& file, OperatorCommands::Done done);

}  // namespace regent::server
