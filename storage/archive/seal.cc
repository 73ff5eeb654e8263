#include "storage/archive/seal.h"

#include <sodium.h>
#include <zstd.h>

#include "glog/logging.h"
#include "storage/disk/formats.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

constexpr size_t kNonceBytes = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES;
constexpr size_t kSealHeaderBytes = kArchiveMagic.size() + kNonceBytes;
constexpr size_t kTagBytes = crypto_aead_xchacha20poly1305_ietf_ABYTES;
constexpr int kZstdLevel = 1;

void UseSodium() { CHECK_GE(sodium_init(), 0) << "libsodium cannot be initialised"; }

const unsigned char* Unsigned(std::string_view bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* UnsignedAt(std::string& bytes, size_t offset) {
  return reinterpret_cast<unsigned char*>(bytes.data()) + offset;
}

}  // namespace

ArchiveKey ArchiveKey::Generate() {
  UseSodium();
  ArchiveKey key;
  crypto_aead_xchacha20poly1305_ietf_keygen(key.bytes.data());
  return key;
}

uint32_t ArchiveKey::Fingerprint() const {
  UseSodium();
  constexpr std::string_view kText = "regent timeline";
  std::string hash(crypto_generichash_BYTES, '\0');
  crypto_generichash(UnsignedAt(hash, 0), hash.size(), Unsigned(kText), kText.size(), bytes.data(), bytes.size());
  return static_cast<uint32_t>(ReadBigEndian64(hash) >> 32);
}

absl::StatusOr<std::string> Seal(const ArchiveKey& key, const std::string& name, std::string_view records) {
  if (records.size() > kRecordsBytesMax) {
    return absl::ResourceExhaustedError("a value, or the users together, exceed the archive's limit of " +
                                        std::to_string(kRecordsBytesMax >> 20) +
                                        " MiB for an object: make them smaller");
  }
  UseSodium();
  const size_t bound = ZSTD_compressBound(records.size());
  std::string object(kArchiveMagic);
  object.resize(kSealHeaderBytes + bound + kTagBytes);
  unsigned char* const nonce = UnsignedAt(object, kArchiveMagic.size());
  unsigned char* const body = UnsignedAt(object, kSealHeaderBytes);
  const size_t size = ZSTD_compress(body, bound, records.data(), records.size(), kZstdLevel);
  if (ZSTD_isError(size) != 0)
    return absl::ResourceExhaustedError("cannot compress " + name + ": " + ZSTD_getErrorName(size));
  randombytes_buf(nonce, kNonceBytes);
  crypto_aead_xchacha20poly1305_ietf_encrypt(body, nullptr, body, size, Unsigned(name), name.size(), nullptr, nonce,
                                             key.bytes.data());
  object.resize(kSealHeaderBytes + size + kTagBytes);
  return object;
}

absl::StatusOr<std::string> Unseal(const ArchiveKey& key, const std::string& name, std::string object) {
  const auto damaged = [&name](const char* why) {
    return absl::DataLossError("the object " + name + " is damaged: " + why);
  };
  if (object.size() < kSealHeaderBytes + kTagBytes) return damaged("it is too short");
  if (!object.starts_with(kArchiveMagic))
    return damaged("it has an unknown format, unless a later version of Regent has written it");
  UseSodium();
  unsigned char* const body = UnsignedAt(object, kSealHeaderBytes);
  const size_t size = object.size() - kSealHeaderBytes - kTagBytes;
  if (crypto_aead_xchacha20poly1305_ietf_decrypt(body, nullptr, nullptr, body, size + kTagBytes, Unsigned(name),
                                                 name.size(), UnsignedAt(object, kArchiveMagic.size()),
                                                 key.bytes.data()) != 0) {
    return damaged("it was changed, cut or renamed");
  }
  const uint64_t stated = ZSTD_getFrameContentSize(body, size);  // errors are huge numbers
  if (stated > kRecordsBytesMax) return damaged("its size is missing or above the limit");
  std::string records(stated, '\0');
  if (ZSTD_decompress(records.data(), records.size(), body, size) != stated)
    return damaged("it cannot be decompressed");
  return records;
}

uint64_t ShortHash(std::string_view bytes) {
  constexpr std::array<unsigned char, crypto_shorthash_KEYBYTES> kZeros{};
  uint64_t hash = 0;
  crypto_shorthash(reinterpret_cast<unsigned char*>(&hash), Unsigned(bytes), bytes.size(), kZeros.data());
  return hash;
}

}  // namespace regent::storage
