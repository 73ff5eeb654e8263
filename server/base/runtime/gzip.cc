#include "server/base/runtime/gzip.h"

#include <zlib.h>

#include <algorithm>

#include "glog/logging.h"

namespace regent::server {
namespace {

constexpr int kGzipWindow = MAX_WBITS + 16;  // 16 selects the gzip format
constexpr int kMemoryLevel = 8;              // zlib's default
constexpr size_t kStepBytesMin = 4 * 1024;

Bytef* Input(std::string_view bytes) { return reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data())); }
Bytef* Output(std::string& bytes, size_t offset) { return reinterpret_cast<Bytef*>(bytes.data() + offset); }

absl::StatusOr<std::string> InflateWith(int window, std::string_view bytes, size_t size_max) {
  z_stream stream{};
  CHECK_EQ(inflateInit2(&stream, window), Z_OK);
  stream.next_in = Input(bytes);
  stream.avail_in = static_cast<uInt>(bytes.size());
  std::string out;
  size_t used = 0;
  int result = Z_OK;
  while (used <= size_max) {
    if (result == Z_STREAM_END) {  // further members may follow
      if (stream.avail_in == 0) break;
      inflateReset(&stream);
    }
    if (used == out.size()) {  // one byte above the limit shows that the result is too large
      out.resize(std::min(std::max({kStepBytesMin, 4 * bytes.size(), 2 * out.size()}), size_max + 1));
    }
    stream.next_out = Output(out, used);
    stream.avail_out = static_cast<uInt>(out.size() - used);
    result = inflate(&stream, Z_NO_FLUSH);
    used = out.size() - stream.avail_out;
    if (result != Z_OK && result != Z_STREAM_END) break;
  }
  const std::string reason = stream.msg == nullptr ? "unexpected EOF" : stream.msg;
  inflateEnd(&stream);
  if (used > size_max) return absl::OutOfRangeError("larger than " + std::to_string(size_max) + " bytes");
  if (result != Z_STREAM_END) return absl::InvalidArgumentError(reason);
  out.resize(used);
  return out;
}

}  // namespace

std::string GzipCompress(std::string_view bytes) {
  z_stream stream{};
  CHECK_EQ(deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindow, kMemoryLevel, Z_DEFAULT_STRATEGY),
           Z_OK);
  std::string out(deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = Input(bytes);
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = Output(out, 0);
  stream.avail_out = static_cast<uInt>(out.size());
  CHECK_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

absl::StatusOr<std::string> GzipDecompress(std::string_view bytes, size_t size_max) {
  return InflateWith(kGzipWindow, bytes, size_max);
}

absl::StatusOr<std::string> Inflate(std::string_view bytes, size_t size_max) {
  return InflateWith(-MAX_WBITS, bytes, size_max);
}

}  // namespace regent::server
