#include "api/contract/request_text.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <string_view>

#include "api/contract/auth_wire.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/utf8.h"

namespace regent::api {
namespace {

constexpr size_t kLeasesShown = 8;

enum class Form { kPlain, kOld };  // the two formats described in the header

std::string Quoted(std::string_view bytes, Form form) {
  const bool text = form == Form::kPlain && IsUtf8(bytes);
  std::string out = "\"";
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    std::array<char, 8> escaped{};
    if (c == '"' || c == '\\') {
      (out += '\\') += c;
    } else if (c == '\n' || c == '\r' || c == '\t') {
      (out += '\\') += c == '\n' ? 'n' : c == '\r' ? 'r' : 't';
    } else if ((byte >= 0x20 && byte < 0x7f) || (text && byte >= 0x80)) {
      out += c;
    } else {
      std::snprintf(escaped.data(), escaped.size(), form == Form::kOld ? "\\%03o" : "\\x%02x", byte);
      out += escaped.data();
    }
  }
  return out + '"';
}

// Builds a list of `name:value`. Fields with default values are omitted.
class Fields {
 public:
  explicit Fields(Form form) : form_(form) {}

  Fields& Bytes(std::string_view name, std::string_view value) {
    return value.empty() ? *this : Add(name, Quoted(value, form_));
  }
  Fields& Number(std::string_view name, int64_t value) { return value == 0 ? *this : Add(name, std::to_string(value)); }
  Fields& Flag(std::string_view name, bool value) { return value ? Add(name, "true") : *this; }
  // names[0] belongs to the default value, which is omitted.
  template <typename Enum, size_t kCount>
  Fields& Choice(std::string_view name, Enum value, const std::array<std::string_view, kCount>& names) {
    const auto index = static_cast<size_t>(value);
    if (index == 0) return *this;
    return Add(name, index < kCount ? std::string(names[index]) : std::to_string(index));
  }
  Fields& Add(std::string_view name, std::string_view value) {
    if (form_ == Form::kPlain && !text_.empty()) text_ += ' ';
    text_.append(name).append(":").append(value);
    if (form_ == Form::kOld) text_ += ' ';
    return *this;
  }
  std::string Take() { return std::move(text_); }

