#include "server/transport/json/json_input.h"

#include "api/contract/errors.h"

namespace regent::server {

absl::StatusOr<std::string> JsonInput::Take() {
  if (!failure_.ok()) return failure_;
  if (!claim_.may_receive()) return std::string();
  const HttpChannel::Input input = channel_.Read();
  std::string text = splitter_.Add(input.bytes);
  if (!text.empty()) claim_ = RequestMemory::Claim(memory_);
  failure_ = input.end.has_value() ? *input.end : CountIncomplete();
  if (!failure_.ok() && text.empty()) return failure_;
  has_ended_ = input.end.has_value() && failure_.ok();
  if (has_ended_) text += splitter_.TakeRest();
  return text;
}

absl::Status JsonInput::CountIncomplete() {
  if (splitter_.held_bytes() > object_bytes_max_) {
    return absl::ResourceExhaustedError("regent: a JSON request is larger than " + std::to_string(object_bytes_max_) +
                                        " bytes; send a smaller one, or raise --max-request-bytes");
  }
  if (!claim_.OnReceived(splitter_.held_bytes(), object_bytes_max_, RequestMemory::Siblings::kNone))
    return api::ErrTooManyRequests();
  if (claim_.must_ask()) claim_.Ask(on_admitted_);
  return absl::OkStatus();
}

absl::Status JsonInput::Review() {
  const bool has_stalled = claim_.Review(RequestMemory::Siblings::kNone);
  return has_stalled ? absl::UnavailableError(kStalledUploadCancelled) : absl::OkStatus();
}

}  // namespace regent::server
