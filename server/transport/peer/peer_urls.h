// Converts peer URLs and certificates from the settings to what the transport between members takes.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/base/config/settings.h"
#include "server/base/config/url.h"
#include "server/base/net/self_certificate.h"
#include "server/transport/peer/options.h"
#include "storage/disk/layout.h"

namespace regent::server {

inline PeerUrl ToPeerUrl(const Url& url) {
  return {.secure = url.is_secure(),
          .address = {.is_unix = url.is_unix(), .host = url.host, .port = static_cast<uint16_t>(url.port)}};
}

// Skips URLs that cannot be parsed.
std::vector<PeerUrl> ParsePeerUrls(const std::vector<std::string>& texts);

// How long to wait for one member's list. The request takes three round trips.
inline std::chrono::milliseconds MemberListTimeout(const Settings& settings) {
  return std::max(std::chrono::milliseconds(500), settings.election_timeout / 2);
}

// True if this member creates its own certificate. As in etcd, a configured certificate takes precedence.
inline bool MakesPeerCertificate(const Settings& settings) {
  return settings.peer_auto_tls && settings.peer_cert_file.empty() && settings.peer_key_file.empty();
}

// True if the others recognise this member by its key (server/transport/peer/member_keys.h).
inline bool IsKeyed(const Settings& settings) {
  const std::vector<Url>& urls = settings.initial_advertise_peer_urls;
  return MakesPeerCertificate(settings) &&
         std::all_of(urls.begin(), urls.end(), [](const Url& url) { return url.is_secure(); });
}

// True if this node keeps and uses a member file (server/startup/start/member_file.h).
inline bool RepairsItself(const Settings& settings) { return settings.self_healing && IsKeyed(settings); }

// The directory of that certificate.
inline std::string PeerFixtures(const Settings& settings) {
  return layout::PeerCertificateFolder(DataDirectory(settings));
}

// Creates that certificate if this member needs it and does not have it. Call it before other members are contacted.
absl::Status EnsurePeerCertificate(const Settings& settings);

// nullopt: members communicate without TLS.
inline std::optional<TlsOptions> PeerTls(const Settings& settings) {
  const bool is_given = !settings.peer_cert_file.empty() || !settings.peer_key_file.empty();
  if (!is_given && !MakesPeerCertificate(settings)) return std::nullopt;
  TlsOptions tls{.cipher_suites = settings.cipher_suites,
                 .tls_1_3_at_least = settings.tls_min_version == "TLS1.3",
                 .tls_1_2_at_most = settings.tls_max_version == "TLS1.2"};
  if (!is_given) {
    tls.certificate_file = SelfCertificatePath(PeerFixtures(settings));
    tls.key_file = SelfKeyPath(PeerFixtures(settings));
    tls.hosts = PinnedKeys{};
    tls.callers = PinnedKeys{};
    return tls;
  }
  tls.certificate_file = settings.peer_cert_file;
  tls.key_file = settings.peer_key_file;
  tls.client_certificate_file = settings.peer_client_cert_file;
  tls.client_key_file = settings.peer_client_key_file;
  tls.hosts = TrustedHosts{.authorities_file = settings.peer_trusted_ca_file};
  tls.callers = AnyCertificate{};
  if (settings.peer_client_cert_auth || !settings.peer_trusted_ca_file.empty()) {
    tls.callers = TrustedCallers{.authorities_file = settings.peer_trusted_ca_file,
                                 .revocation_file = settings.peer_crl_file,
                                 .allowed_common_names = settings.peer_cert_allowed_cn,
                                 .allowed_host_names = settings.peer_cert_allowed_hostname,
                                 .skip_address_check = settings.peer_skip_client_san_verification};
  }
  return tls;
}

}  // namespace regent::server
