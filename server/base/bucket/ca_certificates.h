// Parses the CA certificates that an operator supplies for an S3 server. The parser is tolerant, because the text may
// have been pasted or stored in a password manager, which changes its line breaks. Both functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/net/openssl_handles.h"

namespace regent::server {

inline constexpr std::string_view kCertificateBegin = "-----BEGIN CERTIFICATE-----";
inline constexpr std::string_view kCertificateEnd = "-----END CERTIFICATE-----";

// Returns at least one certificate. `bytes` is DER, or PEM whose lines may be broken anywhere; text outside the
// certificates is skipped. InvalidArgument: there is no certificate, or one of them is damaged.
absl::StatusOr<std::vector<CertificateHandle>> ParseCaCertificates(std::string_view bytes);
// Parses `bytes` with ParseCaCertificates, and returns the certificates as well-formed PEM.
absl::StatusOr<std::string> NormalCaCertificates(std::string_view bytes);

}  // namespace regent::server
