// Takes arbitrary bytes as a response of etcd, and as the data of a move's commands and rows.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "server/features/move/source_version.h"
#include "server/features/move/watched_revisions.h"
#include "storage/state/move_commands.h"

namespace regent {
namespace {

void ReadAsResponse(std::string_view input) {
  const auto decode = [input](const auto&... requests) { (requests.decode(input).IgnoreError(), ...); };
  decode(server::TxnOnSource({}), server::NoKeyOnSource(), server::LeasesOnSource(), server::AlarmOnSource({}),
         server::TimeToLiveOnSource({}, true), server::StatusOnSource(), server::HashOnSource(),
         server::MembersOnSource(), server::LeaseOnSource({}));
  if (const auto piece = server::DecodeSnapshotResponse(input); piece.ok() && !input.contains(piece->bytes))
    std::abort();
  if (server::SourceVersion::Of(input).CanBeFenced() && !input.contains('3')) std::abort();
  if (const auto range = server::NoKeyOnSource().decode(input);
      range.ok() && std::ssize(server::KeysIn(range->kvs)) != range->kvs.count())
    std::abort();
  if (server::WatchedRevisions kine(1, server::WatchedRevisions::Of::kKine);
      kine.Add(input).ok() && kine.Take().through < 1)
    std::abort();
  server::WatchedRevisions watched(1);
  if (!watched.Add(input).ok()) return;
  const storage::SourceRevisions revisions = watched.Take();
  if (revisions.through != (revisions.changes.empty() ? 1 : revisions.changes.back().position.revision)) std::abort();
  const api::MoveRequest command = storage::RevisionsCommand(revisions);
  if (storage::RevisionsCommand(storage::RevisionsIn(command).value_or(storage::SourceRevisions())) != command)
    std::abort();
}

void ReadAsCommand(std::string_view input) {
  const api::MoveRequest command{.number = 1, .data = std::string(input)};
  storage::RevisionsIn(command);
  storage::UsersIn(command);
  storage::ParseMoveReport(input);
  const auto leases = storage::LeasesIn(command);
  if (leases.has_value() && storage::LeasesIn(storage::LeasesCommand({}, *leases)) != leases) std::abort();
  storage::MoveRecord read, again;
  storage::ParseMoveRow(storage::kMoveStateRow, input, read);
  storage::ParseMoveRow(storage::kMoveEvidenceRow, input, read);
  if (!storage::ParseMoveRow(storage::kMoveSourceRow, input, read)) return;
  if (!storage::ParseMoveRow(storage::kMoveSourceRow, storage::EncodeMoveSource(read.source), again) ||
      again.source != read.source)
    std::abort();
}

}  // namespace
}  // namespace regent

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  regent::ReadAsResponse(input);
  regent::ReadAsCommand(input);
  return 0;
}
