// The encoding of a command.
//
//   command   = format:1 node:v sequence:v leader_term:v [name] [caller] body
//   name      = 31 id:v born:v                              (format 12; the id is not 0)
//   caller    = 26 user revision:v                          (format 4; the revision is not 0)
//   body      = kind:1 fields
//     put            = 1   key value lease:s flags:1      (flags: 1 prev_kv, 2 ignore_value, 4 ignore_lease)
//     delete range   = 2   key range_end flags:1          (flags: 1 prev_kv)
//     txn            = 3   txn
//     compaction     = 4   revision:s flags:1             (flags: 1 physical)
//     lease grant    = 5   id:s ttl:s
//     lease revoke   = 6   id:s
//     alarm          = 7   action:1 member:v alarm:1
//     lease expiry   = 8   count:v (id:s)*
//     add member     = 9   id:v urls flags:1              (flags: 1 learner)
//     remove member  = 10  id:v
//     promote member = 11  id:v
//     update member  = 12  id:v urls
//     publish member = 13  id:v name urls [incarnation:v [key]]             (with a key: format 2)
//     bootstrap      = 14  count:v member*
//     format raise   = 15  version                        (raises the cluster to the format of this command)
//     voters         = 16  count:v (id:v)* seconds:s why  (format 2; Unix seconds)
//     setting        = 17  name value                     (format 2; the names of healing_records.h: format 3;
//                                                          downgrade: format 4; standbys, strained: 5)
//     recovery       = 18  count:v (id:v)* last_term:v last_index:v revisions:s seconds:s     (format 2; Unix seconds)
//     join           = 19  id:v name zone urls key secret_hash seconds:s replaces:v       (format 2)
//     create token   = 20  secret_hash expires:s uses:v seconds:s                         (format 2)
//     revoke tokens  = 21                                                                 (format 2)
//     automatic alarm = 22 action:1 member:v alarm:1                                      (format 3)
//     retire member  = 23  id:v                                                           (format 3)
//     incident       = 24  kind:1 member:v name seconds:s term:v revisions:s              (format 3)
//     auth           = 25  kind:1 user role hash revision:v flags:1 [type:s key range_end]    (format 4; flags: 1 no
//                                                                password, 2 the permission follows)
//     join as spare  = 27  as join                                                        (format 5)
//     become spare   = 28  id:v                                                           (format 5)
//     archive        = 29  kind:1 timeline:v number:v value                               (format 7)
//     move           = 30  kind:1 phase:1 fence:v number:s value                          (format 8)
//     lease checkpoint = 32  count:v (id:s remaining:s)*                                  (format 13)
//   member    = id:v name urls urls flags:1 [incarnation:v]     (peer URLs, client URLs; flags: 1 learner,
//                                                                2 incarnation follows)
//   urls      = count:v url*
//   txn       = count:v compare*  count:v operation*  count:v operation*      (compares, success, failure)
//   compare   = result:1 target:1 key range_end number:s value
//   operation = kind:1 fields                                   (kinds 1, 2 and 3 as above, or:)
//     range          = 0   key range_end limit:s revision:s order:1 target:1 flags:1
//                          [min_mod:s max_mod:s min_create:s max_create:s]
//                          (flags: 1 serializable, 2 keys_only, 4 count_only, 8 the four bounds follow)
//
// :1 is one byte, v a varint (seven bits per byte, lowest first), s the varint of a zigzag-encoded signed number. key,
// range_end, value, name, url, version, why, zone, user, role, hash and secret_hash are a length (v) and that many bytes. Fields without brackets are
// mandatory, and no bytes may follow the body.
//
// format is 1 unless the table says otherwise. A format raise has the format that it introduces. To add a kind or a
// field, increase kCommandFormatNewest, and let NeededFormat return the new format for the commands that need it. All
// others keep their format and their bytes.
//
// Example: Put{key "a", value "x"} as request {1, 2}:  01 01 02 00  01 01 61 01 78 00 00.
#include "storage/state/command.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/contract/limits.h"
#include "api/contract/range_shape.h"
#include "api/contract/wire.h"
#include "storage/disk/row_writer.h"
#include "storage/state/command_kind.h"

