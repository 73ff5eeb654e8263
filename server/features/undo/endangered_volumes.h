// Whether the deletion of a key may cost the data of a volume. Kubernetes deletes that with the volume's claim, and a claim with its
// owner, or with the owner of that. Where encryption hides a fact, the worse case counts.
#pragma once

#include <string>
#include <vector>

#include "server/features/undo/undo_rules.h"

namespace regent::server {

class EndangeredVolumes {
 public:
  static absl::StatusOr<EndangeredVolumes> Find(PresentKeys& present);

  // The key of a volume that may depend on this present key; or empty.
  std::string DependingOn(const UndoKey& key) const;

 private:
  struct Volume {
    std::string key;
    std::string claim;  // its key; empty: any
    bool may_be_owned = true;
    std::vector<ObjectReference> owners = {};  // of the claim
  };

  std::vector<Volume> volumes_;
};

}  // namespace regent::server
