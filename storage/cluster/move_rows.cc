#include "storage/cluster/move_rows.h"

#include <type_traits>

#include "storage/disk/crc32c.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::storage {
namespace {

// Calls `visit` with the stored fields, in order. `has_more` gets the first of the fields that may be left out.
template <typename Struct, typename Visit, typename HasMore>
void VisitMoveFields(Struct& of, Visit visit, [[maybe_unused]] HasMore has_more) {
  using Plain = std::remove_const_t<Struct>;
  if constexpr (std::is_same_v<Plain, MoveRecord>) {
    visit(of.state.phase, of.state.fence, of.salt, of.returned_fence, of.owed_revisions, of.check, of.quiet_seconds,
          of.compared, of.different, of.different_key);
    if (has_more(of.copied_revision)) visit(of.copied_revision, of.switched_revision);
  } else if constexpr (std::is_same_v<Plain, MoveSource>) {
    visit(of.urls, of.authorities, of.certificate, of.key, of.user, of.password, of.cluster_id, of.version,
          of.empty_row);
    if (has_more(of.is_kine)) visit(of.is_kine);
  } else if constexpr (std::is_same_v<Plain, MoveEvidence>) {
    visit(of.at, of.source_revision, of.lag_ms, of.equal_hashes, of.hashed_revision, of.hashed_at, of.watched_since,
          of.direct_writes, of.copy, of.problem, of.difference, of.hashed_fence, of.checked, of.refusal, of.abandoned);
    if (has_more(of.evaluated.phase))
      visit(of.evaluated.phase, of.evaluated.fence, of.findings, of.voters, of.quota_bytes, of.evaluated_source);
  } else if constexpr (std::is_same_v<Plain, SourceFinding>) {
    visit(of.name, of.warns, of.stops, of.text, of.keys);
  } else if constexpr (std::is_same_v<Plain, EtcdMember>) {
    visit(of.name, of.peer_urls, of.has_url);
  } else if constexpr (std::is_same_v<Plain, DirectWrite>) {
    visit(of.key, of.at);
  } else {
    visit(of.puts, of.compared, of.different, of.different_key);
    if (has_more(of.leases)) visit(of.leases);
  }
}

template <typename Value>
void WriteMoveValue(std::string& out, const Value& value) {
  if constexpr (std::is_scalar_v<Value>) {
    api::AppendVarint(out, static_cast<uint64_t>(value));
  } else if constexpr (std::is_same_v<Value, std::string>) {
    AppendText(out, value);
  } else if constexpr (requires { value.size(); }) {
    api::AppendVarint(out, value.size());
    for (const auto& element : value) WriteMoveValue(out, element);
  } else {
    VisitMoveFields(
        value, [&out](const auto&... fields) { (WriteMoveValue(out, fields), ...); },
        []<typename First>(const First& first) { return first != First(); });
  }
}

template <typename Value>
void ReadMoveValue(RowReader& reader, Value& value) {
  if constexpr (std::is_scalar_v<Value>) {
    value = static_cast<Value>(reader.Varint());
  } else if constexpr (std::is_same_v<Value, std::string>) {
    value = reader.Text();
  } else if constexpr (requires { value.size(); }) {
    value.clear();
    for (uint64_t left = reader.Varint(); left > 0 && !reader.malformed(); --left)
      ReadMoveValue(reader, value.emplace_back());
  } else {
    VisitMoveFields(
        value, [&reader](auto&... fields) { (ReadMoveValue(reader, fields), ...); },
        [&reader](const auto&) { return !reader.rest().empty(); });
  }
}

template <typename Struct>
std::string EncodeMoveStruct(const Struct& value) {
  std::string out;
  WriteMoveValue(out, value);
  return out;
}

template <typename Struct>
bool ParseMoveStruct(std::string_view bytes, Struct& value) {
  RowReader reader(bytes);
  ReadMoveValue(reader, value);
  return !reader.malformed() && reader.rest().empty();
}

}  // namespace

std::string EncodeMoveState(const MoveRecord& record) { return EncodeMoveStruct(record); }
std::string EncodeMoveSource(const MoveSource& source) { return EncodeMoveStruct(source); }
std::string EncodeMoveEvidence(const MoveEvidence& evidence) { return EncodeMoveStruct(evidence); }
std::string EncodeMoveReport(const MoveReport& report) { return EncodeMoveStruct(report); }

int64_t DigestOfSource(const MoveSource& source) {
  const MoveSource open{.urls = source.urls, .authorities = source.authorities, .certificate = source.certificate};
  return int64_t{Crc32c(EncodeMoveSource(open))} + 1;
}

bool ParseMoveRow(std::string_view row, std::string_view value, MoveRecord& record) {
  if (row == kMoveStateRow) return ParseMoveStruct(value, record) && record.state.phase <= MovePhase::kLeaving;
  if (row == kMoveSourceRow) return ParseMoveStruct(value, record.source);
  return row == kMoveEvidenceRow && ParseMoveStruct(value, record.evidence = {});
}

std::optional<MoveReport> ParseMoveReport(std::string_view bytes) {
  MoveReport report;
  return ParseMoveStruct(bytes, report) ? std::optional(std::move(report)) : std::nullopt;
}

}  // namespace regent::storage
