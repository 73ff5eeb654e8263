#include "server/base/net/certificate_rules.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "server/base/net/ip_address.h"
#include "server/base/net/openssl_handles.h"

namespace regent::server {
namespace {

// The checks return X509_V_OK or one of OpenSSL's errors, which has a text.

constexpr int kSignatureChecksMax = 100;
constexpr int kSecurityBitsMin = 112;

void FreeCertificates(STACK_OF(X509) * certificates) { sk_X509_pop_free(certificates, X509_free); }
using CertificateList = std::unique_ptr<STACK_OF(X509), OpensslDeleter<FreeCertificates>>;
using NameList = std::unique_ptr<GENERAL_NAMES, OpensslDeleter<GENERAL_NAMES_free>>;
using NameConstraints = std::unique_ptr<NAME_CONSTRAINTS, OpensslDeleter<NAME_CONSTRAINTS_free>>;
using Chain = std::vector<X509*>;  // from the peer's certificate upwards

std::string_view EncodedName(const X509_NAME* name) {
  const unsigned char* bytes = nullptr;
  size_t size = 0;
  X509_NAME_get0_der(name, &bytes, &size);
  return {reinterpret_cast<const char*>(bytes), size};
}

int CheckAlone(X509* certificate) {
  constexpr auto kKnown =
      std::to_array<int>({NID_key_usage, NID_basic_constraints, NID_subject_alt_name, NID_name_constraints,
                          NID_crl_distribution_points, NID_policy_constraints, NID_ext_key_usage,
                          NID_certificate_policies, NID_policy_mappings, NID_inhibit_any_policy});
  if ((X509_get_extension_flags(certificate) & EXFLAG_INVALID) != 0) return X509_V_ERR_INVALID_EXTENSION;
  for (int i = 0; i < X509_get_ext_count(certificate); ++i) {
    X509_EXTENSION* const extension = X509_get_ext(certificate, i);
    const bool is_known = std::ranges::find(kKnown, OBJ_obj2nid(X509_EXTENSION_get_object(extension))) != kKnown.end();
    if (X509_EXTENSION_get_critical(extension) != 0 && !is_known) return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
  }
  if (X509_cmp_current_time(X509_get0_notBefore(certificate)) >= 0) return X509_V_ERR_CERT_NOT_YET_VALID;
  if (X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0) return X509_V_ERR_CERT_HAS_EXPIRED;
  return X509_V_OK;
}

bool HasStrongKey(X509* certificate) {
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  return key != nullptr && EVP_PKEY_get_security_bits(key) >= kSecurityBitsMin;
}

int CheckSignature(X509* certificate, X509* issuer) {
  int digest = NID_undef, algorithm = NID_undef;
  X509_get_signature_info(certificate, &digest, &algorithm, nullptr, nullptr);
  const bool has_strong_digest = digest == NID_sha256 || digest == NID_sha384 || digest == NID_sha512;
  // By its name, because the headers of OpenSSL 3.0 lack ML-DSA.
  const bool needs_no_digest =
      algorithm == NID_ED25519 || std::string_view(OBJ_nid2sn(algorithm)).starts_with("id-ml-dsa-");
  if (!needs_no_digest && (!has_strong_digest || algorithm == NID_dsa)) return X509_V_ERR_CA_MD_TOO_WEAK;
  if (!HasStrongKey(issuer)) return X509_V_ERR_CA_KEY_TOO_SMALL;
  return X509_verify(certificate, X509_get0_pubkey(issuer)) == 1 ? X509_V_OK : X509_V_ERR_CERT_SIGNATURE_FAILURE;
}

// Whether `issuer` may continue the chain.
int CheckIssuer(const Chain& chain, X509* issuer, bool is_trusted) {
  const bool is_old_root = is_trusted && X509_get_version(issuer) != X509_VERSION_3;
  if ((X509_get_extension_flags(issuer) & EXFLAG_CA) == 0 && !is_old_root) return X509_V_ERR_INVALID_CA;
  if ((X509_get_key_usage(issuer) & KU_KEY_CERT_SIGN) == 0) return X509_V_ERR_KEYUSAGE_NO_CERTSIGN;
  if (const int error = CheckSignature(chain.back(), issuer); error != X509_V_OK) return error;
  const int64_t length_max = X509_get_pathlen(issuer);
  if (length_max >= 0 && std::ssize(chain) - 1 > length_max) return X509_V_ERR_PATH_LENGTH_EXCEEDED;
  return CheckAlone(issuer);
}

int CheckPolicies(const Chain& chain) {
  const auto has_constraints = [](X509* one) { return X509_get_ext_by_NID(one, NID_policy_constraints, -1) >= 0; };
  if (std::ranges::none_of(chain, has_constraints)) return X509_V_OK;
  const CertificateList certificates(sk_X509_new_null());
  for (X509* const one : chain) X509_add_cert(certificates.get(), one, X509_ADD_FLAG_UP_REF);
  STACK_OF(ASN1_OBJECT)* const any = sk_ASN1_OBJECT_new_null();
  sk_ASN1_OBJECT_push(any, OBJ_nid2obj(NID_any_policy));
  X509_POLICY_TREE* tree = nullptr;
  int is_explicit = 0;
  const int result = X509_policy_check(&tree, &is_explicit, certificates.get(), any, 0);
  X509_policy_tree_free(tree);
  sk_ASN1_OBJECT_free(any);
  return result == X509_PCY_TREE_VALID ? X509_V_OK : X509_V_ERR_NO_EXPLICIT_POLICY;
}

// `usage`: XKU_SSL_CLIENT or XKU_SSL_SERVER.
int CheckWholeChain(const Chain& chain, uint32_t usage) {
  for (size_t i = 0; i < chain.size(); ++i) {
    if ((X509_get_extended_key_usage(chain[i]) & (usage | XKU_ANYEKU)) == 0) return X509_V_ERR_INVALID_PURPOSE;
    const NameConstraints constraints(
        static_cast<NAME_CONSTRAINTS*>(X509_get_ext_d2i(chain[i], NID_name_constraints, nullptr, nullptr)));
    for (size_t below = 0; constraints != nullptr && below < i; ++below) {
      if (const int error = NAME_CONSTRAINTS_check(chain[below], constraints.get()); error != X509_V_OK) return error;
    }
  }
  return CheckPolicies(chain);
}

// Searches a chain to a trusted CA, depth first.
class ChainSearch {
 public:
  ChainSearch(X509_STORE_CTX* store, uint32_t usage) : store_(store), usage_(usage) {}

