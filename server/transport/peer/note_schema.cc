#include "server/transport/peer/note_schema.h"

#include <chrono>
#include <cstdint>
#include <format>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "api/contract/proto/peer.pb.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_codec.h"

namespace regent::server {
namespace {

namespace pb = regentpb::peer;
using NodeIdsField = google::protobuf::RepeatedField<uint64_t>;

// Parsed messages need several times the memory of their encoding. The largest note is an offer with the most files.
constexpr size_t kNoteMessageBytesMax = 8 << 20;

void SetIds(NodeIdsField& field, const std::vector<raft::NodeId>& ids) {
  for (const raft::NodeId id : ids) field.Add(id.value);
}

std::vector<raft::NodeId> IdsIn(const NodeIdsField& field) {
  std::vector<raft::NodeId> ids;
  for (const uint64_t id : field) ids.push_back({id});
  return ids;
}

void SetAnswer(pb::Answer& message, uint64_t number, bool yes, const std::string& text = "") {
  message.set_number(number);
  message.set_yes(yes);
  message.set_text(text);
}

void SetWitness(pb::Report::Witness& message, const ReportWitness& witness) {
  message.set_id(witness.id);
  message.set_checked_in(witness.has_checked_in);
  SetIds(*message.mutable_partners(), witness.partners);
  message.set_spent_pact(witness.spent_pact);
  message.set_lost(witness.has_lost);
  message.set_is_leaving(witness.is_leaving);
  message.set_holds_up_clients(witness.holds_up_clients);
  message.set_problem(witness.problem);
}

void SetDetails(pb::Report& message, const ReportDetails& details) {
  message.set_ever_applied_term(details.applied.term.value);
  message.set_ever_applied_index(details.applied.index.value);
  message.set_receiver_applied(details.receiver_applied.value);
  message.set_receiver_conflicts(details.receiver_conflicts);
  message.set_receiver_differs(details.receiver_differs);
  message.set_outdated(details.outdated);
  if (details.fingerprint.has_value()) {
    message.set_fingerprint_term(details.fingerprint->term.value);
    message.set_fingerprint_crc(details.fingerprint->crc);
  }
  SetIds(*message.mutable_silent(), details.silent);
  message.set_quota_bytes(details.quota_bytes);
  message.set_data_bytes(details.data_bytes);
  message.set_free_bytes(details.free_bytes);
  message.set_repairs(details.repairs);
  message.set_version(details.version);
  message.set_problem(details.problem);
  for (const CopyProgress& copy : details.copies) {
    pb::Report::Copy& added = *message.add_copies();
    added.set_sender(copy.from);
    added.set_receiver(copy.to);
    added.set_sent_bytes(copy.bytes);
    added.set_total_bytes(copy.total_bytes);
    added.set_bytes_per_second(copy.bytes_per_second);
    added.set_is_repair(copy.is_repair);
  }
  if (details.witness.has_value()) SetWitness(*message.mutable_witness(), *details.witness);
  message.set_disk_bytes(details.capacity.disk_bytes);
  message.set_memory_bytes(details.capacity.memory_bytes);
  message.set_cpu_pressure(details.capacity.cpu_pressure);
  message.set_io_pressure(details.capacity.io_pressure);
  message.set_memory_pressure(details.capacity.memory_pressure);
  message.set_may_be_spare(details.may_be_spare);
  message.set_ailment(std::to_underlying(details.progress.ailment));
  message.set_store_wait_microseconds(details.progress.store_wait.count());
  message.set_uptime_seconds(details.progress.uptime.count());
  message.set_leases_max(details.progress.leases_max);
  SetIds(*message.mutable_unreached(), details.progress.unreached);
  message.set_padding(details.progress.padding);
}

struct NoteMessageWriter {
  pb::Note& out;

