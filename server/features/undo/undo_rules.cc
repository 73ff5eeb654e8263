#include "server/features/undo/undo_rules.h"

#include <algorithm>
#include <initializer_list>
#include <numeric>
#include <ranges>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/base/kubernetes/compressed_object.h"
#include "server/base/kubernetes/kubernetes_keys.h"

namespace regent::server {
namespace {

using Form = KubernetesObject::Form;

enum Stage : uint8_t { kFrames, kPrerequisites, kOwnersOfPrerequisites, kVolumes, kOthers, kWithHidden, kHelmRecords };
constexpr int kOwnerDepthMax = 16;  // also ends a circle of owners

uint64_t IdOf(std::string_view text) { return std::hash<std::string_view>()(text) | 1; }

bool IsOneOf(std::string_view resource, std::initializer_list<std::string_view> resources) {
  return std::ranges::count(resources, resource) > 0;
}

bool IsBookkeeping(std::string_view resource) {
  return IsOneOf(resource, {"services/endpoints", "endpointslices", "leases", "events", "masterleases"});
}

bool IsUsuallyGenerated(std::string_view resource) {
  return IsBookkeeping(resource) || IsOneOf(resource, {"pods", "replicasets", "controllerrevisions", "jobs"});
}

Stage StageOf(std::string_view key) {
  if (IsFrame(key)) return kFrames;
  if (ResourceOfKey(key) == kVolumeResource) return kVolumes;
  return IsPrerequisite(key) ? kPrerequisites : kOthers;
}

// Empty: the resource is built in.
std::string DefinitionKeyOf(std::string_view resource) {
  const size_t slash = resource.find('/');
  const std::string group(resource.substr(0, slash));
  if (!group.contains('.') || IsOneOf(group, {"apiextensions.k8s.io", "apiregistration.k8s.io"})) return "";
  return KeyOfObject(kDefinitionResource, "", std::string(resource.substr(slash + 1)) + "." + group);
}

std::string BuiltInResourceOf(const std::string& kind) {
  std::string plural = absl::AsciiStrToLower(kind);
  if (plural.ends_with('y')) plural.replace(plural.size() - 1, 1, "ie");
  plural += plural.ends_with('s') ? "es" : "s";
  for (const auto& [usual, stored] : {std::pair{"nodes", "minions"},
                                      {"services", "services/specs"},
                                      {"endpointses", "services/endpoints"},
                                      {"ingresses", "ingress"},
                                      {"customresourcedefinitions", "apiextensions.k8s.io/customresourcedefinitions"},
                                      {"apiservices", "apiregistration.k8s.io/apiservices"},
                                      {"replicationcontrollers", "controllers"}}) {
    if (plural == usual) return stored;
  }
  return plural;
}

bool IsBuiltInGroup(std::string_view group) {
  constexpr std::string_view kSuffix = ".k8s.io";
  if (!group.ends_with(kSuffix)) return !group.contains('.');
  return IsOneOf(group.substr(0, group.size() - kSuffix.size()),
                 {"admissionregistration", "apiextensions", "apiregistration", "certificates", "coordination",
                  "discovery", "networking", "node", "rbac.authorization", "resource", "scheduling", "storage"});
}

// Controllers make these as soon as their namespace exists.
bool ComesWithNamespace(std::string_view key) {
  const std::string_view space = NamespaceOfKey(key);
  return key == DefaultAccountKey(space) || key == KeyOfObject("configmaps", space, "kube-root-ca.crt");
}

std::string DifferentEntries(const KubernetesObject& archived, const KubernetesObject& present) {
  std::vector<std::string> names;
  for (const auto& [name, value] : archived.entries) {
    const auto other = present.entries.find(name);
    if (other == present.entries.end() || other->second != value) names.push_back(name);
  }
  for (const auto& [name, value] : present.entries) {
    if (!archived.entries.contains(name)) names.push_back(name);
  }
  if (archived.volume != present.volume) names.emplace_back("its volume");
  if (archived.holds != present.holds) names.emplace_back("its addresses");
  return names.empty() ? "" : "differs in " + absl::StrJoin(names, ", ");
}

// The API server rewrites objects when its compression is switched on or off.
bool HaveSameContent(const UndoKey& archived, const UndoKey& present) {
  std::string first, second;
  return archived.value == present.value || DecompressObject(archived.value, first).value_or(archived.value) ==
                                                DecompressObject(present.value, second).value_or(present.value);
}

// Nobody should delete a namespace to get the former one.
UndoDecision EvaluateDifferent(const UndoKey& archived, const KubernetesObject& object, const UndoKey& present) {
  const KubernetesObject other = ReadKubernetesObject(present.key, present.value);
  if (object.form == Form::kHidden || other.form == Form::kHidden)
    return {UndoFate::kChanged, "encryption hides what differs, and whether it is the same object"};
  const bool is_same =
      present.create_revision == archived.create_revision || IsSameObject(archived, present) || IsFrame(archived.key);
  return {is_same ? UndoFate::kChanged : UndoFate::kMadeAgain, DifferentEntries(object, other)};
}

}  // namespace

// ---- single keys ---------------------------------------------------------------------------------------------------

absl::StatusOr<UndoDecision> UndoRules::Evaluate(const UndoKey& archived) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, present_.Find(archived.key));
  const bool is_present = present.has_value() && !resumed_.Contains(present->create_revision);
  if (is_present && HaveSameContent(archived, *present)) return UndoDecision{UndoFate::kEqual};
  const KubernetesObject object = ReadKubernetesObject(archived.key, archived.value);
  if (is_present) return EvaluateDifferent(archived, object, *present);
  REGENT_ASSIGN_OR_RETURN(UndoDecision decision, FindObstacle(archived, object));
  if (object.form == Form::kOther) return decision;
  const auto index = static_cast<uint32_t>(absent_.size());
  absent_.push_back({decision.fate,
                     object.form == Form::kHidden,
                     {StageOf(archived.key), archived.create_revision},
                     IdOf(NamespaceOfKey(archived.key)),
                     object.form == Form::kHidden || !object.uid.empty()});
  absent_.back().kind = KindOf(archived.key);
  absent_.back().bytes = static_cast<uint32_t>(BytesInTransaction(archived));
  if (decision.fate == UndoFate::kUnreadable && absent_.back().kind == Kind::kClaim)
    lacking_claims_.insert(absent_.back().space);
  indexes_[IdOf(archived.key)] = index;
  if (!object.uid.empty()) indexes_[IdOf(object.uid)] = index;
  if (decision.fate == UndoFate::kCreate) REGENT_RETURN_IF_ERROR(AddLinks(archived, object, index));
  return decision;
}