 private:
  const Form form_;
  std::string text_;
};

constexpr std::array<std::string_view, 3> kOrders = {"NONE", "ASCEND", "DESCEND"};
constexpr std::array<std::string_view, 5> kSortTargets = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
constexpr std::array<std::string_view, 4> kResults = {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
constexpr std::array<std::string_view, 5> kTargets = {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"};
constexpr std::array<std::string_view, 5> kOperands = {"version", "create_revision", "mod_revision", "", "lease"};
constexpr std::array<std::string_view, 3> kActions = {"GET", "ACTIVATE", "DEACTIVATE"};
constexpr std::array<std::string_view, 3> kAlarms = {"NONE", "NOSPACE", "CORRUPT"};

std::string CompareText(const Compare& compare) {
  const bool is_value = compare.target == Compare::Target::kValue;
  Fields fields(is_value ? Form::kOld : Form::kPlain);
  fields.Choice("result", compare.result, kResults).Choice("target", compare.target, kTargets);
  fields.Bytes("key", compare.key);
  if (is_value) {
    fields.Number("value_size", static_cast<int64_t>(compare.value.size()));
  } else {  // the operand is in a oneof, so etcd prints it even if it is 0
    fields.Add(kOperands.at(static_cast<size_t>(compare.target)), std::to_string(compare.number));
  }
  return fields.Bytes("range_end", compare.range_end).Take();
}

struct OperationText {
  std::string operator()(const RangeRequest& range) const { return "request_range:{" + RequestText(range) + "}"; }
  std::string operator()(const PutRequest& put) const { return "request_put:<" + RequestText(put) + ">"; }
  std::string operator()(const DeleteRangeRequest& range) const {
    return "request_delete_range:{" + RequestText(range) + "}";
  }
  std::string operator()(const std::shared_ptr<const TxnRequest>& txn) const {
    if (txn == nullptr) return "";  // an operation without a request
    return "request_txn:<" + RequestText(*txn) + ">";
  }
};

template <typename Item, typename Text>
std::string Joined(const std::vector<Item>& items, Text text) {
  std::string all;
  for (const Item& item : items) {
    if (&item != &items.front()) all += ' ';
    all += text(item);
  }
  return all;
}

// With leading zeros, unlike the IDs of members.
std::string LeaseText(LeaseId id) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(id.value));
  return text.data();
}

std::string Same(const std::string& text) { return text; }

std::string RevokeText(LeaseId id) { return "lease_revoke:<id:" + LeaseText(id) + ">"; }

struct BodyText {
  std::string operator()(const PutRequest& put) const { return "put:<" + RequestText(put) + ">"; }
  std::string operator()(const TxnRequest& txn) const { return "txn:<" + RequestText(txn) + ">"; }
  std::string operator()(const DeleteRangeRequest& range) const { return "delete_range:{" + RequestText(range) + "}"; }
  std::string operator()(const CompactionRequest& compaction) const {
    Fields fields(Form::kPlain);
    fields.Number("revision", compaction.revision.value).Flag("physical", compaction.physical);
    return "compaction:{" + fields.Take() + "}";
  }
  std::string operator()(const LeaseGrantRequest& grant) const {
    return "lease_grant:<ttl:" + std::to_string(grant.ttl) + "-second id:" + LeaseText(grant.id) + ">";
  }
  std::string operator()(const LeaseRevokeRequest& revoke) const { return RevokeText(revoke.id); }
  std::string operator()(const LeaseExpiryRequest& expiry) const {
    const size_t shown = std::min(expiry.ids.size(), kLeasesShown);
    const std::vector<LeaseId> first(expiry.ids.begin(), expiry.ids.begin() + static_cast<std::ptrdiff_t>(shown));
    const size_t more = expiry.ids.size() - shown;
    return Joined(first, RevokeText) + (more == 0 ? "" : " and " + std::to_string(more) + " more");
  }
  std::string operator()(const LeaseCheckpointRequest& checkpoint) const {
    return "lease_checkpoint:{leases:" + std::to_string(checkpoint.leases.size()) + "}";
  }
  std::string operator()(const MemberAddRequest& add) const {
    return "member_add:{ID:" + Hexadecimal(add.id) + " peerURLs:[" + Joined(add.peer_urls, Same) + "]" +
           (add.is_learner ? " isLearner:true}" : "}");
  }
  std::string operator()(const MemberRemoveRequest& remove) const {
    return "member_remove:{ID:" + Hexadecimal(remove.id) + "}";
  }
  std::string operator()(const MemberPromoteRequest& promote) const {
    return "member_promote:{ID:" + Hexadecimal(promote.id) + "}";
  }
  std::string operator()(const MemberUpdateRequest& update) const {
    return "member_update:{ID:" + Hexadecimal(update.id) + " peerURLs:[" + Joined(update.peer_urls, Same) + "]}";
  }
  std::string operator()(const MemberPublishRequest& publish) const {
    return "cluster_member_attr_set:{member_ID:" + Hexadecimal(publish.id) + " name:" + publish.name +
           " client_urls:[" + Joined(publish.client_urls, Same) + "]}";
  }
  std::string operator()(const MemberBootstrapRequest& bootstrap) const {
    return "members:[" + Joined(bootstrap.members, [](const Member& member) { return member.name; }) + "]";
  }
  std::string operator()(const FormatRaiseRequest& raise) const {
    return "format_raise:{format:" + std::to_string(raise.format) + " version:" + raise.version + "}";
  }
  std::string operator()(const VotersRequest& voters) const {
    return "voters:{ids:[" + Joined(voters.ids, Hexadecimal) + "] why:" + Quoted(voters.why, Form::kPlain) + "}";
  }
  std::string operator()(const SettingRequest& setting) const {
    return "setting:{" + Fields(Form::kPlain).Bytes("name", setting.name).Bytes("value", ShownValue(setting)).Take() +
           "}";
  }
  std::string operator()(const RecoveryRequest& recovery) const {
    return "recovery:{lost:[" + Joined(recovery.lost, Hexadecimal) +
           "] last_term:" + std::to_string(recovery.last_term) + " last_index:" + std::to_string(recovery.last_index) +
           "}";
  }
  std::string operator()(const IncidentRequest& incident) const {
    return "incident:{ID:" + Hexadecimal(incident.member_id) + "}";
  }
  std::string operator()(const AuthRequest& auth) const {
    return std::string(AuthRequestName(auth.kind)) + ":{" +
           Fields(Form::kPlain).Bytes("user", auth.user).Bytes("role", auth.role).Take() + "}";
  }
  std::string operator()(const MoveRequest& move) const {
    return std::string(MoveRequestName(move.kind)) + ":{number:" + std::to_string(move.number) + "}";
  }
  std::string operator()(const ArchiveRequest& archive) const {
    return std::string(ArchiveRequestName(archive.kind)) + ":{timeline:" + Hexadecimal(archive.timeline) + "}";
  }
  // The hashes of join tokens stay out of logs.
  std::string operator()(const MemberJoinRequest& join) const {
    return "member_join:{ID:" + Hexadecimal(join.id) + " name:" + join.name + " peerURLs:[" +
           Joined(join.peer_urls, Same) + "]}";
  }
  std::string operator()(const TokenCreateRequest& token) const {
    return "token_create:{expires:" + std::to_string(token.expires) + "}";
  }
  std::string operator()(const TokensRevokeRequest&) const { return "tokens_revoke:{}"; }
  std::string operator()(const AlarmRequest& alarm) const {
    Fields fields(Form::kPlain);
    fields.Choice("action", alarm.action, kActions);
    if (alarm.member_id != 0) fields.Add("memberID", std::to_string(alarm.member_id));
    return "alarm:{" + fields.Choice("alarm", alarm.alarm, kAlarms).Take() + "}";
  }
};

}  // namespace

