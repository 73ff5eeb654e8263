// Compresses and decompresses in the gzip format (RFC 1952).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

std::string GzipCompress(std::string_view bytes);

// Decompresses a gzip stream of one or more members. Invalid or truncated input: kInvalidArgument. If the result would
// exceed `size_max`: kOutOfRange. Decompression stops at that point, so that a small input cannot exhaust the memory.
absl::StatusOr<std::string> GzipDecompress(std::string_view bytes, size_t size_max);
// The same for DEFLATE data without gzip's header and checksum (RFC 1951).
absl::StatusOr<std::string> Inflate(std::string_view bytes, size_t size_max);

}  // namespace regent::server
