// Extracts a few fields from a Kubernetes object as kube-apiserver stores it: in protobuf or JSON, compressed or not.
// `regent archive undo`, which brings back deleted objects, needs these fields to decide whether restoring an object
// would do harm, for example because its owner is gone or its node port is taken. All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace regent::server {

inline constexpr std::string_view kClaimResource = "persistentvolumeclaims";
inline constexpr std::string_view kVolumeResource = "persistentvolumes";
inline constexpr std::string_view kDefinitionResource = "apiextensions.k8s.io/customresourcedefinitions";

// A reference to another object: an ownerReference or a claimRef.
struct ObjectReference {
  std::string api_version, kind, space, name, uid;  // `space`: the namespace, if the reference has one
};

struct KubernetesObject {
  // How much of the value could be read. kOther: the value is not a Kubernetes object, and no field is set. kHidden:
  // the object is encrypted at rest, in CBOR, or compressed in an unknown way, so only `encoding` is set.
  enum class Form : uint8_t { kOther, kHidden, kReadable };
  Form form = Form::kOther;
  // What the API server must support to read the object: the encryption provider and the name of its key, or else the
  // API version.
  std::string encoding;
  std::string uid;
  bool is_ending = false;  // Kubernetes has begun to delete it
  bool expires = false;    // a Job that Kubernetes deletes some time after it has finished
  std::vector<ObjectReference> owners;
  // What the object occupies, and no other object of its resource may share, such as "the node port 30080".
  std::vector<std::string> holds;
  std::string last_node_port;  // the last one of `holds` that is a node port; empty: none

  std::map<std::string, std::string> entries;  // the data of a Secret or a ConfigMap
  std::vector<std::string> versions;           // the versions of a CustomResourceDefinition
  std::string defined_kind;                    // the kind that a CustomResourceDefinition defines
  std::string volume;                          // the volume to which a PersistentVolumeClaim is bound
  std::string holder;                          // the holderIdentity of a Lease
  // Only for a PersistentVolume:
  std::optional<ObjectReference> claim;  // the claim to which it is bound, if any
  bool deletes_data = false;             // its reclaim policy deletes the data when the claim is gone
};

// `key` tells the object's resource. Never fails: `form` says how much was readable.
KubernetesObject ReadKubernetesObject(std::string_view key, std::string_view value);

enum class NamespacePhase : uint8_t { kActive, kTerminating, kUnreadable };
// `value` is a stored Namespace object.
NamespacePhase PhaseOfNamespace(std::string_view value);

}  // namespace regent::server
