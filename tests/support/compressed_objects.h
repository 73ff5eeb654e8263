// Writes the format of server/base/kubernetes/compressed_object.h, with a checksum of zero.
#pragma once

#include <string>
#include <string_view>

#include "api/contract/wire.h"
#include "server/base/runtime/gzip.h"

namespace regent::server {

inline std::string CompressObject(std::string_view object) {
  constexpr size_t kGzipHeaderBytes = 10, kGzipTrailerBytes = 8;
  const std::string gzip = GzipCompress(object);
  std::string value("\0k8s\1\0\0\0\0", 9);
  api::AppendVarint(value, object.size());
  return value.append(gzip, kGzipHeaderBytes, gzip.size() - kGzipHeaderBytes - kGzipTrailerBytes);
}

}  // namespace regent::server
