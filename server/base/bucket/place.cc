#include "server/base/bucket/place.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/ca_certificates.h"
#include "server/base/bucket/signature.h"
#include "server/base/net/ip_address.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

constexpr std::string_view kS3Scheme = "s3://";
constexpr std::string_view kBucketLabel = "{bucket}.";
constexpr size_t kPlaceBytesMax = 800;  // S3's keys have at most 1,024 bytes
constexpr size_t kValueBytesMax = 8192;
constexpr size_t kCaBytesMax = kSiteFileBytesMax * 3 / 4;

bool IsHostLike(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_';
  });
}

uint16_t DefaultHttpPort(const HttpOrigin& origin) { return origin.has_tls ? 443 : 80; }

// [SCHEME://][USER:PASSWORD@]HOST[:PORT][/]. Unlike in ParseUrl, the port is optional.
std::optional<HttpOrigin> ParseOrigin(std::string url, std::string scheme) {
  if (const size_t end = url.find("://"); end != std::string::npos) {
    scheme = absl::AsciiStrToLower(url.substr(0, end));
    url.erase(0, end + 3);
  }
  if (scheme != "http" && scheme != "https") return std::nullopt;
  HttpOrigin origin{.has_tls = scheme == "https"};
  if (const size_t end = url.rfind('@'); end != std::string::npos) {
    origin.user_and_password = PercentDecode(url.substr(0, end)).text;
    url.erase(0, end + 1);
  }
  while (url.ends_with('/')) url.pop_back();
  uint32_t port = DefaultHttpPort(origin);
  if (const size_t colon = url.rfind(':'); colon != std::string::npos && !url.ends_with(']')) {
    if (!absl::SimpleAtoi(url.substr(colon + 1), &port) || port == 0 || port > UINT16_MAX) return std::nullopt;
    url.resize(colon);
  }
  origin.port = static_cast<uint16_t>(port);
  const bool has_brackets = url.starts_with('[') && url.ends_with(']');
  origin.host = absl::AsciiStrToLower(has_brackets ? url.substr(1, url.size() - 2) : url);
  const size_t label = origin.host.starts_with(kBucketLabel) ? kBucketLabel.size() : 0;
  if (has_brackets ? !IsIpAddress(origin.host) : !IsHostLike(origin.host.substr(label))) return std::nullopt;
  return origin;
}

// Many providers name their endpoints s3.REGION.DOMAIN, and a region has a hyphen and a digit.
std::string RegionOfHost(const std::string& host) {
  const std::vector<std::string> labels = absl::StrSplit(host, '.');
  for (auto label = std::find(labels.begin(), labels.end(), "s3"); labels.end() - label > 2; ++label) {
    if (absl::StrContains(*label, '-') && absl::ascii_isdigit(label->back())) return *label;
  }
  return "us-east-1";
}

