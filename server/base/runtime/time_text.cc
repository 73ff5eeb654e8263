#include "server/base/runtime/time_text.h"

#include "server/base/runtime/json_log.h"

namespace regent::server {

std::string TimeText(int64_t unix_seconds) { return UtcText(static_cast<double>(unix_seconds)).substr(0, 19) + "Z"; }

}  // namespace regent::server
