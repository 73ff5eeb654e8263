#include "server/transport/http/http_chunks.h"

#include <algorithm>
#include <charconv>
#include <optional>

namespace regent::server {
namespace {

// Go's limits.
constexpr size_t kLineBytesMax = 4 * 1024;
constexpr size_t kTrailerBytesMax = 4 * 1024;
constexpr int64_t kExcessBytesMax = 16 * 1024;

// Returns the next line without CRLF. nullopt: the line is incomplete or, if `malformed` is set, invalid.
std::optional<std::string_view> NextLine(std::string_view bytes, bool& malformed) {
  const size_t end = bytes.substr(0, kLineBytesMax).find('\n');
  if (end == std::string_view::npos) {
    malformed = bytes.size() >= kLineBytesMax;
    return std::nullopt;
  }
  malformed = end == 0 || bytes.substr(0, end).find('\r') != end - 1;
  if (malformed) return std::nullopt;
  return bytes.substr(0, end - 1);
}

}  // namespace

HttpChunks::State HttpChunks::Decode(std::string_view bytes, size_t body_bytes_max, std::string& body, size_t& used) {
  for (used = 0;;) {
    const std::string_view rest = bytes.substr(used);
    if (part_ == Part::kData) {
      const size_t size = std::min<uint64_t>(chunk_bytes_left_, rest.size());
      body.append(rest.substr(0, size));
      used += size;
      chunk_bytes_left_ -= size;
      if (chunk_bytes_left_ > 0) return State::kIncomplete;
      part_ = Part::kDataEnd;
      continue;
    }
    bool malformed = false;
    const std::optional<std::string_view> line = NextLine(rest, malformed);
    if (malformed) return State::kMalformed;
    if (!line.has_value()) return State::kIncomplete;
    used += line->size() + 2;
    if (part_ == Part::kDataEnd) {
      if (!line->empty()) return State::kMalformed;
      part_ = Part::kSize;
    } else if (part_ == Part::kSize) {
      if (!BeginChunk(*line)) return State::kMalformed;
      if (body.size() + chunk_bytes_left_ > body_bytes_max) return State::kTooLarge;
    } else if (line->empty()) {
      return State::kComplete;
    } else if ((trailer_bytes_ += line->size()) > kTrailerBytesMax) {
      return State::kMalformed;
    }
  }
}

bool HttpChunks::BeginChunk(std::string_view line) {
  excess_bytes_ += static_cast<int64_t>(line.size()) + 2;
  std::string_view digits = line.substr(0, line.find(';'));
  while (digits.ends_with(' ') || digits.ends_with('\t')) digits.remove_suffix(1);
  constexpr size_t kDigitsMax = 15;  // prevents overflows
  if (digits.empty() || digits.size() > kDigitsMax) return false;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), chunk_bytes_left_, 16);
  if (parsed.ec != std::errc() || parsed.ptr != digits.data() + digits.size()) return false;
  excess_bytes_ = std::max<int64_t>(0, excess_bytes_ - 16 - 2 * static_cast<int64_t>(chunk_bytes_left_));
  part_ = chunk_bytes_left_ == 0 ? Part::kTrailers : Part::kData;
  return excess_bytes_ <= kExcessBytesMax;
}

}  // namespace regent::server
