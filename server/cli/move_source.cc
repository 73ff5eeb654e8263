#include "server/cli/move_source.h"

#include <openssl/pem.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/ca_certificates.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/url.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr size_t kSecretFileBytesMax = 64 << 10;

absl::StatusOr<std::vector<std::string>> ReadFilledLines(const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::string bytes, ReadLimited(path, kSecretFileBytesMax));
  std::vector<std::string> lines = SavedLines(bytes);
  std::erase(lines, "");
  return lines;
}

absl::StatusOr<std::string> ReadKeyOf(const std::string& certificate, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> lines, ReadFilledLines(path));
  REGENT_ASSIGN_OR_RETURN(const std::vector<CertificateHandle> chain, ParseCaCertificates(certificate));
  std::string pem = absl::StrJoin(lines, "\n") + "\n";
  const BioHandle input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  const KeyHandle key(PEM_read_bio_PrivateKey(input.get(), nullptr, no_passphrase, nullptr));
  if (key == nullptr)
    return absl::InvalidArgumentError(Printable(path) + ": expected a private key in PEM, without a passphrase");
  if (X509_check_private_key(chain[0].get(), key.get()) != 1)
    return absl::InvalidArgumentError(Printable(path) + " is not the key of --cert: give the two files of one client");
  return pem;
}

absl::StatusOr<std::string> ReadPassword(const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> lines, ReadFilledLines(path));
  if (lines.size() != 1) return absl::InvalidArgumentError(Printable(path) + ": expected one line with the password");
  return lines[0];
}

// As for etcdctl's --endpoints, HOST:PORT is enough.
std::string WithSchemes(const std::string& list, bool has_tls) {
  std::vector<std::string> urls = absl::StrSplit(list, ',');
  for (std::string& url : urls) {
    if (!absl::StrContains(url, "/") && !url.starts_with("unix:")) url.insert(0, has_tls ? "https://" : "http://");
  }
  return absl::StrJoin(urls, ",");
}

}  // namespace

absl::StatusOr<storage::MoveSource> ReadMoveSource(std::map<std::string, std::string> flags) {
  if (flags["from"].empty())
    return absl::InvalidArgumentError("--from is missing: give the client URLs of all members of etcd");
  if (flags["from"].find('@') != std::string::npos && !flags["from"].starts_with("unix:"))
    return absl::InvalidArgumentError(
        "--from takes no user or password: give the address where etcd or kine serves clients, not that of a database");
  const absl::StatusOr<std::vector<Url>> urls = ParseUrls(WithSchemes(flags["from"], !flags["cacert"].empty()));
  if (!urls.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("--from: ", urls.status().message(), ". Write it like https://10.0.0.1:2379"));
  const bool has_tls = std::ranges::any_of(*urls, &Url::is_secure);
  if (has_tls && flags["cacert"].empty())
    return absl::InvalidArgumentError("https:// needs --cacert, the authority of etcd's certificates");
  if (!has_tls && !(flags["cacert"] + flags["cert"]).empty())
    return absl::InvalidArgumentError("--cacert and --cert need URLs with https://");
  if (flags["cert"].empty() != flags["key"].empty())
    return absl::InvalidArgumentError("give --cert and --key together");
  if (flags["user"].empty() != flags["password-file"].empty())
    return absl::InvalidArgumentError(
        "give --user=NAME and --password-file together, so that no password is on the command line");
  storage::MoveSource source{.user = flags["user"]};
  source.urls = UrlTexts(*urls);
  if (has_tls) {
    BucketPlace read;
    REGENT_RETURN_IF_ERROR(ReadCaCertificates(flags["cacert"], read));
    source.authorities = read.ca_certificates;
  }
  if (!flags["cert"].empty()) {
    REGENT_ASSIGN_OR_RETURN(const std::string bytes, ReadLimited(flags["cert"], kSecretFileBytesMax));
    source.certificate = NormalCaCertificates(bytes).value_or("");
    if (source.certificate.empty())
      return absl::InvalidArgumentError(Printable(flags["cert"]) + ": --cert expects a certificate in PEM or DER");
    REGENT_ASSIGN_OR_RETURN(source.key, ReadKeyOf(source.certificate, flags["key"]));
  }
  if (!source.user.empty()) {
    REGENT_ASSIGN_OR_RETURN(source.password, ReadPassword(flags["password-file"]));
  }
  return source;
}

}  // namespace regent::server
