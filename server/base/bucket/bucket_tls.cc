#include "server/base/bucket/bucket_tls.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "absl/strings/match.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/ca_certificates.h"
#include "server/base/net/ip_address.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {
namespace {

// The images keep the public CAs here. As the system's CAs, they could also vouch for clients and peers.
constexpr const char* kBucketCasOfImages = "/usr/share/regent/bucket-ca-certificates.crt";

absl::StatusOr<ContextHandle> MakeBucketContext(const std::string& ca_certificates) {
  ContextHandle context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr) return absl::UnavailableError("OpenSSL cannot create a context");
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  if (ca_certificates.empty()) {
    SSL_CTX_set_default_verify_paths(context.get());
    if (SSL_CTX_load_verify_file(context.get(), kBucketCasOfImages) != 1) ERR_clear_error();
  } else {
    REGENT_ASSIGN_OR_RETURN(const auto certificates, ParseCaCertificates(ca_certificates));
    X509_STORE* const store = SSL_CTX_get_cert_store(context.get());
    for (const CertificateHandle& certificate : certificates) X509_STORE_add_cert(store, certificate.get());
    X509_STORE_set_flags(store,
                         X509_V_FLAG_PARTIAL_CHAIN);  // as in curl and Go, a given certificate need not be a root
  }
  return context;
}

// The system's CAs take over a MiB, so the connections that one command opens at about the same time share them.
absl::StatusOr<std::shared_ptr<SSL_CTX>> SharedBucketContext(const std::string& ca_certificates) {
  constexpr Duration kSharedFor = std::chrono::minutes(1);
  struct Last {
    Mutex mutex;
    std::string ca_certificates;
    std::weak_ptr<SSL_CTX> context;
    MonotonicTime made_at;
  };
  static Last& last = *new Last();
  const MutexLock lock(last.mutex);
  std::shared_ptr<SSL_CTX> context = last.context.lock();
  if (context != nullptr && last.ca_certificates == ca_certificates && SteadyNow() < last.made_at + kSharedFor)
    return context;
  REGENT_ASSIGN_OR_RETURN(context, MakeBucketContext(ca_certificates));
  last.ca_certificates = ca_certificates;
  last.context = context;
  last.made_at = SteadyNow();
  return context;
}

}  // namespace

absl::StatusOr<SslHandle> BucketTls::NewConnection() {
  if (context_ == nullptr) {
    REGENT_ASSIGN_OR_RETURN(context_, SharedBucketContext(ca_certificates_));
  }
  SslHandle ssl(SSL_new(context_.get()));
  if (ssl == nullptr) return absl::UnavailableError("OpenSSL cannot create a connection");
  SSL_set_hostflags(ssl.get(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  const bool is_named =
      IsIpAddress(host_)
          ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), host_.c_str()) == 1
          : SSL_set1_host(ssl.get(), host_.c_str()) == 1 && SSL_set_tlsext_host_name(ssl.get(), host_.c_str()) == 1;
  if (!is_named) return absl::InvalidArgumentError("TLS cannot use this host name: check the endpoint");
  if (session_ != nullptr) SSL_set_session(ssl.get(), session_.get());
  session_.reset();
  SSL_set_connect_state(ssl.get());
  return ssl;
}

// Keeps a copy, because OpenSSL invalidates the session of a connection that ends without a shutdown.
void BucketTls::KeepSession(const SSL* ssl) {
  const SSL_SESSION* const session = SSL_get_session(ssl);
  if (session != nullptr && SSL_SESSION_is_resumable(session) == 1) session_.reset(SSL_SESSION_dup(session));
}

absl::Status BucketTls::HandshakeFailure(const ByteStream& stream) const {
  const int64_t result = SSL_get_verify_result(stream.ssl());
  const std::string reason = X509_verify_cert_error_string(result);
  switch (result) {
    case X509_V_OK:
      if (absl::StrContains(stream.error(), "wrong version number") ||
          absl::StrContains(stream.error(), "packet length too long")) {
        return absl::FailedPreconditionError(
            "the server does not use TLS: check the port, or begin the endpoint with http://");
      }
      return absl::UnavailableError("the TLS handshake failed: " + stream.error());
    case X509_V_ERR_CERT_NOT_YET_VALID:
    case X509_V_ERR_CERT_HAS_EXPIRED: {
      const std::string now = TimeText(static_cast<int64_t>(UnixSeconds()));
      return absl::FailedPreconditionError("the " + reason + " by this machine's clock, which shows " +
                                           now.substr(0, now.find('T')) +
                                           ": set the clock, or renew the certificate of the server or its CA");
    }
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return absl::FailedPreconditionError("the certificate is not valid for " + host_ +
                                           ": use one of its names in the endpoint");
    default:
      return absl::FailedPreconditionError("the certificate is not trusted (" + reason + "): " +
                                           (ca_certificates_.empty()
                                                ? "give its CA with --cacert, or install the package ca-certificates"
                                                : "give the CA that issued it with --cacert"));
  }
}

}  // namespace regent::server
