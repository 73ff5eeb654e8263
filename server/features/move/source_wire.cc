#include "server/features/move/source_wire.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "api/contract/request_messages.h"
#include "api/contract/wire.h"

namespace regent::server {
namespace {

constexpr int kResponseDepthMax = 300;  // above that of any valid request

// The fields of one message, by their numbers in api/contract/proto. Key-values stay encoded.
class ResponseFields {
 public:
  ResponseFields(std::string_view bytes, bool& is_malformed, int depth = 0)
      : is_malformed_(is_malformed), depth_(depth) {
    api::WireReader reader(depth < kResponseDepthMax ? bytes : "");
    while (const std::optional<api::WireField> field = reader.Next()) fields_.push_back(*field);
    is_malformed |= reader.malformed() || depth >= kResponseDepthMax;
  }

  uint64_t Unsigned(int number) const { return Find(api::VarintTag(number)).varint; }
  int64_t Number(int number) const { return static_cast<int64_t>(Unsigned(number)); }
  bool Flag(int number) const { return Unsigned(number) != 0; }
  bool Has(int number) const { return Find(api::BytesTag(number)).tag != 0; }
  std::string_view Bytes(int number) const { return Find(api::BytesTag(number)).bytes; }
  std::vector<std::string_view> All(int number) const {
    std::vector<std::string_view> all;
    for (const api::WireField& field : fields_) {
      if (field.tag == api::BytesTag(number)) all.push_back(field.bytes);
    }
    return all;
  }
  ResponseFields Inner(std::string_view bytes) const { return {bytes, is_malformed_, depth_ + 1}; }
  ResponseFields Message(int number) const { return Inner(Bytes(number)); }
  api::Revision revision() const { return {Message(1).Number(3)}; }

  // Of a KeyValue.
  std::string Rest() const {
    return api::EncodeKeyValueRest({Number(2)}, {Number(3)}, Number(4), Bytes(5), {Number(6)});
  }
  api::KeyValueList KeyValues(int number) const {
    api::KeyValueList list(number);
    for (const std::string_view bytes : All(number)) {
      const ResponseFields kv = Inner(bytes);
      list.Add(kv.Bytes(1), kv.Rest());
    }
    return list;
  }

 private:
  api::WireField Find(uint32_t tag) const {
    const auto found = std::ranges::find(fields_, tag, &api::WireField::tag);
    return found == fields_.end() ? api::WireField() : *found;
  }

