// The witness of a simulated site: its bucket, which is 100 ms away, and that bucket's faults.
#pragma once

#include <string>

#include "tests/sim/simulated_bucket.h"
#include "tests/sim/site.h"

namespace regent::sim {

class SiteWitness {
 public:
  // It extends the site's `prepare`. REQUIRES: the site has no machine yet.
  SiteWitness(Site& site, uint64_t seed);
  ~SiteWitness() { site_.Close(); }

  // The body of /witness/start.
  static std::string Place(const std::string& secret = "the-secret-of-the-bucket", const std::string& prefix = "site");

  void InjectFault();  // a random one
  void Mend();
  SimulatedBucket& bucket() { return bucket_; }

 private:
  Site& site_;
  SimulatedBucket bucket_;
};

}  // namespace regent::sim
