// Regent and etcd have the same default data directory, and operators switch from one to the other. Neither server may
// damage the other's data.
//
// Regent recognises etcd's data by its names: a file member/snap/db that is not the note below, and *.wal files in the log
// directory.
//
// etcd does not recognise Regent's data. It takes a directory without *.wal files for a new one and deletes its
// content. So Regent adds names that make etcd refuse to start before etcd changes anything:
//
//   <data-dir>/proxy/                 the etcd program refuses a directory with both `member` and `proxy`
//   <data-dir>/<note>                 the etcd program prints this name in a warning, one line before that error
//   <data-dir>/member/snap/db         etcd cannot open it as its store. This also stops programs that embed etcd, with
//                                     any --wal-dir
//   <wal-dir>/<note>.wal              etcd creates no log beside a *.wal file. This protects a separate --wal-dir that
//                                     is given to an etcd with another data directory
//
//   note := "this-data-belongs-to-regent-start-regent-not-etcd", a text file that tells the operator what to do
//
// k0s takes a file at member/snap/db for the sign that the node has joined: it then passes no --initial-cluster, and without
// the file it adds the member again. So `db` is a file with the note's text exactly if the data directory is complete
// (data_folder.h). Until then, it is a directory that contains the note, as it always is up to version 0.3.0. The file is
// never empty, because etcd would make a new store of it. A spare has neither: without an identity, 0.3.0 would take the file
// for etcd's store, and the peer certificates of k0s rule out spares.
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

// Adds the names above where they are missing; call it again when the directory has become complete. Each name protects on its own, so a lack of disk space or of permission
// is not an error: the returned text says which names could not be added and why, and is empty if all exist. REQUIRES:
// the caller holds the lock of the directory, and the identity is durable.
absl::StatusOr<std::string> KeepEtcdOut(Files& files, const DataPlaces& places);

}  // namespace regent::storage
