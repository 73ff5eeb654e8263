#include "server/base/kubernetes/compressed_object.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "server/base/runtime/gzip.h"

namespace regent::server {
namespace {

constexpr std::string_view kCompressionMagic("\0k8s", 4);
constexpr size_t kCompressionHeaderBytes = 9;
constexpr size_t kObjectSizeBytesMax = 3;
constexpr char kUnshrunk = 0, kDeflated = 1;

std::optional<size_t> TakeObjectSize(std::string_view& body) {
  size_t size = 0;
  for (size_t i = 0; i < std::min(body.size(), kObjectSizeBytesMax); ++i) {
    const auto byte = static_cast<uint8_t>(body[i]);
    size |= size_t{byte & 0x7fU} << (7 * i);
    if (byte >= 0x80) continue;
    body.remove_prefix(i + 1);
    return size;
  }
  return std::nullopt;
}

}  // namespace

bool IsCompressedObject(std::string_view value) { return value.starts_with(kCompressionMagic); }

std::optional<std::string_view> DecompressObject(std::string_view value, std::string& buffer) {
  if (!IsCompressedObject(value)) return value;
  if (value.size() < kCompressionHeaderBytes) return std::nullopt;
  const char algorithm = value[kCompressionMagic.size()];
  std::string_view body = value.substr(kCompressionHeaderBytes);
  if (algorithm == kUnshrunk) return body;
  const std::optional<size_t> size = TakeObjectSize(body);
  if (algorithm != kDeflated || !size.has_value()) return std::nullopt;
  absl::StatusOr<std::string> object = Inflate(body, *size);
  if (!object.ok() || object->size() != *size) return std::nullopt;
  buffer = *std::move(object);
  return buffer;
}

}  // namespace regent::server
