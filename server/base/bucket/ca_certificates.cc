#include "server/base/bucket/ca_certificates.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/config/saved_text.h"

namespace regent::server {
namespace {

CertificateHandle CertificateFromDer(std::string_view der) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  CertificateHandle certificate(d2i_X509(nullptr, &bytes, static_cast<int64_t>(der.size())));
  ERR_clear_error();
  return certificate;
}

}  // namespace

absl::StatusOr<std::vector<CertificateHandle>> ParseCaCertificates(std::string_view bytes) {
  std::vector<CertificateHandle> certificates;
  if (CertificateHandle only = CertificateFromDer(bytes)) {
    certificates.push_back(std::move(only));
    return certificates;
  }
  const std::string text = absl::StrJoin(SavedLines(bytes), "");
  for (size_t at = text.find(kCertificateBegin); at != std::string::npos; at = text.find(kCertificateBegin, at)) {
    at += kCertificateBegin.size();
    const size_t end = text.find(kCertificateEnd, at);
    std::string der;
    const bool is_decoded = end != std::string::npos && absl::Base64Unescape(text.substr(at, end - at), &der);
    certificates.push_back(is_decoded ? CertificateFromDer(der) : nullptr);
    if (certificates.back() == nullptr) {
      return absl::InvalidArgumentError("CA certificate " + std::to_string(certificates.size()) +
                                        " is damaged or incomplete: copy it again");
    }
  }
  if (certificates.empty()) return absl::InvalidArgumentError("found no CA certificate: give one in PEM or DER");
  return certificates;
}

absl::StatusOr<std::string> NormalCaCertificates(std::string_view bytes) {
  REGENT_ASSIGN_OR_RETURN(const auto certificates, ParseCaCertificates(bytes));
  const BioHandle pem(BIO_new(BIO_s_mem()));
  CHECK(pem != nullptr) << "out of memory";
  for (const CertificateHandle& certificate : certificates) PEM_write_bio_X509(pem.get(), certificate.get());
  std::string text(BIO_ctrl_pending(pem.get()), '\0');
  BIO_read(pem.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

}  // namespace regent::server
