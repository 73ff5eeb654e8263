// Before Regent takes over etcd's data directory, it replays the end of etcd's write-ahead log, to check that the
// database file lacks no write (etcd_replay.h). This file translates the data of a normal entry of that log, one that
// is not a membership change (etcd_log.h), into a request for Regent's state machine. It decodes only what decides the
// entry's effect.
//
// The data is a protobuf message, written here as {field number: content}:
//
//   data = {1: id, 100: header, and one request: 3 range, 4 put, 5 delete, 6 txn, 7 compaction, 8 grant, 9 revoke,
//           10 alarm, 11 lease checkpoint, 1000 to 1204 authentication, 1300 to 1302 attributes of the cluster}
//        | {1: id, 2: method, 3: path, ...}     a request of the API v2, which etcd 3.4 and 3.5 also send themselves
//
// Example: the health check of etcd 3.4 is {1: id, 2: "QGET", 3: ""}.
#pragma once

#include <cstdint>
#include <string_view>
#include <variant>

#include "api/contract/requests.h"

namespace regent::storage {

// A request of etcd that has no counterpart in Regent's state machine.
enum class EtcdOnlyRequest : uint8_t {
  // The request is a read, or it changes only something that an import leaves out: logins, versions, client URLs, or
  // the remaining time of leases.
  kIrrelevant,
  kUnknown,  // the effect is unknown: an unknown request, malformed data, or a client's write to the API v2
};

using EtcdRequest = std::variant<EtcdOnlyRequest, api::WriteRequest>;

// Translates an entry's `data`. A returned WriteRequest is valid (api/contract/validate.h). It has the same effect as
// the original, but may have a different response, and it contains no password.
EtcdRequest DecodeEtcdRequest(std::string_view data);

// The user who made the request, from the entry's header: {2: user, 3: revision of users and roles}.
api::Identity DecodeEtcdCaller(std::string_view data);

}  // namespace regent::storage
