// Reads the expiry dates of X.509 certificates, so that the server can warn before a certificate expires.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace regent::server {

// Returns the expiry (notAfter) of each certificate in a PEM file, in Unix seconds. The result is empty if `path` is
// not a readable, regular file.
std::vector<int64_t> ExpiryDates(const std::string& path);
// Like ExpiryDates, for PEM text in memory.
std::vector<int64_t> ExpiryDatesInText(std::string_view pem);

}  // namespace regent::server
