// The clients that a site with an archive has beside those of site_clients.h: values that do not compress, revisions that span
// parts, deletes, leases that expire, and compactions.
#pragma once

#include <cstdint>
#include <random>
#include <string>

#include "server/app/node.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

class ArchiveLoad {
 public:
  static constexpr char kPlainText[] = "plain text";  // in every value

  explicit ArchiveLoad(uint64_t seed) : random_(seed) {}

  // `compacts_one_in`: requests; 0: none.
  void Act(server::Node& node, MonotonicTime now, uint64_t compacts_one_in);

  uint64_t answered() const { return answered_; }
  uint64_t unanswered() const { return unanswered_; }  // within a second
  uint64_t compactions() const { return compactions_; }

 private:
  api::WriteRequest NextRequest();
  api::PutRequest NextPut(uint64_t key);

  std::mt19937_64 random_;
  api::LeaseId lease_;
  uint64_t answered_ = 0, unanswered_ = 0, compactions_ = 0;
};

}  // namespace regent::sim
