#include "server/transport/peer/message_codec.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/disk/row_reader.h"

namespace regent::server {
namespace {

using api::AppendVarint;

enum class MessageKind : uint8_t {
  kAppendRequest = 1,
  kAppendAccepted = 2,
  kAppendRejected = 3,
  kHeartbeat = 4,
  kHeartbeatReply = 5,
  kVoteRequest = 6,
  kVoteReply = 7,
  kPreVoteRequest = 8,
  kPreVoteReply = 9,
  kReadIndexRequest = 10,
  kReadIndexReply = 11,
  kTimeoutNow = 12,
};

// ---- encoding ------------------------------------------------------------------------------------------------------

void Append(std::string& out, MessageKind kind, raft::Term term) {
  out.push_back(static_cast<char>(kind));
  AppendVarint(out, term.value);
}

void AppendByte(std::string& out, uint8_t value) { out.push_back(static_cast<char>(value)); }

void AppendNumbers(std::string& out, std::initializer_list<uint64_t> numbers) {
  for (const uint64_t number : numbers) AppendVarint(out, number);
}

size_t DataBytes(const raft::AppendRequest& body) {
  size_t bytes = 0;
  for (const raft::Entry& entry : body.entries) bytes += entry.data.size() + 16;
  return bytes;
}

struct MessageWriter {
  std::string& out;
  raft::Term term;

  void operator()(const raft::AppendRequest& body) const {
    out.reserve(out.size() + 64 + DataBytes(body));
    Append(out, MessageKind::kAppendRequest, term);
    AppendNumbers(out, {body.prev_index.value, body.prev_term.value, body.commit.value, body.entries.size()});
    for (const raft::Entry& entry : body.entries) {
      AppendVarint(out, entry.term.value);
      AppendByte(out, static_cast<uint8_t>(entry.type));
      AppendVarint(out, entry.data.size());
      out.append(entry.data.view());
    }
  }
  void operator()(const raft::AppendAccepted& body) const {
    Append(out, MessageKind::kAppendAccepted, term);
    AppendVarint(out, body.match.value);
  }
  void operator()(const raft::AppendRejected& body) const {
    Append(out, MessageKind::kAppendRejected, term);
    AppendNumbers(out, {body.rejected.value, body.hint_index.value, body.hint_term.value});
  }
  void operator()(const raft::Heartbeat& body) const {
    Append(out, MessageKind::kHeartbeat, term);
    AppendNumbers(out, {body.commit.value, body.context});
  }
  void operator()(const raft::HeartbeatReply& body) const {
    Append(out, MessageKind::kHeartbeatReply, term);
    AppendVarint(out, body.context);
  }
  void operator()(const raft::VoteRequest& body) const {
    Append(out, MessageKind::kVoteRequest, term);
    AppendNumbers(out, {body.last_index.value, body.last_term.value});
    AppendByte(out, body.leadership_transfer ? 1 : 0);
  }
  void operator()(const raft::VoteReply& body) const {
    Append(out, MessageKind::kVoteReply, term);
    AppendByte(out, body.granted ? 1 : 0);
  }
  void operator()(const raft::PreVoteRequest& body) const {
    Append(out, MessageKind::kPreVoteRequest, term);
    AppendNumbers(out, {body.campaign_term.value, body.last_index.value, body.last_term.value});
  }
  void operator()(const raft::PreVoteReply& body) const {
    Append(out, MessageKind::kPreVoteReply, term);
    AppendVarint(out, body.campaign_term.value);
    AppendByte(out, body.granted ? 1 : 0);
  }
  void operator()(const raft::ReadIndexRequest& body) const {
    Append(out, MessageKind::kReadIndexRequest, term);
    AppendVarint(out, body.round);
  }
  void operator()(const raft::ReadIndexReply& body) const {
    Append(out, MessageKind::kReadIndexReply, term);
    AppendNumbers(out, {body.round, body.index.value});
  }
  void operator()(const raft::TimeoutNow&) const { Append(out, MessageKind::kTimeoutNow, term); }
  void operator()(const raft::InstallSnapshot&) const { LOG(FATAL) << "a snapshot does not travel as a message"; }
};

// ---- decoding ------------------------------------------------------------------------------------------------------

class MessageReader : public storage::RowReader {
 public:
  using RowReader::RowReader;

  raft::Term Term() { return {Position()}; }
  raft::Index Index() { return {Position()}; }
  uint64_t highest() const { return highest_; }  // the highest term or index read so far

  // Reads the next `bytes` bytes.
  std::optional<std::string_view> Take(uint64_t bytes) {
    const std::string_view left = rest();
    if (bytes > left.size()) return std::nullopt;
    static_cast<RowReader&>(*this) = RowReader(left.substr(bytes));
    return left.substr(0, bytes);
  }

