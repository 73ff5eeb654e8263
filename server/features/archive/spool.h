// The spool is an on-disk queue for the archive, the cluster's continuous backup. While the bucket is unreachable or
// slow, encrypted objects wait here for their upload, so that their changes survive compactions and restarts.
//
// The spool holds only logs. A log has the changes up to one numbered restore point, and is a series of one or more
// objects (storage/archive/names.h). Each object is a file in one folder, and has the object's name with '_' for '/'.
//
// The spool takes at most a quarter of the disk space that would be free without it, and leaves
// SpoolLimits::free_bytes_min free. When it must shrink, it drops its newest objects first, so a log that has lost
// objects has also lost its last one, and cannot pass for complete. A crash can leave the last file incomplete, so the
// caller must check that each object decrypts (storage::Unseal) before sending it.
//
// Owner: the archive loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/features/archive/archive_options.h"
#include "storage/archive/names.h"
#include "storage/disk/files.h"

namespace regent::server {

class Spool {
 public:
  Spool(storage::Files& files, std::string folder, SpoolLimits limits);

  // Finds the files that earlier processes have left. Add fails until this has succeeded; further calls then do
  // nothing.
  void Load();

  // Stores an object durably. Returns false if there is no space, or if the disk has failed.
  bool Add(const storage::ObjectName& name, std::string_view object);
  absl::StatusOr<std::string> Read(const storage::ObjectName& name);
  void Remove(const storage::ObjectName& name);
  // Removes all objects of one log.
  void Drop(const storage::SeriesId& series);

  // Drops the objects that exceed the limits on disk space, and returns how many it has dropped. `needs_all` says that
  // the store needs all disk space: the spool then drops everything, and refuses objects until the next call of Trim.
  size_t Trim(bool needs_all);
  void RemoveAll();  // removes all objects, and the folder

  // The first object in the order of the names; nullopt if the spool is empty.
  std::optional<storage::ObjectName> First() const;
  // The first object of `timeline` (the ID of one run of the archive) whose restore point has a number above `number`;
  // nullopt if there is none.
  std::optional<storage::ObjectName> FirstAfter(uint64_t timeline, uint64_t number) const;
  // Whether the spool has the last object of the log of the restore point `number`.
  bool HasEnd(uint64_t timeline, uint64_t number) const;
  uint64_t bytes() const { return bytes_; }  // the disk space that the objects take

 private:
  std::string PathOf(const storage::ObjectName& name) const;
  uint64_t BytesAllowed();
  absl::Status Write(const std::string& path, std::string_view object);

  storage::Files& files_;
  const std::string folder_;
  const SpoolLimits limits_;
  bool is_loaded_ = false;
  bool is_closed_ = false;
  std::map<storage::ObjectName, uint64_t> sizes_;
  uint64_t bytes_ = 0;
};

}  // namespace regent::server
