#include "server/transport/front/request_stats.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "api/contract/duration_text.h"
#include "api/contract/request_text.h"
#include "api/contract/wire.h"
#include "api/service/decode.h"
#include "api/service/wrapped_call.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

// ---- trace ID -------------------------------------------------------------------------------------------------------

// Adds the ID of a client's distributed trace to a log line, so that an operator can match the line with the trace:
//
//   LOG(WARNING) << "..." << TraceId{traceparent};

// Prints as the log field "trace id", or as nothing if the header contains no well-formed ID.
struct TraceId {
  std::string_view traceparent;  // the header of W3C Trace Context: VERSION-TRACE-PARENT-FLAGS, in hexadecimal
};

inline std::ostream& operator<<(std::ostream& line, TraceId trace) {
  constexpr size_t kBegin = 3, kDigits = 32;
  const std::string_view header = trace.traceparent;
  const bool has_id =
      header.find('-') == kBegin - 1 && header.find_first_not_of("0123456789abcdef", kBegin) == kBegin + kDigits;
  return has_id ? line << Field("trace id", header.substr(kBegin, kDigits)) : line;
}

// ---- request stats --------------------------------------------------------------------------------------------------

constexpr size_t kKeptRequestBytesMax = 4 * 1024;
constexpr size_t kShownOpsMax =
    10'000;  // a larger transaction would take too much memory, and is logged without its content

enum class Kind : uint8_t { kRange, kPut, kDeleteRange, kTxn, kOther };

Kind KindOf(std::string_view path) {
  if (path == "/etcdserverpb.KV/Range") return Kind::kRange;
  if (path == "/etcdserverpb.KV/Put") return Kind::kPut;
  if (path == "/etcdserverpb.KV/DeleteRange") return Kind::kDeleteRange;
  if (path == "/etcdserverpb.KV/Txn") return Kind::kTxn;
  return Kind::kOther;
}

// Count and size of a request as etcd defines them. For a transaction: of the operations in one branch.
struct Volume {
  int64_t count = 0;
  int64_t size = 0;
};

struct Description {
  Volume whole;  // for a transaction: the failure branch
  Volume success;
  std::string content;
};

template <typename Request>
std::string Text(std::string_view bytes) {
  Request request;
  absl::Status status;
  if constexpr (std::is_same_v<Request, api::TxnRequest>) {
    status = api::Decode(bytes, kShownOpsMax, request);
  } else {
    status = api::Decode(bytes, request);
  }
  return status.ok() ? api::RequestText(request) : std::string();
}

Volume Branch(std::string_view txn, int field) {
  Volume volume;
  api::WireReader reader(txn);
  while (const std::optional<api::WireField> found = reader.Next()) {
    if (found->tag != api::BytesTag(field)) continue;
    ++volume.count;
    volume.size += static_cast<int64_t>(found->bytes.size());
  }
  return volume;
}

Description Describe(Kind kind, std::string_view bytes) {
  const auto size = static_cast<int64_t>(bytes.size());
  switch (kind) {
    case Kind::kRange:
      return {.whole = {0, size}, .success = {}, .content = Text<api::RangeRequest>(bytes)};
    case Kind::kPut:
      return {.whole = {1, size}, .success = {}, .content = Text<api::PutRequest>(bytes)};
    case Kind::kDeleteRange:
      return {.whole = {0, size}, .success = {}, .content = Text<api::DeleteRangeRequest>(bytes)};
    case Kind::kTxn:
      return {.whole = Branch(bytes, 3), .success = Branch(bytes, 2), .content = Text<api::TxnRequest>(bytes)};
    case Kind::kOther:
      break;
  }
  return {.whole = {-1, -1}, .success = {}, .content = {}};
}

// Reads a number from a message, whose end may be missing.
int64_t NumberIn(std::string_view message, int field) {
  api::WireReader reader(message);
  while (const std::optional<api::WireField> found = reader.Next()) {
    if (found->tag == api::VarintTag(field)) return found->int64();
  }
  return 0;
}

