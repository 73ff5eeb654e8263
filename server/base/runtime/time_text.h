// Times for people: "2026-01-02T03:04:05Z". Log lines have their own, more exact form: UtcText in json_log.h.
#pragma once

#include <cstdint>
#include <string>

namespace regent::server {

std::string TimeText(int64_t unix_seconds);

}  // namespace regent::server