UndoRules::Kind UndoRules::KindOf(std::string_view key) {
  if (ResourceOfKey(key) == "namespaces") return Kind::kNamespace;
  if (ResourceOfKey(key) == kClaimResource) return Kind::kClaim;
  const bool is_record = key.starts_with(KeyOfObject("secrets", NamespaceOfKey(key), "sh.helm.release.v1."));
  return is_record ? Kind::kHelmRecord : Kind::kOther;
}

absl::StatusOr<UndoDecision> UndoRules::FindObstacle(const UndoKey& archived, const KubernetesObject& object) {
  if (archived.has_lease) return UndoDecision{UndoFate::kLeased};
  if (object.is_ending) return UndoDecision{UndoFate::kEnding};
  const std::string_view resource = ResourceOfKey(archived.key);
  if (object.form != Form::kOther && !is_forced_) {
    REGENT_ASSIGN_OR_RETURN(std::string why, WhyUnreadable(resource, object));
    if (!why.empty()) return UndoDecision{UndoFate::kUnreadable, std::move(why)};
    if (resource == kVolumeResource && object.form == Form::kHidden)
      return UndoDecision{UndoFate::kWithoutClaim, "encryption hides its claim: add --force once that is back"};
  }
  REGENT_ASSIGN_OR_RETURN(std::string holder, FindHolder(archived.key, object));
  return UndoDecision{holder.empty() ? UndoFate::kCreate : UndoFate::kTaken, std::move(holder)};
}

