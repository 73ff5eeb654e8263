#include "storage/cluster/format_row.h"

namespace regent::storage {
namespace {

constexpr std::string_view kUnfinished = "\006that can finish an interrupted entry, after format ";
constexpr std::string_view kBeforeVersion = " of ";

}  // namespace

std::string EncodeFormatRow(const ClusterFormat& format) {
  return std::string(1, static_cast<char>(format.number)) + format.version;
}

std::optional<ClusterFormat> ParseFormatRow(std::string_view value) {
  if (value.starts_with(kUnfinished)) {
    value.remove_prefix(kUnfinished.size());
    if (value.empty() || !value.substr(1).starts_with(kBeforeVersion)) return std::nullopt;
    return ClusterFormat{.number = static_cast<uint8_t>(value[0] - '0'),
                         .version = std::string(value.substr(1 + kBeforeVersion.size()))};
  }
  if (value.empty()) return std::nullopt;
  return ClusterFormat{.number = static_cast<uint8_t>(value[0]), .version = std::string(value.substr(1))};
}

absl::Status CheckReadable(const ClusterFormat& format, uint8_t readable) {
  if (format.number <= readable) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the data needs Regent " + format.version + " or a later version: the cluster has command format " +
      std::to_string(format.number) + ", and this program reads formats up to " + std::to_string(readable));
}

}  // namespace regent::storage
