#include "server/cli/inspect/row_json.h"

#include "api/contract/proto/kv.pb.h"
#include "api/contract/request_text.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "server/base/runtime/json_object.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

std::string_view TypeName(storage::EventKind kind) {
  switch (kind) {
    case storage::EventKind::kCreate:
      return "create";
    case storage::EventKind::kUpdate:
      return "update";
    case storage::EventKind::kDelete:
      return "delete";
  }
  return "";
}

std::string Place(storage::Position position) {
  return JsonObject().Number("revision", position.revision).Number("sub", position.sub).Take();
}

class RowPrinter {
 public:
  explicit RowPrinter(const api::MessageJson& printer) : printer_(printer) {}

  absl::StatusOr<std::string> operator()(const storage::StoredVersion& version) const {
    JsonObject row = Begin("version");
    row.Number("revision", version.position.revision).Number("sub", version.position.sub);
    if (version.rest.empty()) return row.Base64("key", version.key).Flag("tombstone", true).Take();
    REGENT_ASSIGN_OR_RETURN(const std::string kv, printer_.Print(*mvccpb::KeyValue::descriptor(),
                                                                 api::EncodeKeyValue(version.key, version.rest)));
    return row.Json("kv", kv).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredEvent& event) const {
    const storage::EventRecord& record = event.record;
    JsonObject row = Begin("event");
    row.Number("revision", event.position.revision).Number("sub", event.position.sub);
    row.Text("type", TypeName(record.kind)).Base64("key", record.key).Number("dead_before", record.dead_before);
    if (record.kind == storage::EventKind::kCreate) return row.Take();
    row.Json("predecessor", JsonObject()
                                .Number("revision", record.predecessor.revision)
                                .Number("sub", record.predecessor.sub)
                                .Number("weight", record.predecessor_weight)
                                .Take());
    return row.Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredCount& count) const {
    return Begin("count")
        .Base64("from", count.separator)
        .Number("live", count.bucket.live)
        .Number("dead", count.bucket.dead)
        .Take();
  }
  absl::StatusOr<std::string> operator()(const storage::Counters& counters) const {
    return Begin("counters")
        .Number("applied_index", counters.applied_index)
        .Number("applied_term", counters.applied_term)
        .Number("revision", counters.revision)
        .Number("compacted", counters.compacted)
        .Number("size", counters.size)
        .Number("dead", counters.dead)
        .Number("dead_released", counters.dead_released)
        .Text("digest", storage::ToHex(counters.digest))
        .Take();
  }
  absl::StatusOr<std::string> operator()(const storage::PurgeProgress& progress) const {
    return Begin("purge").Json("versions", Place(progress.versions)).Json("events", Place(progress.events)).Take();
  }
  absl::StatusOr<std::string> operator()(const raft::Entry& configuration) const {
    return Begin("configuration")
        .Number("index", configuration.index.value)
        .Number("term", configuration.term.value)
        .Base64("data", configuration.data.view())
        .Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredLease& lease) const {
    return Begin("lease").Text("id", std::to_string(lease.id.value)).Number("ttl", lease.ttl).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredLeaseKey& link) const {
    return Begin("lease_key").Text("id", std::to_string(link.id.value)).Base64("key", link.key).Take();
  }
  absl::StatusOr<std::string> operator()(const api::AlarmMember& alarm) const {
    return Begin("alarm")
        .Text("member_id", std::to_string(alarm.member_id))
        .Text("alarm", api::AlarmName(alarm.alarm))
        .Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredMember& row) const {
    JsonObject json = Begin(row.removed ? "removed_member" : "member");
    json.Text("id", std::to_string(row.member.id));
    if (row.removed) return json.Take();
    return json.Text("name", row.member.name)
        .Texts("peer_urls", row.member.peer_urls)
        .Texts("client_urls", row.member.client_urls)
        .Take();
  }
  absl::StatusOr<std::string> operator()(const storage::ClusterFormat& format) const {
    return Begin("command_format").Number("format", format.number).Text("version", format.version).Take();
  }
  absl::StatusOr<std::string> operator()(const api::SettingRequest& setting) const {
    return Begin("setting").Text("name", setting.name).Text("value", api::ShownValue(setting)).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredVoterChange& row) const {
    return Begin("voter_change").Number("index", row.index).Json("change", VotersJson(row.change)).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredMemberKey& row) const {
    return Begin("member_key")
        .Text("id", std::to_string(row.member.id))
        .Base64("key", row.member.key)
        .Text("replaces", std::to_string(row.member.replaces))
        .Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredAuth& auth) const {
    return Begin("auth").Flag("enabled", auth.enabled).Number("revision", auth.revision).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredMove& row) const {
    return Begin("move").Text("part", row.part).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredArchive& row) const {
    return Begin("archive").Text("part", row.part).Take();
  }
  // Without the hash of the password.
  absl::StatusOr<std::string> operator()(const storage::StoredUser& row) const {
    JsonObject json = Begin("user");
    return json.Text("name", row.name).Texts("roles", row.user.roles).Flag("no_password", row.user.no_password).Take();
  }
  absl::StatusOr<std::string> operator()(const storage::StoredRole& row) const {
    std::string permissions;
    for (const api::Permission& permission : row.role.permissions) {
      permissions += (permissions.empty() ? "" : ",") + PermissionJson(permission);
    }
    return Begin("role").Text("name", row.name).Json("permissions", "[" + permissions + "]").Take();
  }
  // Without the hash: nobody needs it here.
  absl::StatusOr<std::string> operator()(const api::Admission& admission) const {
    JsonObject row = Begin(admission.kind == api::AdmissionKind::kToken ? "join_token" : "admitted_key");
    row.Number("expires", admission.expires).Flag("revoked", admission.revoked);
    if (admission.uses != api::kAnyNumberOfUses) row.Number("uses", admission.uses);
    return row.Take();
  }

 private:
  static JsonObject Begin(std::string_view kind) { return JsonObject().Text("row", kind); }

  const api::MessageJson& printer_;
};

}  // namespace

absl::StatusOr<std::string> RowJson(const api::MessageJson& printer, const storage::StoredRow& row) {
  return std::visit(RowPrinter(printer), row);
}

std::string PermissionJson(const api::Permission& permission) {
  JsonObject json;
  json.Number("type", permission.type).Base64("key", permission.key).Base64("range_end", permission.range_end);
  return json.Take();
}

std::string VotersJson(const api::VotersRequest& voters) {
  std::vector<std::string> ids;
  for (const uint64_t id : voters.ids) ids.push_back(std::to_string(id));
  return JsonObject().Texts("ids", ids).Number("unix_seconds", voters.unix_seconds).Text("why", voters.why).Take();
}

}  // namespace regent::server
