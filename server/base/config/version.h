// The version of the program, and the text of --version.
#pragma once

#include <string>
#include <string_view>

namespace regent::server {

// Regent's own version. Clients decide by the version of the compatible etcd: api/contract/limits.h.
inline constexpr std::string_view kRegentVersion = "0.4.0";

// The text of --version. If the program was started under the name etcd, it has etcd's four lines. The third word of
// the first line is always a version, because tools cut it out.
std::string VersionText(std::string_view program);

// The same facts for programs: one JSON object on a line, with the fields version, etcd_version, os and arch.
std::string VersionJson();

}  // namespace regent::server
