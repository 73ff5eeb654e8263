#include "api/contract/methods.h"

#include <algorithm>
#include <array>

namespace regent::api {

std::span<const MethodFacts> AllMethods() {
  using Users = MethodRule::Users;
  using enum MethodRule::Kind;
  using enum MethodFacts::Shape;
  using enum MethodFacts::Subject;
  constexpr auto kReads = MethodFacts::Effect::kReads, kWrites = MethodFacts::Effect::kWrites;
  static constexpr auto kMethods = std::to_array<MethodFacts>({
      {{"/etcdserverpb.KV/Range", kByRequest, Users::kOwn}, kUnary, kReads, kData, true},
      {{"/etcdserverpb.KV/RangeStream", kByRequest, Users::kOwn}, kServerStream, kReads, kData, true},
      {{"/etcdserverpb.KV/Put", kByRequest, Users::kOwn}, kUnary, kWrites, kData},
      {{"/etcdserverpb.KV/DeleteRange", kByRequest, Users::kOwn}, kUnary, kWrites, kData, true},
      {{"/etcdserverpb.KV/Txn", kByRequest, Users::kOwn}, kUnary, MethodFacts::Effect::kByRequest, kData, true},
      {{"/etcdserverpb.KV/Compact", kRoot, Users::kCluster}, kUnary, kWrites, kData},
      {{"/etcdserverpb.Watch/Watch", kByRequest, Users::kCluster}, kBidirectional, kReads, kData},
      {{"/etcdserverpb.Lease/LeaseGrant", kUser, Users::kCluster}, kUnary, kWrites, kData},
      {{"/etcdserverpb.Lease/LeaseRevoke", kUser, Users::kCluster}, kUnary, kWrites, kData},
      {{"/etcdserverpb.Lease/LeaseTimeToLive", kUser, Users::kOwn}, kUnary, kReads, kData},
      {{"/etcdserverpb.Lease/LeaseLeases", kUser, Users::kOwn}, kUnary, kReads, kData},
      {{"/etcdserverpb.Lease/LeaseKeepAlive", kByRequest, Users::kCluster}, kBidirectional, kReads, kData},
      {{"/etcdserverpb.Cluster/MemberList", kUser, Users::kOwn}, kUnary, kReads, kCluster},
      {{"/etcdserverpb.Cluster/MemberAdd", kRoot, Users::kCluster}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Cluster/MemberRemove", kRoot, Users::kCluster}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Cluster/MemberUpdate", kRoot, Users::kCluster}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Cluster/MemberPromote", kRoot, Users::kCluster}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Maintenance/Status", kUser, Users::kAny}, kUnary, kReads, kMember},
      {{"/etcdserverpb.Maintenance/Defragment", kRoot, Users::kAny}, kUnary, kWrites, kMember},
      {{"/etcdserverpb.Maintenance/Alarm", kByRequest, Users::kCluster}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Maintenance/Hash", kRoot, Users::kOwn}, kUnary, kReads, kMember},
      {{"/etcdserverpb.Maintenance/HashKV", kRoot, Users::kOwn}, kUnary, kReads, kMember},
      {{"/etcdserverpb.Maintenance/Snapshot", kRoot, Users::kOwn}, kServerStream, kReads, kMember},
      {{"/etcdserverpb.Maintenance/MoveLeader", kRoot, Users::kOwn}, kUnary, kWrites, kMember},
      {{"/etcdserverpb.Maintenance/Downgrade", kRoot, Users::kCluster}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/Authenticate", kOpen, Users::kOwn}, kUnary, kReads, kData},
      {{"/etcdserverpb.Auth/AuthStatus", kByRequest, Users::kOwn}, kUnary, kReads, kCluster},
      {{"/etcdserverpb.Auth/AuthEnable", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/AuthDisable", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/UserAdd", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/UserGet", kByRequest, Users::kOwn}, kUnary, kReads, kCluster},
      {{"/etcdserverpb.Auth/UserList", kByRequest, Users::kOwn}, kUnary, kReads, kCluster},
      {{"/etcdserverpb.Auth/UserDelete", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/UserChangePassword", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/UserGrantRole", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/UserRevokeRole", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/RoleAdd", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/RoleGet", kByRequest, Users::kOwn}, kUnary, kReads, kCluster},
      {{"/etcdserverpb.Auth/RoleList", kByRequest, Users::kOwn}, kUnary, kReads, kCluster},
      {{"/etcdserverpb.Auth/RoleDelete", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/RoleGrantPermission", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/etcdserverpb.Auth/RoleRevokePermission", kByRequest, Users::kOwn}, kUnary, kWrites, kCluster},
      {{"/v3lockpb.Lock/Lock", kByRequest, Users::kOwn}, kWaits, kWrites, kCluster},
      {{"/v3lockpb.Lock/Unlock", kByRequest, Users::kOwn}, kWaits, kWrites, kCluster},
      {{"/v3electionpb.Election/Campaign", kByRequest, Users::kOwn}, kWaits, kWrites, kCluster},
      {{"/v3electionpb.Election/Proclaim", kByRequest, Users::kOwn}, kWaits, kWrites, kCluster},
      {{"/v3electionpb.Election/Leader", kByRequest, Users::kOwn}, kWaits, kReads, kCluster},
      {{"/v3electionpb.Election/Observe", kByRequest, Users::kOwn}, kServerStream, kReads, kCluster},
      {{"/v3electionpb.Election/Resign", kByRequest, Users::kOwn}, kWaits, kWrites, kCluster},
      {{"/grpc.health.v1.Health/Check", kOpen, Users::kAny}, kUnary, kReads, kMember},
      {{"/grpc.health.v1.Health/List", kOpen, Users::kAny}, kUnary, kReads, kMember},
      {{"/grpc.health.v1.Health/Watch", kOpen, Users::kAny}, kServerStream, kReads, kMember},
  });
  return kMethods;
}

const MethodFacts* FactsOf(std::string_view path) {
  const std::span<const MethodFacts> all = AllMethods();
  const auto found = std::ranges::find(all, path, &MethodFacts::path);
  return found == all.end() ? nullptr : &*found;
}

std::optional<MethodRule> RuleOf(std::string_view path) {
  const MethodFacts* const facts = FactsOf(path);
  return facts == nullptr ? std::nullopt : std::optional(facts->rule);
}

}  // namespace regent::api
