// When Regent takes over the data directory of a stopped etcd, it imports etcd's database file. That would lose any
// write that is only in etcd's write-ahead log. This file decides whether the database contains the effects of the last
// entries of that log.
//
// The database has a *consistent index*, the last log entry that it records as applied. But entries after that index do
// not prove that a write is missing, because etcd 3.4 saves that index only with a change of keys or users. Even after
// an orderly stop, two harmless kinds of entries may follow the index. Some have no effect, such as health checks and
// failed requests. Others are changes of leases, alarms and compactions that the database already contains. When etcd
// starts, it applies all these entries again. This file applies them to the imported store: the database is complete if
// the store ends up as it was.
#pragma once

#include <memory>
#include <span>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/etcd_log.h"

namespace regent::storage {

// Replays `tail`, the log entries after the consistent index, on `imported`, a store that ImportEtcdFile has filled.
// Returns true if the store ends up unchanged. Returns false if the entries change keys, leases, alarms, users, roles,
// authentication or the compacted revision, or if an entry is unknown. After false, the store is useless: delete it.
// Entries that change the membership are skipped, and the caller must check them.
absl::StatusOr<bool> ReplayChangesNothing(std::span<const EtcdEntry> tail, const std::shared_ptr<Engine>& imported);

}  // namespace regent::storage
