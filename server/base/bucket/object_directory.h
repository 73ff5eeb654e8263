// Keeps objects as files below a directory, which several machines may share.
//
// A file is written in ROOT/.regent, synced, and renamed. Each write removes the files there that are an hour old. New files and
// directories get the group and the permissions of the root, because the server's user may have another ID on each machine.
//
// The root is never created. It must contain .regent or a timeline, so that the mount point of a missing share is taken neither
// for an empty archive nor for a place to write. Only the probe of TestBucket is written without them.
//
// Calls may hang forever: directory_bucket.h adds the deadline. Threads: any.
#pragma once

#include <sys/stat.h>

#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

inline constexpr std::string_view kProbePrefix = "probe-";

// Fails if a table such as /etc/fstab expects a file system at or above `root` that is not mounted. The first probe checks this,
// because a new share is as empty as its mount point.
absl::Status CheckMountTable(const std::string& root, const std::string& table_path);

class ObjectDirectory {
 public:
  struct Listing {
    storage::ListedPage page;
    std::deque<std::string> following;  // the files and unread folders after the page
  };

  ObjectDirectory(std::string root, std::shared_ptr<BucketWaiter> waiter)
      : root_(std::move(root)), waiter_(std::move(waiter)) {}

  // Returns the file's time in Unix seconds, which comes from the file server's clock.
  absl::StatusOr<int64_t> Put(const std::string& name, std::string_view bytes) const;
  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) const;
  // `following` is empty, or from the page that ended with `after`. It saves reading a large directory for each page.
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
  // The entries of a folder that may be or contain names with `prefix` above `after`, ascending. Folders end with a slash.
  absl::StatusOr<std::deque<std::string>> ReadFolder(const std::string& folder, const std::string& prefix = "",
                                                     const std::string& after = "") const;
  absl::Status Failure(const char* action) const;  // from errno

  std::string root_;
  std::shared_ptr<BucketWaiter> waiter_;
};

}  // namespace regent::server
