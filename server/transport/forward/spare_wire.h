// The protocol between a member and a node that forwards its clients' calls to that member, usually a spare (a node
// without data). Forwarded calls use etcd's ordinary methods. This file has the additions: four internal gRPC methods,
// the metadata that identifies the original client, and the encoding of errors. The messages are defined in
// api/contract/proto/spare.proto.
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

// The node's periodic report, which is also its health check of the member: SpareReport -> SpareAnswer.
inline constexpr char kReportPath[] = "/regentpb.Spares/Report";
// An operator's HTTP request that the node passes on: ControlCall -> HttpResponse.
inline constexpr char kControlPath[] = "/regentpb.Spares/Control";
// Makes the member run a linearizable read. The request and the response are only padding, which tests whether the link
// carries large packets.
inline constexpr char kCheckPath[] = "/regentpb.Spares/Check";
inline std::string CheckPadding() { return std::string(1500, '\0'); }
// Asks for the result of a write whose response was lost. The request is empty, because ForwardedCaller::write_name
// identifies the write. The response is that of the write.
inline constexpr char kOutcomePath[] = "/regentpb.Spares/Outcome";

// The metadata key for the ForwardedCaller. The whole struct travels in one value, in Base64, because gRPC's client
// library aborts the process at some bytes that clients may send.
inline constexpr char kCallerKey[] = "regent-caller";
// A key in ForwardedCaller::metadata, with a size limit in decimal. The member replaces a larger response by
// ErrResponseTooLarge. Members of older versions ignore the key.
inline constexpr std::string_view kResponseBytesMaxKey = "regent-response-bytes-max";
// The original client of a forwarded call.
struct ForwardedCaller {
  std::vector<std::pair<std::string, std::string>> metadata;
  std::string certificate_name;
  std::string address;
  api::WriteName write_name = {};  // the idempotency key of a write
};
// Returns the value for kCallerKey. `client` is null for a call that has no client.
std::string EncodeCaller(const api::Call* client, api::WriteName write_name = {}, size_t response_bytes_max = SIZE_MAX);

// An operator's request, such as a command or a request for the status.
struct ControlCall {
  HttpRequest request;
  bool only_reads = false;  // the request did not come through the node's control socket, so it may change nothing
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

// gRPC reports a broken connection with several codes, some of which make a client give up its watches for good. So the
// forwarding node must tell these errors from those of the member's handlers. On the member, MarkAsMembers adds a
// prefix to the text of a handler's error. On the forwarding node, StatusForClient removes the prefix, and turns errors
// of the connection into Unavailable. It keeps the codes of an expired deadline and of refusals by the member's RPC
// engine.
absl::Status MarkAsMembers(const absl::Status& status);
absl::Status StatusForClient(const absl::Status& received);

}  // namespace regent::server