// The API server's configuration is not stored. But it can read what it has now, or it would not be ready.
absl::StatusOr<std::string> UndoRules::WhyUnreadable(std::string_view resource, const KubernetesObject& object) {
  const std::string name = std::string(resource) + " " + object.encoding;
  if (const auto known = unreadable_.find(name); known != unreadable_.end()) return known->second;
  const std::string definition_key = DefinitionKeyOf(resource);
  const bool is_custom = !definition_key.empty() && object.form == Form::kReadable;
  bool has_any = false, has_alike = false;
  const auto compare = [&](const UndoKey& one) {
    const KubernetesObject other = ReadKubernetesObject(one.key, one.value);
    has_any |= other.form != Form::kOther;
    has_alike = other.form == object.form && (is_custom || other.encoding == object.encoding);
    return !has_alike;
  };
  REGENT_RETURN_IF_ERROR(present_.Visit(KeyOfObject(resource, "", ""), compare));
  // Whoever encrypts all resources with one key also encrypts these, which every cluster has.
  if (!has_any && object.form == Form::kHidden)
    REGENT_RETURN_IF_ERROR(present_.Visit(KeyOfObject("serviceaccounts", "", ""), compare));
  std::string why;
  if (!has_alike && object.form == Form::kHidden) {
    const bool is_encrypted = object.encoding.contains(':');  // PROVIDER:VERSION:KEY
    why = std::string("no present object of its kind is ") + (is_encrypted ? "encrypted" : "stored") + " with " +
          object.encoding;
  } else if (!has_alike && has_any) {
    why = "no present object of its kind is stored as " + object.encoding + " without encryption";
  } else if (is_custom) {
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> definition, present_.Find(definition_key));
    const std::vector<std::string> versions =
        ReadKubernetesObject(definition_key, definition.value_or(UndoKey()).value).versions;
    const std::string version = object.encoding.substr(object.encoding.find('/') + 1);
    if (!versions.empty() && std::ranges::count(versions, version) == 0)
      why = "its definition lacks the version " + version;
  }
  return unreadable_[name] = why;
}

absl::StatusOr<std::string> UndoRules::FindHolder(std::string_view key, const KubernetesObject& object) {
  if (object.holds.empty()) return "";
  const std::string prefix = KeyOfObject(ResourceOfKey(key), "", "");
  if (holders_.emplace(prefix, "").second) {
    REGENT_RETURN_IF_ERROR(present_.Visit(prefix, [&](const UndoKey& one) {
      for (const std::string& held : ReadKubernetesObject(one.key, one.value).holds) holders_[prefix + held] = one.key;
      return true;
    }));
  }
  std::vector<std::string> texts;
  for (const std::string& held : object.holds) {
    if (const auto holder = holders_.find(prefix + held); holder != holders_.end() && holder->second != key)
      texts.push_back(holder->second.substr(prefix.size()) + " has " + held);
  }
  return absl::StrJoin(texts, "; ");
}

absl::Status UndoRules::AddLinks(const UndoKey& archived, const KubernetesObject& object, uint32_t index) {
  const std::string_view space = NamespaceOfKey(archived.key);
  for (const ObjectReference& owner : object.owners) REGENT_RETURN_IF_ERROR(AddLink({.from = index}, owner, space));
  if (object.claim.has_value())
    REGENT_RETURN_IF_ERROR(
        AddLink({.from = index, .without = UndoFate::kWithoutClaim}, *object.claim, object.claim->space));
  if (ComesWithNamespace(archived.key)) {
    links_.push_back({.from = index, .without = UndoFate::kCreate, .keys = {IdOf(NamespaceKey(space))}});
    absent_[index].place.stage = kPrerequisites;
  }
  if (!space.empty() && !IsFrame(archived.key))
    REGENT_RETURN_IF_ERROR(RequireFrame(NamespaceKey(space), UndoFate::kWaiting, index));
  const std::string definition = DefinitionKeyOf(ResourceOfKey(archived.key));
  return definition.empty() ? absl::OkStatus() : RequireFrame(definition, UndoFate::kUnreadable, index);
}

absl::Status UndoRules::RequireFrame(const std::string& key, UndoFate without, uint32_t index) {
  if (is_forced_) return absl::OkStatus();
  const auto [known, is_new] = presences_.emplace(IdOf(key), Presence::kAbsent);
  if (is_new) {
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, present_.Find(key));
    if (present.has_value() && !ReadKubernetesObject(key, present->value).is_ending) known->second = Presence::kPresent;
  }
  if (known->second == Presence::kAbsent)
    links_.push_back({.from = index, .without = without, .presence = Presence::kAbsent, .keys = {IdOf(key)}});
  return absl::OkStatus();
}

