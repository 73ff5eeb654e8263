// Compresses and encrypts ("seals") the objects of the archive, the cluster's continuous backup, so that the storage
// provider can neither read them nor change them unnoticed. It uses zstd and libsodium.
//
//   object = "RGA1" nonce:24 seal(zstd(records))
//
// `records` is the plaintext (records.h). `seal` is the authenticated encryption crypto_aead_xchacha20poly1305_ietf,
// with a random nonce of 24 bytes. The object's name is the associated data, so a renamed object fails authentication.
// The zstd frame states its uncompressed size. Nothing is decoded before it is authenticated.
//
// Threads: any.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::storage {

// The size limits of one object, before and after sealing. They are far above the usual size, because a value is
// never split across objects, and one object holds all users.
inline constexpr size_t kRecordsBytesMax = 128 << 20;
inline constexpr size_t kObjectBytesMax = kRecordsBytesMax + (1 << 20);

// The secret key that encrypts an archive.
struct ArchiveKey {
  std::array<unsigned char, 32> bytes{};

  static ArchiveKey Generate();  // a new random key
  // A public identifier of the key: the first 4 bytes of the 32-byte BLAKE2b of "regent timeline" with this key, as a
  // big-endian number.
  uint32_t Fingerprint() const;
  // Returns the ID for a new timeline, which is everything written since one start of the archive. The upper half of
  // the ID is the fingerprint, and object names begin with the ID. So the names distinguish a wrong key from damage,
  // and clusters with different keys can share a prefix in a bucket.
  uint64_t NewTimeline(uint64_t random) const { return uint64_t{Fingerprint()} << 32 | (random % UINT32_MAX + 1); }
  bool operator==(const ArchiveKey&) const = default;
};

// Returns the object to store under `name`. ResourceExhausted: `records` is larger than kRecordsBytesMax.
absl::StatusOr<std::string> Seal(const ArchiveKey& key, const std::string& name, std::string_view records);
// Returns the records of `object`. DataLoss: the object is damaged or renamed, or the key is wrong; the message
// contains `name`.
absl::StatusOr<std::string> Unseal(const ArchiveKey& key, const std::string& name, std::string object);

// The hash for the checksums of archived keys: SipHash-2-4 with a key of zeros, as a little-endian number.
uint64_t ShortHash(std::string_view bytes);

}  // namespace regent::storage
