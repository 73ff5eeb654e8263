#include "server/app/process/fixed_metrics.h"

#include <optional>
#include <string>

#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "server/base/config/feature_gates.h"
#include "server/base/config/version.h"

namespace regent::server {

void PublishVersions(const Settings& settings, Metrics& metrics) {
  metrics.regent_build_info.With({kRegentVersion, api::kServerVersion}).Set(1);
  metrics.server_version.With({api::kServerVersion}).Set(1);
  metrics.cluster_version.With({api::ShortClusterVersion()}).Set(1);
  for (const FeatureGate& gate : KnownFeatureGates()) {
    const bool enabled = settings.feature_gates.enabled(gate.name);
    metrics.server_feature_enabled.With({gate.name, gate.stage}).Set(enabled ? 1 : 0);
  }
}

void PublishMember(const NodeStorage& storage, Metrics& metrics) {
  const std::string member = Hexadecimal(storage.facts.identity.node_id);
  metrics.server_id.With({member}).Set(1);
  metrics.network_known_peers.With({member, member}).Set(1);  // etcd counts itself
  if (const std::optional<MemberFile>& file = storage.member_file) {
    metrics.regent_repairs.Set(static_cast<double>(file->repairs));
    metrics.regent_last_repair_timestamp_seconds.Set(static_cast<double>(file->repaired_at));
  }
}

}  // namespace regent::server
