// Converts requests to the messages of the protobuf library.
#pragma once

#include "api/contract/proto/range.pb.h"
#include "api/contract/requests.h"

namespace regent::api {

void Fill(const RangeRequest& range, etcdserverpb::RangeRequest* message);
void Fill(const PutRequest& put, etcdserverpb::PutRequest* message);
void Fill(const DeleteRangeRequest& range, etcdserverpb::DeleteRangeRequest* message);
void Fill(const TxnRequest& txn, etcdserverpb::TxnRequest* message);

}  // namespace regent::api
