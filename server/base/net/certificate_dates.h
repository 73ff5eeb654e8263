// When certificates expire.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace regent::server {

// Unix seconds, for each certificate in a PEM file. Empty if it is not a readable, regular file.
std::vector<int64_t> ExpiryDates(const std::string& path);
std::vector<int64_t> ExpiryDatesInText(std::string_view pem);

}  // namespace regent::server
