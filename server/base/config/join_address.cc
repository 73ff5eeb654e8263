#include "server/base/config/join_address.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <vector>

#include "absl/strings/escaping.h"
#include "server/base/config/saved_text.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

constexpr size_t kAddressBytesMax = 1024;
constexpr std::string_view kPackedMark = "cluster/";  // an address has a port, so it never begins like this

// Text and JSON of `regent token` have the command in them.
std::string AddressIn(std::string_view saved) {
  constexpr std::string_view kCommand = "regent join ";
  std::vector<std::string> lines = SavedLines(saved);
  for (const std::string& line : lines) {
    const size_t command = line.find(kCommand);
    if (command == std::string::npos || line.starts_with('#')) continue;
    const std::string rest = BareValue(line.substr(command + kCommand.size()));
    return rest.substr(0, rest.find_first_of(" \t\"'"));
  }
  std::erase_if(lines, [](const std::string& line) { return line.empty() || line.starts_with('#'); });
  return lines.size() == 1 ? BareValue(lines[0]) : "";
}

absl::StatusOr<std::string> ReadText(const std::string& path) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "rbe"), &std::fclose);
  std::string text(kTokenFileBytesMax, '\0');
  if (file != nullptr) text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  if (file == nullptr || std::ferror(file.get()) != 0) {
    return absl::NotFoundError("cannot read the file of --join, " + path + ": " + SystemError(errno));
  }
  return text;
}

}  // namespace

bool IsClusterFileText(std::string_view saved) {
  return std::ranges::any_of(SavedLines(saved), [](const std::string& line) {
    const std::string folded = FoldedName(BareValue(line)), header = "regentcluster";
    return !line.starts_with('#') && folded.starts_with(header) &&
           folded.find_first_not_of("0123456789", header.size()) == std::string::npos;
  });
}

std::string HideJoinToken(std::string_view value) {
  if (value.empty() || value[0] == '@') return std::string(value);
  if (IsClusterFileText(value)) return "...";
  const size_t slash = value.rfind('/');
  return std::string(value.substr(0, slash == std::string_view::npos ? 0 : slash + 1)) + "...";
}

absl::StatusOr<std::string> ReadJoinAddress(const std::string& value) {
  absl::StatusOr<std::string> text = value;
  if (value.starts_with("@")) text = ReadText(value.substr(1));
  if (!text.ok()) return text;
  const std::string origin = value.starts_with("@") ? "the file " + value.substr(1) : "the value of --join";
  if (IsClusterFileText(*text)) {
    if (std::ssize(*text) < kTokenFileBytesMax) return PackClusterFile(*text);
    return absl::InvalidArgumentError(origin + " is too long: a cluster file has less than 16 KiB");
  }
  const std::string address = AddressIn(*text);
  if (address.starts_with(kPackedMark) && UnpackClusterFile(address).has_value()) return address;
  const size_t slash = address.find('/');
  const bool has_form = slash != std::string::npos && slash > 0 && slash + 1 < address.size() &&
                        address.size() <= kAddressBytesMax && address.find_first_of(" \t") == std::string::npos;
  if (has_form) return address;
  return absl::InvalidArgumentError(origin +
                                    " must have the form ADDRESS/TOKEN; \"regent token\" prints it on a machine of the "
                                    "cluster. Or give a whole cluster file from \"regent prepare\" as @FILE");
}

std::string PackClusterFile(const std::string& text) {
  return std::string(kPackedMark) + absl::WebSafeBase64Escape(text);
}

std::optional<std::string> UnpackClusterFile(const std::string& address) {
  std::string text;
  const bool is_packed =
      address.starts_with(kPackedMark) && absl::WebSafeBase64Unescape(address.substr(kPackedMark.size()), &text);
  return is_packed && IsClusterFileText(text) ? std::optional(text) : std::nullopt;
}

}  // namespace regent::server
