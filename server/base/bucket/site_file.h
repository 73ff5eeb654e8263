// The format of the *site file*. After the loss of a whole cluster, an operator needs three things to restore it from
// its archive (the continuous, encrypted backup): the location, the credentials and the encryption key. The site file
// holds all of them, so it is a secret. `regent archive start` writes the file, and the cluster replicates its text.
// All functions are pure.
//
//   regent archive 1
//   # a comment
//   to = s3://backups/shop-17
//   endpoint = https://s3.example.com      likewise region, access-key-id, secret-access-key, session-token and proxy
//   -----BEGIN CERTIFICATE-----            any number of CA certificates in PEM
//   key = 00010203-…-1c1d1e1f-FINGERPRINT
//
// The key has 8 groups of 8 hexadecimal digits. A ninth group, the key's fingerprint, reveals typing errors. The key is
// written last, so a truncated file is refused. The parser also accepts the variations of
// server/base/config/saved_text.h, and a site file that is embedded in a password manager's note.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/archive/seal.h"

namespace regent::server {

// A *place*: the location of an object store, and what is needed to access it.
struct BucketPlace {
  std::string to;  // s3://BUCKET/PREFIX, or an absolute directory
  // Only for S3:
  std::string endpoint;
  std::string region;
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;
  std::string ca_certificates;  // PEM; empty: those of the system
  std::string proxy;            // empty: none
  bool operator==(const BucketPlace&) const = default;
};

struct SiteFile {
  BucketPlace place;
  storage::ArchiveKey key;
  bool operator==(const SiteFile&) const = default;
};

inline constexpr size_t kSiteFileBytesMax = 512 << 10;

// Returns the text of the file.
std::string FormatSiteFile(const SiteFile& site);
// Whether `text` looks like a site file, in this or any other version of the format.
bool BeginsLikeSiteFile(std::string_view text);
// Parses the text, and validates and completes its place with CompletePlace (place.h). InvalidArgument names the line
// and the cause, but quotes no secret.
absl::StatusOr<SiteFile> ParseSiteFile(std::string_view text);
// Like ParseSiteFile, but returns the place as it is written, for callers that still change it.
absl::StatusOr<SiteFile> ParseIncompleteSiteFile(std::string_view text);

}  // namespace regent::server
