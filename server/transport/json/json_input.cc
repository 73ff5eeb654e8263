#include "server/transport/json/json_input.h"

#include "api/contract/errors.h"

namespace regent::server {

std::string JsonSplitter::Add(std::string_view bytes) {
  size_t complete_bytes = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    Follow(bytes[i]);
    if (depth_ == 0) complete_bytes = i + 1;
  }
  if (complete_bytes == 0) {
    held_.append(bytes);
    return "";
  }
  held_.append(bytes.substr(0, complete_bytes));
  return std::exchange(held_, std::string(bytes.substr(complete_bytes)));
}

void JsonSplitter::Follow(char c) {
  switch (place_) {
    case Place::kOutsideString:
      if (c == '{') ++depth_;
      if (c == '}' && depth_ > 0) --depth_;
      if (c == '"' && depth_ > 0) place_ = Place::kInString;
      return;
    case Place::kInString:
      if (c == '"') place_ = Place::kOutsideString;
      if (c == '\\') place_ = Place::kAfterBackslash;
      return;
    case Place::kAfterBackslash:
      place_ = Place::kInString;
      return;
  }
}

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
