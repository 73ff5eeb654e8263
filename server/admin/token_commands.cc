#include "server/admin/token_commands.h"

#include <string>
#include <utility>

#include "server/admin/describe.h"
#include "server/base/runtime/json_object.h"
#include "server/transport/peer/join_token.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kFormatPatience{5};
constexpr std::chrono::milliseconds kFormatRetry{200};

std::string TokenText(const TokenTerms& terms, const std::string& command) {
  const std::string machines = terms.uses == 0 ? "another machine, run this command there"
                               : terms.uses == 1
                                   ? "one machine, run this command there"
                                   : "up to " + std::to_string(terms.uses) + " machines, run this command there";
  const std::string time = terms.ttl == std::chrono::hours(1) ? "one hour" : DurationText(terms.ttl);
  return "To add " + machines + " within " + time + ":\n  " + command;
}

CommandAnswer Describe(const TokenTerms& terms, TokenForm form, const IssuedToken& token) {
  const std::string target =
      token.address + "/" + FormatJoinToken({.issuer_key = token.issuer_key, .secret = token.secret});
  const std::string command = "regent join " + target;
  if (form == TokenForm::kText) return {kExitDone, TokenText(terms, command)};
  return {kExitDone,
          JsonObject().Text("command", command).Text("join", target).Number("expires", token.expires).Take()};
}

void Issue(ClusterControl& control, Loop& loop, TokenTerms terms, TokenForm form, MonotonicTime deadline,
           OperatorCommands::Done done) {
  control.IssueToken(terms, [&control, &loop, terms, form, deadline,
                             done = std::move(done)](const absl::StatusOr<IssuedToken>& token) mutable {
    if (token.ok()) return done(Describe(terms, form, *token));
    if (!absl::IsFailedPrecondition(token.status()) || loop.Now() >= deadline) {
      const int exit_code = absl::IsInvalidArgument(token.status()) ? kExitNoAnswer : kExitNot;
      return done({exit_code, "cannot create a join token: " + std::string(token.status().message())});
    }
    loop.PostAfter(kFormatRetry, [&control, &loop, terms, form, deadline, done = std::move(done)]() mutable {
      Issue(control, loop, terms, form, deadline, std::move(done));
    });
  });
}

}  // namespace

void IssueToken(ClusterControl& control, Loop& loop, TokenTerms terms, TokenForm form, OperatorCommands::Done done) {
  AwaitQuorum(control, loop, std::move(done),
              [&control, &loop, terms, form](const ClusterStatus&, OperatorCommands::Done answer) {
                Issue(control, loop, terms, form, loop.Now() + kFormatPatience, std::move(answer));
              });
}

void RevokeTokens(ClusterControl& control, Loop& loop, OperatorCommands::Done done) {
  AwaitQuorum(control, loop, std::move(done), [&control](const ClusterStatus&, OperatorCommands::Done answer) {
    control.RevokeTokens([answer = std::move(answer)](const absl::Status& revoked) mutable {
      if (!revoked.ok()) return answer({kExitNot, "cannot revoke the join tokens: " + std::string(revoked.message())});
      answer({kExitDone,
              "All join tokens are revoked. Machines that have joined stay members.\nIf the cluster had a cluster "
              "file, that is revoked, too."});
    });
  });
}

void AcceptClusterFile(ClusterControl& control, Loop& loop, const std::string& file, OperatorCommands::Done done) {
  const std::string hash = file.substr(0, storage::kHashBytes), name = file.substr(hash.size());
  if (!storage::IsClusterName(name))
    return done({kExitNoAnswer, "the request has no cluster file: use regent token accept FILE"});
  AwaitQuorum(
      control, loop, std::move(done),
      [&control, hash, name](const ClusterStatus& status, OperatorCommands::Done answer) {
        if (!status.name.empty() && status.name != name) {
          return answer({kExitNot, "the file is for " + name + ", but this cluster is " + status.name +
                                       ". To rename the cluster, first run regent set name=" + name});
        }
        control.ChangeSetting(storage::ClusterFileSetting({.hash = hash}), [answer = std::move(answer)](
                                                                               const absl::Status& stored) mutable {
          if (!stored.ok())
            return answer({kExitNot, "cannot accept the cluster file: " + std::string(stored.message())});
          answer({kExitDone, "Machines can now join with this cluster file, and no longer with an earlier one."});
        });
      });
}

}  // namespace regent::server
