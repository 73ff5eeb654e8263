#include "server/base/net/public_key.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>

#include <array>

#include "server/base/net/openssl_handles.h"

namespace regent::server {
namespace {

std::string DigestOfKey(X509* certificate) {
  unsigned char* encoded = nullptr;
  const int size_bytes = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &encoded);
  if (size_bytes <= 0) return "";
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
  SHA256(encoded, static_cast<size_t>(size_bytes), digest.data());
  OPENSSL_free(encoded);
  return {digest.begin(), digest.end()};
}

std::string DigestOfPem(const BioHandle& input) {
  const CertificateHandle certificate(input == nullptr ? nullptr
                                                       : PEM_read_bio_X509(input.get(), nullptr, nullptr, nullptr));
  ERR_clear_error();
  return certificate == nullptr ? "" : DigestOfKey(certificate.get());
}

}  // namespace

std::string PublicKeyDigest(const ByteStream& stream) {
  if (stream.ssl() == nullptr) return "";
  const CertificateHandle certificate(SSL_get1_peer_certificate(stream.ssl()));
  return certificate == nullptr ? "" : DigestOfKey(certificate.get());
}

std::string PemKeyDigest(std::string_view text) {
  return DigestOfPem(BioHandle(BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))));
}

absl::StatusOr<std::string> FileKeyDigest(const std::string& certificate_file) {
  const BioHandle input(BIO_new_file(certificate_file.c_str(), "r"));
  std::string digest = DigestOfPem(input);
  if (digest.empty()) return absl::InvalidArgumentError("cannot read a certificate from " + certificate_file);
  return digest;
}

}  // namespace regent::server
