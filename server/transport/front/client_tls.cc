#include "server/transport/front/client_tls.h"

#include <algorithm>
#include <string>
#include <vector>

#include "glog/logging.h"
#include "server/base/config/url.h"
#include "server/base/net/self_certificate.h"
#include "server/base/runtime/json_log.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

bool HasCertificate(const Settings& settings) { return !settings.cert_file.empty() || !settings.key_file.empty(); }

std::string ClientFixtures(const Settings& settings) {
  return layout::ClientCertificateFolder(DataDirectory(settings));
}

bool HasSecure(const std::vector<Url>& urls) {
  return std::any_of(urls.begin(), urls.end(), [](const Url& url) { return url.is_secure(); });
}

}  // namespace

std::optional<TlsOptions> ClientTls(const Settings& settings, ClientAddresses addresses) {
  const bool is_secure = addresses == ClientAddresses::kMetrics
                             ? HasSecure(settings.listen_metrics_urls)
                             : HasSecure(settings.listen_client_urls) || HasSecure(settings.listen_client_http_urls);
  if (!is_secure) return std::nullopt;
  TlsOptions tls{.hosts = AnyCertificate{},
                 .callers = AnyCertificate{},
                 .cipher_suites = settings.cipher_suites,
                 .tls_1_3_at_least = settings.tls_min_version == "TLS1.3",
                 .tls_1_2_at_most = settings.tls_max_version == "TLS1.2"};
  if (!HasCertificate(settings)) {
    tls.certificate_file = SelfCertificatePath(ClientFixtures(settings));
    tls.key_file = SelfKeyPath(ClientFixtures(settings));
    return tls;
  }
  tls.certificate_file = settings.cert_file;
  tls.key_file = settings.key_file;
  tls.client_certificate_file = settings.client_cert_file;
  tls.client_key_file = settings.client_key_file;
  if (!settings.client_cert_auth && settings.trusted_ca_file.empty()) return tls;
  // As in etcd, only addresses for metrics compare the client's address with its certificate.
  const bool skip_address_check =
      addresses == ClientAddresses::kClients || settings.client_skip_client_san_verification;
  tls.callers = TrustedCallers{.authorities_file = settings.trusted_ca_file,
                               .revocation_file = settings.client_crl_file,
                               .allowed_common_names = settings.client_cert_allowed_cn,
                               .allowed_host_names = settings.client_cert_allowed_hostname,
                               .skip_address_check = skip_address_check};
  return tls;
}

std::optional<TlsOptions> AnyClientTls(const Settings& settings) {
  const bool for_metrics = HasSecure(settings.listen_metrics_urls);
  return ClientTls(settings, for_metrics ? ClientAddresses::kMetrics : ClientAddresses::kClients);
}

absl::Status EnsureClientCertificate(const Settings& settings) {
  if (!settings.auto_tls) return absl::OkStatus();
  if (HasCertificate(settings)) {
    LOG(WARNING) << "ignoring client auto TLS since certs given";
    return absl::OkStatus();
  }
  std::vector<std::string> hosts;
  for (const std::vector<Url>* urls : {&settings.listen_client_urls, &settings.listen_client_http_urls}) {
    for (const Url& url : *urls) hosts.push_back(url.host);
  }
  return EnsureSelfCertificate(ClientFixtures(settings), hosts, settings.self_signed_cert_validity,
                               SelfCertificateFor::kClients);
}

void WarnOfPlainAddresses(const Settings& settings) {
  for (const Url& url : settings.listen_client_urls) {
    if (url.is_secure()) continue;
    LOG_IF(WARNING, HasCertificate(settings))
        << "scheme is http or unix while key and cert files are present; ignoring key and cert files"
        << Field("client-url", url.text);
    LOG_IF(WARNING, settings.client_cert_auth)
        << "scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL"
        << Field("client-url", url.text);
  }
}

}  // namespace regent::server
