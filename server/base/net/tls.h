// TLS with OpenSSL: the options of all listeners, and the connections between members. server_tls.h serves clients.
//
// The certificate files are read again for every connection between members, so that a renewed certificate takes effect
// without a restart. This is cheap, because these connections are few and long-lived. While the files are unusable, the
// process keeps what it last read with the same options; otherwise, a short outage of the network would end the quorum.
//
// Each side presents its certificate and decides itself whom it trusts: TlsOptions::hosts is the rule for outgoing
// connections, TlsOptions::callers for incoming ones. The checks are etcd's.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/net/byte_stream.h"
#include "server/base/net/openssl_handles.h"

namespace regent::server {

// Any certificate is accepted, also none from a caller: the connection is encrypted, but not authenticated.
struct AnyCertificate {
  bool operator==(const AnyCertificate&) const = default;
};

// Both sides must present a certificate, and TLS accepts any. The caller then compares the other side's public key
// (public_key.h) with the one that it expects, before it sends or answers anything. A caller may choose HTTP/2.
struct PinnedKeys {
  bool operator==(const PinnedKeys&) const = default;
};

// The certificate must come from one of these authorities and be valid for the host of the URL.
struct TrustedHosts {
  std::string authorities_file;  // PEM; empty: the system's CA certificates
  bool operator==(const TrustedHosts&) const = default;
};

// Callers must present a certificate from one of these authorities.
struct TrustedCallers {
  std::string authorities_file;                   // as above
  std::string revocation_file;                    // DER; certificates that it lists are refused; empty: none
  std::vector<std::string> allowed_common_names;  // empty: any
  std::vector<std::string> allowed_host_names;    // the certificate must be valid for one of them; empty: any
  // Otherwise, a certificate that names IP addresses and no hosts must be valid for the caller's address.
  bool skip_address_check = false;
  bool operator==(const TrustedCallers&) const = default;
};

struct TlsOptions {
  std::string certificate_file;         // PEM, followed by its chain
  std::string key_file;                 // PEM
  std::string client_certificate_file;  // used for outgoing connections; empty: certificate_file
  std::string client_key_file;
  std::variant<TrustedHosts, AnyCertificate, PinnedKeys> hosts;
  std::variant<TrustedCallers, AnyCertificate, PinnedKeys> callers;
  std::vector<std::string> cipher_suites;  // IANA names; TLS 1.3 suites are ignored; empty: Go's defaults
  bool tls_1_3_at_least = false;
  bool tls_1_2_at_most = false;
  bool operator==(const TlsOptions&) const = default;
};

// Checks that the files are usable now, so that a server with invalid ones fails at the start with a clear message.
absl::Status CheckTls(const TlsOptions& options);

// For any number of accepted sockets. Errors: the files are not usable at the moment.
absl::StatusOr<ContextHandle> NewServerContext(const TlsOptions& options);

// For an accepted socket. Errors: the files have never been usable.
absl::StatusOr<SslHandle> NewServerTls(const TlsOptions& options);
// For a socket that connects to `host`, a name or an IP address.
absl::StatusOr<SslHandle> NewClientTls(const TlsOptions& options, const std::string& host);

// Checks the caller's certificate after the handshake on the accepting side. `address` is the caller's IP address;
// empty for a unix socket.
absl::Status CheckCaller(const ByteStream& stream, const TlsOptions& options, const std::string& address);

// Whether both sides have agreed on HTTP/2 in the handshake (ALPN).
bool HasChosenHttp2(const ByteStream& stream);

// The common name in the other side's certificate, as Go reads it: the last one if there are several. Empty: none.
std::string PeerCommonName(const SSL* ssl);

}  // namespace regent::server