// Empty: no present definition shows the kind.
absl::StatusOr<std::string> UndoRules::FindResource(const ObjectReference& reference) {
  const std::string group = reference.api_version.substr(0, reference.api_version.find('/'));
  if (IsBuiltInGroup(group)) return BuiltInResourceOf(reference.kind);
  if (!defined_.has_value()) {
    defined_.emplace();
    const std::string prefix = KeyOfObject(kDefinitionResource, "", "");
    REGENT_RETURN_IF_ERROR(present_.Visit(prefix, [&](const UndoKey& one) {
      const std::string name = one.key.substr(prefix.size());  // PLURAL.GROUP
      const std::string folder = name.substr(name.find('.') + 1) + "/";
      (*defined_)[folder + ReadKubernetesObject(one.key, one.value).defined_kind] =
          folder + name.substr(0, name.find('.'));
      return true;
    }));
  }
  const auto found = defined_->find(group + "/" + reference.kind);
  return found == defined_->end() ? "" : found->second;
}

absl::Status UndoRules::AddLink(Link link, const ObjectReference& to, std::string_view space) {
  REGENT_ASSIGN_OR_RETURN(const std::string resource, FindResource(to));
  const std::array<std::string, 2> keys = {KeyOfObject(resource, space, to.name), KeyOfObject(resource, "", to.name)};
  link.uid = IdOf(to.uid);
  link.keys = {IdOf(keys[0]), IdOf(keys[1])};
  const auto [known, is_new] = presences_.emplace(link.uid, resource.empty() ? Presence::kUnknown : Presence::kAbsent);
  for (size_t i = 0; is_new && i < keys.size(); ++i) {
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, present_.Find(keys[i]));
    if (!present.has_value()) continue;
    const KubernetesObject other = ReadKubernetesObject(present->key, present->value);
    known->second = other.form != Form::kReadable             ? Presence::kUnknown
                    : other.uid == to.uid && !other.is_ending ? Presence::kPresent
                                                              : Presence::kAbsent;
    break;
  }
  link.presence = known->second;
  // Only a claim that is surely there protects the data.
  if (link.without == UndoFate::kWithoutClaim && link.presence == Presence::kUnknown && !is_forced_)
    link.presence = Presence::kAbsent;
  links_.push_back(link);
  return absl::OkStatus();
}

// ---- all keys together ---------------------------------------------------------------------------------------------

void UndoRules::Finish(size_t transaction_bytes_max) {
  for (Link& link : links_) {
    Resolve(link);
    absent_[link.from].has_unknown_owner |= !link.to.has_value() && link.presence == Presence::kUnknown;
  }
  // A workload would get a new claim with an empty volume, and may be the owner of a hidden object.
  for (Absent& one : absent_) {
    const bool needs_claims = one.place.stage == kOthers || (one.is_hidden && one.kind != Kind::kNamespace);
    if (one.fate == UndoFate::kCreate && needs_claims && lacking_claims_.contains(one.space))
      one.fate = UndoFate::kWaiting;
  }
  SkipOrphans();
  std::erase_if(links_, [this](const Link& link) {
    return !link.to.has_value() || absent_[link.from].fate != UndoFate::kCreate ||
           absent_[*link.to].fate != UndoFate::kCreate;
  });
  FormFamilies();
  FollowOwners();
  PlaceHidden(transaction_bytes_max);
}

void UndoRules::Resolve(Link& link) const {
  for (const uint64_t id : {link.uid, link.keys[0], link.keys[1]}) {
    const auto found = indexes_.find(id);
    if (link.to.has_value() || found == indexes_.end()) continue;
    if (id == link.uid || link.uid == 0 || absent_[found->second].is_hidden) link.to = found->second;
  }
}

// One owner suffices.
void UndoRules::SkipOrphans() {
  for (int round = 0; round < kOwnerDepthMax; ++round) {
    std::vector<bool> has_owner(absent_.size());
    const auto holds = [this](const Link& link) {
      return link.to.has_value() ? absent_[*link.to].fate == UndoFate::kCreate : link.presence != Presence::kAbsent;
    };
    for (const Link& link : links_) {
      if (link.without == UndoFate::kWithoutOwner && holds(link)) has_owner[link.from] = true;
    }
    for (const Link& link : links_) {
      const bool is_met = link.without == UndoFate::kWithoutOwner ? has_owner[link.from] : holds(link);
      if (!is_met && absent_[link.from].fate == UndoFate::kCreate) absent_[link.from].fate = link.without;
    }
  }
}

