#include "server/transport/peer/note_codec.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/contract/wire.h"
#include "raft/configuration.h"
#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_schema.h"
#include "storage/disk/formats.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::server {
namespace {

using api::AppendVarint;
using storage::AppendSigned;
using storage::AppendText;
using storage::RowReader;

enum class NoteKind : uint8_t {
  kForwardedWrites = 1,
  kWriteRefused = 2,
  kLeaseQuestion = 3,
  kLeaseAnswer = 4,
  kSnapshotOffer = 5,
  kSnapshotFetch = 6,
  kSnapshotPiece = 7,
  kSnapshotEnd = 8,
  kStopRequest = 10,
  kStopAnswer = 11,
  kHashQuestion = 12,
  kHashAnswer = 13,
  kCopyRequest = 15,
  kOfferToLead = 18,
  kReport = 19,
  kReportWithWitness = 20,
  kBucketProbe = 21,
  kProbeAnswer = 22,
  kReportWithFingerprint = 23,
  kMessage = 24,
};

NoteKind KindOf(const ReportDetails& details) {
  if (details.fingerprint.has_value()) return NoteKind::kReportWithFingerprint;
  return details.witness.has_value() ? NoteKind::kReportWithWitness : NoteKind::kReport;
}

// ---- encoding ------------------------------------------------------------------------------------------------------

template <typename Enum>
void AppendEnum(std::string& out, Enum value) {
  out.push_back(static_cast<char>(value));
}

void AppendTexts(std::string& out, const std::vector<std::string>& texts) {
  size_t bytes = 0;
  for (const std::string& text : texts) bytes += text.size() + 10;
  out.reserve(out.size() + bytes + 10);
  AppendVarint(out, texts.size());
  for (const std::string& text : texts) AppendText(out, text);
}

struct NoteWriter {
  std::string& out;

