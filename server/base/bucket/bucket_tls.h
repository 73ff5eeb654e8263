// TLS towards a bucket. The certificate must come from a trusted CA, name the host, and be valid by this machine's clock.
// A new connection resumes the last session, which saves the traffic of the certificates.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/net/byte_stream.h"

namespace regent::server {

class BucketTls {
 public:
  // Without `ca_certificates`, those of the system are trusted.
  BucketTls(std::string host, std::string ca_certificates)
      : host_(std::move(host)), ca_certificates_(std::move(ca_certificates)) {}

  absl::StatusOr<SslHandle> NewConnection();
  // Call it after a response: TLS 1.3 sends its tickets after the handshake.
  void KeepSession(const SSL* ssl);
  // The cause of a failed handshake, and its remedy.
  absl::Status HandshakeFailure(const ByteStream& stream) const;

 private:
  const std::string host_;
  const std::string ca_certificates_;
  std::shared_ptr<SSL_CTX> context_;
  std::unique_ptr<SSL_SESSION, OpensslDeleter<SSL_SESSION_free>> session_;
};

}  // namespace regent::server
