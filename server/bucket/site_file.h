// The site file: everything that is needed to reach and to read an archive. `regent archive start` writes it, and the cluster
// replicates its text. It is a secret. All functions are pure.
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

std::string FormatSiteFile(const SiteFile& site);
// InvalidArgument, with the line and the cause, but without its secret.
absl::StatusOr<SiteFile> ParseSiteFile(std::string_view text);

}  // namespace regent::server