  int Run(X509* own) {
    chain_ = {own};
    const CertificateList trusted(X509_STORE_CTX_get1_certs(store_, X509_get_subject_name(own)));
    for (int i = 0; i < sk_X509_num(trusted.get()); ++i) {
      if (X509_cmp(sk_X509_value(trusted.get(), i), own) == 0) return CheckWholeChain(chain_, usage_);
    }
    return Extend() ? X509_V_OK : error_;
  }

 private:
  bool Extend() {
    const CertificateList trusted(X509_STORE_CTX_get1_certs(store_, X509_get_issuer_name(chain_.back())));
    return TryEach(trusted.get(), true) || TryEach(X509_STORE_CTX_get0_untrusted(store_), false);
  }

  bool TryEach(const STACK_OF(X509) * issuers, bool are_trusted) {
    for (int i = 0; i < sk_X509_num(issuers) && checks_ < kSignatureChecksMax; ++i) {
      X509* const issuer = sk_X509_value(issuers, i);
      const bool is_named =
          EncodedName(X509_get_subject_name(issuer)) == EncodedName(X509_get_issuer_name(chain_.back()));
      if (!is_named || std::ranges::any_of(chain_, [&](X509* one) { return X509_cmp(one, issuer) == 0; })) continue;
      ++checks_;
      if (!Passes(CheckIssuer(chain_, issuer, are_trusted))) continue;
      chain_.push_back(issuer);
      if (are_trusted ? Passes(CheckWholeChain(chain_, usage_)) : Extend()) return true;
      chain_.pop_back();
    }
    return false;
  }

  // A CA that only has the same name says the least about the cause.
  bool Passes(int error) {
    const bool has_cause =
        error_ != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY && error_ != X509_V_ERR_CERT_SIGNATURE_FAILURE;
    if (error != X509_V_OK && !has_cause) error_ = error;
    return error == X509_V_OK;
  }

  X509_STORE_CTX* const store_;
  const uint32_t usage_;
  Chain chain_;
  int checks_ = 0;
  int error_ = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
};

int CheckHost(X509* certificate, X509_VERIFY_PARAM* expected) {
  if (const char* const host = X509_VERIFY_PARAM_get0_host(expected, 0); host != nullptr) {
    return IsValidFor(certificate, host) ? X509_V_OK : X509_V_ERR_HOSTNAME_MISMATCH;
  }
  char* const address = X509_VERIFY_PARAM_get1_ip_asc(expected);
  const bool is_valid = address != nullptr && X509_check_ip_asc(certificate, address, 0) == 1;
  OPENSSL_free(address);
  return is_valid ? X509_V_OK : X509_V_ERR_IP_ADDRESS_MISMATCH;
}

int VerifyPeer(X509_STORE_CTX* store, void* /*unused*/) {
  const auto* const ssl =
      static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const bool is_caller = SSL_is_server(ssl) == 1;
  X509* const certificate = X509_STORE_CTX_get0_cert(store);
  ERR_set_mark();  // a signature that does not fit leaves an error, also if the next one fits
  int error = HasStrongKey(certificate) ? CheckAlone(certificate) : X509_V_ERR_EE_KEY_TOO_SMALL;
  if (error == X509_V_OK) error = ChainSearch(store, is_caller ? XKU_SSL_CLIENT : XKU_SSL_SERVER).Run(certificate);
  if (error == X509_V_OK && !is_caller) error = CheckHost(certificate, X509_STORE_CTX_get0_param(store));
  ERR_pop_to_mark();
  X509_STORE_CTX_set_error(store, error);
  return error == X509_V_OK ? 1 : 0;
}

}  // namespace

void UseGoRules(SSL_CTX* context) { SSL_CTX_set_cert_verify_callback(context, VerifyPeer, nullptr); }

bool IsValidFor(X509* certificate, const std::string& host) {
  if (IsIpAddress(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  const std::string name = absl::AsciiStrToLower(absl::StripSuffix(host, "."));
  const size_t dot = name.find('.');
  const std::string wildcard = dot == std::string::npos || dot == 0 ? name : "*" + name.substr(dot);
  const NameList names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()) && !name.empty(); ++i) {
    const GENERAL_NAME* const one = sk_GENERAL_NAME_value(names.get(), i);
    if (one->type != GEN_DNS) continue;
    const std::string listed =
        absl::AsciiStrToLower({reinterpret_cast<const char*>(ASN1_STRING_get0_data(one->d.dNSName)),
                               static_cast<size_t>(ASN1_STRING_length(one->d.dNSName))});
    if (listed == name || listed == wildcard) return true;
  }
  return false;
}

}  // namespace regent::server
