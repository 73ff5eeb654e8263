// The part of describe.h about the progress of a copy.
#include <algorithm>

#include "server/admin/describe.h"

namespace regent::server {

std::string ProgressText(const CopyProgress& copy) {
  if (copy.bytes >= copy.total_bytes) return "checking all " + BytesText(copy.total_bytes);
  const auto percent = static_cast<int>(100 * static_cast<double>(copy.bytes) / static_cast<double>(copy.total_bytes));
  const std::string text =
      BytesText(copy.bytes) + " of " + BytesText(copy.total_bytes) + " (" + std::to_string(percent) + "%)";
  if (copy.bytes_per_second == 0) return text + ", waiting for data";
  const uint64_t left = std::clamp<uint64_t>((copy.total_bytes - copy.bytes) / copy.bytes_per_second, 1, INT32_MAX);
  return text + " at " + BytesText(copy.bytes_per_second) + "/s, about " + DurationText(std::chrono::seconds(left)) +
         " left";
}

std::string CopyNote(const ClusterStatus& status, const MemberStatus& member) {
  if (!member.copy.has_value()) return "";
  return "copies the store of " + NameOf(status, member.copy->from) + ": " + ProgressText(*member.copy);
}

}  // namespace regent::server