  void operator()(const ForwardedWrites& /*note*/) const { LOG(FATAL) << "forwarded writes have no schema"; }
  void operator()(const SnapshotPiece& /*note*/) const { LOG(FATAL) << "the piece of a snapshot has no schema"; }
  void operator()(const WriteRefused& note) const {
    pb::Refusal& message = *out.mutable_write_refused();
    message.set_sequence(note.sequence);
    message.set_code(note.why.raw_code());
    message.set_text(std::string(note.why.message()));
  }
  void operator()(const LeaseQuestion& note) const {
    pb::LeaseQuestion& message = *out.mutable_lease_question();
    message.set_number(note.number);
    message.set_kind(std::to_underlying(note.kind));
    message.set_lease(note.lease.value);
  }
  void operator()(const LeaseAnswer& note) const {
    pb::LeaseAnswer& message = *out.mutable_lease_answer();
    message.set_number(note.number);
    message.set_outcome(std::to_underlying(note.outcome));
    message.set_ttl(note.ttl);
    message.set_granted_ttl(note.granted_ttl);
  }
  void operator()(const SnapshotOffer& note) const {
    pb::SnapshotOffer& message = *out.mutable_snapshot_offer();
    message.set_number(note.number);
    message.set_term(note.term.value);
    message.set_entry_index(note.facts.index.value);
    message.set_entry_term(note.facts.term.value);
    message.set_configuration_index(note.facts.configuration.index.value);
    message.set_configuration(
        raft::Encode(raft::ConfigurationEntry{.configuration = note.facts.configuration.configuration}));
    for (const storage::SnapshotFile& file : note.files) {
      pb::SnapshotOffer::File& added = *message.add_files();
      added.set_name(file.name);
      added.set_size(file.bytes);
    }
  }
  void operator()(const SnapshotFetch& note) const {
    pb::SnapshotFetch& message = *out.mutable_snapshot_fetch();
    message.set_number(note.number);
    message.set_file(note.file);
    message.set_offset(note.offset);
  }
  void operator()(const SnapshotEnd& note) const {
    SetAnswer(*out.mutable_snapshot_end(), note.number, note.installed);
  }
  void operator()(const MemberReport& note) const {
    pb::Report& message = *out.mutable_report();
    message.set_leader(note.leader.value);
    message.set_last_term(note.last_term.value);
    message.set_last_index(note.last_index.value);
    message.set_applied(note.applied.value);
    message.set_step_microseconds(note.step.count());
    message.set_lacks_space(!note.has_space);
    message.set_stopping(note.stopping);
    SetDetails(message, note.details);
  }
  void operator()(const StopRequest& note) const { out.set_stop_request(note.number); }
  void operator()(const StopAnswer& note) const { SetAnswer(*out.mutable_stop_answer(), note.number, note.yes); }
  void operator()(const HashQuestion& note) const {
    pb::Hash& message = *out.mutable_hash_question();
    message.set_number(note.number);
    message.set_revision(note.revision);
    message.set_compacted(note.compacted);
  }
  void operator()(const HashAnswer& note) const {
    pb::Hash& message = *out.mutable_hash_answer();
    message.set_number(note.number);
    message.set_revision(note.revision);
    message.set_compacted(note.compacted);
    message.set_outcome(std::to_underlying(note.outcome));
    message.set_hash(note.hash);
  }
  void operator()(const CopyRequest& note) const {
    pb::CopyRequest& message = *out.mutable_copy_request();
    message.set_base_term(note.base.term.value);
    message.set_base_index(note.base.index.value);
    message.set_problem(note.problem);
  }
  void operator()(const OfferToLead& /*note*/) const { out.set_offer_to_lead(true); }
  void operator()(const BucketProbe& note) const {
    pb::BucketProbe& message = *out.mutable_bucket_probe();
    message.set_number(note.number);
    message.set_kind(std::to_underlying(note.kind));
    message.set_access(note.access);
    message.set_object(note.object);
    message.set_content(note.bytes);
  }
  void operator()(const ProbeAnswer& note) const {
    SetAnswer(*out.mutable_probe_answer(), note.number, !note.has_failed, note.text);
  }
};

// Checks the ranges of the numbers, which the schema cannot express.
class NoteMessageReader {
 public:
  // nullopt: the kind is unknown.
  std::optional<PeerNote> Read(const pb::Note& note) {
    switch (note.kind_case()) {
      case pb::Note::kWriteRefused:
        return Read(note.write_refused());
      case pb::Note::kLeaseQuestion:
        return Read(note.lease_question());
      case pb::Note::kLeaseAnswer:
        return Read(note.lease_answer());
      case pb::Note::kSnapshotOffer:
        return Read(note.snapshot_offer());
      case pb::Note::kSnapshotFetch: {
        const pb::SnapshotFetch& fetch = note.snapshot_fetch();
        return SnapshotFetch{.number = fetch.number(), .file = fetch.file(), .offset = fetch.offset()};
      }
      case pb::Note::kSnapshotEnd:
        return SnapshotEnd{.number = note.snapshot_end().number(), .installed = note.snapshot_end().yes()};
      case pb::Note::kReport:
        return Read(note.report());
      case pb::Note::kStopRequest:
        return StopRequest{.number = note.stop_request()};
      case pb::Note::kStopAnswer:
        return StopAnswer{.number = note.stop_answer().number(), .yes = note.stop_answer().yes()};
      case pb::Note::kHashQuestion: {
        const pb::Hash& hash = note.hash_question();
        return HashQuestion{.number = hash.number(), .revision = hash.revision(), .compacted = hash.compacted()};
      }
      case pb::Note::kHashAnswer:
        return Read(note.hash_answer());
      case pb::Note::kCopyRequest: {
        const pb::CopyRequest& request = note.copy_request();
        return CopyRequest{.base = {{Position(request.base_term())}, {Position(request.base_index())}},
                           .problem = request.problem()};
      }
      case pb::Note::kOfferToLead:
        return OfferToLead();
      case pb::Note::kBucketProbe:
        return Read(note.bucket_probe());
      case pb::Note::kProbeAnswer: {
        const pb::Answer& answer = note.probe_answer();
        return ProbeAnswer{.number = answer.number(), .has_failed = !answer.yes(), .text = answer.text()};
      }
      case pb::Note::KIND_NOT_SET:
        break;
    }
    return std::nullopt;
  }

