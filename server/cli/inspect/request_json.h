// Formats the command of a log entry as JSON: an object with one field, named as in etcd's own log, which contains the
// message of etcd's API in protobuf's JSON format.
//
//   {"put":{"key":"YQ==","value":"MQ=="}}   and delete_range, txn, compaction, lease_grant, lease_revoke, alarm
//   {"member_update":{"ID":"7","peerURLs":["http://…"]}}   and member_add, member_remove, … , member_publish
//   {"lease_expiry":{"ids":["7","8"],"leader_term":"2"}}   leases that the leader expires; etcd has a revoke for each
//
// A compare always includes its operand. An operand that the client omitted appears as zero, which is how it is
// evaluated.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/contract/message_json.h"
#include "storage/state/command.h"

namespace regent::server {

absl::StatusOr<std::string> RequestJson(const api::MessageJson& printer, const storage::Command& command);
// Formats the data of a configuration entry: voters, learners and the request that caused the change.
absl::StatusOr<std::string> ConfigurationJson(const api::MessageJson& printer, std::string_view data);

}  // namespace regent::server
