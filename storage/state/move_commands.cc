#include "storage/state/move_commands.h"

#include <memory>
#include <utility>

#include "api/contract/auth_wire.h"
#include "storage/disk/formats.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::storage {

absl::Status ErrArchiveInMove() {
  return absl::FailedPreconditionError("the cluster has an archive, which cannot follow etcd: run regent archive stop");
}

absl::Status CheckWayBack(const MoveSource& source, bool has_archive) {
  if (!source.is_kine) return has_archive ? ErrArchiveInMove() : absl::OkStatus();
  return absl::FailedPreconditionError(
      "there is no way back to kine, which cannot restore a snapshot: run regent move finish");
}

api::MoveRequest MoveCommand(MoveKind kind, const MoveState& seen, int64_t number, std::string data) {
  return {kind, static_cast<uint8_t>(seen.phase), seen.fence, number, std::move(data)};
}

api::MoveRequest TransitionCommand(const MoveState& seen, MovePhase to) {
  return MoveCommand(MoveKind::kTransition, seen, static_cast<int64_t>(to));
}

uint8_t FormatOfMove(const api::MoveRequest& command) {
  MoveRecord record;
  if (command.kind == MoveKind::kSource) ParseMoveRow(kMoveSourceRow, command.data, record);
  if (command.kind == MoveKind::kEvidence) ParseMoveRow(kMoveEvidenceRow, command.data, record);
  const bool has_leases =
      command.kind == MoveKind::kReport && !ParseMoveReport(command.data).value_or(MoveReport()).leases.empty();
  if (has_leases || record.evidence.evaluated.phase != MovePhase::kNone) return kFindingsFormat;
  return record.source.is_kine ? kKineFormat : kMoveFormat;
}

api::MoveRequest RevisionsCommand(const SourceRevisions& revisions) {
  std::string data;
  api::AppendVarint(data, static_cast<uint64_t>(revisions.through));
  for (const SourceChange& change : revisions.changes) {
    api::AppendVarint(data, static_cast<uint64_t>(change.position.revision));
    api::AppendVarint(data, change.position.sub);
    AppendText(data, change.key);
    AppendText(data, change.rest);
  }
  return MoveCommand(MoveKind::kRevisions, {}, revisions.after, std::move(data));
}

std::optional<SourceRevisions> RevisionsIn(const api::MoveRequest& command) {
  RowReader reader(command.data);
  SourceRevisions revisions{.after = command.number, .through = reader.Int64()};
  while (!reader.rest().empty()) {
    revisions.changes.push_back({{reader.Int64(), static_cast<uint32_t>(reader.Varint())},
                                 std::string(reader.Text()),
                                 std::string(reader.Text())});
  }
  return reader.malformed() ? std::nullopt : std::optional(std::move(revisions));
}

api::MoveRequest LeasesCommand(const MoveState& seen, const LeaseTtls& changes) {
  std::string data;
  for (const auto& [id, ttl] : changes) {
    api::AppendVarint(data, static_cast<uint64_t>(id));
    api::AppendVarint(data, static_cast<uint64_t>(ttl));
  }
  return MoveCommand(MoveKind::kLeases, seen, 0, std::move(data));
}

std::optional<LeaseTtls> LeasesIn(const api::MoveRequest& command) {
  RowReader reader(command.data);
  LeaseTtls changes;
  while (!reader.rest().empty()) {
    const int64_t id = reader.Int64(), ttl = reader.Int64();
    if (reader.malformed() || id == 0 || ttl < 0) return std::nullopt;
    changes[id] = ttl;
  }
  return changes;
}

api::MoveRequest UsersCommand(const MoveState& seen, const api::AuthState& users) {
  std::string data(1, users.enabled ? '\1' : '\0');
  const auto add = [&data](char is_user, std::string_view name, std::string_view encoded) {
    data += is_user;
    AppendText(data, name);
    AppendText(data, encoded);
  };
  for (const auto& [name, role] : users.roles) add('\0', name, api::EncodeRole(name, *role));
  for (const auto& [name, user] : users.users) add('\1', name, api::EncodeUser(name, *user));
  return MoveCommand(MoveKind::kUsers, seen, static_cast<int64_t>(users.revision), std::move(data));
}

std::optional<api::AuthState> UsersIn(const api::MoveRequest& command) {
  RowReader reader(command.data);
  api::AuthState users{.enabled = reader.Byte() != 0, .revision = static_cast<uint64_t>(command.number)};
  while (!reader.rest().empty()) {
    const bool is_user = reader.Byte() != 0;
    const std::string name(reader.Text());
    if (is_user) {
      std::optional<api::User> user = api::ParseUser(reader.Text());
      if (!user.has_value()) return std::nullopt;
      user->tokens_since = users.revision;
      users.PutUser(name, *std::move(user));
    } else {
      std::optional<api::Role> role = api::ParseRole(reader.Text());
      if (!role.has_value() || !users.users.empty()) return std::nullopt;
      users.roles.emplace(name, std::make_shared<const api::Role>(*std::move(role)));
    }
  }
  return reader.malformed() || users.revision == 0 ? std::nullopt : std::optional(std::move(users));
}

}  // namespace regent::storage
