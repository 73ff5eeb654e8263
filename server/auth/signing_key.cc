#include "server/auth/signing_key.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <jwt/jwt.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "server/net/openssl_handles.h"
#include "server/runtime/secrets.h"

namespace regent::server {
namespace {

constexpr size_t kKeyFileBytesMax = 1 << 20;

struct SignMethod {
  std::string_view name;
  int key_type = EVP_PKEY_NONE;  // none: a shared secret
  int curve_bits = 0;
  jwt::sign_func_t sign = nullptr;  // null: by OpenSSL
  jwt::verify_func_t verify = nullptr;
  const char* digest = nullptr;  // by OpenSSL: RSA with PSS; null: EdDSA
};

template <typename Algorithm>
constexpr SignMethod WithSecret(std::string_view name) {
  return {.name = name, .sign = &jwt::HMACSign<Algorithm>::sign};
}

template <typename Algorithm>
constexpr SignMethod WithKeyPair(std::string_view name, int curve_bits = 0) {
  return {name, Algorithm::type, curve_bits, &jwt::PEMSign<Algorithm>::sign, &jwt::PEMSign<Algorithm>::verify};
}

constexpr std::array kMethods = {
    WithSecret<jwt::algo::HS256>("HS256"),
    WithSecret<jwt::algo::HS384>("HS384"),
    WithSecret<jwt::algo::HS512>("HS512"),
    WithKeyPair<jwt::algo::RS256>("RS256"),
    WithKeyPair<jwt::algo::RS384>("RS384"),
    WithKeyPair<jwt::algo::RS512>("RS512"),
    WithKeyPair<jwt::algo::ES256>("ES256", 256),
    WithKeyPair<jwt::algo::ES384>("ES384", 384),
    WithKeyPair<jwt::algo::ES512>("ES512", 521),
    SignMethod{.name = "PS256", .key_type = EVP_PKEY_RSA, .digest = "SHA256"},
    SignMethod{.name = "PS384", .key_type = EVP_PKEY_RSA, .digest = "SHA384"},
    SignMethod{.name = "PS512", .key_type = EVP_PKEY_RSA, .digest = "SHA512"},
    SignMethod{.name = "EdDSA", .key_type = EVP_PKEY_ED25519},
};

absl::Status BadKeyFile(const std::string& path, const std::string& why) {
  return absl::InvalidArgumentError("auth: invalid auth options: --auth-token names the file " + path + ", " + why);
}

absl::StatusOr<std::string> ReadKeyFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes(kKeyFileBytesMax + 1, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.is_open() || file.bad()) return BadKeyFile(path, "which cannot be read");
  if (!file.eof()) return BadKeyFile(path, "which has more than 1 MiB: name the key's file");
  if (file.gcount() == 0)
    return absl::InvalidArgumentError("auth: missing key data: the file " + path + " of --auth-token is empty");
  return bytes.substr(0, static_cast<size_t>(file.gcount()));
}

enum class KeyPart : uint8_t { kPublic, kPrivate };

KeyHandle ParseKey(const std::string& pem, KeyPart part) {
  const auto open = [&pem] { return BioHandle(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()))); };
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  if (part == KeyPart::kPrivate)
    return KeyHandle(PEM_read_bio_PrivateKey(open().get(), nullptr, no_passphrase, nullptr));
  if (const CertificateHandle certificate{PEM_read_bio_X509(open().get(), nullptr, no_passphrase, nullptr)}) {
    return KeyHandle(X509_get_pubkey(certificate.get()));
  }
  return KeyHandle(PEM_read_bio_PUBKEY(open().get(), nullptr, no_passphrase, nullptr));
}

// Null if there is no path.
absl::StatusOr<KeyHandle> LoadKey(const std::string& path, KeyPart part, const SignMethod& method) {
  if (path.empty()) return KeyHandle();
  REGENT_ASSIGN_OR_RETURN(const std::string pem, ReadKeyFile(path));
  KeyHandle key = ParseKey(pem, part);
  ERR_clear_error();
  if (key == nullptr) {
    return BadKeyFile(path, part == KeyPart::kPrivate ? "which has no private key in PEM format without a passphrase"
                                                      : "which has no public key or certificate in PEM format");
  }
  if (EVP_PKEY_get_base_id(key.get()) != method.key_type ||
      (method.curve_bits != 0 && EVP_PKEY_get_bits(key.get()) != method.curve_bits)) {
    return BadKeyFile(path,
                      "whose key does not suit the sign-method " + std::string(method.name) + ": change one of them");
  }
  return key;
}

// cpp-jwt takes keys only as text, and only in these forms.
std::string PemOf(EVP_PKEY* key, KeyPart part) {
  const BioHandle out(BIO_new(BIO_s_mem()));
  if (part == KeyPart::kPublic) {
    PEM_write_bio_PUBKEY(out.get(), key);
  } else {
    PEM_write_bio_PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  }
  char* bytes = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &bytes));
  return {bytes, size};
}