  bool& is_malformed_;
  const int depth_;
  std::vector<api::WireField> fields_;
};

using Fields = const ResponseFields&;

template <typename Result, auto kRead>
absl::StatusOr<Result> DecodeWith(std::string_view response) {
  bool is_malformed = false;
  Result result = kRead(ResponseFields(response, is_malformed));
  if (is_malformed) return absl::DataLossError("a response of etcd is malformed");
  return result;
}

api::RangeResult RangeIn(Fields of) { return {of.revision(), of.KeyValues(2), of.Flag(3), of.Number(4), nullptr}; }
api::PutResult PutIn(Fields of) {
  return {of.revision(), of.Has(2) ? std::optional(std::string(of.Bytes(2))) : std::nullopt};
}
api::DeleteRangeResult DeleteIn(Fields of) { return {of.revision(), of.Number(2), of.KeyValues(3)}; }
api::CompactionResult CompactionIn(Fields of) { return {of.revision()}; }
api::LeaseGrantResult GrantIn(Fields of) { return {of.revision(), {of.Number(2)}, of.Number(3)}; }
api::LeaseRevokeResult RevokeIn(Fields of) { return {of.revision()}; }
api::LeaseKeepAliveResult RenewalIn(Fields of) { return {of.revision(), of.Number(3)}; }
SourceLease LeaseIn(Fields of) { return {of.Message(1).Unsigned(4), of.Number(3), of.Number(4)}; }
std::string TokenIn(Fields of) { return std::string(of.Bytes(2)); }
uint64_t UsersVersionIn(Fields of) { return 2 * std::max<uint64_t>(of.Unsigned(3), 1) + (of.Flag(2) ? 1 : 0); }
bool HasNames(Fields of) { return of.Has(2); }
api::SnapshotPiece PieceIn(Fields of) { return {std::string(of.Bytes(3)), of.Unsigned(2)}; }

SourceStatus StatusIn(Fields of) {
  const ResponseFields header = of.Message(1);
  return {header.Unsigned(1), header.Unsigned(2), std::string(of.Bytes(2)), of.Number(9), of.Number(3), of.Number(12)};
}

std::vector<api::Member> MembersIn(Fields of) {
  std::vector<api::Member> members;
  for (const std::string_view bytes : of.All(2)) {
    const ResponseFields one = of.Inner(bytes);
    const std::vector<std::string_view> peers = one.All(3), clients = one.All(4);
    members.push_back({.id = one.Unsigned(1),
                       .name = std::string(one.Bytes(2)),
                       .peer_urls = {peers.begin(), peers.end()},
                       .client_urls = {clients.begin(), clients.end()},
                       .is_learner = one.Flag(5)});
  }
  return members;
}

api::HashKvResult HashIn(Fields of) {
  const int64_t at = of.Flag(4) ? of.Number(4) : of.revision().value;  // before etcd 3.6, only the header has it
  return {of.revision(), static_cast<uint32_t>(of.Unsigned(2)), of.Number(3), at};
}

api::TxnResult TxnIn(Fields of) {
  api::TxnResult txn{.revision = of.revision(), .succeeded = of.Flag(2)};
  for (const std::string_view bytes : of.All(3)) {
    const ResponseFields one = of.Inner(bytes);
    if (one.Has(1)) txn.responses.emplace_back(RangeIn(one.Message(1)));
    if (one.Has(2)) txn.responses.emplace_back(PutIn(one.Message(2)));
    if (one.Has(3)) txn.responses.emplace_back(DeleteIn(one.Message(3)));
    if (one.Has(4)) txn.responses.emplace_back(std::make_shared<const api::TxnResult>(TxnIn(one.Message(4))));
  }
  return txn;
}

api::LeaseTimeToLiveResult TimeToLiveIn(Fields of) {
  const std::vector<std::string_view> keys = of.All(5);
  return {of.revision(), of.Number(3), of.Number(4), {keys.begin(), keys.end()}};
}

api::LeaseLeasesResult LeaseListIn(Fields of) {
  api::LeaseLeasesResult list{.revision = of.revision()};
  for (const std::string_view lease : of.All(2)) list.leases.push_back({of.Inner(lease).Number(1)});
  return list;
}

api::AlarmResult AlarmsIn(Fields of) {
  api::AlarmResult list{.revision = of.revision()};
  for (const std::string_view bytes : of.All(2)) {
    const ResponseFields alarm = of.Inner(bytes);
    list.alarms.push_back({alarm.Unsigned(1), static_cast<api::AlarmType>(static_cast<uint8_t>(alarm.Unsigned(2)))});
  }
  return list;
}

api::WatchMessage WatchMessageIn(Fields of) {
  api::WatchMessage message{
      of.Number(2), of.revision(), of.Flag(3), of.Flag(4), {of.Number(5)}, std::string(of.Bytes(6)), of.Flag(7), {}};
  for (const std::string_view bytes : of.All(11)) {
    std::string event;
    api::AppendMessage(event, 11, bytes);
    message.events.push_back(std::make_shared<const std::string>(std::move(event)));
  }
  return message;
}

storage::SourceChange ChangeIn(Fields of) {
  const ResponseFields event = of.Message(11), kv = event.Message(2);
  return {{kv.Number(3), 0}, std::string(kv.Bytes(1)), event.Flag(1) ? "" : kv.Rest()};
}

template <typename Message, typename Request>
std::string Serialized(const Request& request) {
  Message message;
  api::Fill(request, &message);
  return message.SerializeAsString();
}

// A message whose fields 1, 2 and so on are these numbers.
template <typename... Number>
std::string NumbersMessage(Number... numbers) {
  std::string message;
  int field = 0;
  (api::AppendUint64(message, ++field, static_cast<uint64_t>(numbers)), ...);
  return message;
}

}  // namespace

SourceRequest<api::RangeResult> RangeOnSource(const api::RangeRequest& range) {
  return {"/etcdserverpb.KV/Range", Serialized<etcdserverpb::RangeRequest>(range),
          DecodeWith<api::RangeResult, RangeIn>};
}

SourceRequest<api::RangeResult> NoKeyOnSource(int64_t revision) {
  return RangeOnSource({.key = "/regent/probe", .revision = {revision}});
}

SourceRequest<api::TxnResult> TxnOnSource(const api::TxnRequest& txn) {
  return {"/etcdserverpb.KV/Txn", Serialized<etcdserverpb::TxnRequest>(txn), DecodeWith<api::TxnResult, TxnIn>};
}

bool IsWriteOfSource(const api::WriteRequest& write) {
  return std::holds_alternative<api::PutRequest>(write) || std::holds_alternative<api::DeleteRangeRequest>(write) ||
         std::holds_alternative<api::TxnRequest>(write) || std::holds_alternative<api::CompactionRequest>(write) ||
         std::holds_alternative<api::LeaseGrantRequest>(write) ||
         std::holds_alternative<api::LeaseRevokeRequest>(write);
}

SourceRequest<api::WriteResult> WriteOnSource(const api::WriteRequest& write) {
  using Result = api::WriteResult;
  if (const auto* put = std::get_if<api::PutRequest>(&write))
    return {"/etcdserverpb.KV/Put", Serialized<etcdserverpb::PutRequest>(*put), DecodeWith<Result, PutIn>};
  if (const auto* erase = std::get_if<api::DeleteRangeRequest>(&write)) {
    return {"/etcdserverpb.KV/DeleteRange", Serialized<etcdserverpb::DeleteRangeRequest>(*erase),
            DecodeWith<Result, DeleteIn>};
  }
  if (const auto* txn = std::get_if<api::TxnRequest>(&write))
    return {"/etcdserverpb.KV/Txn", TxnOnSource(*txn).message, DecodeWith<Result, TxnIn>};
  if (const auto* at = std::get_if<api::CompactionRequest>(&write))
    return {"/etcdserverpb.KV/Compact", NumbersMessage(at->revision.value, at->physical),
            DecodeWith<Result, CompactionIn>};
  if (const auto* grant = std::get_if<api::LeaseGrantRequest>(&write))
    return {"/etcdserverpb.Lease/LeaseGrant", NumbersMessage(grant->ttl, grant->id.value), DecodeWith<Result, GrantIn>};
  return {"/etcdserverpb.Lease/LeaseRevoke", NumbersMessage(std::get<api::LeaseRevokeRequest>(write).id.value),
          DecodeWith<Result, RevokeIn>};
}

SourceRequest<api::LeaseKeepAliveResult> RenewalOnSource(api::LeaseId id) {
  return {"/etcdserverpb.Lease/LeaseKeepAlive", NumbersMessage(id.value),
          DecodeWith<api::LeaseKeepAliveResult, RenewalIn>};
}

SourceRequest<api::LeaseTimeToLiveResult> TimeToLiveOnSource(api::LeaseId id, bool keys) {
  return {"/etcdserverpb.Lease/LeaseTimeToLive", NumbersMessage(id.value, keys),
          DecodeWith<api::LeaseTimeToLiveResult, TimeToLiveIn>};
}

SourceRequest<SourceLease> LeaseOnSource(api::LeaseId id) {
  return {"/etcdserverpb.Lease/LeaseTimeToLive", NumbersMessage(id.value), DecodeWith<SourceLease, LeaseIn>};
}

SourceRequest<std::vector<api::Member>> MembersOnSource() {
  return {"/etcdserverpb.Cluster/MemberList", "", DecodeWith<std::vector<api::Member>, MembersIn>};
}

SourceRequest<api::LeaseLeasesResult> LeasesOnSource() {
  return {"/etcdserverpb.Lease/LeaseLeases", "", DecodeWith<api::LeaseLeasesResult, LeaseListIn>};
}

SourceRequest<api::AlarmResult> AlarmOnSource(const api::AlarmRequest& alarm) {
  return {"/etcdserverpb.Maintenance/Alarm", NumbersMessage(alarm.action, alarm.member_id, alarm.alarm),
          DecodeWith<api::AlarmResult, AlarmsIn>};
}

SourceRequest<SourceStatus> StatusOnSource() {
  return {"/etcdserverpb.Maintenance/Status", "", DecodeWith<SourceStatus, StatusIn>};
}

SourceRequest<api::HashKvResult> HashOnSource() {
  return {"/etcdserverpb.Maintenance/HashKV", "", DecodeWith<api::HashKvResult, HashIn>};
}

SourceRequest<std::string> LoginOnSource(const std::string& user, const std::string& password) {
  std::string message;
  api::AppendBytes(message, 1, user);
  api::AppendBytes(message, 2, password);
  return {"/etcdserverpb.Auth/Authenticate", std::move(message), DecodeWith<std::string, TokenIn>};
}

SourceRequest<uint64_t> UsersVersionOnSource() {
  return {"/etcdserverpb.Auth/AuthStatus", "", DecodeWith<uint64_t, UsersVersionIn>};
}

SourceRequest<bool> HasUsersOnSource() { return {"/etcdserverpb.Auth/UserList", "", DecodeWith<bool, HasNames>}; }
SourceRequest<bool> HasRolesOnSource() { return {"/etcdserverpb.Auth/RoleList", "", DecodeWith<bool, HasNames>}; }

uint64_t ClusterIdIn(std::string_view response) {
  const std::optional<api::WireField> first = api::WireReader(response).Next();
  bool is_malformed = false;
  return first.has_value() && first->tag == api::BytesTag(1) ? ResponseFields(first->bytes, is_malformed).Unsigned(1)
                                                             : 0;
}

std::vector<storage::SourceChange> KeysIn(const api::KeyValueList& list) {
  std::vector<storage::SourceChange> keys;
  bool is_malformed = false;
  for (const std::string& chunk : list.chunks()) {
    for (const std::string_view bytes : ResponseFields(chunk, is_malformed).All(list.field_number())) {
      const ResponseFields kv(bytes, is_malformed);
      keys.push_back({{kv.Number(3), 0}, std::string(kv.Bytes(1)), kv.Rest()});
    }
  }
  return keys;
}

std::string EncodeWatchRequest(const api::WatchRequest& request) {
  std::string inner, message;
  if (const auto* create = std::get_if<api::WatchCreate>(&request)) {
    api::AppendBytes(inner, 1, create->key);
    api::AppendBytes(inner, 2, create->range_end);
    api::AppendInt64(inner, 3, create->start_revision.value);
    api::AppendBool(inner, 4, create->progress_notify);
    api::AppendBytes(inner, 5, std::string(create->no_put ? 1 : 0, '\0') + (create->no_delete ? "\1" : ""));
    api::AppendBool(inner, 6, create->prev_kv);
    api::AppendInt64(inner, 7, create->watch_id);
    api::AppendBool(inner, 8, create->fragment);
    api::AppendMessage(message, 1, inner);
  } else if (const auto* cancel = std::get_if<api::WatchCancel>(&request)) {
    api::AppendMessage(message, 2, NumbersMessage(cancel->watch_id));
  } else {
    api::AppendMessage(message, 3, "");
  }
  return message;
}

absl::StatusOr<api::WatchMessage> DecodeWatchResponse(std::string_view response) {
  return DecodeWith<api::WatchMessage, WatchMessageIn>(response);
}

absl::StatusOr<storage::SourceChange> DecodeWatchEvent(std::string_view event) {
  return DecodeWith<storage::SourceChange, ChangeIn>(event);
}

absl::StatusOr<api::SnapshotPiece> DecodeSnapshotResponse(std::string_view response) {
  return DecodeWith<api::SnapshotPiece, PieceIn>(response);
}

}  // namespace regent::server
