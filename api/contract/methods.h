// One table that describes every gRPC method of the API, so that authorization, the RPC engines and the forwarding of
// calls to other nodes need no lists of their own. A row says who may call the method, whether the method streams or
// writes, and which members can answer it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace regent::api {

// The authorization that a method needs before its handler runs. api/service/guard.h enforces the rule.
struct MethodRule {
  enum class Kind : uint8_t {
    kOpen,       // needs no credentials
    kUser,       // needs the credentials of any user
    kRoot,       // needs the role root
    kByRequest,  // depends on the request, so the handler or the state machine calls a function of permissions.h
  };
  // A member that has just started may have outdated users and roles. This enum says how current the users and roles
  // must be before the member checks a call; until then, the call waits.
  enum class Users : uint8_t {
    kAny,  // no wait: the call reveals no keys, and operators need it on a member without a quorum
    // As current as this member was before its restart. That suffices if the call shows only data of that time, or if
    // the call is checked again later, like a Put when it is applied.
    kOwn,
    // As current as the cluster, because a call that outdated roles had permitted, such as a Watch, would keep its
    // effect after the member has caught up.
    kCluster,
  };
  std::string_view path;  // "/package.Service/Method"
  Kind kind = Kind::kRoot;
  Users users = Users::kOwn;
};

// One row of the table.
struct MethodFacts {
  // The kind of RPC. kWaits, as for Lock, is unary for the client, but a stream inside the server, because the call may
  // wait for as long as the client likes.
  enum class Shape : uint8_t { kUnary, kServerStream, kBidirectional, kWaits };
  // kReads: a retry does no harm. kByRequest: the request decides whether the call writes, as for Txn.
  enum class Effect : uint8_t { kReads, kWrites, kByRequest };
  // What the call is about: keys, watches, leases and logins (kData), the rest of the cluster's state (kCluster), or
  // the one member that receives the call (kMember). All members give the same answer to kData and kCluster. A member
  // with a slow disk forwards only kData.
  enum class Subject : uint8_t { kData, kCluster, kMember };

  MethodRule rule;
  Shape shape = Shape::kUnary;
  Effect effect = Effect::kWrites;
  Subject subject = Subject::kMember;
  bool may_be_large = false;  // the response may be large

  std::string_view path() const { return rule.path; }
};

std::span<const MethodFacts> AllMethods();
const MethodFacts* FactsOf(std::string_view path);        // null: there is no such method
std::optional<MethodRule> RuleOf(std::string_view path);  // nullopt: there is no such method

}  // namespace regent::api
