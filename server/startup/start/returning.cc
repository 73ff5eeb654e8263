#include "server/startup/start/returning.h"

#include <charconv>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/contract/status_macros.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

constexpr std::string_view kFirstLine = "regent return";

std::string_view TakeLine(std::string_view& lines) {
  const std::string_view line = lines.substr(0, lines.find('\n'));
  lines.remove_prefix(std::min(line.size() + 1, lines.size()));
  return line;
}

// The value of the next line, which must begin with `name`; empty if it does not.
std::string_view TakeValue(std::string_view& lines, std::string_view name) {
  const std::string_view line = TakeLine(lines);
  return line.starts_with(name) ? line.substr(name.size()) : std::string_view();
}

std::optional<ReturnRequest> ParseReturnRequest(std::string_view lines) {
  if (TakeLine(lines) != kFirstLine) return std::nullopt;
  const std::optional<uint64_t> former = storage::FromHex(TakeValue(lines, "former "));
  ReturnRequest request;
  request.target.host = TakeValue(lines, "host ");
  const std::string_view port = TakeValue(lines, "port ");
  const auto parsed = std::from_chars(port.data(), port.data() + port.size(), request.target.port);
  const std::string key(TakeValue(lines, "key "));
  if (!former.has_value() || request.target.host.empty() || parsed.ec != std::errc() || !lines.empty()) {
    return std::nullopt;
  }
  request.former_id = *former;
  request.target.token.issuer_key = storage::BytesFromHex(key).value_or("");
  if (request.target.token.issuer_key.size() != kIssuerKeyBytes) return std::nullopt;
  return request;
}

}  // namespace

absl::StatusOr<std::optional<ReturnRequest>> ReadReturnRequest(storage::Files& files, const std::string& data_dir) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(data_dir + "/" + layout::kReturn));
  if (!exists) return std::nullopt;
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines,
                          storage::ReadCheckedFile(files, data_dir, layout::kReturn));
  std::optional<ReturnRequest> request = ParseReturnRequest(lines.value_or(""));
  if (!request.has_value()) return absl::DataLossError(data_dir + "/" + layout::kReturn + " is malformed");
  return request;
}

absl::Status WriteReturnRequest(storage::Files& files, const std::string& data_dir, const ReturnRequest& request) {
  return storage::ReplaceCheckedFile(files, data_dir, layout::kReturn,
                                     std::string(kFirstLine) + "\nformer " + storage::ToHex(request.former_id) +
                                         "\nhost " + request.target.host + "\nport " +
                                         std::to_string(request.target.port) + "\nkey " +
                                         absl::BytesToHexString(request.target.token.issuer_key) + "\n");
}

absl::Status RemoveReturnRequest(storage::Files& files, const std::string& data_dir) {
  REGENT_RETURN_IF_ERROR(files.Remove(data_dir + "/" + layout::kReturn));
  return files.SyncFolder(data_dir);
}

}  // namespace regent::server
