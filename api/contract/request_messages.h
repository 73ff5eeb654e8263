// Converts Regent's own request structs to the classes that protobuf generates for etcd's API, for code that has to
// serialize or print a request. Each overload of Fill copies all fields of the request into `message`, which should be
// empty.
#pragma once

#include "api/contract/proto/range.pb.h"
#include "api/contract/requests.h"

namespace regent::api {

void Fill(const RangeRequest& range, etcdserverpb::RangeRequest* message);
void Fill(const PutRequest& put, etcdserverpb::PutRequest* message);
void Fill(const DeleteRangeRequest& range, etcdserverpb::DeleteRangeRequest* message);
void Fill(const TxnRequest& txn, etcdserverpb::TxnRequest* message);

}  // namespace regent::api
