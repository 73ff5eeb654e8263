// The unit for systemd, deploy/systemd/regent.service, as a part of the program: a machine needs nothing else.
#pragma once

namespace regent::server {

extern const char* const kUnitText;

}  // namespace regent::server
