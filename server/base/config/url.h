// The URL of a listener or a member: http://host:port or unix://path; with TLS, https://host:port or unixs://path.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

struct Url {
  std::string scheme;  // http, https, unix, unixs
  std::string host;    // without brackets; for unix URLs, the path
  uint32_t port = 0;   // not range-checked here; 0 lets a listener choose a free port; unused for unix URLs
  std::string text;    // as given, with the scheme in lower case; advertised URLs are passed on unchanged

  static Url Tcp(std::string_view scheme, std::string_view host, uint32_t port);
  bool is_unix() const { return scheme == "unix" || scheme == "unixs"; }
  bool is_secure() const { return scheme == "https" || scheme == "unixs"; }
  bool operator==(const Url&) const = default;
};

// Parses one URL. Error messages are etcd's and contain the URL.
absl::StatusOr<Url> ParseUrl(std::string_view text);

// Parses a comma-separated list of at least one URL. The result is sorted by text and has no duplicates.
absl::StatusOr<std::vector<Url>> ParseUrls(std::string_view text);

std::vector<std::string> UrlTexts(const std::vector<Url>& urls);
std::string JoinUrls(const std::vector<Url>& urls);

// `host`: an IP address or a name, without a port.
inline bool IsIpv6(std::string_view host) { return host.find(':') != std::string_view::npos; }

// Checks that the host of a listener is an IP address or localhost; other host names are not resolved.
absl::Status CheckListenHost(const Url& url);

}  // namespace regent::server
