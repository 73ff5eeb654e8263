regent_library(regent_cli COLD FOLDERS . archive demo inspect setup
               DEPS regent_runtime regent_config regent_peer regent_admin regent_storage regent_rocks_engine regent_message_json regent_request_messages
               regent_restore regent_start regent_cold_features regent_hot_features regent_external_archive absl::strings absl::time)

# The unit for systemd is a part of the program: see setup/unit_text.h.
set(REGENT_UNIT_FILE ${CMAKE_SOURCE_DIR}/deploy/systemd/regent.service)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${REGENT_UNIT_FILE})
file(READ ${REGENT_UNIT_FILE} REGENT_UNIT)
file(CONFIGURE OUTPUT unit_text.cc @ONLY CONTENT [[
#include "server/cli/setup/unit_text.h"

namespace regent::server {

const char* const kUnitText = R"unit(@REGENT_UNIT@)unit";

}  // namespace regent::server
]])
target_sources(regent_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/unit_text.cc)
