// Reads and writes the files from which a site file is made, and the site file itself. All functions block, and their errors
// name the path.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Any file, or a pipe. InvalidArgument if it is larger.
absl::StatusOr<std::string> ReadLimited(const std::string& path, size_t bytes_max);

// Values of flags, by their names without dashes. Those that IsPlaceFlag knows, and "to", replace parts of a place. An empty
// --cacert or --proxy removes the value.
using PlaceFlags = std::map<std::string, std::string>;
bool IsPlaceFlag(std::string_view name);
// The result has passed CompletePlace.
absl::StatusOr<BucketPlace> PlaceWithFlags(BucketPlace place, const PlaceFlags& flags);

// NotFound if there is no such file. The path may be a pipe, or "-" for the standard input.
absl::StatusOr<SiteFile> ReadSiteFile(const std::string& path, const PlaceFlags& flags = {});
// Whether this is a regular file that begins like a site file, of any version. Reads only its beginning.
bool IsSiteFile(const std::string& path);
// Writes atomically and durably, with mode 0600. Replaces only a site file with the same key: otherwise AlreadyExists.
absl::Status WriteSiteFile(const std::string& path, const SiteFile& site);

// For --credentials: see ParseCredentials.
absl::Status ReadCredentials(const std::string& path, BucketPlace& place);
// For --cacert: sets `ca_certificates` from a file in PEM or DER. Anything else in the file, such as a key, is left out.
absl::Status ReadCaCertificates(const std::string& path, BucketPlace& place);

}  // namespace regent::server
