#include "server/base/net/tls.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/net/certificate_rules.h"
#include "server/base/net/ip_address.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

absl::Status SslError(const std::string& what) {
  std::array<char, 256> text{};
  ERR_error_string_n(ERR_peek_error(), text.data(), text.size());  // the first error is the cause of the others
  ERR_clear_error();
  return absl::InvalidArgumentError(absl::StrCat(what, ": ", text.data()));
}

// OpenSSL would wait for a writer if the file is a FIFO, and this thread serves all connections.
absl::Status CheckReadable(const std::string& what, const std::string& file) {
  const OwnedFd fd(open(file.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  struct stat facts {};
  if (fd.get() < 0 || fstat(fd.get(), &facts) != 0) {
    return absl::InvalidArgumentError(absl::StrCat(what, " ", file, " cannot be read: ", SystemError(errno)));
  }
  if (S_ISREG(facts.st_mode)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(what, " ", file, " cannot be used: it is not a regular file"));
}

enum class Side : uint8_t { kServer, kClient };

absl::Status UseFiles(SSL_CTX* context, const TlsOptions& options, Side side) {
  const bool own = side == Side::kClient && !options.client_certificate_file.empty();
  const std::string& certificate = own ? options.client_certificate_file : options.certificate_file;
  const std::string& key = own ? options.client_key_file : options.key_file;
  REGENT_RETURN_IF_ERROR(CheckReadable("the certificate", certificate));
  REGENT_RETURN_IF_ERROR(CheckReadable("the key", key));
  if (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1) {
    if (ERR_peek_error() != ERR_PACK(ERR_LIB_EVP, 0, EVP_R_DECODE_ERROR))
      return SslError("the certificate " + certificate + " cannot be used");
    ERR_clear_error();
    return absl::InvalidArgumentError(absl::StrCat(
        "the certificate ", certificate, " cannot be used: OpenSSL ", OpenSSL_version(OPENSSL_VERSION_STRING),
        " cannot read its kind of key. Use RSA or ECDSA; ML-DSA needs OpenSSL 3.5, which the static program has"));
  }
  if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return SslError("the key " + key + " cannot be used");
  }
  // The call above does not compare the two if they are of different types.
  if (SSL_CTX_check_private_key(context) != 1) return SslError("the key " + key + " does not fit " + certificate);
  return absl::OkStatus();
}

// Called only if the peer is verified, because reading the system's CA certificates takes a while.
absl::Status UseAuthorities(SSL_CTX* context, const std::string& file) {
  UseGoRules(context);
  if (file.empty()) {
    SSL_CTX_set_default_verify_paths(context);
    return absl::OkStatus();
  }
  REGENT_RETURN_IF_ERROR(CheckReadable("the file of trusted authorities", file));
  if (SSL_CTX_load_verify_locations(context, file.c_str(), nullptr) != 1) {
    return SslError("the trusted authorities in " + file + " cannot be used");
  }
  return absl::OkStatus();
}

// OpenSSL's name of a TLS 1.2 cipher suite. Empty for a TLS 1.3 suite, and for one that this OpenSSL rejects as too
// weak.
std::string CipherName(std::string suite) {
  if (suite.ends_with("_CHACHA20_POLY1305")) suite += "_SHA256";  // etcd accepts the short names as well
  const std::string name = OPENSSL_cipher_name(suite.c_str());
  return name == "(NONE)" || name.starts_with("TLS_") ? "" : name;
}

// Like in Go's TLS library, the list restricts only TLS 1.2. If it contains no TLS 1.2 suite, only TLS 1.3 remains.
absl::Status UseCiphers(SSL_CTX* context, const TlsOptions& options) {
  // Go's defaults: only suites with forward secrecy.
  constexpr const char* kDefaults = "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES+SHA1:!aNULL";
  std::string names = options.cipher_suites.empty() ? kDefaults : "";
  for (const std::string& suite : options.cipher_suites) {
    const std::string name = CipherName(suite);
    if (!name.empty()) absl::StrAppend(&names, names.empty() ? "" : ":", name);
  }
  if (names.empty()) SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  if (!names.empty() && SSL_CTX_set_cipher_list(context, names.c_str()) != 1) {
    return SslError("the cipher suites " + names + " cannot be used");
  }
  return absl::OkStatus();
}

absl::StatusOr<RevocationList> ReadRevocations(const std::string& file) {
  REGENT_RETURN_IF_ERROR(CheckReadable("the revocation list", file));
  ERR_clear_error();
  const BioHandle input(BIO_new_file(file.c_str(), "rb"));
  RevocationList list(input == nullptr ? nullptr : d2i_X509_CRL_bio(input.get(), nullptr));
  if (list == nullptr) return SslError("the revocation list " + file + " cannot be used; it must be in DER");
  return list;
}

// Like etcd, compares only serial numbers, for every certificate that the caller sent.
absl::Status CheckRevocation(SSL* ssl, X509* own, const std::string& file) {
  if (file.empty()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const RevocationList list, ReadRevocations(file));
  const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(ssl);  // does not include the caller's own certificate
  for (int i = -1; i < (chain == nullptr ? 0 : sk_X509_num(chain)); ++i) {
    X509* const certificate = i < 0 ? own : sk_X509_value(chain, i);
    X509_REVOKED* found = nullptr;
    if (X509_CRL_get0_by_serial(list.get(), &found, X509_get_serialNumber(certificate)) == 0) continue;
    return absl::UnauthenticatedError("the caller's certificate is revoked in " + file);
  }
  return absl::OkStatus();
}

absl::StatusOr<ContextHandle> NewContext(const TlsOptions& options, Side side) {
  ERR_clear_error();
  ContextHandle context(SSL_CTX_new(TLS_method()));
  if (context == nullptr) return SslError("cannot create an OpenSSL context");
  SSL_CTX_set_min_proto_version(context.get(), options.tls_1_3_at_least ? TLS1_3_VERSION : TLS1_2_VERSION);
  if (options.tls_1_2_at_most) SSL_CTX_set_max_proto_version(context.get(), TLS1_2_VERSION);
  // A connection that ends without a TLS close notification is fine: each frame carries its size and checksum.
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  // A key with a password is rejected, because nobody could enter the password.
  SSL_CTX_set_default_passwd_cb(context.get(), [](char*, int, int, void*) { return 0; });
  REGENT_RETURN_IF_ERROR(UseFiles(context.get(), options, side));
  REGENT_RETURN_IF_ERROR(UseCiphers(context.get(), options));
  return context;
}

// For PinnedKeys. Also accepts expired certificates, because the members' own ones are never renewed.
void DemandAnyCertificate(SSL_CTX* context) {
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_cert_verify_callback(
      context, [](X509_STORE_CTX*, void*) { return 1; }, nullptr);
}

int ChooseHttp2(SSL*, const unsigned char** chosen, unsigned char* chosen_size, const unsigned char* offered,
                unsigned int offered_size, void*) {
  static constexpr std::array<unsigned char, 3> kOwn = {2, 'h', '2'};
  const int found = SSL_select_next_proto(const_cast<unsigned char**>(chosen), chosen_size, kOwn.data(), kOwn.size(),
                                          offered, offered_size);
  return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

absl::StatusOr<ContextHandle> NewClientContext(const TlsOptions& options) {
  REGENT_ASSIGN_OR_RETURN(ContextHandle context, NewContext(options, Side::kClient));
  const auto* const hosts = std::get_if<TrustedHosts>(&options.hosts);
  if (hosts != nullptr) REGENT_RETURN_IF_ERROR(UseAuthorities(context.get(), hosts->authorities_file));
  if (std::holds_alternative<PinnedKeys>(options.hosts)) DemandAnyCertificate(context.get());
  return context;
}

struct LoadedContext {
  absl::Status files;
  std::shared_ptr<SSL_CTX> context;  // of the last usable files; null if there were none
};

// Reads the files anew. The last usable context is kept for the whole process, because objects that are created after
// the files have become unusable need it, too.
LoadedContext LoadContext(const TlsOptions& options, Side side) {
  struct Usable {
    TlsOptions options;
    Side side;
    std::shared_ptr<SSL_CTX> context;
  };
  struct Memory {
    Mutex mutex;
    std::vector<Usable> all ABSL_GUARDED_BY(mutex);
  };
  static Memory& memory = *new Memory;
  absl::StatusOr<ContextHandle> read = side == Side::kServer ? NewServerContext(options) : NewClientContext(options);
  const MutexLock lock(memory.mutex);
  auto last =
      std::ranges::find_if(memory.all, [&](const Usable& one) { return one.side == side && one.options == options; });
  if (last == memory.all.end()) last = memory.all.insert(last, {options, side, nullptr});
  if (read.ok()) last->context = std::move(*read);
  return {read.status(), last->context};
}

absl::StatusOr<SslHandle> NewSsl(const TlsOptions& options, Side side) {
  const LoadedContext loaded = LoadContext(options, side);
  if (loaded.context == nullptr) return loaded.files;
  SslHandle ssl(SSL_new(loaded.context.get()));  // shares ownership of the context
  if (ssl == nullptr) return SslError("cannot create an OpenSSL connection");
  return ssl;
}

std::string CommonName(X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return "";
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) return "";
  std::string name(reinterpret_cast<char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return name;
}

// Whether the certificate lists IP addresses but no host names. Only then is the caller's address checked. Checking
// host names would take a DNS lookup, and the CA has already signed them.
bool NamesAddressesAndNoHosts(X509* certificate) {
  auto* names = static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  bool addresses = false, hosts = false;
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names); ++i) {
    const int type = sk_GENERAL_NAME_value(names, i)->type;
    addresses = addresses || type == GEN_IPADD;
    hosts = hosts || type == GEN_DNS;
  }
  GENERAL_NAMES_free(names);
  return addresses && !hosts;
}

}  // namespace

