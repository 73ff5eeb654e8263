// The site file: everything that is needed to reach and to read an archive. `regent archive start` writes it, and the cluster
// replicates its text. It is a secret. All functions are pure.
//
//   regent archive 1
//   # a comment
//   to = s3://backups/shop-17
//   endpoint = https://s3.example.com      likewise region, access-key-id, secret-access-key, session-token and proxy
//   -----BEGIN CERTIFICATE-----            any number of CA certificates in PEM
//   key = 00010203-…-1c1d1e1f-FINGERPRINT
//
// The key has 8 groups of 8 hexadecimal digits. A ninth, its fingerprint, reveals typing errors. The key is written last, so a
// file that is cut off is refused. server/base/config/saved_text.h says how else the text may be spelled. It may stand within a password manager's
// note.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/archive/seal.h"

namespace regent::server {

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

std::string FormatSiteFile(const SiteFile& site);
// Also true for other versions of the format.
bool BeginsLikeSiteFile(std::string_view text);
// InvalidArgument, with the line and the cause, but without its secret. The place has passed CompletePlace.
absl::StatusOr<SiteFile> ParseSiteFile(std::string_view text);
// The same, but the place is as it is written.
absl::StatusOr<SiteFile> ParseIncompleteSiteFile(std::string_view text);

}  // namespace regent::server
