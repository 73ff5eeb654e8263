// The way from a client, or from another node, to a member. The server and the simulation both run it.
//
//   client ─▶ detour ─▶ guard ─▶ services ─▶ move ─▶ node
//   node   ─▶ relay  ─▶ guard ─▶ …
//
// Threads: any. Stop the loops and the channels before it is destroyed.
#pragma once

#include <future>
#include <memory>
#include <vector>

#include "api/service/services.h"
#include "server/admin/routes.h"
#include "server/app/member_runtime.h"
#include "server/transport/forward/detour.h"
#include "server/transport/forward/relay.h"

namespace regent::server {

class MemberCalls {
 public:
  // Everything that is passed by reference must outlive the object.
  struct Parts {
    const Settings& settings;
    const NodeStorage& storage;
    MemberRuntime& runtime;
    api::Credentials& credentials;
    Metrics& metrics;
    Forwarder::Parts forwarder;                     // without `open`, the member never forwards
    std::function<MemberLinks::Options()> joining;  // for the time before it has the data
    const Routes& routes;                           // for the commands that spares pass on
  };

  // Whether it takes calls before it is ready, because it has been a spare and its clients may have no other endpoint.
  static bool ForwardsAtFirst(const NodeStorage& storage);

  explicit MemberCalls(Parts parts);

  // They refer to this object.
  std::vector<api::Method> ForClients();
  std::vector<api::Method> ForNodes() { return relay_.Methods(services_.Methods()); }
  const Relay& relay() const { return relay_; }
  api::Services& services() { return services_; }

  void OnReady();
  void OnSlowDisk(bool is_slow);
  void StopForwarding();  // REQUIRES: the forwarder's loop has stopped

 private:
  MemberLinks::Options LinksToMembers() const;
  void OnControl(std::string_view key, ControlCall call, HttpDone done) const;
  void OnQuestion(const std::shared_ptr<api::Call>& call);

  const Parts parts_;
  Node& node_ = parts_.runtime.node();
  api::Services services_;
  const Relay relay_;
  std::unique_ptr<Detour> detour_;  // may be null
};

}  // namespace regent::server
