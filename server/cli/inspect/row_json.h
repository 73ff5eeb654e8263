// Formats a row of the store as a JSON object. `row` is the type of the row. Keys are base64. IDs are strings, because
// JSON numbers cannot represent all 64-bit values. A version contains etcd's KeyValue message in protobuf's JSON
// format.
//
//   {"row":"event","revision":5,"sub":0,"type":"update","key":"YQ==","dead_before":0,
//    "predecessor":{"revision":3,"sub":0,"weight":80}}
//   {"row":"counters","applied_index":9,"applied_term":2,"revision":5,"compacted":-1,"size":160,"dead":80,
//    "dead_released":0,"digest":"00f1c2…"}
//   {"row":"purge",…}  {"row":"configuration",…}  {"row":"lease","id":"7","ttl":60}  {"row":"lease_key",…}
//   {"row":"setting","name":"voters","value":"5"}  {"row":"voter_change","index":9,"change":{"ids":["1"],…}}
//   {"row":"alarm","member_id":"…","alarm":"NOSPACE"}  {"row":"count","from":"","live":2,"dead":0}
//   {"row":"version","revision":5,"sub":0,"kv":{"key":"YQ==",…}}   or "tombstone":true with "key"
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "api/contract/message_json.h"
#include "storage/state/stored_row.h"

namespace regent::server {

absl::StatusOr<std::string> RowJson(const api::MessageJson& printer, const storage::StoredRow& row);

// {"ids":["1","2"],"unix_seconds":3,"why":"…"}
std::string VotersJson(const api::VotersRequest& voters);
std::string PermissionJson(const api::Permission& permission);

}  // namespace regent::server
