// What a configuration entry changes, for the checkers.
#pragma once

#include <optional>
#include <utility>

#include "raft/configuration.h"
#include "storage/state/command.h"

namespace regent::sim {

struct MembershipChange {
  raft::Configuration configuration;
  storage::Command command;
};

// nullopt: the entry has no configuration, or one without a command.
inline std::optional<MembershipChange> MembershipChangeIn(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kConfiguration) return std::nullopt;
  const std::optional<raft::ConfigurationEntry> decoded = raft::DecodeConfigurationEntry(entry.data);
  if (!decoded.has_value() || decoded->context.empty()) return std::nullopt;
  absl::StatusOr<storage::Command> command = storage::DecodeCommand(decoded->context);
  if (!command.ok()) return std::nullopt;
  return MembershipChange{.configuration = decoded->configuration, .command = *std::move(command)};
}

}  // namespace regent::sim
