// The facts that undo needs of a stored object of Kubernetes, in protobuf or JSON, also if it is compressed. All functions are pure.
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

struct ObjectReference {
  std::string api_version, kind, space, name, uid;  // `space`: the namespace, if the reference has one
};

struct KubernetesObject {
  // kHidden: it is encrypted at rest, in CBOR or compressed in an unknown way, so only `encoding` is known. kOther: it is no
  // object, and nothing is known.
  enum class Form : uint8_t { kOther, kHidden, kReadable };
  Form form = Form::kOther;
  // What the API server must know to read it: the provider and the name of the key, or else the API version.
  std::string encoding;
  std::string uid;
  bool is_ending = false;  // Kubernetes has begun to delete it
  bool expires = false;    // Kubernetes deletes it some time after its work is done
  std::vector<ObjectReference> owners;
  std::vector<std::string> holds;  // what no two objects of its resource may share, such as "the node port 30080"

  std::map<std::string, std::string> entries;  // of a Secret or a ConfigMap
  std::vector<std::string> versions;           // of a definition
  std::string defined_kind;                    // likewise
  std::string volume;                          // to which a claim is bound
  std::string holder;                          // of a Lease
  // Of a volume:
  std::optional<ObjectReference> claim;  // while it is bound
  bool deletes_data = false;             // when its claim is gone
};

KubernetesObject ReadKubernetesObject(std::string_view key, std::string_view value);

enum class NamespacePhase : uint8_t { kActive, kTerminating, kUnreadable };
NamespacePhase PhaseOfNamespace(std::string_view value);

}  // namespace regent::server
