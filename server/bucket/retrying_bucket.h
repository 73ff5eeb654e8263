// For commands that should outlast a short outage, such as a restore.
#pragma once

#include <chrono>
#include <memory>

#include "storage/archive/bucket.h"

namespace regent::server {

// Repeats a call that fails with Unavailable up to five times, and doubles the pause each time. Until the bucket has answered
// once, it repeats only twice, so that a wrong address is reported soon. Cancel also ends a pause.
std::unique_ptr<storage::Bucket> WithRetries(std::unique_ptr<storage::Bucket> bucket,
                                             std::chrono::milliseconds first_pause = std::chrono::seconds(1));

}  // namespace regent::server