absl::Status SigningFailed() {
  ERR_clear_error();
  return absl::InternalError("regent: the key of --auth-token cannot sign a token");
}

class JwtLibraryKey final : public SigningKey {
 public:
  JwtLibraryKey(const SignMethod& method, std::string private_part, std::string public_part)
      : method_(method), private_(std::move(private_part)), public_(std::move(public_part)) {}

  absl::StatusOr<std::string> Sign(std::string_view text) const override {
    if (private_.empty()) return api::ErrVerifyOnlyKey();
    auto [signature, error] = method_.sign(private_, {text.data(), text.size()});
    if (error) return SigningFailed();
    return std::move(signature);
  }

  bool Verifies(std::string_view text, const std::string& signature) const override {
    if (method_.verify == nullptr) {  // cpp-jwt's own comparison takes a time that depends on the secret
      const absl::StatusOr<std::string> expected = Sign(text);
      return expected.ok() && IsSameSecret(*expected, signature);
    }
    const auto [is_valid, error] =
        method_.verify(public_, {text.data(), text.size()}, absl::WebSafeBase64Escape(signature));
    ERR_clear_error();
    return is_valid && !error;
  }

 private:
  const SignMethod& method_;
  const std::string private_, public_;
};

class OpensslKey final : public SigningKey {
 public:
  OpensslKey(const SignMethod& method, KeyHandle key, bool is_private)
      : method_(method), key_(std::move(key)), is_private_(is_private) {}

  absl::StatusOr<std::string> Sign(std::string_view text) const override {
    if (!is_private_) return api::ErrVerifyOnlyKey();
    const DigestHandle context = Begin(&EVP_DigestSignInit_ex, RSA_PSS_SALTLEN_DIGEST);
    auto size = static_cast<size_t>(EVP_PKEY_get_size(key_.get()));
    std::string signature(size, '\0');
    if (context == nullptr || EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                                             Unsigned(text), text.size()) != 1) {
      return SigningFailed();
    }
    return signature.substr(0, size);
  }

  bool Verifies(std::string_view text, const std::string& signature) const override {
    const DigestHandle context = Begin(&EVP_DigestVerifyInit_ex, RSA_PSS_SALTLEN_AUTO);
    const bool is_valid = context != nullptr && EVP_DigestVerify(context.get(), Unsigned(signature), signature.size(),
                                                                 Unsigned(text), text.size()) == 1;
    ERR_clear_error();
    return is_valid;
  }

 private:
  using DigestHandle = std::unique_ptr<EVP_MD_CTX, OpensslDeleter<EVP_MD_CTX_free>>;

  static const unsigned char* Unsigned(std::string_view bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
  }

  // Null on an error.
  DigestHandle Begin(decltype(&EVP_DigestSignInit_ex) init, int salt_bytes) const {
    DigestHandle context(EVP_MD_CTX_new());
    EVP_PKEY_CTX* options = nullptr;
    if (context == nullptr || init(context.get(), &options, method_.digest, nullptr, nullptr, key_.get(), nullptr) != 1)
      return nullptr;
    if (method_.digest != nullptr && (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) <= 0 ||
                                      EVP_PKEY_CTX_set_rsa_pss_saltlen(options, salt_bytes) <= 0)) {
      return nullptr;
    }
    return context;
  }

  const SignMethod& method_;
  const KeyHandle key_;
  const bool is_private_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<const SigningKey>> SigningKey::Load(const JwtOptions& options) {
  const auto* method =
      std::find_if(kMethods.begin(), kMethods.end(), [&](const SignMethod& one) { return one.name == options.method; });
  if (method == kMethods.end()) return absl::InvalidArgumentError("auth: invalid auth options: unknown sign-method");
  if (method->key_type == EVP_PKEY_NONE) {
    REGENT_ASSIGN_OR_RETURN(std::string secret, ReadKeyFile(options.private_key_file));
    return std::make_unique<const JwtLibraryKey>(*method, std::move(secret), "");
  }
  REGENT_ASSIGN_OR_RETURN(KeyHandle private_key, LoadKey(options.private_key_file, KeyPart::kPrivate, *method));
  REGENT_ASSIGN_OR_RETURN(KeyHandle public_key, LoadKey(options.public_key_file, KeyPart::kPublic, *method));
  const bool is_private = private_key != nullptr;
  if (is_private && public_key != nullptr && EVP_PKEY_eq(private_key.get(), public_key.get()) != 1) {
    return absl::InvalidArgumentError("auth: public and private keys don't match: --auth-token names " +
                                      options.public_key_file + " and " + options.private_key_file);
  }
  KeyHandle key = is_private ? std::move(private_key) : std::move(public_key);
  if (method->sign == nullptr) return std::make_unique<const OpensslKey>(*method, std::move(key), is_private);
  return std::make_unique<const JwtLibraryKey>(*method, is_private ? PemOf(key.get(), KeyPart::kPrivate) : "",
                                               PemOf(key.get(), KeyPart::kPublic));
}

}  // namespace regent::server
