// Converts the certificates for clients from the settings to what the listeners take. As in etcd, a configured certificate
// takes precedence over --auto-tls.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "server/base/config/settings.h"
#include "server/base/net/tls.h"

namespace regent::server {

enum class ClientAddresses { kClients, kMetrics };

// nullopt: no address of this kind has TLS.
std::optional<TlsOptions> ClientTls(const Settings& settings, ClientAddresses addresses);
// The options of either kind that has TLS, for checking the files, which both kinds share.
std::optional<TlsOptions> AnyClientTls(const Settings& settings);

// Generates the certificate of --auto-tls in the data directory, if it is needed and missing. Call it before the listeners
// are opened.
absl::Status EnsureClientCertificate(const Settings& settings);

// Warns of addresses without TLS for which the settings for certificates have no effect.
void WarnOfPlainAddresses(const Settings& settings);

}  // namespace regent::server
