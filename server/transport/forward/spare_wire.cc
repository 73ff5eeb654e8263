#include "server/transport/forward/spare_wire.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/proto/spare.pb.h"

namespace regent::server {
namespace {

constexpr absl::string_view kMembersMark = "member: ";
constexpr size_t kReportBytesMax = 8 << 10;  // a member keeps the last report of each spare

template <typename Message>
std::optional<Message> ParseAs(std::string_view bytes) {
  Message message;
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ? std::optional(std::move(message))
                                                                              : std::nullopt;
}

void SetPair(regentpb::Pair* pair, std::string_view name, std::string_view value) {
  pair->set_name(std::string(name));
  pair->set_value(std::string(value));
}

uint8_t PercentIn(uint32_t number) { return static_cast<uint8_t>(std::min<uint32_t>(number, 100)); }

}  // namespace

std::string EncodeCaller(const api::Call* client, api::WriteName write_name, size_t response_bytes_max) {
  regentpb::Caller caller;
  if (client != nullptr) {
    for (const std::string_view key : api::kMetadataKeys) {
      if (const std::optional<std::string_view> value = client->Metadata(key))
        SetPair(caller.add_metadata(), key, *value);
    }
    caller.set_certificate_name(std::string(client->certificate_name()));
    caller.set_address(std::string(client->peer()));
  }
  if (response_bytes_max != SIZE_MAX)
    SetPair(caller.add_metadata(), kResponseBytesMaxKey, std::to_string(response_bytes_max));
  caller.set_write_id(write_name.id);
  caller.set_write_born(write_name.born);
  return absl::Base64Escape(caller.SerializeAsString());
}

std::optional<ForwardedCaller> DecodeCaller(std::string_view text) {
  std::string bytes;
  if (!absl::Base64Unescape({text.data(), text.size()}, &bytes)) return std::nullopt;
  const std::optional<regentpb::Caller> message = ParseAs<regentpb::Caller>(bytes);
  if (!message.has_value() || message->asks_for_write()) return std::nullopt;
  ForwardedCaller caller{.certificate_name = message->certificate_name(),
                         .address = message->address(),
                         .write_name = {message->write_id(), message->write_born()}};
  for (const regentpb::Pair& pair : message->metadata()) caller.metadata.emplace_back(pair.name(), pair.value());
  return caller;
}

std::string EncodeSpareReport(const SpareReport& report) {
  regentpb::Report message;
  message.set_process(report.process);
  message.set_version(report.version);
  message.set_zone(report.zone);
  for (const std::string& url : report.peer_urls) message.add_peer_urls(url);
  message.set_disk_bytes(report.capacity.disk_bytes);
  message.set_memory_bytes(report.capacity.memory_bytes);
  message.set_cpu_pressure(report.capacity.cpu_pressure);
  message.set_io_pressure(report.capacity.io_pressure);
  message.set_memory_pressure(report.capacity.memory_pressure);
  message.set_has_former_data(report.has_former_data);
  message.set_history(EncodeKnownHistory({.epoch = report.history}));
  message.set_has_backup_dir(report.has_backup_dir);
  message.set_command_format(report.command_format);
  return message.SerializeAsString();
}

std::optional<SpareReport> DecodeSpareReport(std::string_view bytes) {
  const std::optional<regentpb::Report> message =
      bytes.size() > kReportBytesMax ? std::nullopt : ParseAs<regentpb::Report>(bytes);
  if (!message.has_value()) return std::nullopt;
  return SpareReport{
      .process = message->process(),
      .version = message->version(),
      .zone = message->zone(),
      .peer_urls = {message->peer_urls().begin(), message->peer_urls().end()},
      .capacity = {message->disk_bytes(), message->memory_bytes(), PercentIn(message->cpu_pressure()),
                   PercentIn(message->io_pressure()), PercentIn(message->memory_pressure())},
      .has_former_data = message->has_former_data(),
      .has_backup_dir = message->has_backup_dir(),
      .history = DecodeKnownHistory(message->history()).epoch,
      .command_format = static_cast<uint8_t>(std::clamp<uint32_t>(message->command_format(), 1, UINT8_MAX))};
}

std::string EncodeSpareAnswer(const SpareAnswer& answer) {
  regentpb::ReportAnswer message;
  message.set_is_member(answer.is_member);
  message.set_zone(answer.zone);
  message.set_serves(answer.serves);
  for (const ListedMember& member : answer.members) {
    regentpb::ReportAnswer::Member& added = *message.add_members();
    added.set_id(member.id);
    added.set_name(member.name);
    added.set_zone(member.zone);
    added.set_key(member.key);
    for (const std::string& url : member.peer_urls) added.add_peer_urls(url);
  }
  for (const raft::TermRun& run : answer.terms) {
    regentpb::ReportAnswer::Term& added = *message.add_terms();
    added.set_term(run.term.value);
    added.set_first_index(run.first.value);
  }
  message.set_failure_tolerance(answer.failure_tolerance);
  message.set_healing(answer.healing);
  message.set_has_auth(answer.has_auth);
  message.set_is_downgraded(answer.is_downgraded);
  message.set_history(EncodeKnownHistory(answer.history));
  message.set_recovers(answer.recovers);
  message.set_applied(answer.applied);
  message.set_cluster_name(answer.cluster_name);
  for (const api::AlarmMember& alarm : answer.alarms) {
    regentpb::ReportAnswer::Alarm& added = *message.add_alarms();
    added.set_member_id(alarm.member_id);
    added.set_is_corrupt(alarm.alarm == api::AlarmType::kCorrupt);
  }
  return message.SerializeAsString();
}

std::optional<SpareAnswer> DecodeSpareAnswer(std::string_view bytes) {
  const std::optional<regentpb::ReportAnswer> message = ParseAs<regentpb::ReportAnswer>(bytes);
  if (!message.has_value()) return std::nullopt;
  SpareAnswer answer{.is_member = message->is_member(),
                     .zone = message->zone(),
                     .serves = message->serves(),
                     .failure_tolerance = message->failure_tolerance(),
                     .healing = message->healing(),
                     .has_auth = message->has_auth(),
                     .is_downgraded = message->is_downgraded()};
  answer.history = DecodeKnownHistory(message->history());
  answer.recovers = message->recovers();
  answer.applied = message->applied();
  answer.cluster_name = message->cluster_name();
  for (const auto& member : message->members()) {
    answer.members.push_back({member.id(),
                              member.name(),
                              member.zone(),
                              member.key(),
                              {member.peer_urls().begin(), member.peer_urls().end()}});
  }
  for (const auto& run : message->terms()) {
    raft::TermRun& added = answer.terms.emplace_back();
    added.term = {run.term()};
    added.first = {run.first_index()};
  }
  for (const auto& alarm : message->alarms()) {
    answer.alarms.push_back(
        {alarm.member_id(), alarm.is_corrupt() ? api::AlarmType::kCorrupt : api::AlarmType::kNoSpace});
  }
  return answer;
}

std::string EncodeControlCall(const HttpRequest& request, bool only_reads) {
  regentpb::ControlRequest message;
  message.set_method(request.method);
  message.set_target(request.target);
  message.set_accept(std::string(request.Header("accept").value_or("")));
  message.set_only_reads(only_reads);
  if (!only_reads) message.set_body(request.body);
  return message.SerializeAsString();
}

std::optional<ControlCall> DecodeControlCall(std::string_view bytes) {
  const std::optional<regentpb::ControlRequest> message = ParseAs<regentpb::ControlRequest>(bytes);
  if (!message.has_value()) return std::nullopt;
  ControlCall call{
      .request = {.method = message->method(), .headers = {{"accept", message->accept()}}, .body = message->body()},
      .only_reads = message->only_reads()};
  if (message->target().empty() || !ParseHttpTarget(message->target(), call.request)) return std::nullopt;
  return call;
}

std::string EncodeControlResponse(const HttpResponse& response) {
  regentpb::ControlResponse message;
  message.set_status(response.status);
  for (const auto& [name, value] : response.headers) SetPair(message.add_headers(), name, value);
  message.set_body(response.body);
  return message.SerializeAsString();
}

std::optional<HttpResponse> DecodeControlResponse(std::string_view bytes) {
  const std::optional<regentpb::ControlResponse> message = ParseAs<regentpb::ControlResponse>(bytes);
  if (!message.has_value()) return std::nullopt;
  HttpResponse response{.status = message->status(), .body = message->body()};
  for (const regentpb::Pair& pair : message->headers()) response.headers.emplace_back(pair.name(), pair.value());
  return response;
}

absl::Status MarkAsMembers(const absl::Status& status) {
  return status.ok() ? status : absl::Status(status.code(), absl::StrCat(kMembersMark, status.message()));
}

absl::Status StatusForClient(const absl::Status& received) {
  if (absl::StartsWith(received.message(), kMembersMark))
    return {received.code(), received.message().substr(kMembersMark.size())};
  // The member's engine gives these.
  if (received.ok() || absl::IsResourceExhausted(received) || absl::IsUnimplemented(received) ||
      received == api::ErrResponseDropped())
    return received;
  if (absl::IsDeadlineExceeded(received)) return api::ErrCallDeadlineExceeded();
  return api::ErrTimeoutDueToConnectionLost();
}

}  // namespace regent::server
