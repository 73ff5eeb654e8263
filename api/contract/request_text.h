// Formats requests like etcd's log lines: fields with default values are omitted, keys are escaped, and instead of a
// value its size is shown. Values never appear in the log.
//
// etcd mixes two formats, from two protobuf libraries. Both are reproduced, because people and programs search for
// them:
//   key:"a" range_end:"b" limit:5                                          messages without values
//   compare:<…> success:<request_put:<key:"a" value_size:3 >> failure:<>   messages with values
//
// Member IDs are hexadecimal, as in all log lines, except in alarms: there etcd and etcdctl print them in decimal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/contract/requests.h"

namespace regent::api {

std::string RequestText(const RangeRequest& request);
std::string RequestText(const PutRequest& request);
std::string RequestText(const DeleteRangeRequest& request);
std::string RequestText(const TxnRequest& request);

// A write with its request ID: `header:<ID:7 > put:<…>`.
std::string ProposalText(const WriteRequest& request, uint64_t id);

// The value of a setting, unless it is a secret.
std::string ShownValue(const SettingRequest& setting);

// "NOSPACE" or "CORRUPT", as clients, metrics and log lines name the alarms.
std::string_view AlarmName(AlarmType alarm);

}  // namespace regent::api
