// Sealed parts of logs that wait for the bucket, as files in one folder. A file has the object's name, with '_' for '/'.
//
// The spool takes at most a quarter of the space that would be free without it, and leaves SpoolLimits::free_bytes_min. It
// gives up its newest objects first, so it never has the end of a series whose other parts it has dropped. A crash can leave
// the last file incomplete: authenticate each object before it is sent.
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

  // Finds what earlier processes have left. Further calls do nothing once it has succeeded.
  void Load();

  // Durable on return. False: there is no space, or the disk has failed.
  bool Add(const storage::ObjectName& name, std::string_view object);
  absl::StatusOr<std::string> Read(const storage::ObjectName& name);
  void Remove(const storage::ObjectName& name);
  void Drop(const storage::SeriesId& series);

  // Drops what exceeds the limits. With `needs_all`, the limit is nothing until the next call. Returns the number of objects.
  size_t Trim(bool needs_all);
  void RemoveAll();  // and the folder

  std::optional<storage::ObjectName> First() const;
  std::optional<storage::ObjectName> FirstAfter(uint64_t timeline, uint64_t number) const;
  bool HasEnd(uint64_t timeline, uint64_t number) const;
  uint64_t bytes() const { return bytes_; }  // on the disk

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
