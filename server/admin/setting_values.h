// Translates between the cluster's settings as operators write them, and as the cluster stores them
// (storage/cluster/cluster_settings.h). All members must judge a stored value in the same way, whatever their version.
// So the stored forms are strict, and the member that gets `regent set` converts units first.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

// Refuses an archive-keep whose first unit is "m": an operator who means months would lose the archive within minutes.
// Stored settings may have such a value, so call this function only for what an operator gives. InvalidArgument, with advice.
absl::Status RefuseAmbiguousUnits(const std::vector<api::SettingRequest>& settings);

// The stored form of a value with a unit: "1m30s" becomes "90s", and "1MiB" becomes "1048576". Any other value is
// returned as it is, also an invalid or ambiguous one, so that the error quotes what the operator has written.
std::string StoredSettingValue(const std::string& name, const std::string& value);

// The name and the value in effect of each setting of the whole cluster, in a form that `regent set` accepts.
// "standbys", "name" and "fleet" are left out if they are not set. `healing`: ClusterView::healing.
std::vector<std::pair<std::string, std::string>> SettingsInEffect(const storage::ClusterSettings& settings,
                                                                  bool healing);

}  // namespace regent::server
