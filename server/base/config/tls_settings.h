// Checks the settings for TLS. The versions and cipher suites apply to all TLS listeners. Like etcd, Regent checks them at
// every start, even if no listener uses TLS. Error messages are etcd's.
#pragma once

#include "absl/status/status.h"
#include "server/base/config/settings.h"

namespace regent::server {

absl::Status CheckTlsVersions(const Settings& settings);
absl::Status CheckCipherSuites(const Settings& settings);

// Checks that the listeners for members and clients with TLS have a certificate.
absl::Status CheckPeerTls(const Settings& settings);
absl::Status CheckClientTls(const Settings& settings);

// Checks the validity of the self-signed certificates, if one will be generated.
absl::Status CheckSelfSigned(const Settings& settings);

}  // namespace regent::server
