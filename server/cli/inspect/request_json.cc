#include "server/cli/inspect/request_json.h"

#include "api/contract/request_text.h"

#include "api/contract/auth_wire.h"
#include "api/contract/proto/lease.pb.h"
#include "api/contract/proto/maintenance.pb.h"
#include "api/contract/request_messages.h"
#include "api/contract/status_macros.h"
#include "raft/configuration.h"
#include "server/base/runtime/json_object.h"
#include "server/cli/inspect/row_json.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

namespace pb = etcdserverpb;

// Formats a command's body as its name and the JSON of its message.
class CommandPrinter {
 public:
  CommandPrinter(const api::MessageJson& printer, uint64_t leader_term)
      : printer_(printer), leader_term_(leader_term) {}

  absl::StatusOr<std::string> operator()(const api::PutRequest& put) const {
    return Filled<pb::PutRequest>("put", put);
  }
  absl::StatusOr<std::string> operator()(const api::DeleteRangeRequest& range) const {
    return Filled<pb::DeleteRangeRequest>("delete_range", range);
  }
  absl::StatusOr<std::string> operator()(const api::TxnRequest& txn) const {
    return Filled<pb::TxnRequest>("txn", txn);
  }
  absl::StatusOr<std::string> operator()(const api::CompactionRequest& compaction) const {
    pb::CompactionRequest message;
    message.set_revision(compaction.revision.value);
    message.set_physical(compaction.physical);
    return Print("compaction", message);
  }
  absl::StatusOr<std::string> operator()(const api::LeaseGrantRequest& grant) const {
    pb::LeaseGrantRequest message;
    message.set_id(grant.id.value);
    message.set_ttl(grant.ttl);
    return Print("lease_grant", message);
  }
  absl::StatusOr<std::string> operator()(const api::LeaseRevokeRequest& revoke) const {
    pb::LeaseRevokeRequest message;
    message.set_id(revoke.id.value);
    return Print("lease_revoke", message);
  }
  absl::StatusOr<std::string> operator()(const api::AlarmRequest& alarm) const {
    pb::AlarmRequest message;
    message.set_action(static_cast<pb::AlarmRequest::AlarmAction>(alarm.action));
    message.set_memberid(alarm.member_id);
    message.set_alarm(static_cast<pb::AlarmType>(alarm.alarm));
    return Print("alarm", message);
  }
  absl::StatusOr<std::string> operator()(const api::MemberAddRequest& add) const {
    JsonObject body;
    body.Text("ID", std::to_string(add.id)).Texts("peerURLs", add.peer_urls);
    if (add.is_learner) body.Json("isLearner", "true");
    return JsonObject().Json("member_add", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::MemberRemoveRequest& remove) const {
    const char* const kind = remove.becomes_spare ? "member_to_spare"
                             : remove.retires     ? "member_retire"
                                                  : "member_remove";
    return JsonObject().Json(kind, JsonObject().Text("ID", std::to_string(remove.id)).Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::MemberPromoteRequest& promote) const {
    return JsonObject().Json("member_promote", JsonObject().Text("ID", std::to_string(promote.id)).Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::MemberUpdateRequest& update) const {
    JsonObject body;
    body.Text("ID", std::to_string(update.id)).Texts("peerURLs", update.peer_urls);
    return JsonObject().Json("member_update", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::MemberPublishRequest& publish) const {
    JsonObject body;
    body.Text("member_ID", std::to_string(publish.id)).Text("name", publish.name);
    body.Texts("clientURLs", publish.client_urls);
    if (publish.incarnation != 0) body.Text("incarnation", std::to_string(publish.incarnation));
    return JsonObject().Json("member_publish", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::MemberBootstrapRequest& bootstrap) const {
    std::string members;
    for (const api::Member& member : bootstrap.members) {
      JsonObject one;
      one.Text("ID", std::to_string(member.id)).Text("name", member.name).Texts("peerURLs", member.peer_urls);
      members += (members.empty() ? "" : ",") + one.Take();
    }
    return JsonObject().Json("member_bootstrap", JsonObject().Json("members", "[" + members + "]").Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::FormatRaiseRequest& raise) const {
    JsonObject body;
    body.Number("format", raise.format).Text("version", raise.version);
    return JsonObject().Json("format_raise", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::VotersRequest& voters) const {
    return JsonObject().Json("voters", VotersJson(voters)).Take();
  }
  absl::StatusOr<std::string> operator()(const api::SettingRequest& setting) const {
    JsonObject body;
    body.Text("name", setting.name).Text("value", api::ShownValue(setting));
    return JsonObject().Json("setting", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::RecoveryRequest& recovery) const {
    std::vector<std::string> lost;
    for (const uint64_t id : recovery.lost) lost.push_back(std::to_string(id));
    JsonObject body;
    body.Texts("lost", lost).Number("last_term", recovery.last_term).Number("last_index", recovery.last_index);
    body.Number("revisions", recovery.revisions).Number("unix_seconds", recovery.unix_seconds);
    return JsonObject().Json("recovery", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::IncidentRequest& incident) const {
    JsonObject body;
    body.Text("kind", api::IncidentName(incident.kind)).Text("ID", std::to_string(incident.member_id));
    body.Text("name", incident.name).Number("unix_seconds", incident.unix_seconds);
    body.Number("term", incident.term).Number("revisions", incident.revisions);
    return JsonObject().Json("incident", body.Take()).Take();
  }
  // Without the data, which may be the key and the credentials.
  absl::StatusOr<std::string> operator()(const api::MoveRequest& move) const {
    const std::string body = JsonObject().Text("number", std::to_string(move.number)).Take();
    return JsonObject().Json(api::MoveRequestName(move.kind), body).Take();
  }
  absl::StatusOr<std::string> operator()(const api::ArchiveRequest& archive) const {
    const std::string body = JsonObject().Text("timeline", storage::ToHex(archive.timeline)).Take();
    return JsonObject().Json(api::ArchiveRequestName(archive.kind), body).Take();
  }
  // Without the hash of the password or token.
  absl::StatusOr<std::string> operator()(const api::AuthRequest& auth) const {
    JsonObject body;
    if (!auth.user.empty()) body.Text("user", auth.user);
    if (!auth.role.empty()) body.Text("role", auth.role);
    if (auth.no_password) body.Flag("no_password", true);
    if (auth.permission.has_value()) body.Json("perm", PermissionJson(*auth.permission));
    return JsonObject().Json(api::AuthRequestName(auth.kind), body.Take()).Take();
  }
  // Without the hash of the token's secret: nobody needs it here.
  absl::StatusOr<std::string> operator()(const api::MemberJoinRequest& join) const {
    JsonObject body;
    body.Text("ID", std::to_string(join.id)).Text("name", join.name).Text("zone", join.zone);
    body.Texts("peerURLs", join.peer_urls).Base64("key", join.key).Number("unix_seconds", join.unix_seconds);
    return JsonObject()
        .Json(join.as_spare ? "spare_join" : "member_join", body.Text("replaces", std::to_string(join.replaces)).Take())
        .Take();
  }
  absl::StatusOr<std::string> operator()(const api::TokenCreateRequest& token) const {
    JsonObject body;
    body.Number("expires", token.expires).Number("unix_seconds", token.unix_seconds);
    if (token.uses != api::kAnyNumberOfUses) body.Number("uses", token.uses);
    return JsonObject().Json("token_create", body.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::TokensRevokeRequest&) const {
    return JsonObject().Json("tokens_revoke", JsonObject().Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::LeaseCheckpointRequest& checkpoint) const {
    JsonObject remaining;
    for (const auto& lease : checkpoint.leases) remaining.Number(std::to_string(lease.id.value), lease.remaining);
    return JsonObject().Json("lease_checkpoint", remaining.Take()).Take();
  }
  absl::StatusOr<std::string> operator()(const api::LeaseExpiryRequest& expiry) const {
    std::string ids;
    for (const api::LeaseId id : expiry.ids) ids += (ids.empty() ? "\"" : ",\"") + std::to_string(id.value) + "\"";
    JsonObject body;
    body.Json("ids", "[" + ids + "]");
    if (leader_term_ != 0) body.Text("leader_term", std::to_string(leader_term_));
    return JsonObject().Json("lease_expiry", body.Take()).Take();
  }

 private:
  template <typename Message, typename Request>
  absl::StatusOr<std::string> Filled(std::string_view name, const Request& request) const {
    Message message;
    Fill(request, &message);
    return Print(name, message);
  }

  absl::StatusOr<std::string> Print(std::string_view name, const google::protobuf::Message& message) const {
    REGENT_ASSIGN_OR_RETURN(const std::string json,
                            printer_.Print(*message.GetDescriptor(), message.SerializeAsString()));
    return JsonObject().Json(name, json).Take();
  }

  const api::MessageJson& printer_;
  const uint64_t leader_term_;
};

std::string Ids(const std::vector<raft::NodeId>& nodes) {
  std::string ids;
  for (const raft::NodeId node : nodes) ids += (ids.empty() ? "\"" : ",\"") + std::to_string(node.value) + "\"";
  return "[" + ids + "]";
}

}  // namespace

absl::StatusOr<std::string> ConfigurationJson(const api::MessageJson& printer, std::string_view data) {
  const std::optional<raft::ConfigurationEntry> entry = raft::DecodeConfigurationEntry(data);
  if (!entry.has_value()) return absl::DataLossError("a malformed configuration");
  JsonObject body;
  body.Json("voters", Ids(entry->configuration.voters));
  if (entry->configuration.pact != 0) body.Text("pact", std::to_string(entry->configuration.pact));
  if (entry->configuration.joint()) body.Json("outgoing_voters", Ids(entry->configuration.outgoing_voters));
  body.Json("learners", Ids(entry->configuration.learners));
  if (!entry->context.empty()) {
    REGENT_ASSIGN_OR_RETURN(const storage::Command command, storage::DecodeCommand(entry->context));
    REGENT_ASSIGN_OR_RETURN(const std::string cause, RequestJson(printer, command));
    body.Json("request", cause);
  }
  return JsonObject().Json("configuration", body.Take()).Take();
}

absl::StatusOr<std::string> RequestJson(const api::MessageJson& printer, const storage::Command& command) {
  REGENT_ASSIGN_OR_RETURN(std::string json, std::visit(CommandPrinter(printer, command.leader_term), command.body));
  if (command.caller.revision != 0) json.insert(json.size() - 1, ",\"user\":" + JsonString(command.caller.user));
  if (command.caller.name.id != 0)
    json.insert(json.size() - 1, ",\"born\":" + std::to_string(command.caller.name.born));
  return json;
}

}  // namespace regent::server
