#include "server/transport/grpc/h2_idle_resets.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>

namespace regent::server {
namespace {

constexpr size_t kFrameTypeAt = 3;
constexpr char kUnassignedFrameType = 0x7f;

uint32_t BigEndianNumber(std::span<const char> bytes) {
  uint32_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

}  // namespace

ByteStream::Moved IdleResetFilter::Read(ByteStream& stream, std::span<char> into) {
  ByteStream::Moved got = stream.Read(into.subspan(kept_.size()));
  if (got.progress != ByteStream::Progress::kDone) return got;
  got.bytes += kept_.copy(into.data(), kept_.size());
  std::span<char> rest = into.first(got.bytes);
  while (rest.size() >= skipped_bytes_ + kFrameHeaderBytes) {
    const std::span<char> header = rest.subspan(skipped_bytes_, kFrameHeaderBytes);
    rest = rest.subspan(skipped_bytes_ + kFrameHeaderBytes);
    OnHeader(header);
  }
  const size_t passed = std::min(skipped_bytes_, rest.size());
  skipped_bytes_ -= passed;
  kept_.assign(rest.data() + passed, rest.size() - passed);
  got.bytes -= kept_.size();
  return got;
}

void IdleResetFilter::OnHeader(std::span<char> header) {
  skipped_bytes_ = BigEndianNumber(header.first(kFrameTypeAt));
  const uint32_t id = BigEndianNumber(header.last(4)) & INT32_MAX;
  char& type = header[kFrameTypeAt];
  if (type == NGHTTP2_HEADERS) last_opened_ = std::max(last_opened_, id);
  if (type == NGHTTP2_RST_STREAM && id > last_opened_) type = kUnassignedFrameType;
}

}  // namespace regent::server
