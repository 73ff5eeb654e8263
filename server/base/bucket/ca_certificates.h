// The CA certificates of a bucket. Both functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/net/openssl_handles.h"

namespace regent::server {

inline constexpr std::string_view kCertificateBegin = "-----BEGIN CERTIFICATE-----";
inline constexpr std::string_view kCertificateEnd = "-----END CERTIFICATE-----";

// At least one certificate, from DER, or from PEM whose lines may be broken anywhere. Skips all other text.
absl::StatusOr<std::vector<CertificateHandle>> ParseCaCertificates(std::string_view bytes);
// The same certificates as regular PEM.
absl::StatusOr<std::string> NormalCaCertificates(std::string_view bytes);

}  // namespace regent::server