// A wildcard certificate does not cover a bucket with a dot.
bool WantsBucketInHost(const std::string& host, const std::string& bucket) {
  if (bucket.find_first_of("._") != std::string::npos || absl::AsciiStrToLower(bucket) != bucket) return false;
  const bool is_aws = host.starts_with("s3") && !absl::StrContains(host, ".elb.") &&
                      (host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn"));
  return is_aws || host.ends_with(".aliyuncs.com") || host.ends_with(".myqcloud.com");
}

absl::Status CheckPlaceTexts(const BucketPlace& place) {
  for (const auto& [name, value] : {std::pair{"place", &place.to},
                                    {"endpoint", &place.endpoint},
                                    {"region", &place.region},
                                    {"access key ID", &place.access_key_id},
                                    {"secret access key", &place.secret_access_key},
                                    {"session token", &place.session_token},
                                    {"proxy", &place.proxy}}) {
    const size_t bytes_max = value == &place.to ? kPlaceBytesMax : kValueBytesMax;
    if (value->size() > bytes_max)
      return absl::InvalidArgumentError(
          absl::StrCat("the archive's ", name, " exceeds the limit of ", bytes_max, " bytes"));
    if (Printable(*value) != *value) {
      return absl::InvalidArgumentError(
          absl::StrCat("the archive's ", name, " has a control character, or is not UTF-8: type it again"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<BucketPlace> CompleteDirectory(BucketPlace place) {
  if (!place.to.starts_with('/')) {
    return absl::InvalidArgumentError(
        "the archive's place (--to) must be s3://BUCKET/PREFIX or an absolute directory; the URL of a server belongs "
        "in --endpoint");
  }
  if (place != BucketPlace{.to = place.to}) {
    return absl::InvalidArgumentError(
        "the directory " + place.to +
        " needs no endpoint, region, credentials, CA certificate or proxy: remove them, or use s3://BUCKET/PREFIX");
  }
  while (place.to.size() > 1 && place.to.ends_with('/')) place.to.pop_back();
  // The systemd service has its own, which each stop empties. It does not see directories in the real ones.
  if (place.to == "/tmp" || place.to == "/var/tmp") {
    return absl::InvalidArgumentError("the directory " + place.to + " is temporary: use a bucket or a network mount");
  }
  return place;
}

absl::Status CompleteEndpoint(BucketPlace& place) {
  if (!place.region.empty() && !IsHostLike(place.region)) {
    return absl::InvalidArgumentError("the region \"" + place.region +
                                      "\" is invalid: give its code, such as eu-central-1");
  }
  if (place.endpoint.empty()) {
    place.endpoint = absl::StrCat("s3.", place.region.empty() ? "us-east-1" : place.region, ".amazonaws.com",
                                  place.region.starts_with("cn-") ? ".cn" : "");
  }
  const std::optional<HttpOrigin> origin = ParseOrigin(place.endpoint, "https");
  if (!origin || !origin->user_and_password.empty()) {
    return absl::InvalidArgumentError(
        "the endpoint must be https://HOST[:PORT] or http://HOST[:PORT], without a bucket, path or password");
  }
  place.endpoint = (origin->has_tls ? "https://" : "http://") + origin->HostHeader();
  if (place.region.empty()) place.region = RegionOfHost(origin->host);
  if (place.ca_certificates.empty()) return absl::OkStatus();
  if (!origin->has_tls)
    return absl::InvalidArgumentError("the endpoint " + place.endpoint +
                                      " has no TLS: use https://, or give no CA certificate");
  REGENT_ASSIGN_OR_RETURN(place.ca_certificates, NormalCaCertificates(place.ca_certificates));
  if (place.ca_certificates.size() <= kCaBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the CA certificates exceed the limit of ", kCaBytesMax >> 10, " KiB: give only the endpoint's CA"));
}

}  // namespace

bool IsS3(const BucketPlace& place) { return absl::StartsWithIgnoreCase(place.to, std::string(kS3Scheme)); }

absl::StatusOr<BucketPlace> CompletePlace(BucketPlace place) {
  REGENT_RETURN_IF_ERROR(CheckPlaceTexts(place));
  if (!IsS3(place)) return CompleteDirectory(std::move(place));
  const std::vector<std::string> segments = absl::StrSplit(place.to.substr(kS3Scheme.size()), '/', absl::SkipEmpty());
  if (segments.empty() || !IsHostLike(segments[0]) || place.to[kS3Scheme.size()] == '/') {
    return absl::InvalidArgumentError(
        "s3:// must be followed by the name of a bucket, of letters, digits, dots and hyphens; the server belongs in "
        "--endpoint");
  }
  for (const std::string& segment : segments) {
    if (segment == "." || segment == "..")
      return absl::InvalidArgumentError(absl::StrCat(place.to, " has the segment \"", segment, "\": remove it"));
  }
  place.to = std::string(kS3Scheme) + absl::StrJoin(segments, "/");
  REGENT_RETURN_IF_ERROR(CompleteEndpoint(place));
  if (place.access_key_id.empty() || place.secret_access_key.empty()) {
    return absl::InvalidArgumentError(
        place.to +
        " needs credentials: give --credentials FILE, or access-key-id and secret-access-key in the site file");
  }
  if (!place.proxy.empty()) REGENT_RETURN_IF_ERROR(ParseProxy(place.proxy).status());
  return place;
}

std::string HttpOrigin::HostAndPort() const {
  return absl::StrCat(absl::StrContains(host, ':') ? "[" + host + "]" : host, ":", port);
}

std::string HttpOrigin::HostHeader() const {
  const std::string text = HostAndPort();
  return port == DefaultHttpPort(*this) ? text.substr(0, text.rfind(':')) : text;
}

absl::StatusOr<HttpOrigin> ParseProxy(const std::string& url) {
  const std::optional<HttpOrigin> proxy = ParseOrigin(url, "http");
  if (!proxy || proxy->has_tls) return absl::InvalidArgumentError("the proxy must be http://[USER:PASSWORD@]HOST:PORT");
  return *proxy;
}

S3Address AddressOf(const BucketPlace& place) {
  const std::string path = place.to.substr(kS3Scheme.size()) + "/";
  S3Address address{.origin = ParseOrigin(place.endpoint, "https").value_or(HttpOrigin{}),
                    .proxy = ParseOrigin(place.proxy, "http"),
                    .bucket = path.substr(0, path.find('/')),
                    .prefix = path.substr(path.find('/') + 1)};
  std::string& host = address.origin.host;
  if (host.starts_with(kBucketLabel)) {
    host = address.bucket + "." + host.substr(kBucketLabel.size());
  } else if (WantsBucketInHost(host, address.bucket)) {
    host = address.bucket + "." + host;
  } else {
    address.bucket_path = "/" + address.bucket;
  }
  return address;
}

}  // namespace regent::server
