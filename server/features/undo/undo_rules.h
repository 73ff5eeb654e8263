// Decides which keys `regent archive undo` may bring back from the archive (the cluster's continuous backup), and in
// which order. The keys come from a past state, the target.
//
// Undo writes directly to the store and bypasses Kubernetes' API server, so these rules must make the API server's
// checks: whether today's cluster can read an object, whether the object collides with a live one, and what controllers
// will do when it appears. The rules only read. They take two passes, because objects depend on each other:
//
//   for (each key at the target) rules.Evaluate(key);  // keep the keys with kCreate
//   rules.Finish();
//   for (each kept key) rules.Conclude(key);           // write the keys with kCreate, sorted by UndoPlace
//
// The keys are written in stages:
//
//   1. Namespaces and CustomResourceDefinitions ("frames").
//   2. PersistentVolumeClaims, Secrets, ServiceAccounts and other objects that workloads need ("prerequisites").
//   3. PersistentVolumes.
//   4. All other keys, in the order of their original creation, but after their owners.
//
// The objects of stages 1 to 3 come first, because controllers would otherwise create new ones in their place. But the
// garbage collector deletes an object whose owner is absent. So if an object's owner belongs to a later stage, the two
// form a "family", which one transaction writes.
//
// Encryption at rest hides an object's owners, so any other object may be the owner of such a "hidden" object. If the
// plan has a hidden object, all its objects therefore form one family. If they do not fit into one transaction:
//
//   1. The objects that do not depend on a hidden object come first, in the stages above.
//   2. The hidden objects follow as one family, with their dependents and their namespaces. Until a namespace exists,
//      the API server lets no controller create anything in it, so the hidden objects are not replaced.
//   3. Helm's records of releases come last, one by one. They are large Secrets, and own nothing.
//
// If that family is still too large, no order is safe while the controllers run (NeedsStoppedControllers).
//
// The rules keep about 200 bytes for each absent Kubernetes object, and nothing for other keys.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/base/kubernetes/kubernetes_object.h"
#include "server/features/undo/undo_messages.h"

namespace regent::server {

// A key with its value, from the archive or from the running cluster.
struct UndoKey {
  std::string key;
  std::string value;
  int64_t create_revision = 0;
  int64_t version = 0;
  bool has_lease = false;
};

// An upper bound for the bytes that creating `key` adds to a transaction.
inline size_t BytesInTransaction(const UndoKey& key) { return 2 * key.key.size() + key.value.size() + 64; }

// Read access to the keys of the running cluster.
class PresentKeys {
 public:
  virtual ~PresentKeys() = default;
  // nullopt: the key does not exist.
  virtual absl::StatusOr<std::optional<UndoKey>> Find(std::string_view key) = 0;
  // Visits the keys with `prefix`, until `visit` returns false.
  virtual absl::Status Visit(const std::string& prefix, absl::FunctionRef<bool(const UndoKey&)> visit) = 0;
};

// What the undo does with an archived key. Only keys with kCreate are written.
enum class UndoFate : uint8_t {
  kCreate,
  kEqual,      // the key exists, with the same content
  kChanged,    // the key exists, and has changed since the target
  kMadeAgain,  // the key exists, but was deleted and created again as a different object
  // The key is absent, but is skipped:
  kLeased,        // it was attached to an etcd lease
  kEnding,        // Kubernetes was already deleting the object at the target
  kUnreadable,    // the API server probably cannot read the object
  kTaken,         // another object has its cluster IP, its node port or its disk
  kWithoutClaim,  // it is a volume whose claim is absent, so Kubernetes may delete its data
  kWithoutOwner,  // its owners are absent, so the garbage collector would delete it
  // Its namespace is absent, skipped or terminating. Or the namespace has an unreadable volume claim, which a
  // controller of Kubernetes would replace with an empty one.
  kWaiting,
};

// A key's position in the order of writing. Keys are sorted by these fields, from the first to the last.
struct UndoPlace {
  uint8_t stage = 0;     // a value of the enum Stage in undo_rules.cc, which refines the stages above
  int64_t revision = 0;  // the original create revision, or that of the key's owner or family
  uint32_t family = 0;   // keys with the same number are written together; 0: none
  uint8_t depth = 0;     // sorts a key after its owners where the other fields are equal
};

struct UndoDecision {
  UndoFate fate = UndoFate::kCreate;
  std::string detail;  // an explanation for the operator, not sanitised for printing; with kCreate, a warning
  // Set only by Conclude:
  UndoPlace place;
  bool is_replaceable = false;  // a controller may create an equivalent object instead, as for a pod
  bool is_hidden = false;       // encryption at rest hides the object's owners and addresses
};

class UndoRules {
 public:
  // With `is_forced`, even objects that the cluster probably cannot read are created. `resumed` has the revisions at
  // which an interrupted run of the same undo has written; keys that were created at these revisions count as absent,
  // as they did for that run.
  UndoRules(PresentKeys& present, bool is_forced, UndoSpan resumed = {})
      : present_(present), is_forced_(is_forced), resumed_(resumed) {}

