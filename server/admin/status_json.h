// The status as a JSON object. Its fields are stable: programs use them. docs/reference/json.md lists them.
#pragma once

#include <string>

#include "server/admin/status_document.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

std::string StatusJson(const StatusDocument& document);

// One member, as in the list `members` of the status.
std::string MemberJson(const MemberStatus& member);

// The name of a state in the JSON and in metrics: "catching_up".
std::string_view StateName(MemberState state);
std::string_view RoleName(MemberRole role);

}  // namespace regent::server
