// The check of a setting that an operator names. Members change further settings themselves, through the same
// ClusterControl::ChangeSetting.
#pragma once

#include "storage/cluster/cluster_rows.h"

namespace regent::server {

using storage::CheckOperatorSetting;

}  // namespace regent::server
