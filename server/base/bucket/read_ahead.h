// Downloads the small objects that a reader has announced (Bucket::Expect) side by side. A week has 10,000 logs, and each request
// takes a round trip. It holds about 1 MiB of them.
#pragma once

#include <functional>
#include <memory>

#include "storage/archive/bucket.h"

namespace regent::server {

// `bucket` serves all calls, except for the downloads that have succeeded ahead. Those use further buckets from `open`, each on a
// thread of its own. The threads begin with the first hints.
std::unique_ptr<storage::Bucket> WithReadAhead(std::unique_ptr<storage::Bucket> bucket,
                                               std::function<std::unique_ptr<storage::Bucket>()> open);

}  // namespace regent::server
