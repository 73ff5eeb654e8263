#include "server/transport/auth/signing_key.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "server/base/net/openssl_handles.h"
#include "server/base/runtime/secrets.h"

namespace regent::server {
namespace {

constexpr size_t kKeyFileBytesMax = 1 << 20;

struct SignMethod {
  std::string_view name;
  int key_type = EVP_PKEY_NONE;  // none: a shared secret
  const char* digest = nullptr;  // null: EdDSA
  bool is_pss = false;
  int curve_bits = 0;  // of ECDSA
};

constexpr std::array kMethods = {
    SignMethod{.name = "HS256", .digest = "SHA256"},
    SignMethod{.name = "HS384", .digest = "SHA384"},
    SignMethod{.name = "HS512", .digest = "SHA512"},
    SignMethod{.name = "RS256", .key_type = EVP_PKEY_RSA, .digest = "SHA256"},
    SignMethod{.name = "RS384", .key_type = EVP_PKEY_RSA, .digest = "SHA384"},
    SignMethod{.name = "RS512", .key_type = EVP_PKEY_RSA, .digest = "SHA512"},
    SignMethod{.name = "ES256", .key_type = EVP_PKEY_EC, .digest = "SHA256", .curve_bits = 256},
    SignMethod{.name = "ES384", .key_type = EVP_PKEY_EC, .digest = "SHA384", .curve_bits = 384},
    SignMethod{.name = "ES512", .key_type = EVP_PKEY_EC, .digest = "SHA512", .curve_bits = 521},
    SignMethod{.name = "PS256", .key_type = EVP_PKEY_RSA, .digest = "SHA256", .is_pss = true},
    SignMethod{.name = "PS384", .key_type = EVP_PKEY_RSA, .digest = "SHA384", .is_pss = true},
    SignMethod{.name = "PS512", .key_type = EVP_PKEY_RSA, .digest = "SHA512", .is_pss = true},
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

absl::Status SigningFailed() {
  ERR_clear_error();
  return absl::InternalError("regent: the key of --auth-token cannot sign a token");
}

const unsigned char* Unsigned(std::string_view bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* Writable(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

// A token has the two numbers of an ECDSA signature side by side, each as wide as the curve (RFC 7518, 3.4). OpenSSL has
// them in DER. Both conversions return an empty string if their input is malformed.
using EcdsaHandle = std::unique_ptr<ECDSA_SIG, OpensslDeleter<ECDSA_SIG_free>>;

std::string NumbersOfDer(std::string_view der, int number_bytes) {
  const unsigned char* next = Unsigned(der);
  const EcdsaHandle parsed(d2i_ECDSA_SIG(nullptr, &next, std::ssize(der)));
  std::string numbers(2 * static_cast<size_t>(number_bytes), '\0');
  const bool fits = parsed != nullptr &&
                    BN_bn2binpad(ECDSA_SIG_get0_r(parsed.get()), Writable(numbers), number_bytes) > 0 &&
                    BN_bn2binpad(ECDSA_SIG_get0_s(parsed.get()), Writable(numbers) + number_bytes, number_bytes) > 0;
  return fits ? numbers : "";
}

std::string DerOfNumbers(std::string_view numbers, int number_bytes) {
  if (numbers.size() != 2 * static_cast<size_t>(number_bytes)) return "";
  using NumberHandle = std::unique_ptr<BIGNUM, OpensslDeleter<BN_free>>;
  NumberHandle r(BN_bin2bn(Unsigned(numbers), number_bytes, nullptr));
  NumberHandle s(BN_bin2bn(Unsigned(numbers) + number_bytes, number_bytes, nullptr));
  const EcdsaHandle parsed(ECDSA_SIG_new());
  if (r == nullptr || s == nullptr || parsed == nullptr) return "";
  ECDSA_SIG_set0(parsed.get(), r.release(), s.release());
  std::string der(static_cast<size_t>(std::max(i2d_ECDSA_SIG(parsed.get(), nullptr), 0)), '\0');
  unsigned char* next = Writable(der);
  return !der.empty() && i2d_ECDSA_SIG(parsed.get(), &next) > 0 ? der : "";
}

class SecretKey final : public SigningKey {
 public:
  SecretKey(const SignMethod& method, std::string secret) : method_(method), secret_(std::move(secret)) {}

  absl::StatusOr<std::string> Sign(std::string_view text) const override {
    std::string signature(EVP_MAX_MD_SIZE, '\0');
    size_t size = 0;
    if (EVP_Q_mac(nullptr, "HMAC", nullptr, method_.digest, nullptr, secret_.data(), secret_.size(), Unsigned(text),
                  text.size(), Writable(signature), signature.size(), &size) == nullptr) {
      return SigningFailed();
    }
    signature.resize(size);
    return signature;
  }

  bool Verifies(std::string_view text, const std::string& signature) const override {
    const absl::StatusOr<std::string> expected = Sign(text);
    return expected.ok() && IsSameSecret(*expected, signature);
  }

 private:
  const SignMethod& method_;
  const std::string secret_;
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
    if (context == nullptr ||
        EVP_DigestSign(context.get(), Writable(signature), &size, Unsigned(text), text.size()) != 1) {
      return SigningFailed();
    }
    signature.resize(size);
    if (method_.curve_bits != 0) signature = NumbersOfDer(signature, number_bytes());
    if (signature.empty()) return SigningFailed();
    return signature;
  }

  bool Verifies(std::string_view text, const std::string& signature) const override {
    const std::string native = method_.curve_bits != 0 ? DerOfNumbers(signature, number_bytes()) : signature;
    const DigestHandle context = Begin(&EVP_DigestVerifyInit_ex, RSA_PSS_SALTLEN_AUTO);
    const bool is_valid = context != nullptr && EVP_DigestVerify(context.get(), Unsigned(native), native.size(),
                                                                 Unsigned(text), text.size()) == 1;
    ERR_clear_error();
    return is_valid;
  }

 private:
  using DigestHandle = std::unique_ptr<EVP_MD_CTX, OpensslDeleter<EVP_MD_CTX_free>>;

  int number_bytes() const { return (method_.curve_bits + 7) / 8; }

  // Null on an error.
  DigestHandle Begin(decltype(&EVP_DigestSignInit_ex) init, int salt_bytes) const {
    DigestHandle context(EVP_MD_CTX_new());
    EVP_PKEY_CTX* options = nullptr;
    if (context == nullptr || init(context.get(), &options, method_.digest, nullptr, nullptr, key_.get(), nullptr) != 1)
      return nullptr;
    if (method_.is_pss && (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) <= 0 ||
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
    return std::make_unique<const SecretKey>(*method, std::move(secret));
  }
  REGENT_ASSIGN_OR_RETURN(KeyHandle private_key, LoadKey(options.private_key_file, KeyPart::kPrivate, *method));
  REGENT_ASSIGN_OR_RETURN(KeyHandle public_key, LoadKey(options.public_key_file, KeyPart::kPublic, *method));
  const bool is_private = private_key != nullptr;
  if (is_private && public_key != nullptr && EVP_PKEY_eq(private_key.get(), public_key.get()) != 1) {
    return absl::InvalidArgumentError("auth: public and private keys don't match: --auth-token names " +
                                      options.public_key_file + " and " + options.private_key_file);
  }
  KeyHandle key = is_private ? std::move(private_key) : std::move(public_key);
  return std::make_unique<const OpensslKey>(*method, std::move(key), is_private);
}

}  // namespace regent::server
