// Protects the data of PersistentVolumes when an operator takes back an undo. `regent archive undo` brings deleted
// Kubernetes objects back from a backup, and its option --take-back deletes these objects again.
//
// Such a deletion can cascade: Kubernetes deletes a PersistentVolumeClaim together with its owner, or with the owner's
// owner. With the reclaim policy Delete or Recycle, it then deletes the volume's data. This class tells whether
// deleting a key may have that effect. If encryption at rest hides a fact, the class assumes the worse case.
#pragma once

#include <string>
#include <vector>

#include "server/features/undo/undo_rules.h"

namespace regent::server {

class EndangeredVolumes {
 public:
  // Reads the running cluster's volumes whose data Kubernetes may delete, and their claims.
  static absl::StatusOr<EndangeredVolumes> Find(PresentKeys& present);

  // Returns the key of a volume whose data may be lost if the existing object `key` is deleted; empty if there is none.
  std::string DependingOn(const UndoKey& key) const;

 private:
  struct Volume {
    std::string key;
    std::string claim;                         // the key of the volume's claim; empty: unknown, so any claim may be it
    bool may_be_owned = true;                  // the claim has owners, or encryption hides whether it has
    std::vector<ObjectReference> owners = {};  // the owners of the claim
  };

  std::vector<Volume> volumes_;
};

}  // namespace regent::server