  void operator()(const ForwardedWrites& note) const {
    AppendEnum(out, NoteKind::kForwardedWrites);
    AppendTexts(out, note.commands);
  }
  void operator()(const WriteRefused& note) const {
    AppendEnum(out, NoteKind::kWriteRefused);
    AppendVarint(out, note.sequence);
    AppendEnum(out, note.why.code());
    AppendText(out, std::string(note.why.message()));
  }
  void operator()(const LeaseQuestion& note) const {
    AppendEnum(out, NoteKind::kLeaseQuestion);
    AppendVarint(out, note.number);
    AppendEnum(out, note.kind);
    AppendSigned(out, note.lease.value);
  }
  void operator()(const LeaseAnswer& note) const {
    AppendEnum(out, NoteKind::kLeaseAnswer);
    AppendVarint(out, note.number);
    AppendEnum(out, note.outcome);
    AppendSigned(out, note.ttl);
    AppendSigned(out, note.granted_ttl);
    out.push_back(0);
  }
  void operator()(const SnapshotOffer& note) const {
    AppendEnum(out, NoteKind::kSnapshotOffer);
    const storage::SnapshotFacts& facts = note.facts;
    for (const uint64_t number :
         {note.number, note.term.value, facts.index.value, facts.term.value, facts.configuration.index.value}) {
      AppendVarint(out, number);
    }
    AppendText(out, raft::Encode(raft::ConfigurationEntry{.configuration = facts.configuration.configuration}));
    AppendVarint(out, note.files.size());
    for (const storage::SnapshotFile& file : note.files) {
      AppendText(out, file.name);
      AppendVarint(out, file.bytes);
    }
  }
  void operator()(const SnapshotFetch& note) const {
    AppendEnum(out, NoteKind::kSnapshotFetch);
    for (const uint64_t number : {note.number, note.file, note.offset}) AppendVarint(out, number);
  }
  void operator()(const SnapshotPiece& note) const {
    out.reserve(out.size() + note.bytes.size() + 50);
    AppendEnum(out, NoteKind::kSnapshotPiece);
    for (const uint64_t number : {note.number, note.file, note.offset}) AppendVarint(out, number);
    AppendText(out, note.bytes);
  }
  void operator()(const SnapshotEnd& note) const {
    AppendEnum(out, NoteKind::kSnapshotEnd);
    AppendVarint(out, note.number);
    AppendEnum(out, note.installed);
  }
  void operator()(const OfferToLead& /*note*/) const { AppendEnum(out, NoteKind::kOfferToLead); }
  void operator()(const StopRequest& note) const {
    AppendEnum(out, NoteKind::kStopRequest);
    AppendVarint(out, note.number);
  }
  void operator()(const StopAnswer& note) const {
    AppendEnum(out, NoteKind::kStopAnswer);
    AppendVarint(out, note.number);
    out.push_back(note.yes ? 1 : 0);
  }
  void operator()(const HashQuestion& note) const {
    AppendEnum(out, NoteKind::kHashQuestion);
    AppendVarint(out, note.number);
    for (const int64_t revision : {note.revision, note.compacted}) AppendSigned(out, revision);
  }
  void operator()(const HashAnswer& note) const {
    AppendEnum(out, NoteKind::kHashAnswer);
    AppendVarint(out, note.number);
    AppendEnum(out, note.outcome);
    AppendVarint(out, note.hash);
    for (const int64_t revision : {note.compacted, note.revision}) AppendSigned(out, revision);
  }
  void operator()(const MemberReport& note) const {
    AppendEnum(out, KindOf(note.details));
    for (const uint64_t number : {note.leader.value, note.last_term.value, note.last_index.value, note.applied.value,
                                  static_cast<uint64_t>(note.step.count())}) {
      AppendVarint(out, number);
    }
    AppendEnum(out, note.has_space);
    AppendEnum(out, note.stopping);
    Append(note.details);
  }
  void Append(const ReportDetails& details) const {
    for (const uint64_t number :
         {details.applied.term.value, details.applied.index.value, details.receiver_applied.value})
      AppendVarint(out, number);
    AppendEnum(out, details.receiver_conflicts);
    AppendEnum(out, details.outdated);
    AppendVarint(out, details.silent.size());
    for (const raft::NodeId id : details.silent) AppendVarint(out, id.value);
    AppendSigned(out, details.quota_bytes);
    for (const uint64_t number : {details.data_bytes, details.free_bytes, details.repairs}) AppendVarint(out, number);
    AppendText(out, details.version);
    AppendText(out, details.problem);
    const Capacity& capacity = details.capacity;
    for (const uint64_t bytes : {capacity.disk_bytes, capacity.memory_bytes}) AppendVarint(out, bytes);
    for (const uint8_t percent : {capacity.cpu_pressure, capacity.io_pressure, capacity.memory_pressure})
      AppendEnum(out, percent);
    AppendEnum(out, details.may_be_spare);
    AppendVarint(out, details.copies.size());
    for (const CopyProgress& copy : details.copies) {
      for (const uint64_t number : {copy.from, copy.to, copy.bytes, copy.total_bytes, copy.bytes_per_second})
        AppendVarint(out, number);
      AppendEnum(out, copy.is_repair);
    }
    AppendEnum(out, details.progress.ailment);
    AppendVarint(out, static_cast<uint64_t>(details.progress.store_wait.count()));
    AppendVarint(out, static_cast<uint64_t>(details.progress.uptime.count()));
    AppendVarint(out, details.progress.leases_max);
    AppendVarint(out, details.progress.unreached.size());
    for (const raft::NodeId id : details.progress.unreached) AppendVarint(out, id.value);
    AppendText(out, details.progress.padding);
    if (details.fingerprint.has_value()) {
      AppendVarint(out, details.fingerprint->term.value);
      AppendVarint(out, details.fingerprint->crc);
      AppendEnum(out, details.receiver_differs);
      AppendEnum(out, details.witness.has_value());
    }
    if (details.witness.has_value()) Append(*details.witness);
  }
  void Append(const ReportWitness& witness) const {
    AppendVarint(out, witness.id);
    AppendEnum(out, witness.has_checked_in);
    AppendVarint(out, witness.partners.size());
    for (const raft::NodeId id : witness.partners) AppendVarint(out, id.value);
    AppendVarint(out, witness.spent_pact);
    for (const bool flag : {witness.has_lost, witness.is_leaving, witness.holds_up_clients}) AppendEnum(out, flag);
    AppendText(out, witness.problem);
  }
  void operator()(const BucketProbe& note) const {
    AppendEnum(out, NoteKind::kBucketProbe);
    AppendVarint(out, note.number);
    AppendEnum(out, note.kind);
    AppendText(out, note.access);
    AppendVarint(out, note.object);
    AppendText(out, note.bytes);
  }
  void operator()(const ProbeAnswer& note) const {
    AppendEnum(out, NoteKind::kProbeAnswer);
    AppendVarint(out, note.number);
    AppendEnum(out, note.has_failed);
    AppendText(out, note.text);
  }
  void operator()(const CopyRequest& note) const {
    AppendEnum(out, NoteKind::kCopyRequest);
    for (const uint64_t number : {note.base.term.value, note.base.index.value}) AppendVarint(out, number);
    AppendText(out, note.problem);
  }
};

// ---- decoding ------------------------------------------------------------------------------------------------------

constexpr uint64_t kTextsMax = 1 << 20;  // per note; a decoded text needs more memory than its encoding

// After the first invalid value `bad` stays set, and all further values are empty.
struct NoteReader {
  RowReader rest;
  bool bad = false;

