// Which archived keys an undo may create, and in which order. Undo writes past the API server, so these rules make its checks: whether
// today's cluster can read an object, whether it collides with a live one, and what controllers do when it appears. They only read.
//
//   for (each key at the target) rules.Judge(key);        // keep those with kCreate
//   rules.Finish();
//   for (each kept key) rules.Conclude(key);              // write those with kCreate, by their places
//
// The order is: namespaces and definitions; claims, Secrets, accounts and the like; volumes; all other keys by their former
// creation, but after their owners. Controllers would make the first kinds anew, and the garbage collector deletes an object without
// its owner. So where an owner would come after such an object, the two form a family, which one transaction writes. Other keys get
// a revision each, because a watcher that resumes in the middle of a revision misses its rest.
//
// It keeps about 200 bytes for each absent object of Kubernetes, and nothing for other keys.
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

struct UndoKey {
  std::string key;
  std::string value;
  int64_t create_revision = 0;
  int64_t version = 0;
  bool has_lease = false;
};

// The keys of the running cluster.
class PresentKeys {
 public:
  virtual ~PresentKeys() = default;
  virtual absl::StatusOr<std::optional<UndoKey>> Find(std::string_view key) = 0;
  // Until `visit` returns false.
  virtual absl::Status Visit(const std::string& prefix, absl::FunctionRef<bool(const UndoKey&)> visit) = 0;
};

enum class UndoFate : uint8_t {
  kCreate,
  kEqual,
  kChanged,
  kMadeAgain,
  // Skipped:
  kLeased,
  kEnding,
  kUnreadable,
  kTaken,
  kWithoutClaim,
  kWithoutOwner,
  kWaiting,  // for its namespace, or for a claim in it
};

struct UndoPlace {
  uint8_t stage = 0;
  int64_t revision = 0;
  uint32_t family = 0;  // 0: none
  uint8_t depth = 0;    // below its owners
};

struct UndoDecision {
  UndoFate fate = UndoFate::kCreate;
  std::string detail;  // not printable yet. With kCreate, it is a warning
  // Of Conclude:
  UndoPlace place;
  bool is_replaceable = false;  // a controller may make an equivalent object instead
  bool is_hidden = false;       // its owners and addresses are unknown
};

class UndoRules {
 public:
  // `is_forced`: also what the cluster probably cannot read is created. Keys that were created within `resumed` count as absent.
  UndoRules(PresentKeys& present, bool is_forced, UndoSpan resumed = {})
      : present_(present), is_forced_(is_forced), resumed_(resumed) {}

  absl::StatusOr<UndoDecision> Evaluate(const UndoKey& archived);
  void Finish();
  absl::StatusOr<UndoDecision> Conclude(const UndoKey& archived);
  // After Finish: whether any UID returns, and whether that of this key does. An encrypted object has one, too.
  bool ReturnsUids() const;
  bool ReturnsUid(std::string_view key) const;

 private:
  enum class Presence : uint8_t { kUnknown, kPresent, kAbsent };
  // From an object to an owner, or to what it needs.
  struct Link {
    uint32_t from = 0;
    std::optional<uint32_t> to;  // an absent object; after Finish
    UndoFate without = UndoFate::kWithoutOwner;
    Presence presence = Presence::kUnknown;  // in the cluster
    uint64_t uid = 0;                        // hashes; 0: any
    std::array<uint64_t, 2> keys{};
  };
  struct Absent {
    UndoFate fate = UndoFate::kCreate;
    bool is_hidden = false;
    UndoPlace place;
    uint64_t space = 0;  // a hash
    bool has_uid = false;
    bool has_unknown_owner = false;
  };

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

  PresentKeys& present_;
  const bool is_forced_;
  const UndoSpan resumed_;
  std::vector<Absent> absent_;
  std::vector<Link> links_;                                    // by `from`
  std::unordered_map<uint64_t, uint32_t> indexes_;             // by the hashes of keys and UIDs
  std::unordered_map<uint64_t, Presence> presences_;           // by the hashes of UIDs
  std::map<std::string, std::string> unreadable_;              // why, by resource and encoding
  std::map<std::string, std::string> holders_;                 // keys, by resource and KubernetesObject::holds
  std::optional<std::map<std::string, std::string>> defined_;  // resources, by "GROUP/KIND"
  std::set<uint64_t> lacking_claims_;                          // hashes of namespaces
};

// Whether `present` is the archived key or object, perhaps with later changes if it has a UID.
bool IsSameObject(const UndoKey& archived, const UndoKey& present);
// Whether a change removes a key that no controller would make again, or begins to. nullopt: a delete.
bool IsRemoval(std::string_view key, std::optional<std::string_view> value);
// Whether other keys are useless without this one: a namespace or a definition.
bool IsFrame(std::string_view key);
// Whether objects of this key's resource are needed by workloads, and own none.
bool IsPrerequisite(std::string_view key);

}  // namespace regent::server
