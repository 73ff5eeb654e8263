// Regent and etcd have the same default data directory, and operators switch from one to the other. Neither server may
// damage the other's data.
//
// Regent recognises etcd's data by its names: the file member/snap/db, and *.wal files in the log directory.
//
// etcd does not recognise Regent's data. It takes a directory without *.wal files for a new one and deletes its
// content. So Regent adds names that make etcd refuse to start before etcd changes anything:
//
//   <data-dir>/proxy/                 the etcd program refuses a directory with both `member` and `proxy`
//   <data-dir>/<note>                 the etcd program prints this name in a warning, one line before that error
//   <data-dir>/member/snap/db/<note>  etcd expects a file named `db` and cannot open a directory. This also stops
//                                     programs that embed etcd, with any --wal-dir
//   <wal-dir>/<note>.wal              etcd creates no log beside a *.wal file. This protects a separate --wal-dir that
//                                     is given to an etcd with another data directory
//
//   note := "this-data-belongs-to-regent-start-regent-not-etcd", a text file that tells the operator what to do
//
// Each of them was tested with etcd 3.4.23, 3.5.36, 3.6.17 and 3.7.3.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// The directories of a node. `wal` holds the log and may be inside or outside `data`.
struct DataPlaces {
  std::string data;
  std::string wal;
};

// Whether the directories hold the log, or the store, of an etcd server. A store without a log may be left over from an
// etcd that refused to start in Regent's directory.
absl::StatusOr<bool> HoldsEtcdLog(Files& files, const DataPlaces& places);
absl::StatusOr<bool> HoldsEtcdStore(Files& files, const DataPlaces& places);

// Adds the names above where they are missing. Each name protects on its own, so a lack of disk space or of permission
// is not an error: the returned text says which names could not be added and why, and is empty if all exist. REQUIRES:
// the caller holds the lock of the directory, and the identity is durable.
absl::StatusOr<std::string> KeepEtcdOut(Files& files, const DataPlaces& places);

}  // namespace regent::storage
