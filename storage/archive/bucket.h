// The seam for the place that holds an archive: S3, a directory (both in server/base/bucket), or the memory of a test.
//
// Names are relative to the archive's prefix. They consist of letters, digits, '-' and '/', and no name is a folder of another.
// All calls block, and fail when they make no progress for a while. A call that has failed may still take effect, also later.
//
// Errors: NotFound and kInColdStorage only from Get and Touch, for the object itself. Unavailable: it may help to try again.
// Cancelled: after Cancel. PermissionDenied, FailedPrecondition and others: an operator must act. The messages name the cause, are
// printable, and contain no secret. Up to kServerSays, they stay the same while the cause does.
//
// Threads: one at a time, but any thread may call Cancel.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::storage {

inline constexpr absl::StatusCode kInColdStorage = absl::StatusCode::kUnimplemented;
inline constexpr char kServerSays[] = ". The server says: ";

struct ListedObject {
  std::string name;
  uint64_t bytes = 0;
  bool operator==(const ListedObject&) const = default;
};

struct ListedPage {
  std::vector<ListedObject> objects;  // ascending
  bool has_more = false;              // then `objects` is not empty
};

class Bucket {
 public:
  virtual ~Bucket() = default;

  // Creates or replaces the object, atomically and durably. A write-once bucket refuses to replace it.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  // DataLoss, before anything is downloaded, if the object has more than `bytes_max` bytes.
  virtual absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) = 0;
  // Whether Get would begin to deliver the object.
  virtual absl::Status Touch(const std::string& name) {
    const absl::Status read = Get(name, 0).status();
    return absl::IsDataLoss(read) ? absl::OkStatus() : read;
  }
  // A hint: a Get of this object will follow those of the earlier hints.
  virtual void Expect(const ListedObject& /*object*/) {}
  // The first names above `after` that begin with `prefix`, which need not end at a slash: at most `count_max`.
  virtual absl::StatusOr<ListedPage> List(const std::string& prefix, const std::string& after, size_t count_max) = 0;
  // Also OK if there is no such object.
  virtual absl::Status Delete(const std::string& name) = 0;

  // Unix seconds by the bucket's own clock when it answered the last call; nullopt if that call has not shown it.
  virtual std::optional<int64_t> answered_at() const = 0;
  // The running call and all later ones fail at once.
  virtual void Cancel() = 0;
};

}  // namespace regent::storage
