#include "storage/etcd_file/etcd_request.h"

#include <algorithm>
#include <array>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/contract/auth_wire.h"
#include "api/contract/proto/lease.pb.h"
#include "api/contract/proto/maintenance.pb.h"
#include "api/contract/proto/range.pb.h"
#include "api/contract/validate.h"
#include "api/contract/wire.h"

namespace regent::storage {
namespace {

namespace pb = etcdserverpb;

constexpr std::array kIrrelevantFields = {
    3,    11,                // range, lease checkpoint
    1012, 1013,              // logging in, the status of authentication
    1102, 1106, 1107, 1202,  // reading users and roles
    1300, 1301, 1302,        // the cluster's version, a member's attributes, a downgrade
};

using AuthKind = api::AuthRequest::Kind;
constexpr auto kAuthFieldNumbers = std::to_array<std::pair<int, AuthKind>>({
    {1000, AuthKind::kEnable},
    {1011, AuthKind::kDisable},
    {1100, AuthKind::kUserAdd},
    {1101, AuthKind::kUserDelete},
    {1103, AuthKind::kUserChangePassword},
    {1104, AuthKind::kUserGrantRole},
    {1105, AuthKind::kUserRevokeRole},
    {1200, AuthKind::kRoleAdd},
    {1201, AuthKind::kRoleGrantPermission},
    {1203, AuthKind::kRoleRevokePermission},
    {1204, AuthKind::kRoleDelete},
});

template <typename Request>
std::optional<Request> IfValid(Request request) {
  if (!api::Validate(request).ok()) return std::nullopt;
  return request;
}

std::optional<api::PutRequest> Convert(const pb::PutRequest& put) {
  return IfValid(api::PutRequest{.key = put.key(),
                                 .value = put.value(),
                                 .lease = {put.lease()},
                                 .prev_kv = put.prev_kv(),
                                 .ignore_value = put.ignore_value(),
                                 .ignore_lease = put.ignore_lease()});
}

std::optional<api::DeleteRangeRequest> Convert(const pb::DeleteRangeRequest& range) {
  return IfValid(
      api::DeleteRangeRequest{.key = range.key(), .range_end = range.range_end(), .prev_kv = range.prev_kv()});
}

std::optional<api::CompactionRequest> Convert(const pb::CompactionRequest& compaction) {
  return api::CompactionRequest{.revision = {compaction.revision()}};
}

std::optional<api::LeaseGrantRequest> Convert(const pb::LeaseGrantRequest& grant) {
  return api::LeaseGrantRequest{.id = {grant.id()}, .ttl = std::max<int64_t>(grant.ttl(), 1)};
}

std::optional<api::LeaseRevokeRequest> Convert(const pb::LeaseRevokeRequest& revoke) {
  return api::LeaseRevokeRequest{.id = {revoke.id()}};
}

std::optional<api::AlarmRequest> Convert(const pb::AlarmRequest& alarm) {
  if (!pb::AlarmRequest::AlarmAction_IsValid(alarm.action()) || !pb::AlarmType_IsValid(alarm.alarm()))
    return std::nullopt;
  return api::AlarmRequest{.action = static_cast<api::AlarmAction>(alarm.action()),
                           .member_id = alarm.memberid(),
                           .alarm = static_cast<api::AlarmType>(alarm.alarm())};
}

std::optional<api::Compare> Convert(const pb::Compare& compare) {
  if (!pb::Compare::CompareResult_IsValid(compare.result()) || !pb::Compare::CompareTarget_IsValid(compare.target())) {
    return std::nullopt;
  }
  const std::array<int64_t, 5> by_target = {compare.version(), compare.create_revision(), compare.mod_revision(), 0,
                                            compare.lease()};
  return api::Compare{.result = static_cast<api::Compare::Result>(compare.result()),
                      .target = static_cast<api::Compare::Target>(compare.target()),
                      .key = compare.key(),
                      .range_end = compare.range_end(),
                      .number = by_target[compare.target()],
                      .value = compare.value()};
}

std::optional<api::TxnRequest> Convert(const pb::TxnRequest& txn);

std::optional<api::RequestOp> Convert(const pb::RequestOp& operation) {
  if (operation.has_request_put()) return Convert(operation.request_put());
  if (operation.has_request_delete_range()) return Convert(operation.request_delete_range());
  if (operation.has_request_range()) {
    // A range matters only if its revision or a missing permission makes the transaction fail.
    const pb::RangeRequest& range = operation.request_range();
    return api::RangeRequest{
        .key = range.key(), .range_end = range.range_end(), .revision = {range.revision()}, .count_only = true};
  }
  std::optional<api::TxnRequest> nested = Convert(operation.request_txn());  // an empty one if there is no request
  if (!nested.has_value()) return std::nullopt;
  return std::make_shared<const api::TxnRequest>(*std::move(nested));
}

template <typename Messages, typename Element>
bool ConvertAll(const Messages& messages, std::vector<Element>& elements) {
  for (const auto& message : messages) {
    std::optional<Element> element = Convert(message);
    if (!element.has_value()) return false;
    elements.push_back(*std::move(element));
  }
  return true;
}

std::optional<api::TxnRequest> Convert(const pb::TxnRequest& txn) {
  api::TxnRequest request;
  const bool valid = ConvertAll(txn.compare(), request.compare) && ConvertAll(txn.success(), request.success) &&
                     ConvertAll(txn.failure(), request.failure) &&
                     api::Validate(request, std::numeric_limits<int>::max()).ok();
  if (!valid) return std::nullopt;
  return request;
}

template <typename Message>
EtcdRequest DecodeWrite(std::string_view bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return EtcdOnlyRequest::kUnknown;
  auto request = Convert(message);
  if (!request.has_value()) return EtcdOnlyRequest::kUnknown;
  return api::WriteRequest(*std::move(request));
}

EtcdRequest DecodeRequestField(const api::WireField& field) {
  switch (field.tag) {
    case api::BytesTag(4):
      return DecodeWrite<pb::PutRequest>(field.bytes);
    case api::BytesTag(5):
      return DecodeWrite<pb::DeleteRangeRequest>(field.bytes);
    case api::BytesTag(6):
      return DecodeWrite<pb::TxnRequest>(field.bytes);
    case api::BytesTag(7):
      return DecodeWrite<pb::CompactionRequest>(field.bytes);
    case api::BytesTag(8):
      return DecodeWrite<pb::LeaseGrantRequest>(field.bytes);
    case api::BytesTag(9):
      return DecodeWrite<pb::LeaseRevokeRequest>(field.bytes);
    case api::BytesTag(10):
      return DecodeWrite<pb::AlarmRequest>(field.bytes);
    default:
      for (const auto& [number, kind] : kAuthFieldNumbers) {
        if (field.tag != api::BytesTag(number)) continue;
        absl::StatusOr<api::AuthMessage> message = api::DecodeAuthMessage(kind, field.bytes);
        return message.ok() ? EtcdRequest(api::WriteRequest(std::move(message->request))) : EtcdOnlyRequest::kUnknown;
      }
      for (const int irrelevant : kIrrelevantFields) {
        if (field.tag == api::BytesTag(irrelevant)) return EtcdOnlyRequest::kIrrelevant;
      }
      return EtcdOnlyRequest::kUnknown;
  }
}

// The members keep their attributes and the cluster's version below /0/.
EtcdOnlyRequest DecodeV2Request(std::string_view method, const std::optional<api::WireField>& path) {
  const bool is_own = path.has_value() && path->tag == api::BytesTag(3) && path->bytes.starts_with("/0/");
  return is_own || method == "QGET" || method == "SYNC" ? EtcdOnlyRequest::kIrrelevant : EtcdOnlyRequest::kUnknown;
}

}  // namespace

EtcdRequest DecodeEtcdRequest(std::string_view data) {
  api::WireReader reader(data);
  std::optional<api::WireField> request;
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == api::VarintTag(1) || field->tag == api::BytesTag(100)) continue;
    if (request.has_value()) return EtcdOnlyRequest::kUnknown;
    if (field->tag == api::BytesTag(2)) return DecodeV2Request(field->bytes, reader.Next());
    request = field;
  }
  if (reader.malformed()) return EtcdOnlyRequest::kUnknown;
  return request.has_value() ? DecodeRequestField(*request) : EtcdOnlyRequest::kIrrelevant;
}

api::Identity DecodeEtcdCaller(std::string_view data) {
  api::Identity caller;
  api::WireReader reader(data);
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag != api::BytesTag(100)) continue;
    api::WireReader header(field->bytes);
    while (const std::optional<api::WireField> part = header.Next()) {
      if (part->tag == api::BytesTag(2)) caller.user = part->bytes;
      if (part->tag == api::VarintTag(3)) caller.revision = part->varint;
    }
  }
  return caller;
}

}  // namespace regent::storage