void UndoRules::FormFamilies() {
  std::vector<uint32_t> heads(absent_.size());
  std::iota(heads.begin(), heads.end(), 0);
  const auto head_of = [&heads](uint32_t index) {
    while (heads[index] != index) index = heads[index] = heads[heads[index]];
    return index;
  };
  std::vector<bool> has_family(absent_.size());
  for (int round = 0; round < kOwnerDepthMax; ++round) {
    for (const Link& link : links_) {
      const uint8_t stage = absent_[link.from].place.stage;
      const bool is_early = stage <= kPrerequisites || has_family[link.from];
      const bool is_in_time =
          absent_[*link.to].place.stage == kFrames && stage != kFrames && link.without != UndoFate::kCreate;
      if (!is_early || is_in_time) continue;
      heads[head_of(link.from)] = head_of(*link.to);
      has_family[link.from] = has_family[*link.to] = true;
    }
  }
  std::map<uint32_t, UndoPlace> places;
  for (uint32_t index = 0; index < absent_.size(); ++index) {
    if (!has_family[index]) continue;
    const UndoPlace& own = absent_[index].place;
    UndoPlace& place =
        places.try_emplace(head_of(index), UndoPlace{kPrerequisites, own.revision, head_of(index) + 1}).first->second;
    place.revision = std::min(place.revision, own.revision);
    if (own.stage != kPrerequisites && place.stage != kFrames)
      place.stage = own.stage == kFrames ? kFrames : kOwnersOfPrerequisites;
  }
  for (uint32_t index = 0; index < absent_.size(); ++index) {
    if (has_family[index]) absent_[index].place = places[head_of(index)];
  }
}

void UndoRules::FollowOwners() {
  const auto order = [](const UndoPlace& one) { return std::tie(one.stage, one.revision, one.family, one.depth); };
  for (int round = 0; round < kOwnerDepthMax; ++round) {
    for (const Link& link : links_) {
      UndoPlace& place = absent_[link.from].place;
      const UndoPlace before = absent_[*link.to].place;
      if (order(place) > order(before) || place.family != before.family || before.depth >= kOwnerDepthMax) continue;
      place = before;
      ++place.depth;
    }
  }
}

void UndoRules::PlaceHidden(size_t transaction_bytes_max) {
  const auto returns = [](const Absent& one) { return one.fate == UndoFate::kCreate; };
  if (std::ranges::none_of(absent_ | std::views::filter(returns), &Absent::is_hidden)) return;
  size_t all_bytes = 0;
  std::set<uint64_t> returning_spaces;
  for (const Absent& one : absent_ | std::views::filter(returns)) {
    all_bytes += one.bytes;
    if (one.kind == Kind::kNamespace) returning_spaces.insert(one.space);
  }
  const bool all_fit = all_bytes <= transaction_bytes_max;
  const std::vector<bool> is_late = all_fit ? std::vector(absent_.size(), true) : FindLateObjects();
  size_t family_bytes = 0;
  for (size_t index = 0; index < absent_.size(); ++index) {
    Absent& one = absent_[index];
    if (returns(one) && is_late[index]) {
      one.place.stage = kWithHidden;
      one.place.family = static_cast<uint32_t>(absent_.size()) + 1;
      family_bytes += one.bytes;
      // In a namespace that exists, a StatefulSet would create an empty claim before this one returns.
      needs_stopped_controllers_ |= !all_fit && one.kind == Kind::kClaim && !returning_spaces.contains(one.space);
    } else if (one.is_hidden) {
      one.place = {kHelmRecords, one.place.revision};
    }
  }
  needs_stopped_controllers_ |= family_bytes > transaction_bytes_max;
}

// Returns, for each object, whether it is in the family of step 2 in the header.
std::vector<bool> UndoRules::FindLateObjects() const {
  std::set<uint64_t> spaces;
  for (const Absent& one : absent_) {
    if (one.fate == UndoFate::kCreate && one.is_hidden) spaces.insert(one.space);
  }
  std::vector<bool> is_late;
  is_late.reserve(absent_.size());
  for (const Absent& one : absent_) {
    is_late.push_back((one.is_hidden && one.kind != Kind::kHelmRecord) || one.has_unknown_owner ||
                      (one.kind == Kind::kNamespace && spaces.contains(one.space)));
  }
  for (int round = 0; round < kOwnerDepthMax; ++round) {
    for (const Link& link : links_) {
      if (link.without == UndoFate::kWaiting) continue;  // an object may precede its namespace
      if (absent_[*link.to].is_hidden) is_late[*link.to] = true;
      if (is_late[*link.to]) is_late[link.from] = true;
    }
  }
  return is_late;
}