absl::Status CheckTls(const TlsOptions& options) {
  const auto* const callers = std::get_if<TrustedCallers>(&options.callers);
  if (callers != nullptr && !callers->revocation_file.empty()) {
    // An earlier list is no substitute, because it lacks the newest revocations.
    const absl::Status list = ReadRevocations(callers->revocation_file).status();
    if (!list.ok()) return {list.code(), absl::StrCat(list.message(), ". Without it, every new caller is refused")};
  }
  REGENT_RETURN_IF_ERROR(LoadContext(options, Side::kServer).files);
  return LoadContext(options, Side::kClient).files;
}

absl::StatusOr<ContextHandle> NewServerContext(const TlsOptions& options) {
  REGENT_ASSIGN_OR_RETURN(ContextHandle context, NewContext(options, Side::kServer));
  // No resumption: a resumed session would skip the checks of the client's certificate.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context.get(), 0);
  if (const auto* const callers = std::get_if<TrustedCallers>(&options.callers)) {
    REGENT_RETURN_IF_ERROR(UseAuthorities(context.get(), callers->authorities_file));
    // A client with several certificates chooses by these names.
    if (!callers->authorities_file.empty()) {
      SSL_CTX_set_client_CA_list(context.get(), SSL_load_client_CA_file(callers->authorities_file.c_str()));
    }
    SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  }
  if (std::holds_alternative<PinnedKeys>(options.callers)) {
    DemandAnyCertificate(context.get());
    SSL_CTX_set_alpn_select_cb(context.get(), ChooseHttp2, nullptr);
  }
  return context;
}

