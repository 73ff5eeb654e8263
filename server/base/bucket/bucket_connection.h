// The HTTP connection to a bucket, directly or through a proxy's tunnel. It is opened on demand, and kept between requests.
//
// Threads: one at a time. Calls block.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/base/bucket/bucket_tls.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/response_parser.h"
#include "server/base/bucket/waiter.h"

namespace regent::server {

class BucketConnection {
 public:
  BucketConnection(const S3Address& address, const std::string& ca_certificates, BucketWaiter& waiter)
      : origin_(address.origin), proxy_(address.proxy), tls_(origin_.host, ca_certificates), waiter_(waiter) {}

  // The request must be idempotent: it is sent again if a kept connection turns out to be dead.
  absl::StatusOr<BucketResponse> Send(std::string_view head, std::string_view body, size_t response_bytes_max);

 private:
  bool IsReusable();
  absl::StatusOr<std::unique_ptr<ByteStream>> Open();
  absl::StatusOr<OwnedFd> OpenTunnel(const HttpOrigin& proxy);
  absl::StatusOr<OwnedFd> Dial(const HttpOrigin& target);
  absl::StatusOr<OwnedFd> DialAddress(const SocketAddress& address, Duration timeout);
  absl::Status Handshake(ByteStream& stream);

  const HttpOrigin origin_;
  const std::optional<HttpOrigin> proxy_;
  BucketTls tls_;
  BucketWaiter& waiter_;
  std::unique_ptr<ByteStream> stream_;
  MonotonicTime used_at_;
  size_t failed_dials_ = 0;  // chooses the address, so that the next connection skips those that have failed
};

}  // namespace regent::server