  bool is_valid() const { return is_valid_; }

 private:
  template <typename Number>
  Number AtMost(uint64_t value, Number most) {
    if (value <= static_cast<uint64_t>(most)) return static_cast<Number>(value);
    is_valid_ = false;
    return {};
  }
  uint64_t Position(uint64_t value) { return AtMost(value, kPositionMax); }
  uint8_t Percent(uint32_t value) { return AtMost(value, uint8_t{100}); }
  std::chrono::microseconds Time(uint64_t value) { return std::chrono::microseconds(AtMost(value, kNoteTimeMax)); }

  // The code OK would report success for a request that was refused.
  WriteRefused Read(const pb::Refusal& message) {
    is_valid_ = is_valid_ && message.code() != 0;
    return {.sequence = message.sequence(),
            .why = absl::Status(AtMost(message.code(), absl::StatusCode::kUnauthenticated), message.text())};
  }
  LeaseQuestion Read(const pb::LeaseQuestion& message) {
    return {.number = message.number(),
            .kind = AtMost(message.kind(), LeaseQuestion::Kind::kTimeToLive),
            .lease = {message.lease()}};
  }
  LeaseAnswer Read(const pb::LeaseAnswer& message) {
    return {.number = message.number(),
            .outcome = AtMost(message.outcome(), LeaseAnswer::Outcome::kStopped),
            .ttl = message.ttl(),
            .granted_ttl = message.granted_ttl()};
  }
  HashAnswer Read(const pb::Hash& message) {
    return {.number = message.number(),
            .outcome = AtMost(message.outcome(), HashAnswer::Outcome::kFailed),
            .hash = message.hash(),
            .compacted = message.compacted(),
            .revision = message.revision()};
  }
  BucketProbe Read(const pb::BucketProbe& message) {
    return {.number = message.number(),
            .kind = AtMost(message.kind(), BucketProbe::Kind::kDelete),
            .access = message.access(),
            .object = message.object(),
            .bytes = message.content()};
  }
  SnapshotOffer Read(const pb::SnapshotOffer& message) {
    SnapshotOffer offer;
    offer.number = message.number();
    offer.term = {Position(message.term())};
    offer.facts.index = {Position(message.entry_index())};
    offer.facts.term = {Position(message.entry_term())};
    offer.facts.configuration.index = {Position(message.configuration_index())};
    const std::optional<raft::ConfigurationEntry> entry = raft::DecodeConfigurationEntry(message.configuration());
    is_valid_ = is_valid_ && entry.has_value() && std::cmp_less_equal(message.files_size(), storage::kSnapshotFilesMax);
    if (!is_valid_) return offer;
    offer.facts.configuration.configuration = entry->configuration;
    for (const pb::SnapshotOffer::File& file : message.files()) offer.files.push_back({file.name(), file.size()});
    return offer;
  }
  MemberReport Read(const pb::Report& message) {
    return {.leader = {message.leader()},
            .last_term = {Position(message.last_term())},
            .last_index = {Position(message.last_index())},
            .applied = {Position(message.applied())},
            .step = Time(message.step_microseconds()),
            .has_space = !message.lacks_space(),
            .stopping = message.stopping(),
            .details = ReadDetails(message)};
  }
  ReportDetails ReadDetails(const pb::Report& message) {
    ReportDetails details{
        .applied = {{Position(message.ever_applied_term())}, {Position(message.ever_applied_index())}},
        .receiver_applied = {Position(message.receiver_applied())},
        .receiver_conflicts = message.receiver_conflicts(),
        .outdated = message.outdated(),
        .silent = IdsIn(message.silent()),
        .quota_bytes = message.quota_bytes(),
        .data_bytes = Position(message.data_bytes()),
        .free_bytes = Position(message.free_bytes()),
        .repairs = message.repairs(),
        .version = message.version(),
        .problem = message.problem(),
        .capacity = {Position(message.disk_bytes()), Position(message.memory_bytes()), Percent(message.cpu_pressure()),
                     Percent(message.io_pressure()), Percent(message.memory_pressure())},
        .may_be_spare = message.may_be_spare(),
        .progress = {.ailment = AtMost(message.ailment(), Ailment::kCutOff),
                     .store_wait = Time(message.store_wait_microseconds()),
                     .uptime = std::chrono::seconds(message.uptime_seconds()),
                     .leases_max = message.leases_max(),
                     .unreached = IdsIn(message.unreached()),
                     .padding = message.padding()},
        .receiver_differs = message.receiver_differs()};
    for (const pb::Report::Copy& copy : message.copies()) {
      details.copies.push_back({copy.sender(), copy.receiver(), AtMost(copy.sent_bytes(), copy.total_bytes()),
                                copy.total_bytes(), copy.bytes_per_second(), copy.is_repair()});
    }
    if (message.has_witness()) {
      const pb::Report::Witness& witness = message.witness();
      details.witness = {witness.id(),   witness.checked_in(), IdsIn(witness.partners()),  witness.spent_pact(),
                         witness.lost(), witness.is_leaving(), witness.holds_up_clients(), witness.problem()};
    }
    if (message.fingerprint_term() != 0)
      details.fingerprint = {{Position(message.fingerprint_term())}, message.fingerprint_crc()};
    return details;
  }

  bool is_valid_ = true;
};

}  // namespace

bool HasSchema(const PeerNote& note) {
  return !std::holds_alternative<ForwardedWrites>(note) && !std::holds_alternative<SnapshotPiece>(note);
}

void AppendNoteMessage(std::string& out, const PeerNote& note) {
  pb::Note message;
  std::visit(NoteMessageWriter{message}, note);
  message.AppendToString(&out);
}

absl::StatusOr<PeerNote> ParseNoteMessage(std::string_view bytes) {
  pb::Note message;
  if (bytes.size() > kNoteMessageBytesMax || !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return absl::InvalidArgumentError(std::format("a malformed note of {} bytes", bytes.size()));
  NoteMessageReader reader;
  std::optional<PeerNote> note = reader.Read(message);
  if (!note.has_value()) return absl::UnimplementedError("a note of an unknown kind");
  if (!reader.is_valid()) return absl::InvalidArgumentError("a note with a value out of its range");
  return *std::move(note);
}

}  // namespace regent::server