 private:
  uint64_t Position() {
    const uint64_t position = Varint();
    highest_ = std::max(highest_, position);
    return position;
  }

  uint64_t highest_ = 0;
};

constexpr uint64_t kEntriesMax = 1 << 20;  // per message; a decoded entry needs more memory than its encoding

absl::Status CutOff() { return absl::InvalidArgumentError("a raft message that is cut off"); }

absl::StatusOr<raft::MessageBody> ReadAppendRequest(MessageReader& reader) {
  raft::AppendRequest body;
  body.prev_index = reader.Index();
  body.prev_term = reader.Term();
  body.commit = reader.Index();
  const uint64_t count = reader.Varint();
  // An encoded entry has at least three bytes.
  if (reader.malformed() || count > reader.rest().size() / 3) return CutOff();
  if (count > kEntriesMax) return absl::InvalidArgumentError(absl::StrCat("a message with ", count, " entries"));
  body.entries.reserve(count);
  for (uint64_t i = 0; i < count; ++i) {
    raft::Entry entry{.index = {body.prev_index.value + 1 + i}};
    entry.term = reader.Term();
    const uint8_t type = reader.Byte();
    const uint64_t bytes = reader.Varint();
    if (reader.malformed()) return CutOff();
    if (type > static_cast<uint8_t>(raft::EntryType::kConfiguration)) {
      return absl::InvalidArgumentError(absl::StrCat("an entry of the unknown type ", type));
    }
    entry.type = static_cast<raft::EntryType>(type);
    const std::optional<std::string_view> data = reader.Take(bytes);
    if (!data.has_value()) return CutOff();
    entry.data = *data;
    body.entries.push_back(std::move(entry));
  }
  return body;
}

absl::StatusOr<raft::MessageBody> ReadBody(MessageKind kind, MessageReader& reader) {
  // The elements of a braced list are evaluated in order.
  switch (kind) {
    case MessageKind::kAppendRequest:
      return ReadAppendRequest(reader);
    case MessageKind::kAppendAccepted:
      return raft::AppendAccepted{.match = reader.Index()};
    case MessageKind::kAppendRejected:
      return raft::AppendRejected{.rejected = reader.Index(), .hint_index = reader.Index(), .hint_term = reader.Term()};
    case MessageKind::kHeartbeat:
      return raft::Heartbeat{.commit = reader.Index(), .context = reader.Varint()};
    case MessageKind::kHeartbeatReply:
      return raft::HeartbeatReply{.context = reader.Varint()};
    case MessageKind::kVoteRequest:
      return raft::VoteRequest{
          .last_index = reader.Index(), .last_term = reader.Term(), .leadership_transfer = reader.Byte() != 0};
    case MessageKind::kVoteReply:
      return raft::VoteReply{.granted = reader.Byte() != 0};
    case MessageKind::kPreVoteRequest:
      return raft::PreVoteRequest{
          .campaign_term = reader.Term(), .last_index = reader.Index(), .last_term = reader.Term()};
    case MessageKind::kPreVoteReply:
      return raft::PreVoteReply{.campaign_term = reader.Term(), .granted = reader.Byte() != 0};
    case MessageKind::kReadIndexRequest:
      return raft::ReadIndexRequest{.round = reader.Varint()};
    case MessageKind::kReadIndexReply:
      return raft::ReadIndexReply{.round = reader.Varint(), .index = reader.Index()};
    case MessageKind::kTimeoutNow:
      return raft::TimeoutNow{};
  }
  return absl::InvalidArgumentError(absl::StrCat("a raft message of the unknown kind ", static_cast<int>(kind)));
}

}  // namespace

void AppendMessage(std::string& out, const raft::Message& message) {
  std::visit(MessageWriter{out, message.term}, message.body);
}

absl::StatusOr<raft::Message> DecodeMessage(std::string_view payload, raft::NodeId from, raft::NodeId to) {
  MessageReader reader(payload);
  const MessageKind kind = static_cast<MessageKind>(reader.Byte());
  raft::Message message{.from = from, .to = to};
  message.term = reader.Term();
  if (reader.malformed()) return CutOff();
  absl::StatusOr<raft::MessageBody> body = ReadBody(kind, reader);
  if (!body.ok()) return body.status();
  if (reader.malformed()) return CutOff();
  if (!reader.rest().empty()) return absl::InvalidArgumentError("a raft message with bytes behind its end");
  if (reader.highest() > kPositionMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a raft message with the impossible term or index ", reader.highest()));
  }
  message.body = *std::move(body);
  return message;
}

}  // namespace regent::server
