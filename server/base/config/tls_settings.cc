#include "server/base/config/tls_settings.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace regent::server {
namespace {

// The cipher suites that Go implements, and two short names that etcd accepts as well.
constexpr auto kCipherSuites = std::to_array<std::string_view>({
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_RSA_WITH_RC4_128_SHA",
});

absl::Status Refuse(std::string text) { return absl::InvalidArgumentError(std::move(text)); }

std::string BracketedList(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : " ") + word;
  return "[" + text + "]";
}

// Checks the settings that have an effect as soon as one listener for clients has TLS.
absl::Status CheckClientFiles(const Settings& settings) {
  if (settings.cert_file.empty() != settings.key_file.empty()) {
    return Refuse("KeyFile and CertFile must both be present[key: " + settings.key_file +
                  ", cert: " + settings.cert_file + "]");
  }
  if (settings.client_cert_file.empty() != settings.client_key_file.empty()) {
    return Refuse("ClientKeyFile and ClientCertFile must both be present or both absent: key: " +
                  settings.client_key_file + ", cert: " + settings.client_cert_file + "]");
  }
  if (!settings.client_cert_allowed_cn.empty() && !settings.client_cert_allowed_hostname.empty()) {
    return Refuse("AllowedCNs and AllowedHostnames are mutually exclusive (cns=" +
                  BracketedList(settings.client_cert_allowed_cn) +
                  ", hostnames=" + BracketedList(settings.client_cert_allowed_hostname) + ")");
  }
  return absl::OkStatus();
}

bool IsVersion(std::string_view text) { return text.empty() || text == "TLS1.2" || text == "TLS1.3"; }

}  // namespace

absl::Status CheckTlsVersions(const Settings& settings) {
  for (const std::string& version : {settings.tls_min_version, settings.tls_max_version}) {
    if (IsVersion(version)) continue;
    return absl::InvalidArgumentError("unexpected TLS version \"" + version + "\" (must be one of: TLS1.2, TLS1.3)");
  }
  if (settings.tls_min_version != "TLS1.3") return absl::OkStatus();
  if (settings.tls_max_version == "TLS1.2") {
    return absl::InvalidArgumentError("min version (TLS1.3) is greater than max version (TLS1.2)");
  }
  if (!settings.cipher_suites.empty()) {
    return absl::InvalidArgumentError("cipher suites cannot be configured when only TLS1.3 is enabled");
  }
  return absl::OkStatus();
}

absl::Status CheckCipherSuites(const Settings& settings) {
  for (const std::string& suite : settings.cipher_suites) {
    if (std::find(kCipherSuites.begin(), kCipherSuites.end(), suite) != kCipherSuites.end()) continue;
    return absl::InvalidArgumentError("unexpected TLS cipher suite \"" + suite + "\"");
  }
  return absl::OkStatus();
}

absl::Status CheckPeerTls(const Settings& settings) {
  const bool has_any = !settings.peer_cert_file.empty() || !settings.peer_key_file.empty();
  const bool has_both = !settings.peer_cert_file.empty() && !settings.peer_key_file.empty();
  if (has_both || (!has_any && settings.peer_auto_tls)) return absl::OkStatus();
  for (const Url& url : settings.listen_peer_urls) {
    if (!url.is_secure()) continue;
    return Refuse("cannot listen on TLS for " + url.text + ": KeyFile and CertFile are not presented");
  }
  return absl::OkStatus();
}

absl::Status CheckClientTls(const Settings& settings) {
  const bool has_certificate = !settings.cert_file.empty() || !settings.key_file.empty() || settings.auto_tls;
  bool has_tls = false;
  for (const std::vector<Url>* urls : {&settings.listen_client_urls, &settings.listen_client_http_urls}) {
    for (const Url& url : *urls) {
      if (!url.is_secure()) continue;
      has_tls = true;
      if (has_certificate) continue;
      return Refuse("TLS key/cert (--cert-file, --key-file) must be provided for client url " + url.text +
                    " with HTTPS scheme");
    }
  }
  for (const Url& url : settings.listen_metrics_urls) {
    if (!url.is_secure()) continue;
    has_tls = true;
    if (has_certificate) continue;
    return Refuse("client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
  }
  return has_tls ? CheckClientFiles(settings) : absl::OkStatus();
}

absl::Status CheckSelfSigned(const Settings& settings) {
  const bool for_members = settings.peer_auto_tls && settings.peer_cert_file.empty() && settings.peer_key_file.empty();
  const bool for_clients = settings.auto_tls && settings.cert_file.empty() && settings.key_file.empty();
  if (!for_members && !for_clients) return absl::OkStatus();
  if (settings.self_signed_cert_validity == 0) {
    return Refuse("selfSignedCertValidity is invalid,it should be greater than 0");
  }
  if (settings.self_signed_cert_validity > 1000) {
    return Refuse("--self-signed-cert-validity=" + std::to_string(settings.self_signed_cert_validity) +
                  " is too long: at most 1000 years");
  }
  return absl::OkStatus();
}

}  // namespace regent::server
