// The client side of TLS for the connections to one S3 server. The server's certificate must come from a trusted CA,
// name the host, and be valid by this machine's clock. A new connection resumes the last TLS session, so the server
// need not send its certificates again.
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
  // `ca_certificates`: the trusted CAs in PEM; if empty, those of the system.
  BucketTls(std::string host, std::string ca_certificates)
      : host_(std::move(host)), ca_certificates_(std::move(ca_certificates)) {}

  // Returns OpenSSL's state for one connection. The caller attaches a socket and performs the handshake.
  absl::StatusOr<SslHandle> NewConnection();
  // Remembers the session of `ssl` for the next connection. Call it after a response, because TLS 1.3 sends its session
  // tickets after the handshake.
  void KeepSession(const SSL* ssl);
  // Returns an error that tells the operator why the handshake on `stream` has failed, and what to do about it.
  absl::Status HandshakeFailure(const ByteStream& stream) const;

 private:
  const std::string host_;
  const std::string ca_certificates_;
  std::shared_ptr<SSL_CTX> context_;
  std::unique_ptr<SSL_SESSION, OpensslDeleter<SSL_SESSION_free>> session_;
};

}  // namespace regent::server
