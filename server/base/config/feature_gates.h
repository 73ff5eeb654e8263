// The feature gates of etcd 3.7, given as one value "Name=true,Other=false". AllAlpha and AllBeta set every gate of
// their stage that is not set explicitly.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace regent::server {

struct FeatureGate {
  std::string_view name;
  std::string_view stage;  // "ALPHA" or "BETA"
  bool by_default;
  std::string_view why_without_effect;  // completes "has no effect here: "; empty: the gate has an effect
  std::string_view effect = {};         // of another value than the default
};

std::span<const FeatureGate> KnownFeatureGates();  // sorted by name

class FeatureGates {
 public:
  // Adds the gates of one value. Error messages are etcd's; after an error nothing has changed.
  absl::Status Set(std::string_view text);

  // REQUIRES: `name` is one of KnownFeatureGates().
  bool enabled(std::string_view name) const;

  // The gates that were set, sorted by name, in the syntax that Set() accepts.
  std::string text() const;

 private:
  std::map<std::string, bool, std::less<>> set_;
};

}  // namespace regent::server