namespace regent::storage {
namespace {

using Kind = CommandKind;

uint8_t Flags(bool first, bool second = false, bool third = false, bool fourth = false) {
  return static_cast<uint8_t>((first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0) | (fourth ? 8 : 0));
}

// The size of an encoding, or slightly more. A buffer that grows while it is written has up to twice the size of a large
// value, and the log keeps commands in memory.
struct SizeAbout {
  static constexpr size_t kHeaderBytes = 48;
  static constexpr size_t kNumbersBytes = 24;  // of one operation or compare

  size_t operator()(const api::PutRequest& put) const { return kNumbersBytes + put.key.size() + put.value.size(); }
  size_t operator()(const api::RangeRequest& range) const {
    return kNumbersBytes + range.key.size() + range.range_end.size();
  }
  size_t operator()(const api::DeleteRangeRequest& range) const {
    return kNumbersBytes + range.key.size() + range.range_end.size();
  }
  size_t operator()(const std::shared_ptr<const api::TxnRequest>& txn) const { return (*this)(*txn); }
  size_t operator()(const api::TxnRequest& txn) const {
    size_t bytes = kNumbersBytes;
    for (const api::Compare& compare : txn.compare) {
      bytes += kNumbersBytes + compare.key.size() + compare.range_end.size() + compare.value.size();
    }
    for (const std::vector<api::RequestOp>* operations : {&txn.success, &txn.failure}) {
      for (const api::RequestOp& operation : *operations) bytes += std::visit(*this, operation);
    }
    return bytes;
  }
  template <typename Request>  // all others are small
  size_t operator()(const Request&) const {
    return kNumbersBytes;
  }
};

class Writer {
 public:
  explicit Writer(size_t bytes_about) { out_.reserve(bytes_about); }

  void Byte(uint8_t value) { out_.push_back(static_cast<char>(value)); }
  template <typename Enum>
  void EnumByte(Enum value) {
    Byte(static_cast<uint8_t>(value));
  }
  void Varint(uint64_t value) { api::AppendVarint(out_, value); }
  void Signed(int64_t value) { AppendSigned(out_, value); }
  void Bytes(std::string_view bytes) { AppendText(out_, bytes); }

