// Decides whether etcd's database contains the effects of the last entries of its log.
//
// The database's consistent index alone does not tell. etcd 3.4 saves it only with a change of keys or users. So even after
// an orderly stop, its log may continue with health checks and failed requests, and with leases, alarms and compactions
// that the database does contain. When etcd starts, it applies all these entries again. This file does the same with the
// imported store: the database is complete if the store ends up as it was.
#pragma once

#include <memory>
#include <span>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/etcd_log.h"

namespace regent::storage {

// `imported`: filled by ImportEtcdFile. False if the normal entries of `tail` change keys, leases, alarms, users, roles,
// authentication or the compacted revision, or are unknown. The store is useless then: delete it. The caller checks
// the entries that change members.
absl::StatusOr<bool> ReplayChangesNothing(std::span<const EtcdEntry> tail, const std::shared_ptr<Engine>& imported);

}  // namespace regent::storage
