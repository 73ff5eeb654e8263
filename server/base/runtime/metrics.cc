#include "server/base/runtime/metrics.h"

namespace regent::server {

// Defined here, so that the many members are initialized in one translation unit.
Metrics::Metrics() { debugging_mvcc_compact_revision.Set(-1); }
Metrics::~Metrics() = default;

}  // namespace regent::server