std::string RequestText(const RangeRequest& request) {
  return Fields(Form::kPlain)
      .Bytes("key", request.key)
      .Bytes("range_end", request.range_end)
      .Number("limit", request.limit)
      .Number("revision", request.revision.value)
      .Choice("sort_order", request.sort_order, kOrders)
      .Choice("sort_target", request.sort_target, kSortTargets)
      .Flag("serializable", request.serializable)
      .Flag("keys_only", request.keys_only)
      .Flag("count_only", request.count_only)
      .Number("min_mod_revision", request.min_mod_revision.value)
      .Number("max_mod_revision", request.max_mod_revision.value)
      .Number("min_create_revision", request.min_create_revision.value)
      .Number("max_create_revision", request.max_create_revision.value)
      .Take();
}

std::string RequestText(const PutRequest& request) {
  return Fields(Form::kOld)
      .Bytes("key", request.key)
      .Number("value_size", static_cast<int64_t>(request.value.size()))
      .Number("lease", request.lease.value)
      .Flag("prev_kv", request.prev_kv)
      .Flag("ignore_value", request.ignore_value)
      .Flag("ignore_lease", request.ignore_lease)
      .Take();
}

std::string RequestText(const DeleteRangeRequest& request) {
  return Fields(Form::kPlain)
      .Bytes("key", request.key)
      .Bytes("range_end", request.range_end)
      .Flag("prev_kv", request.prev_kv)
      .Take();
}

std::string RequestText(const TxnRequest& request) {
  const auto operation = [](const RequestOp& op) { return std::visit(OperationText(), op); };
  return "compare:<" + Joined(request.compare, CompareText) + "> success:<" + Joined(request.success, operation) +
         "> failure:<" + Joined(request.failure, operation) + ">";
}

std::string ProposalText(const WriteRequest& request, uint64_t id) {
  const bool braces = std::holds_alternative<DeleteRangeRequest>(request) ||
                      std::holds_alternative<CompactionRequest>(request) ||
                      std::holds_alternative<AlarmRequest>(request);
  const std::string number = "ID:" + std::to_string(id);
  return (braces ? "header:{" + number + "} " : "header:<" + number + "> ") + std::visit(BodyText(), request);
}

std::string ShownValue(const SettingRequest& setting) {
  const bool is_secret = setting.name == kWitnessSetting || setting.name == kClusterFileSetting ||
                         setting.name.starts_with(kSecretSettings);
  return is_secret && !setting.value.empty() ? "(hidden)" : setting.value;
}

std::string_view AlarmName(AlarmType alarm) {
  const auto index = static_cast<size_t>(alarm);
  return index < kAlarms.size() ? kAlarms[index] : "UNKNOWN";
}

}  // namespace regent::api
