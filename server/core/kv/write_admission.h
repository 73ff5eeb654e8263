// Decides whether a client's write may enter the log. Once a write is there, every member must apply it, whatever its
// own quota and free space are, so a write that does not fit must be refused before.
//
// Thread-safe.
#pragma once

#include <cstdint>

#include "api/contract/requests.h"
#include "server/core/membership/directory.h"
#include "server/core/replica/replica.h"

namespace regent::server {

enum class WriteAdmission : uint8_t {
  kAdmitted,
  kEventRefused,  // the store is nearly full, and the write has only Kubernetes' events. No alarm is raised
  kLogIsFull,     // earlier writes wait for disk space and take memory. Refuse this one as the alarm would
  kNoSpace,       // the write exceeds the quota or would fill the disks. Refuse it, and raise the alarm
};

// `disks_are_full`: the voters with free space are no majority.
WriteAdmission AdmitWrite(const api::WriteRequest& request, const Replica& replica, const Directory& directory,
                          bool disks_are_full);

}  // namespace regent::server
