// Stores the objects of an archive (the continuous backup) as files below a root directory, which several machines may
// share, for example over NFS. An object's name is its relative path.
//
// Writes are atomic: a file is written in ROOT/.regent, synced, and renamed. Each write also removes temporary files
// that are an hour old. New files and directories get the group and the permissions of the root, because the server's
// user may have a different ID on each machine.
//
// If the share is not mounted, its mount point looks like an empty directory, which must be taken neither for an empty
// archive nor for a place to write. So the root is never created, and it counts as mounted only if it contains .regent
// or a directory of archived data (a *timeline*). Only *probes*, the test objects of TestBucket (test_bucket.h), may be
// written to a root that has neither. The first probe creates .regent.
//
// Calls may hang forever; directory_bucket.h adds the timeout. Threads: any.
#pragma once

#include <sys/stat.h>

#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

// The name of every probe begins with this prefix.
inline constexpr std::string_view kProbePrefix = "probe-";

// Fails if the mount table at `table_path`, such as /etc/fstab, expects a file system at or above `root` that is not
// mounted. The first probe checks this, because a new share is as empty as its mount point.
absl::Status CheckMountTable(const std::string& root, const std::string& table_path);

// Put, Get, List and Delete behave like those of storage::Bucket.
class ObjectDirectory {
 public:
  struct Listing {
    storage::ListedPage page;
    std::deque<std::string> following;  // the files and unread folders after the page
  };

  ObjectDirectory(std::string root, std::shared_ptr<BucketWaiter> waiter)
      : root_(std::move(root)), waiter_(std::move(waiter)) {}

  // Returns the file's modification time in Unix seconds, which comes from the file server's clock.
  absl::StatusOr<int64_t> Put(const std::string& name, std::string_view bytes) const;
  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) const;
  // `following` is empty, or the Listing::following of the page that ended with `after`. Passing it saves reading a
  // large directory again for each page.
  absl::StatusOr<Listing> List(const std::string& prefix, const std::string& after, size_t count_max,
                               std::deque<std::string> following) const;
  absl::Status Delete(const std::string& name) const;

 private:
  std::string PathOf(const std::string& name) const { return root_ + "/" + name; }
  absl::Status CheckMounted() const;
  absl::Status MakeFolder(const std::string& folder, const struct stat& root) const;
  absl::StatusOr<int64_t> WriteFile(const std::string& path, std::string_view bytes, const struct stat& root) const;
  absl::Status Publish(const std::string& temporary, const std::string& name, const struct stat& root) const;
  void RemoveLeftovers(int64_t now) const;
  // The entries of a folder that may be or contain names with `prefix` above `after`, ascending. Folders end with a
  // slash.
  absl::StatusOr<std::deque<std::string>> ReadFolder(const std::string& folder, const std::string& prefix = "",
                                                     const std::string& after = "") const;
  absl::Status Failure(const char* action) const;  // builds the error from errno

  std::string root_;
  std::shared_ptr<BucketWaiter> waiter_;
};

}  // namespace regent::server
