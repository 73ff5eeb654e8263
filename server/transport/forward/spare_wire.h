// What a spare and a member exchange beside the forwarded calls, as messages of api/contract/proto/spare.proto.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/service/call.h"
#include "server/transport/http/http_message.h"
#include "server/transport/messages/spare_report.h"

namespace regent::server {

inline constexpr char kReportPath[] = "/regentpb.Spares/Report";
inline constexpr char kControlPath[] = "/regentpb.Spares/Control";
// A linearizable read. Both messages are only padding, which tests whether the link carries large packets.
inline constexpr char kCheckPath[] = "/regentpb.Spares/Check";
inline std::string CheckPadding() { return std::string(1500, '\0'); }
// Asks for the write that the caller's metadata names, and gets that write's response. The request is empty.
inline constexpr char kOutcomePath[] = "/regentpb.Spares/Outcome";

// The client of a forwarded call. It travels in one metadata value, in Base64, because gRPC's client ends the process at
// some bytes that clients may send.
inline constexpr char kCallerKey[] = "regent-caller";
// Among the caller's metadata, in decimal: a larger response is replaced by ErrResponseTooLarge. Older members ignore it.
inline constexpr std::string_view kResponseBytesMaxKey = "regent-response-bytes-max";
struct ForwardedCaller {
  std::vector<std::pair<std::string, std::string>> metadata;
  std::string certificate_name;
  std::string address;
  api::WriteName write_name = {};
};
// `client` may be null.
std::string EncodeCaller(const api::Call* client, api::WriteName write_name = {}, size_t response_bytes_max = SIZE_MAX);

struct ControlCall {
  HttpRequest request;
  bool only_reads = false;  // it has not come through the control socket
};

std::string EncodeSpareReport(const SpareReport& report);
std::string EncodeSpareAnswer(const SpareAnswer& answer);
std::string EncodeControlCall(const HttpRequest& request, bool only_reads);
std::string EncodeControlResponse(const HttpResponse& response);

// nullopt: malformed.
std::optional<ForwardedCaller> DecodeCaller(std::string_view text);
std::optional<SpareReport> DecodeSpareReport(std::string_view bytes);
std::optional<SpareAnswer> DecodeSpareAnswer(std::string_view bytes);
std::optional<ControlCall> DecodeControlCall(std::string_view bytes);
std::optional<HttpResponse> DecodeControlResponse(std::string_view bytes);

// gRPC reports a broken connection with several codes, some of which end a client's watches for good. So the member marks
// the errors of its handlers. The spare's client gets these as they were, and Unavailable for the others.
absl::Status MarkAsMembers(const absl::Status& status);
absl::Status StatusForClient(const absl::Status& received);

}  // namespace regent::server
