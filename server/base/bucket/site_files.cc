#include "server/base/bucket/site_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/ca_certificates.h"
#include "server/base/bucket/credentials.h"
#include "server/base/bucket/descriptor_io.h"
#include "server/base/bucket/place.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "storage/disk/files.h"

namespace regent::server {
namespace {

constexpr size_t kCredentialsBytesMax = 64 << 10;

absl::Status AboutFile(const std::string& path, const absl::Status& status) {
  return {status.code(), absl::StrCat(Printable(path), ": ", status.message())};
}

absl::Status FileFailure(const char* verb, const std::string& path) {
  const int error = errno;
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kFailedPrecondition,
          absl::StrCat("cannot ", verb, " ", Printable(path), ": ", SystemError(error))};
}

absl::StatusOr<std::string> ReadBeginning(const std::string& path, size_t count) {
  const OwnedFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string bytes;
  if (file.get() < 0 || !AppendFromFile(file.get(), count, bytes)) return FileFailure("read", path);
  return bytes;
}

bool IsRegularFile(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_regular_file(path, error);
}

absl::Status WriteSecretFile(const std::string& path, const std::string& text, unsigned rename_flags) {
  const std::string temporary = path + "." + UniqueSuffix();
  const OwnedFd file(open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  const auto publish = [&] {  // NFS knows no flags
    return renameat2(AT_FDCWD, temporary.c_str(), AT_FDCWD, path.c_str(), rename_flags) == 0 ||
           (errno == EINVAL && rename(temporary.c_str(), path.c_str()) == 0);
  };
  if (file.get() >= 0 && WriteToFile(file.get(), text) && fsync(file.get()) == 0 && publish() &&
      SyncDirectoryAt(storage::ParentOf(path))) {
    return absl::OkStatus();
  }
  absl::Status failure = FileFailure("write", path);
  unlink(temporary.c_str());
  return failure;
}

}  // namespace

absl::StatusOr<std::string> ReadLimited(const std::string& path, size_t bytes_max) {
  REGENT_ASSIGN_OR_RETURN(std::string bytes, ReadBeginning(path, bytes_max + 1));
  if (bytes.size() <= bytes_max) return bytes;
  return absl::InvalidArgumentError(absl::StrCat(Printable(path), " exceeds the limit of ", bytes_max >> 10,
                                                 " KiB: check that it is the right file"));
}

bool IsPlaceFlag(std::string_view name) {
  return name == "endpoint" || name == "region" || name == "credentials" || name == "cacert" || name == "proxy";
}

absl::StatusOr<BucketPlace> PlaceWithFlags(BucketPlace place, const PlaceFlags& flags) {
  for (const auto& [flag, value] : flags) {
    if (flag == "to") place.to = value;
    if (flag == "endpoint") place.endpoint = value;
    if (flag == "region") place.region = value;
    if (flag == "proxy") place.proxy = value;
    if (flag == "cacert") place.ca_certificates.clear();
    if (flag == "cacert" && !value.empty()) REGENT_RETURN_IF_ERROR(ReadCaCertificates(value, place));
  }
  if (const auto file = flags.find("credentials"); file != flags.end())
    REGENT_RETURN_IF_ERROR(ReadCredentials(file->second, place));
  return CompletePlace(std::move(place));
}

absl::StatusOr<SiteFile> ReadSiteFile(const std::string& path, const PlaceFlags& flags) {
  REGENT_ASSIGN_OR_RETURN(const std::string text, ReadLimited(path == "-" ? "/dev/stdin" : path, kSiteFileBytesMax));
  absl::StatusOr<SiteFile> site = flags.empty() ? ParseSiteFile(text) : ParseIncompleteSiteFile(text);
  if (!site.ok()) return AboutFile(path, site.status());
  REGENT_ASSIGN_OR_RETURN(site->place, PlaceWithFlags(site->place, flags));
  return site;
}

bool IsSiteFile(const std::string& path) {
  return IsRegularFile(path) && BeginsLikeSiteFile(ReadBeginning(path, 4096).value_or(""));
}

absl::Status WriteSiteFile(const std::string& path, const SiteFile& site) {
  std::error_code is_absent;
  const std::string target = std::filesystem::canonical(path, is_absent);
  if (is_absent) return WriteSecretFile(path, FormatSiteFile(site), RENAME_NOREPLACE);
  if (IsRegularFile(target)) {
    const absl::StatusOr<SiteFile> former = ReadSiteFile(target);
    if (former.ok() && former->key == site.key) return WriteSecretFile(target, FormatSiteFile(site), 0);
  }
  return absl::AlreadyExistsError(Printable(path) +
                                  " exists, and is not the site file of this archive: choose another name");
}

absl::Status ReadCredentials(const std::string& path, BucketPlace& place) {
  REGENT_ASSIGN_OR_RETURN(const std::string text, ReadLimited(path, kCredentialsBytesMax));
  return AboutFile(path, ParseCredentials(text, place));
}

absl::Status ReadCaCertificates(const std::string& path, BucketPlace& place) {
  REGENT_ASSIGN_OR_RETURN(const std::string bytes, ReadLimited(path, kSiteFileBytesMax));
  const absl::StatusOr<std::string> pem = NormalCaCertificates(bytes);
  if (pem.ok()) place.ca_certificates = *pem;
  return AboutFile(path, pem.status());
}

}  // namespace regent::server