absl::StatusOr<UndoDecision> UndoRules::Conclude(const UndoKey& archived) {
  const std::string_view resource = ResourceOfKey(archived.key);
  const KubernetesObject object = ReadKubernetesObject(archived.key, archived.value);
  if (object.form == Form::kOther) return UndoDecision{.place = {kOthers, archived.create_revision}};
  const Absent& absent = absent_[indexes_.at(IdOf(archived.key))];
  UndoDecision decision{.fate = absent.fate, .place = absent.place, .is_hidden = absent.is_hidden};
  if (absent.fate == UndoFate::kUnreadable) decision.detail = "its CustomResourceDefinition is absent";
  if (absent.fate == UndoFate::kWithoutClaim && object.claim.has_value())
    decision.detail = "first bring back the claim " + object.claim->name + " in the namespace " + object.claim->space;
  if (absent.fate == UndoFate::kWithoutOwner)
    decision.detail = "owned by " + object.owners[0].kind + " " + object.owners[0].name;
  if (absent.fate == UndoFate::kWaiting) {
    decision.detail = lacking_claims_.contains(absent.space) ? "a claim in its namespace is skipped"
                                                             : "its namespace is absent, skipped or terminating";
  }
  if (absent.fate != UndoFate::kCreate) return decision;
  const bool has_controller = absent.is_hidden || (!object.owners.empty() && !absent.has_unknown_owner);
  decision.is_replaceable =
      IsBookkeeping(resource) || object.expires || (has_controller && IsUsuallyGenerated(resource));
  REGENT_ASSIGN_OR_RETURN(decision.detail, WarnOfVolume(object));
  if (absent.has_unknown_owner && !object.owners.empty())
    decision.detail = "it stays only if its owner exists, which cannot be checked: " + object.owners[0].kind + " " +
                      object.owners[0].name;
  if (!object.last_node_port.empty())
    decision.detail =
        "for up to three minutes, the API server may give " + object.last_node_port + " to a new Service, too";
  return decision;
}

bool UndoRules::ReturnsUids() const {
  return std::ranges::any_of(absent_, [](const Absent& one) { return one.fate == UndoFate::kCreate && one.has_uid; });
}

bool UndoRules::ReturnsUid(std::string_view key) const {
  const auto found = indexes_.find(IdOf(key));
  return found != indexes_.end() && absent_[found->second].fate == UndoFate::kCreate && absent_[found->second].has_uid;
}

absl::StatusOr<std::string> UndoRules::WarnOfVolume(const KubernetesObject& claim) {
  if (claim.volume.empty()) return "";
  const std::string key = KeyOfObject(kVolumeResource, "", claim.volume);
  const auto planned = indexes_.find(IdOf(key));
  if (planned != indexes_.end() && absent_[planned->second].fate == UndoFate::kCreate) return "";
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, present_.Find(key));
  if (!present.has_value())
    return "its volume is absent. Recover the data, and then undo --prefix " + key + " with this --revision";
  const KubernetesObject volume = ReadKubernetesObject(key, present->value);
  if (volume.is_ending) return "Kubernetes is deleting its volume " + claim.volume;
  return volume.claim.has_value() && volume.claim->uid != claim.uid ? "another claim has its volume " + claim.volume
                                                                    : "";
}

// ---- other questions -----------------------------------------------------------------------------------------------

bool IsSameObject(const UndoKey& archived, const UndoKey& present) {
  if (archived.value == present.value) return true;
  const std::string uid = ReadKubernetesObject(archived.key, archived.value).uid;
  return !uid.empty() && uid == ReadKubernetesObject(present.key, present.value).uid;
}

bool IsRemoval(std::string_view key, std::optional<std::string_view> value) {
  return !IsUsuallyGenerated(ResourceOfKey(key)) && (!value.has_value() || ReadKubernetesObject(key, *value).is_ending);
}

bool IsFrame(std::string_view key) { return IsOneOf(ResourceOfKey(key), {"namespaces", kDefinitionResource}); }

bool IsPrerequisite(std::string_view key) {
  return IsOneOf(ResourceOfKey(key), {kClaimResource, "secrets", "configmaps", "serviceaccounts", "roles",
                                      "rolebindings", "networkpolicies", "limitranges", "resourcequotas"});
}

}  // namespace regent::server