  void Body(const api::PutRequest& put) {
    EnumByte(Kind::kPut);
    Bytes(put.key), Bytes(put.value), Signed(put.lease.value);
    Byte(Flags(put.prev_kv, put.ignore_value, put.ignore_lease));
  }
  void Body(const api::DeleteRangeRequest& range) {
    EnumByte(Kind::kDeleteRange);
    Bytes(range.key), Bytes(range.range_end), Byte(Flags(range.prev_kv));
  }
  void Body(const api::RangeRequest& range) {
    const bool bounds = api::HasRevisionFilters(range);
    EnumByte(Kind::kRange);
    Bytes(range.key), Bytes(range.range_end), Signed(range.limit), Signed(range.revision.value);
    EnumByte(range.sort_order), EnumByte(range.sort_target);
    Byte(Flags(range.serializable, range.keys_only, range.count_only, bounds));
    if (!bounds) return;
    Signed(range.min_mod_revision.value), Signed(range.max_mod_revision.value);
    Signed(range.min_create_revision.value), Signed(range.max_create_revision.value);
  }
  void Body(const std::shared_ptr<const api::TxnRequest>& txn) { Body(*txn); }
  void Body(const api::TxnRequest& txn) {
    EnumByte(Kind::kTxn);
    Varint(txn.compare.size());
    for (const api::Compare& compare : txn.compare) Write(compare);
    Operations(txn.success);
    Operations(txn.failure);
  }
  void Body(const api::CompactionRequest& compaction) {
    EnumByte(Kind::kCompaction);
    Signed(compaction.revision.value), Byte(Flags(compaction.physical));
  }
  void Body(const api::LeaseGrantRequest& grant) {
    EnumByte(Kind::kLeaseGrant);
    Signed(grant.id.value), Signed(grant.ttl);
  }
  void Body(const api::LeaseRevokeRequest& revoke) {
    EnumByte(Kind::kLeaseRevoke);
    Signed(revoke.id.value);
  }
  void Body(const api::AlarmRequest& alarm) {
    EnumByte(alarm.automatic ? Kind::kAutomaticAlarm : Kind::kAlarm);
    EnumByte(alarm.action), Varint(alarm.member_id), EnumByte(alarm.alarm);
  }
  void Body(const api::LeaseExpiryRequest& expiry) {
    EnumByte(Kind::kLeaseExpiry);
    Varint(expiry.ids.size());
    for (const api::LeaseId id : expiry.ids) Signed(id.value);
  }
  void Body(const api::LeaseCheckpointRequest& checkpoint) {
    EnumByte(Kind::kLeaseCheckpoint);
    Varint(checkpoint.leases.size());
    for (const auto& lease : checkpoint.leases) Signed(lease.id.value), Signed(lease.remaining);
  }
  void Body(const api::MemberAddRequest& add) {
    EnumByte(Kind::kMemberAdd);
    Varint(add.id), Texts(add.peer_urls), Byte(Flags(add.is_learner));
  }
  void Body(const api::MemberRemoveRequest& remove) {
    const Kind leaves = remove.retires ? Kind::kMemberRetire : Kind::kMemberRemove;
    EnumByte(remove.becomes_spare ? Kind::kMemberToSpare : leaves), Varint(remove.id);
  }
  void Body(const api::MemberPromoteRequest& promote) { EnumByte(Kind::kMemberPromote), Varint(promote.id); }
  void Body(const api::MemberUpdateRequest& update) {
    EnumByte(Kind::kMemberUpdate);
    Varint(update.id), Texts(update.peer_urls);
  }
  void Body(const api::MemberPublishRequest& publish) {
    EnumByte(Kind::kMemberPublish);
    Varint(publish.id), Bytes(publish.name), Texts(publish.client_urls);
    if (publish.incarnation != 0 || !publish.key.empty()) Varint(publish.incarnation);
    if (!publish.key.empty()) Bytes(publish.key);
  }
  void Body(const api::MemberBootstrapRequest& bootstrap) {
    EnumByte(Kind::kMemberBootstrap);
    Varint(bootstrap.members.size());
    for (const api::Member& member : bootstrap.members) {
      Varint(member.id), Bytes(member.name), Texts(member.peer_urls), Texts(member.client_urls);
      Byte(Flags(member.is_learner, member.incarnation != 0));
      if (member.incarnation != 0) Varint(member.incarnation);
    }
  }

  void Body(const api::FormatRaiseRequest& raise) { EnumByte(Kind::kFormatRaise), Bytes(raise.version); }
  void Body(const api::VotersRequest& voters) {
    EnumByte(Kind::kVoters);
    Varint(voters.ids.size());
    for (const uint64_t id : voters.ids) Varint(id);
    Signed(voters.unix_seconds), Bytes(voters.why);
  }
  void Body(const api::SettingRequest& setting) {
    EnumByte(Kind::kSetting);
    Bytes(setting.name), Bytes(setting.value);
  }
  void Body(const api::MemberJoinRequest& join) {
    EnumByte(join.as_spare ? Kind::kSpareJoin : Kind::kMemberJoin);
    Varint(join.id), Bytes(join.name), Bytes(join.zone), Texts(join.peer_urls);
    Bytes(join.key), Bytes(join.secret_hash), Signed(join.unix_seconds), Varint(join.replaces);
  }
  void Body(const api::TokenCreateRequest& token) {
    EnumByte(Kind::kTokenCreate);
    Bytes(token.secret_hash), Signed(token.expires), Varint(token.uses), Signed(token.unix_seconds);
  }
  void Body(const api::TokensRevokeRequest&) { EnumByte(Kind::kTokensRevoke); }