absl::StatusOr<SslHandle> NewServerTls(const TlsOptions& options) {
  REGENT_ASSIGN_OR_RETURN(SslHandle ssl, NewSsl(options, Side::kServer));
  SSL_set_accept_state(ssl.get());
  return ssl;
}

absl::StatusOr<SslHandle> NewClientTls(const TlsOptions& options, const std::string& host) {
  REGENT_ASSIGN_OR_RETURN(SslHandle ssl, NewSsl(options, Side::kClient));
  SSL_set_connect_state(ssl.get());
  if (!std::holds_alternative<TrustedHosts>(options.hosts)) return ssl;
  SSL_set_verify(ssl.get(), SSL_VERIFY_PEER, nullptr);
  X509_VERIFY_PARAM* const expected = SSL_get0_param(ssl.get());
  const bool is_ip = IsIpAddress(host);
  const int named = is_ip ? X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str())
                          : X509_VERIFY_PARAM_set1_host(expected, host.c_str(), host.size());
  if (named != 1) return SslError("certificates cannot be checked for the host " + host);
  if (!is_ip) SSL_set_tlsext_host_name(ssl.get(), host.c_str());
  return ssl;
}

absl::Status CheckCaller(const ByteStream& stream, const TlsOptions& options, const std::string& address) {
  const auto* const trusted = std::get_if<TrustedCallers>(&options.callers);
  if (stream.ssl() == nullptr || trusted == nullptr) return absl::OkStatus();
  const CertificateHandle certificate(SSL_get1_peer_certificate(stream.ssl()));
  if (certificate == nullptr) return absl::UnauthenticatedError("the caller presented no certificate");
  REGENT_RETURN_IF_ERROR(CheckRevocation(stream.ssl(), certificate.get(), trusted->revocation_file));
  const auto& names = trusted->allowed_common_names;
  if (!names.empty() && std::find(names.begin(), names.end(), CommonName(certificate.get())) == names.end()) {
    return absl::UnauthenticatedError("client certificate authentication failed: its common name is not allowed");
  }
  const auto& hosts = trusted->allowed_host_names;
  const auto covers = [&](const std::string& host) { return IsValidFor(certificate.get(), host); };
  if (!hosts.empty() && std::none_of(hosts.begin(), hosts.end(), covers)) {
    return absl::UnauthenticatedError(
        "client certificate authentication failed: it is not valid for an allowed host name");
  }
  if (trusted->skip_address_check || address.empty() || !NamesAddressesAndNoHosts(certificate.get()) ||
      IsValidFor(certificate.get(), address)) {
    return absl::OkStatus();
  }
  return absl::UnauthenticatedError("the certificate is not valid for " + address);
}

bool HasChosenHttp2(const ByteStream& stream) {
  const unsigned char* name = nullptr;
  unsigned int size = 0;
  if (stream.ssl() != nullptr) SSL_get0_alpn_selected(stream.ssl(), &name, &size);
  return std::string_view(reinterpret_cast<const char*>(name), size) == "h2";
}

std::string PeerCommonName(const SSL* ssl) {
  const CertificateHandle certificate(SSL_get1_peer_certificate(ssl));
  return certificate == nullptr ? "" : CommonName(certificate.get());
}

}  // namespace regent::server
