// A *command* is the payload of an entry in Raft's log. This file has two facts that the encoder (command.cc) and the
// decoder (command_decoder.cc) share, and is only for those two: the number that identifies each kind of command in the
// encoding, and the *format* that a command needs.
//
// Formats make rolling upgrades safe. Each addition to the commands has a format number (storage/disk/formats.h), and a
// cluster uses a command only when all its members can read that format.
#pragma once

#include <algorithm>
#include <cstdint>
#include <variant>

#include "api/contract/requests.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"
#include "storage/state/move_commands.h"

namespace regent::storage {

// These numbers are stored in the log, so they must never change.
enum class CommandKind : uint8_t {
  kRange = 0,
  kPut = 1,
  kDeleteRange = 2,
  kTxn = 3,
  kCompaction = 4,
  kLeaseGrant = 5,
  kLeaseRevoke = 6,
  kAlarm = 7,
  kLeaseExpiry = 8,
  kMemberAdd = 9,
  kMemberRemove = 10,
  kMemberPromote = 11,
  kMemberUpdate = 12,
  kMemberPublish = 13,
  kMemberBootstrap = 14,
  kFormatRaise = 15,
  kVoters = 16,
  kSetting = 17,
  kRecovery = 18,
  kMemberJoin = 19,
  kTokenCreate = 20,
  kTokensRevoke = 21,
  kAutomaticAlarm = 22,
  kMemberRetire = 23,
  kIncident = 24,
  kAuth = 25,
  kCaller = 26,  // not a command, but a prefix before the body: the authenticated user
  kSpareJoin = 27,
  kMemberToSpare = 28,
  kArchive = 29,
  kMove = 30,
  kWriteName = 31,  // a prefix before the caller: the idempotency key of a forwarded write
  kLeaseCheckpoint = 32,
};

template <typename... Requests>
inline bool IsOneOfCommands(const api::WriteRequest& body) {
  return (std::holds_alternative<Requests>(body) || ...);
}

// Parts of NeededFormat: whether the request uses something that kRepairsFormat, kAuthFormat or kSparesFormat has
// added.
inline bool NeedsRepairsFormat(const api::WriteRequest& body) {
  if (const auto* alarm = std::get_if<api::AlarmRequest>(&body)) return alarm->automatic;
  if (const auto* remove = std::get_if<api::MemberRemoveRequest>(&body)) return remove->retires;
  return std::holds_alternative<api::IncidentRequest>(body);
}

inline bool NeedsAuthFormat(const api::WriteRequest& body) {
  const auto* setting = std::get_if<api::SettingRequest>(&body);
  return std::holds_alternative<api::AuthRequest>(body) ||
         (setting != nullptr && FormatOfSetting(setting->name) == kAuthFormat);
}

inline bool NeedsSparesFormat(const api::WriteRequest& body) {
  if (const auto* join = std::get_if<api::MemberJoinRequest>(&body)) return join->as_spare;
  if (const auto* remove = std::get_if<api::MemberRemoveRequest>(&body)) return remove->becomes_spare;
  return false;
}

// The lowest format that can express the command.
inline uint8_t NeededFormat(const Command& command) {
  const api::WriteRequest& body = command.body;
  if (std::holds_alternative<api::LeaseCheckpointRequest>(body)) return kLeaseCheckpointsFormat;
  if (command.caller.name.id != 0) return kNamedWritesFormat;
  if (const auto* raise = std::get_if<api::FormatRaiseRequest>(&body)) {
    return std::max<uint8_t>(raise->format, 2);  // no cluster has to be raised to 1
  }
  if (const auto* setting = std::get_if<api::SettingRequest>(&body)) {
    return std::max<uint8_t>(FormatOfSetting(setting->name), command.caller.revision != 0 ? kAuthFormat : 0);
  }
  if (const auto* move = std::get_if<api::MoveRequest>(&body)) return FormatOfMove(*move);
  if (std::holds_alternative<api::ArchiveRequest>(body)) return kArchiveFormat;
  if (NeedsSparesFormat(body)) return kSparesFormat;
  if (command.caller.revision != 0 || NeedsAuthFormat(body)) return kAuthFormat;
  if (NeedsRepairsFormat(body)) return kRepairsFormat;
  const auto* publish = std::get_if<api::MemberPublishRequest>(&body);
  const bool is_new = IsOneOfCommands<api::VotersRequest, api::MemberJoinRequest, api::TokenCreateRequest,
                                      api::TokensRevokeRequest, api::RecoveryRequest>(body) ||
                      (publish != nullptr && !publish->key.empty());
  return is_new ? 2 : 1;
}

}  // namespace regent::storage
