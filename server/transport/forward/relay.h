// A member's methods for the nodes that forward to it. Such a node is trusted like a member: it says who its client is. Its key,
// which is the certificate name of its calls, is checked for each call and each message of a stream, so a removed node loses its
// access at once.
//
// Threads: any.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "api/service/backend.h"
#include "server/transport/forward/spare_wire.h"

namespace regent::server {

class Relay {
 public:
  struct Parts {
    api::Health& health;
    std::function<bool(std::string_view key)> admits;
    std::function<void(std::string key, SpareReport, SpareDone)> on_report;
    std::function<void(std::string_view key, ControlCall, HttpDone)> on_control;
    std::function<void(std::shared_ptr<api::Call>)> on_question;  // see kOutcomePath
  };

  explicit Relay(Parts parts) : parts_(std::move(parts)) {}

  // With those of spare_wire.h. They refer to this object.
  std::vector<api::Method> Methods(std::vector<api::Method> of_clients) const;
  bool Admits(std::string_view key) const { return parts_.admits(key); }

 private:
  api::Method Wrap(api::Method method) const;
  std::vector<api::Method> OwnMethods() const;

  const Parts parts_;
};

}  // namespace regent::server
