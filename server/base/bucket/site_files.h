// File I/O for the commands that configure or read an archive (the continuous backup). It reads and writes the *site
// file*, which holds the archive's key and its *place*: the location with the credentials. It also applies the flags
// that describe a place, and reads the files that they name. site_file.h has the format.
//
// All functions block, and their errors name the path.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Reads a whole file or pipe. InvalidArgument if it has more than `bytes_max` bytes.
absl::StatusOr<std::string> ReadLimited(const std::string& path, size_t bytes_max);

// The values of command-line flags, by their names without dashes.
using PlaceFlags = std::map<std::string, std::string>;
// Whether `name` is endpoint, region, credentials, cacert or proxy.
bool IsPlaceFlag(std::string_view name);
// Replaces parts of `place` by the flag "to" and by the flags of IsPlaceFlag, and ignores other flags. An empty
// --cacert or --proxy removes the value. The result has passed CompletePlace (place.h).
absl::StatusOr<BucketPlace> PlaceWithFlags(BucketPlace place, const PlaceFlags& flags);

// Reads a site file, and applies `flags` to its place. `path` may be a pipe, or "-" for the standard input. NotFound if
// there is no such file.
absl::StatusOr<SiteFile> ReadSiteFile(const std::string& path, const PlaceFlags& flags = {});
// Whether this is a regular file that begins like a site file, of any version. Reads only its beginning.
bool IsSiteFile(const std::string& path);
// Writes atomically and durably, with mode 0600. Replaces only a site file with the same key: otherwise AlreadyExists.
absl::Status WriteSiteFile(const std::string& path, const SiteFile& site);

// For --credentials: sets the credentials in `place` from a file in one of the formats of credentials.h.
absl::Status ReadCredentials(const std::string& path, BucketPlace& place);
// For --cacert: sets `ca_certificates` from a file in PEM or DER. Anything else in the file, such as a key, is left
// out.
absl::Status ReadCaCertificates(const std::string& path, BucketPlace& place);

}  // namespace regent::server