  uint64_t Varint() { return rest.Varint(); }
  uint64_t Position() {  // a term or an index
    const uint64_t value = rest.Varint();
    bad = bad || value > kPositionMax;
    return value;
  }
  int64_t Signed() { return rest.Signed(); }
  uint32_t Hash() {
    const uint64_t value = rest.Varint();
    bad = bad || value > UINT32_MAX;
    return static_cast<uint32_t>(value);
  }
  template <typename Enum>
  Enum EnumByte(Enum last) {
    const uint8_t value = rest.Byte();
    bad = bad || value > static_cast<uint8_t>(last);
    return bad ? Enum{} : static_cast<Enum>(value);
  }
  std::string Text() {
    const std::string_view text = rest.Text();
    bad = failed();
    return bad ? std::string() : std::string(text);
  }
  std::vector<std::string> Texts() {
    std::vector<std::string> texts;
    const uint64_t count = rest.Varint();
    bad = failed() || count > rest.rest().size() || count > kTextsMax;  // an encoded text has at least one byte
    for (uint64_t i = 0; i < count && !bad; ++i) texts.push_back(Text());
    return texts;
  }
  // The code OK is invalid here: it would report success for a request that was refused.
  absl::Status Error() {
    const uint8_t code = rest.Byte();
    bad = bad || code == 0 || code > static_cast<uint8_t>(absl::StatusCode::kUnauthenticated);
    const std::string text = Text();
    return absl::Status(static_cast<absl::StatusCode>(code), text);
  }
  SnapshotOffer Offer() {
    SnapshotOffer offer;
    offer.number = Varint(), offer.term.value = Position();
    offer.facts.index.value = Position(), offer.facts.term.value = Position();
    offer.facts.configuration.index.value = Position();
    const std::optional<raft::ConfigurationEntry> configuration = raft::DecodeConfigurationEntry(Text());
    bad = bad || !configuration.has_value();
    if (bad) return offer;
    offer.facts.configuration.configuration = configuration->configuration;
    const uint64_t count = Varint();
    bad = failed() || count > rest.rest().size() || count > storage::kSnapshotFilesMax;
    for (uint64_t i = 0; i < count && !bad; ++i) {
      storage::SnapshotFile file{.name = Text()};
      file.bytes = Varint();
      offer.files.push_back(std::move(file));
      bad = failed();
    }
    return offer;
  }
  bool Flag() { return EnumByte(uint8_t{1}) != 0; }
  std::chrono::microseconds Time() {
    const uint64_t value = rest.Varint();
    bad = bad || value > kNoteTimeMax;
    return std::chrono::microseconds(bad ? 0 : value);
  }
  MemberReport Report() {
    return {.leader = {Varint()},
            .last_term = {Position()},
            .last_index = {Position()},
            .applied = {Position()},
            .step = Time(),
            .has_space = Flag(),
            .stopping = Flag(),
            .details = Details()};
  }
  ReportDetails Details() {
    constexpr uint8_t kPercentMax = 100;
    return {
        .applied = {{Position()}, {Position()}},
        .receiver_applied = {Position()},
        .receiver_conflicts = Flag(),
        .outdated = Flag(),
        .silent = Members(),
        .quota_bytes = Signed(),
        .data_bytes = Position(),
        .free_bytes = Position(),
        .repairs = Varint(),
        .version = Text(),
        .problem = Text(),
        .capacity = {Position(), Position(), EnumByte(kPercentMax), EnumByte(kPercentMax), EnumByte(kPercentMax)},
        .may_be_spare = Flag(),
        .copies = Copies(),
        .progress = {EnumByte(Ailment::kCutOff), Time(), std::chrono::seconds(Hash()), Varint(), Members(), Text()}};
  }
  std::vector<CopyProgress> Copies() {
    std::vector<CopyProgress> copies;
    const uint64_t count = Varint();
    bad = failed() || count > kTextsMax;
    for (uint64_t i = 0; i < count && !bad; ++i) {
      copies.push_back({Varint(), Varint(), Varint(), Varint(), Varint(), Flag()});
      bad = failed() || copies.back().bytes > copies.back().total_bytes;
    }
    return copies;
  }
  LeaseAnswer Lease() {
    const LeaseAnswer answer{Varint(), EnumByte(LeaseAnswer::Outcome::kStopped), Signed(), Signed()};
    EnumByte(uint8_t{0});
    return answer;
  }
  ReportWitness Witness() { return {Hash(), Flag(), Members(), Varint(), Flag(), Flag(), Flag(), Text()}; }
  MemberReport ReportWithWitness() {
    MemberReport report = Report();
    report.details.witness = Witness();
    return report;
  }
  MemberReport ReportWithFingerprint() {
    MemberReport report = Report();
    report.details.fingerprint = {{Position()}, Hash()};
    report.details.receiver_differs = Flag();
    if (Flag()) report.details.witness = Witness();
    return report;
  }
  std::vector<raft::NodeId> Members() {
    std::vector<raft::NodeId> ids;
    const uint64_t count = rest.Varint();
    bad = failed() || count > rest.rest().size() || count > kTextsMax;
    for (uint64_t i = 0; i < count && !bad; ++i) ids.push_back({Varint()});
    return ids;
  }
  bool failed() const { return bad || rest.malformed(); }
};

PeerNote ReadNote(NoteReader& reader) {
  // The elements of a braced list are evaluated in order.
  switch (reader.EnumByte(NoteKind::kReportWithFingerprint)) {
    case NoteKind::kForwardedWrites:
      return ForwardedWrites{.commands = reader.Texts()};
    case NoteKind::kWriteRefused:
      return WriteRefused{.sequence = reader.Varint(), .why = reader.Error()};
    case NoteKind::kLeaseQuestion:
      return LeaseQuestion{.number = reader.Varint(),
                           .kind = reader.EnumByte(LeaseQuestion::Kind::kTimeToLive),
                           .lease = {reader.Signed()}};
    case NoteKind::kLeaseAnswer:
      return reader.Lease();
    case NoteKind::kSnapshotOffer:
      return reader.Offer();
    case NoteKind::kSnapshotFetch:
      return SnapshotFetch{.number = reader.Varint(), .file = reader.Varint(), .offset = reader.Varint()};
    case NoteKind::kSnapshotPiece:
      return SnapshotPiece{
          .number = reader.Varint(), .file = reader.Varint(), .offset = reader.Varint(), .bytes = reader.Text()};
    case NoteKind::kSnapshotEnd:
      return SnapshotEnd{.number = reader.Varint(), .installed = reader.Flag()};
    case NoteKind::kReport:
      return reader.Report();
    case NoteKind::kReportWithWitness:
      return reader.ReportWithWitness();
    case NoteKind::kReportWithFingerprint:
      return reader.ReportWithFingerprint();
    case NoteKind::kBucketProbe:
      return BucketProbe{reader.Varint(), reader.EnumByte(BucketProbe::Kind::kDelete), reader.Text(), reader.Varint(),
                         reader.Text()};
    case NoteKind::kProbeAnswer:
      return ProbeAnswer{reader.Varint(), reader.Flag(), reader.Text()};
    case NoteKind::kCopyRequest:
      return CopyRequest{.base = {{reader.Position()}, {reader.Position()}}, .problem = reader.Text()};
    case NoteKind::kOfferToLead:
      return OfferToLead();
    case NoteKind::kStopRequest:
      return StopRequest{.number = reader.Varint()};
    case NoteKind::kStopAnswer:
      return StopAnswer{.number = reader.Varint(), .yes = reader.Flag()};
    case NoteKind::kHashQuestion:
      return HashQuestion{.number = reader.Varint(), .revision = reader.Signed(), .compacted = reader.Signed()};
    case NoteKind::kHashAnswer:
      return HashAnswer{.number = reader.Varint(),
                        .outcome = reader.EnumByte(HashAnswer::Outcome::kFailed),
                        .hash = reader.Hash(),
                        .compacted = reader.Signed(),
                        .revision = reader.Signed()};
    case NoteKind::kMessage:
      break;
  }
  reader.bad = true;
  return ForwardedWrites{};
}

}  // namespace

void AppendNote(std::string& out, const PeerNote& note, uint8_t readable) {
  if (readable <= storage::kPreviousFormat || !HasSchema(note)) return std::visit(NoteWriter{out}, note);
  AppendEnum(out, NoteKind::kMessage);
  AppendNoteMessage(out, note);
}

absl::StatusOr<PeerNote> DecodeNote(std::string_view payload) {
  if (payload.starts_with(static_cast<char>(NoteKind::kMessage))) return ParseNoteMessage(payload.substr(1));
  NoteReader reader{RowReader(payload)};
  PeerNote note = ReadNote(reader);
  if (reader.failed()) {
    return absl::InvalidArgumentError(absl::StrCat("a malformed note of ", payload.size(), " bytes"));
  }
  if (!reader.rest.rest().empty()) return absl::InvalidArgumentError("unexpected bytes after the end of a note");
  return note;
}

}  // namespace regent::server