Volume VolumeOf(Kind kind, const api::WireMessage& answer) {
  if (kind == Kind::kOther) return {-1, -1};
  Volume volume;
  for (const api::SharedBytes& piece : answer) volume.size += static_cast<int64_t>(piece->size());
  if (answer.empty()) return volume;
  // Large key-values are separate pieces. In a range response the count follows them; in a deletion's it precedes them.
  if (kind == Kind::kRange) volume.count = NumberIn(*answer.back(), 4);
  if (kind == Kind::kDeleteRange) volume.count = NumberIn(*answer.front(), 2);
  return volume;
}

class MeasuredCall final : public api::WrappedCall {
 public:
  MeasuredCall(std::shared_ptr<api::Call> call, const std::string& path, std::string_view request, Duration expected)
      : WrappedCall(std::move(call)), path_(path), expected_(expected), begun_(SteadyNow()) {
    if (request.size() <= kKeptRequestBytesMax) {
      request_ = request;
    } else {
      description_ = Describe(KindOf(path_), request);
    }
  }

  void Send(api::WireMessage message) override { answer_ = std::move(message); }
  void SendFrom(std::unique_ptr<api::MessageSource> source) override { source_ = std::move(source); }
  void Finish(absl::Status status) override {
    if (finished_.exchange(true)) return;
    const Duration took = SteadyNow() - begun_;
    if (took > expected_) Report(status.ok(), took);
    if (status.ok() && source_ != nullptr) {
      call_->SendFrom(std::move(source_));
    } else if (status.ok()) {
      call_->Send(std::move(answer_));
    }
    call_->Finish(std::move(status));
  }

 private:
  void Report(bool answered, Duration took) {
    const Kind kind = KindOf(path_);
    if (!description_.has_value()) description_ = Describe(kind, request_);
    const Volume answer = answered && source_ != nullptr
                              ? Volume{source_->count(), static_cast<int64_t>(source_->size_bytes())}
                              : VolumeOf(kind, answered ? answer_ : api::WireMessage());
    Volume request = description_->whole;
    std::string_view content = description_->content;
    if (kind == Kind::kTxn && !answered) {  // like etcd, which does not know the branch in this case
      request = {};
      content = {};
    } else if (kind == Kind::kTxn && NumberIn(*answer_.front(), 2) != 0) {
      request = description_->success;
    }
    const std::string_view remote = peer().empty() ? "No remote client info." : peer();
    LOG(WARNING) << "request stats"
                 << Field("start time", UtcText(UnixSeconds() - std::chrono::duration<double>(took).count()))
                 << Field("time spent", api::DurationText(took)) << Field("remote", remote)
                 << Field("response type", path_) << Field("request count", request.count)
                 << Field("request size", request.size) << Field("response count", answer.count)
                 << Field("response size", answer.size) << Field("request content", content)
                 << TraceId{Metadata("traceparent").value_or("")};
  }

  const std::string& path_;  // owned by the method, which outlives its calls
  const Duration expected_;
  const MonotonicTime begun_;
  std::string request_;                         // a short request
  std::optional<Description> description_;      // of a long request; of a short one after Report
  api::WireMessage answer_;                     // kept until Finish
  std::unique_ptr<api::MessageSource> source_;  // used instead of answer_
  std::atomic<bool> finished_{false};
};

}  // namespace

std::vector<api::Method> WithRequestStats(std::vector<api::Method> methods, Duration expected) {
  for (api::Method& method : methods) {
    if (method.kind != api::Method::Kind::kUnary) continue;
    method.unary = [run = std::move(method.unary), path = method.path, expected](std::shared_ptr<api::Call> call,
                                                                                 std::string_view request) {
      run(std::make_shared<MeasuredCall>(std::move(call), path, request, expected), request);
    };
  }
  return methods;
}

}  // namespace regent::server