  void Body(const api::RecoveryRequest& recovery) {
    EnumByte(Kind::kRecovery);
    Varint(recovery.lost.size());
    for (const uint64_t id : recovery.lost) Varint(id);
    Varint(recovery.last_term), Varint(recovery.last_index);
    Signed(recovery.revisions), Signed(recovery.unix_seconds);
  }
  void Body(const api::IncidentRequest& incident) {
    EnumByte(Kind::kIncident);
    EnumByte(incident.kind), Varint(incident.member_id), Bytes(incident.name), Signed(incident.unix_seconds);
    Varint(incident.term), Signed(incident.revisions);
  }
  void Body(const api::AuthRequest& auth) {
    EnumByte(Kind::kAuth);
    EnumByte(auth.kind), Bytes(auth.user), Bytes(auth.role), Bytes(auth.hash), Varint(auth.revision);
    Byte(Flags(auth.no_password, auth.permission.has_value()));
    if (!auth.permission.has_value()) return;
    Signed(auth.permission->type), Bytes(auth.permission->key), Bytes(auth.permission->range_end);
  }
  void Body(const api::ArchiveRequest& archive) {
    EnumByte(Kind::kArchive);
    EnumByte(archive.kind), Varint(archive.timeline), Varint(archive.number), Bytes(archive.data);
  }
  void Body(const api::MoveRequest& move) {
    EnumByte(Kind::kMove);
    EnumByte(move.kind), Byte(move.phase), Varint(move.fence), Signed(move.number), Bytes(move.data);
  }

  std::string Take() && { return std::move(out_); }

 private:
  void Texts(const std::vector<std::string>& texts) {
    Varint(texts.size());
    for (const std::string& text : texts) Bytes(text);
  }
  void Write(const api::Compare& compare) {
    EnumByte(compare.result), EnumByte(compare.target);
    Bytes(compare.key), Bytes(compare.range_end), Signed(compare.number), Bytes(compare.value);
  }
  void Operations(const std::vector<api::RequestOp>& operations) {
    Varint(operations.size());
    for (const api::RequestOp& operation : operations) {
      std::visit([this](const auto& request) { Body(request); }, operation);
    }
  }

  std::string out_;
};

}  // namespace

std::string EncodeCommand(const Command& command) {
  Writer writer(SizeAbout::kHeaderBytes + command.caller.user.size() + std::visit(SizeAbout(), command.body));
  writer.Byte(NeededFormat(command));
  writer.Varint(command.request.node);
  writer.Varint(command.request.sequence);
  writer.Varint(command.leader_term);
  if (const api::WriteName& name = command.caller.name; name.id != 0) {
    writer.EnumByte(Kind::kWriteName), writer.Varint(name.id), writer.Varint(name.born);
  }
  if (command.caller.revision != 0) {
    writer.EnumByte(Kind::kCaller), writer.Bytes(command.caller.user), writer.Varint(command.caller.revision);
  }
  std::visit([&writer](const auto& request) { writer.Body(request); }, command.body);
  return std::move(writer).Take();
}

size_t BytesForLimit(size_t command_bytes, const RequestId& request, uint64_t leader_term, const api::WriteName& name) {
  constexpr size_t kNumbersBytes = 17;
  const size_t name_bytes = name.id == 0 ? 0 : 1 + api::VarintSize(name.id) + api::VarintSize(name.born);
  const size_t numbers_bytes =
      api::VarintSize(request.node) + api::VarintSize(request.sequence) + api::VarintSize(leader_term);
  return command_bytes - name_bytes - numbers_bytes + kNumbersBytes;
}

std::string Restamp(std::string_view command, uint64_t sequence, uint64_t leader_term) {
  Command decoded = DecodeCommand(command).value();
  decoded.request.sequence = sequence;
  decoded.leader_term = leader_term;
  return EncodeCommand(decoded);
}

}  // namespace regent::storage
