#include "server/healing/witness/objects.h"

#include <charconv>

#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr uint64_t kCheckedInMax = uint64_t{1} << 60;  // a term or an index; far from an overflow

}  // namespace

std::string WitnessFolder(uint32_t witness) { return "witness/" + storage::ToHex(witness, 8) + "/"; }

std::string CheckInName(uint32_t witness, raft::NodeId member) {
  return WitnessFolder(witness) + storage::ToHex(member.value);
}

std::string BidName(uint32_t witness, uint64_t pact, raft::NodeId member, uint64_t number) {
  return WitnessFolder(witness) + storage::ToHex(pact) + "/" + storage::ToHex(member.value) + "-" +
         std::to_string(number);
}

std::string TrialName(uint64_t number) { return "witness/test-" + storage::ToHex(number); }

std::string EncodeCheckIn(raft::LogEnd applied) {
  return std::string(storage::kCheckInFormat) + std::to_string(applied.term.value) + " " +
         std::to_string(applied.index.value) + "\n";
}

std::optional<raft::LogEnd> ParseCheckIn(std::string_view bytes) {
  if (!bytes.starts_with(storage::kCheckInFormat)) return std::nullopt;
  const std::string_view term = bytes.substr(storage::kCheckInFormat.size());
  const std::string_view index = term.substr(term.find(' ') + 1);
  raft::LogEnd applied;
  std::from_chars(term.data(), term.data() + term.size(), applied.term.value);
  std::from_chars(index.data(), index.data() + index.size(), applied.index.value);
  const bool is_valid =
      applied.term.value < kCheckedInMax && applied.index.value < kCheckedInMax && EncodeCheckIn(applied) == bytes;
  return is_valid ? std::optional(applied) : std::nullopt;
}

}  // namespace regent::server
