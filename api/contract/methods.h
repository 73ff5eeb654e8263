// One row for each method of the API, with all that the guard, the engines and forwarding need to know of it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace regent::api {

// What a method needs before its handler runs.
struct MethodRule {
  enum class Kind : uint8_t {
    kOpen,
    kUser,
    kRoot,
    kByRequest,  // the handler or the state machine calls a function of permissions.h
  };
  // How new the users and roles of a member must be, after its start, before it decides.
  enum class Users : uint8_t {
    kAny,      // the call reveals no keys, and operators need it on a member without a quorum
    kOwn,      // as before the start. The call shows only data of that time, or is checked again later
    kCluster,  // as in the cluster. The effect of the call would outlast the member's catching up
  };
  std::string_view path;
  Kind kind = Kind::kRoot;
  Users users = Users::kOwn;
};

struct MethodFacts {
  // kWaits: unary for the client, but a stream inside the server, because it may wait for as long as the client likes.
  enum class Shape : uint8_t { kUnary, kServerStream, kBidirectional, kWaits };
  // kReads: a repetition does no harm.
  enum class Effect : uint8_t { kReads, kWrites, kByRequest };
  // A member with a slow disk forwards only kData. All members answer kData and kCluster alike.
  enum class Subject : uint8_t { kData, kCluster, kMember };

  MethodRule rule;
  Shape shape = Shape::kUnary;
  Effect effect = Effect::kWrites;
  Subject subject = Subject::kMember;
  bool may_be_large = false;  // its response

  std::string_view path() const { return rule.path; }
};

std::span<const MethodFacts> AllMethods();
const MethodFacts* FactsOf(std::string_view path);  // null: there is no such method
std::optional<MethodRule> RuleOf(std::string_view path);

}  // namespace regent::api
