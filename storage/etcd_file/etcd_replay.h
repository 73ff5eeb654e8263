// When Regent takes over the data directory of a stopped etcd, it imports etcd's database file. That would lose any
// write that is only in etcd's write-ahead log. This file decides whether the database contains the effects of the last
// entries of that log.
//
// The database's consistent index, the last log entry that it records as applied, does not tell. etcd 3.4 saves that
// index only with a change of keys or users. So even after an orderly stop, the log may continue with health checks and
// failed requests, and with leases, alarms and compactions that the database does contain. When etcd starts, it applies
// all these entries again. This file does the same with the imported store: the database is complete if the store ends
// up as it was.
#pragma once

#include <memory>
#include <span>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/etcd_log.h"

namespace regent::storage {

// Replays `tail`, the log entries after the consistent index, on `imported`, a store that ImportEtcdFile has filled.
// Returns false if the normal entries change keys, leases, alarms, users, roles, authentication or the compacted
// revision, or if an entry is unknown. The store is then useless: delete it. The caller must check the entries that
// change members.
absl::StatusOr<bool> ReplayChangesNothing(std::span<const EtcdEntry> tail, const std::shared_ptr<Engine>& imported);

}  // namespace regent::storage
