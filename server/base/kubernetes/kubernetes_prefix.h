// Where kube-apiserver keeps its objects: under --etcd-prefix, which is /registry by default and /kubernetes.io in OpenShift.
#pragma once

#include <string>
#include <string_view>

#include "storage/engine/engine.h"

namespace regent::server {

// The prefix of `key` if it is one of those two, with the slash that follows; empty: it is not.
std::string_view UsualKubernetesPrefix(std::string_view key);

// The first prefix of up to three parts that has the namespace kube-system, the usual ones first; /registry/ if there is none. It
// seeks a few hundred rows at most, so it may wait for the disk.
std::string FindKubernetesPrefix(const storage::Rows& rows);

}  // namespace regent::server
