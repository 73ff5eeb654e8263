#include "server/base/bucket/test_bucket.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/descriptor_io.h"
#include "server/base/bucket/object_directory.h"
#include "server/base/runtime/time_text.h"
#include "storage/archive/names.h"

namespace regent::server {
namespace {

constexpr int64_t kClockErrorSecondsMax = 60;
constexpr std::string_view kProbeText = "Regent has tested this bucket. This object may be deleted.\n";

absl::Status ReadProbes(storage::Bucket& bucket, const std::string& common, const std::vector<std::string>& names) {
  const absl::StatusOr<std::string> read = bucket.Get(names.front(), kProbeText.size());
  if (!read.ok() && !absl::IsNotFound(read.status()) && !absl::IsDataLoss(read.status())) return read.status();
  if (!read.ok() || *read != kProbeText) {
    return absl::FailedPreconditionError(
        "the bucket accepts an object, but does not return it: check that the endpoint is the S3 API, not a web "
        "console or a cache");
  }
  REGENT_ASSIGN_OR_RETURN(const storage::ListedPage page, bucket.List(names.front(), "", 1));
  if (page.objects != std::vector<storage::ListedObject>{{names.front(), kProbeText.size()}}) {
    return absl::FailedPreconditionError(
        "the bucket accepts an object, but does not list it: use storage whose lists are consistent");
  }
  const absl::Status paged = storage::CheckPaging(bucket, common, names);
  return absl::IsDataLoss(paged) ? absl::FailedPreconditionError(paged.message()) : paged;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> TestBucket(storage::Bucket& bucket, int64_t now) {
  const std::string common = std::string(kProbePrefix) + UniqueSuffix() + "-";
  std::vector<std::string> names;
  for (const char number : std::string_view("3051742")) {  // some servers list in the order of the puts
    names.push_back(common + number);
    REGENT_RETURN_IF_ERROR(bucket.Put(names.back(), kProbeText));
  }
  std::ranges::sort(names);
  std::vector<std::string> warnings;
  if (const int64_t there = bucket.answered_at().value_or(now); std::abs(there - now) > kClockErrorSecondsMax) {
    warnings.push_back("this machine's clock shows " + TimeText(now) + ", but the bucket's shows " + TimeText(there) +
                       ": the archive uses the bucket's time; set the clock that is wrong");
  }
  const absl::Status read = ReadProbes(bucket, common, names);
  absl::Status deleted;
  for (const std::string& name : names) {
    if (deleted.ok()) deleted = bucket.Delete(name);
  }
  REGENT_RETURN_IF_ERROR(read);
  if (absl::IsCancelled(deleted)) return deleted;
  if (!deleted.ok())
    warnings.push_back(
        absl::StrCat("the archive will grow until you delete old objects yourself: ", deleted.message()));
  return warnings;
}

}  // namespace regent::server