  // The first pass: decides on one key by itself. kCreate is provisional, and every other fate is final.
  absl::StatusOr<UndoDecision> Evaluate(const UndoKey& archived);
  // Resolves the dependencies between the keys. Call it once, after the last Evaluate. One transaction can create keys
  // whose BytesInTransaction add up to `transaction_bytes_max`.
  void Finish(size_t transaction_bytes_max);
  // The second pass: returns the final decision for a key for which Evaluate has returned kCreate.
  absl::StatusOr<UndoDecision> Conclude(const UndoKey& archived);
  // After Finish: whether the undo brings back any object with a Kubernetes UID, and whether `key` is such an object.
  // An encrypted object counts as having a UID. Such objects require a restart of kube-controller-manager
  // (controller_restart.h).
  bool ReturnsUids() const;
  bool ReturnsUid(std::string_view key) const;
  // After Finish: whether kube-controller-manager could delete or replace a hidden object while the keys are written.
  bool NeedsStoppedControllers() const { return needs_stopped_controllers_; }

 private:
  enum class Presence : uint8_t { kUnknown, kPresent, kAbsent };
  // A dependency of the object absent_[from] on an owner, or on another object that it needs.
  struct Link {
    uint32_t from = 0;
    std::optional<uint32_t> to;                  // the index of the needed object, if it is in absent_; set by Finish
    UndoFate without = UndoFate::kWithoutOwner;  // the fate of `from` if the needed object is missing
    Presence presence = Presence::kUnknown;      // whether the running cluster has the needed object
    uint64_t uid = 0;                            // the hash of the needed object's UID; 0: any
    std::array<uint64_t, 2> keys{};              // the hashes of its possible keys
  };
  // The kinds of objects that matter for the place of hidden objects.
  enum class Kind : uint8_t { kNamespace, kClaim, kHelmRecord, kOther };
  // An archived Kubernetes object that the running cluster lacks.
  struct Absent {
    UndoFate fate = UndoFate::kCreate;
    bool is_hidden = false;
    UndoPlace place;
    uint64_t space = 0;  // the hash of its namespace
    bool has_uid = false;
    bool has_unknown_owner = false;
    Kind kind = Kind::kOther;
    uint32_t bytes = 0;  // BytesInTransaction
  };

  static Kind KindOf(std::string_view key);
  absl::StatusOr<UndoDecision> FindObstacle(const UndoKey& archived, const KubernetesObject& object);
  absl::StatusOr<std::string> WhyUnreadable(std::string_view resource, const KubernetesObject& object);
  absl::StatusOr<std::string> FindHolder(std::string_view key, const KubernetesObject& object);
  absl::Status AddLinks(const UndoKey& archived, const KubernetesObject& object, uint32_t index);
  absl::Status RequireFrame(const std::string& key, UndoFate without, uint32_t index);
  absl::StatusOr<std::string> FindResource(const ObjectReference& reference);
  absl::Status AddLink(Link link, const ObjectReference& to, std::string_view space);
  absl::StatusOr<std::string> WarnOfVolume(const KubernetesObject& claim);
  void Resolve(Link& link) const;
  void SkipOrphans();
  void FormFamilies();
  void FollowOwners();
  void PlaceHidden(size_t transaction_bytes_max);
  std::vector<bool> FindLateObjects() const;

  PresentKeys& present_;
  const bool is_forced_;
  const UndoSpan resumed_;
  std::vector<Absent> absent_;
  std::vector<Link> links_;                                    // sorted by `from`
  std::unordered_map<uint64_t, uint32_t> indexes_;             // into absent_, by the hashes of keys and UIDs
  std::unordered_map<uint64_t, Presence> presences_;           // by the hashes of UIDs
  std::map<std::string, std::string> unreadable_;              // the reasons, by resource and encoding
  std::map<std::string, std::string> holders_;                 // keys, by resource and KubernetesObject::holds
  std::optional<std::map<std::string, std::string>> defined_;  // resources, by "GROUP/KIND"
  std::set<uint64_t> lacking_claims_;                          // hashes of namespaces with an unreadable claim
  bool needs_stopped_controllers_ = false;
};

// Whether `present` is the same object as `archived`: it has the same value, or the same Kubernetes UID.
bool IsSameObject(const UndoKey& archived, const UndoKey& present);
// Whether a change deletes `key`, or marks its object for deletion. `value` is the new value, or nullopt for a delete.
// Always false for objects that controllers usually generate, such as pods.
bool IsRemoval(std::string_view key, std::optional<std::string_view> value);
// Whether the key is a namespace or a CustomResourceDefinition, without which other objects are useless.
bool IsFrame(std::string_view key);
// Whether the key is of a kind that workloads need and that owns no workload, such as a Secret or a claim.
bool IsPrerequisite(std::string_view key);

}  // namespace regent::server
