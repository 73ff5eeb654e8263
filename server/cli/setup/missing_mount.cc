#include "server/cli/setup/missing_mount.h"

#include <mntent.h>

#include <array>
#include <climits>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <set>
#include <system_error>

#include "server/base/runtime/printable.h"
#include "server/cli/setup/service.h"

namespace regent::server {
namespace {

// Without links, and with a slash at its end.
std::string Resolved(const std::string& directory) {
  std::error_code ignored;
  return (std::filesystem::weakly_canonical(directory, ignored) / "").string();
}

std::set<std::string> MountPoints(const char* table) {
  std::set<std::string> points;
  FILE* const file = setmntent(table, "re");
  if (file == nullptr) return points;
  mntent entry{};
  std::array<char, size_t{2} * PATH_MAX> line{};
  while (getmntent_r(file, &entry, line.data(), line.size()) != nullptr) {
    if (entry.mnt_dir[0] == '/') points.insert((std::filesystem::path(entry.mnt_dir) / "").lexically_normal().string());
  }
  endmntent(file);
  return points;
}

// Returns an empty string if there is none.
std::string FindMissingMount(const std::string& directory) {
  const std::set<std::string> mounted = MountPoints("/proc/self/mounts");
  const std::string resolved = Resolved(directory), given = directory + "/";
  for (const std::string& point : MountPoints("/etc/fstab")) {
    // Other mount points stay untouched, because a look at a dead network disk hangs.
    if (!resolved.starts_with(point) && !given.starts_with(point)) continue;
    if (!mounted.empty() && !mounted.contains(Resolved(point))) return point;
  }
  return "";
}

}  // namespace

absl::Status MountDiskOf(const std::string& directory) {
  std::set<std::string> tried;
  for (std::string point = FindMissingMount(directory); !point.empty(); point = FindMissingMount(directory)) {
    if (!tried.insert(point).second) {
      return absl::FailedPreconditionError("/etc/fstab lists a disk for " + Printable(point) +
                                           ", which is not mounted, and systemd cannot mount it. Run mount " +
                                           QuoteForShell(point) +
                                           " to see why, correct the cause, and repeat this command. If the disk is "
                                           "gone for good, remove it from /etc/fstab");
    }
    std::cerr << "Mounting " << Printable(point) << ", which /etc/fstab lists.\n";
    StartMount(point);
  }
  return absl::OkStatus();
}

}  // namespace regent::server
