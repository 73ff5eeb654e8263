// Compresses and encrypts the objects of an archive, with zstd and libsodium.
//
//   object = "RGA1" nonce:24 seal(zstd(records))
//
// `seal` is crypto_aead_xchacha20poly1305_ietf, with a random nonce and with the object's name as associated data, so an object
// is useless under another name. The zstd frame states its size. Nothing is decoded before it is authenticated.
//
// Threads: any.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::storage {

// Far above the usual size of a part, because a part ends with a whole value, or has all users.
inline constexpr size_t kRecordsBytesMax = 128 << 20;
inline constexpr size_t kObjectBytesMax = kRecordsBytesMax + (1 << 20);

struct ArchiveKey {
  std::array<unsigned char, 32> bytes{};

  static ArchiveKey Generate();
  // The first 4 bytes of the 32-byte BLAKE2b of "regent timeline" with this key, as a big-endian number. It is the upper half
  // of each timeline's ID, so names tell a wrong key from damage, and sites with different keys can share a prefix.
  uint32_t Fingerprint() const;
  uint64_t NewTimeline(uint64_t random) const { return uint64_t{Fingerprint()} << 32 | (random % UINT32_MAX + 1); }
  bool operator==(const ArchiveKey&) const = default;
};

// ResourceExhausted: above kRecordsBytesMax.
absl::StatusOr<std::string> Seal(const ArchiveKey& key, const std::string& name, std::string_view records);
// Returns the records. DataLoss, with the name.
absl::StatusOr<std::string> Unseal(const ArchiveKey& key, const std::string& name, std::string object);

// SipHash-2-4 with a key of zeros, as a little-endian number.
uint64_t ShortHash(std::string_view bytes);

}  // namespace regent::storage
