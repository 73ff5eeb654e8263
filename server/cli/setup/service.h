// The system service `regent` of this machine, which systemd runs with the unit of deploy/systemd.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr const char* kServiceSettings = "/etc/default/regent";

// False in most containers. The server is then started with its flags instead.
bool HasSystemd();

// Installs this program together with the unit and its user, and returns the program's new path: /usr/local/bin/regent, or
// another one if that is read-only. Does nothing, and returns an empty path, if there is a unit already.
absl::StatusOr<std::string> InstallService();

// Starts the service, and lets it start with the machine. A service that runs is restarted if its settings have changed.
// systemctl does the work in the background, because a start takes as long as the server needs to serve clients.
//
// Owner: one thread.
class ServiceStart {
 public:
  explicit ServiceStart(bool has_new_settings);
  ~ServiceStart();  // a start that is still running goes on
  ServiceStart(const ServiceStart&) = delete;
  ServiceStart& operator=(const ServiceStart&) = delete;

  // nullopt: it is still running. An error has the reason that the server gave.
  std::optional<absl::Status> Result();

 private:
  pid_t systemctl_ = -1;
};

void StopService();

// Starts the unit for this mount point of /etc/fstab, even if the entry is new, and waits until it has succeeded or failed.
void StartMount(const std::string& point);

// What the server has told systemd last about its start, such as why it cannot reach its cluster. Empty: nothing.
std::string StatusOfService();

}  // namespace regent::server
