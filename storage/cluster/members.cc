#include "storage/cluster/members.h"

#include <algorithm>
#include <utility>

#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/cluster/admissions.h"
#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

std::string MemberRow(std::string_view prefix, uint64_t id) {
  std::string row(prefix);
  AppendBigEndian64(row, id);
  return row;
}

void AppendTexts(std::string& out, const std::vector<std::string>& texts) {
  api::AppendVarint(out, texts.size());
  for (const std::string& text : texts) AppendText(out, text);
}

// False if the text is truncated.
bool ReadText(RowReader& reader, std::string& text) {
  text = reader.Text();
  return !reader.malformed();
}

bool ReadTexts(RowReader& reader, std::vector<std::string>& texts) {
  const uint64_t count = reader.Varint();
  if (reader.malformed() || count > reader.rest().size()) return false;  // each takes at least one byte
  texts.resize(count);
  return std::all_of(texts.begin(), texts.end(), [&](std::string& text) { return ReadText(reader, text); });
}

// Calls `visit` with the id and the value of each row that begins with `prefix`.
template <typename Visit>
void VisitRows(const Rows& engine, std::string_view prefix, Visit visit) {
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(prefix), Scope::kRange);
  for (row->Seek(prefix); row->Valid(); row->Next()) {
    const std::string_view id = row->row().substr(prefix.size());
    CHECK_EQ(id.size(), 8u) << "the row of a member has an unknown format";
    visit(ReadBigEndian64(id), row->value());
  }
}

}  // namespace

std::string EncodeMemberRow(const api::Member& member) {
  std::string value;
  AppendText(value, member.name);
  AppendTexts(value, member.peer_urls);
  AppendTexts(value, member.client_urls);
  if (member.incarnation != 0) AppendBigEndian64(value, member.incarnation);
  if (member.awaits_vote) value.push_back(1);
  return value;
}

std::optional<api::Member> ParseMemberRow(uint64_t id, std::string_view value) {
  RowReader reader(value);
  api::Member member{.id = id};
  const bool texts =
      ReadText(reader, member.name) && ReadTexts(reader, member.peer_urls) && ReadTexts(reader, member.client_urls);
  std::string_view rest = reader.rest();
  if (!texts || rest.size() > sizeof member.incarnation + 1) return std::nullopt;
  if (rest.size() >= sizeof member.incarnation) {
    member.incarnation = ReadBigEndian64(rest);
    rest.remove_prefix(sizeof member.incarnation);
    if (member.incarnation == 0) return std::nullopt;
  }
  if (rest.empty()) return member;
  if (rest != "\1") return std::nullopt;
  member.awaits_vote = true;
  return member;
}

std::string EncodeRemovedMemberRow(std::optional<raft::LogEnd> continued_from) {
  std::string value;
  if (!continued_from.has_value()) return value;
  AppendBigEndian64(value, continued_from->term.value);
  AppendBigEndian64(value, continued_from->index.value);
  return value;
}

bool ParseRemovedMemberRow(std::string_view value, std::optional<raft::LogEnd>* continued_from) {
  if (value.empty()) return true;
  if (value.size() != 2 * sizeof(uint64_t)) return false;
  *continued_from = raft::LogEnd{.term = {ReadBigEndian64(value)}, .index = {ReadBigEndian64(value.substr(8))}};
  return true;
}

std::string EncodeMemberKeyRow(const api::Member& member) {
  std::string value;
  if (member.key.empty() && member.replaces == 0) return value;
  AppendText(value, member.key);
  api::AppendVarint(value, member.replaces);
  return value;
}

bool ParseMemberKeyRow(std::string_view value, api::Member* member) {
  RowReader reader(value);
  member->key = reader.Text();
  member->replaces = reader.Varint();
  return !reader.malformed() && reader.rest().empty() && (member->key.empty() || member->key.size() == kHashBytes);
}

Members::Members(const Rows& engine) {
  VisitRows(engine, kMemberRows, [this](uint64_t id, std::string_view value) {
    std::optional<api::Member> member = ParseMemberRow(id, value);
    CHECK(member.has_value()) << "the row of member " << std::hex << id << " is malformed";
    members_.emplace(id, *std::move(member));
  });
  VisitRows(engine, kMemberKeyRows, [this](uint64_t id, std::string_view value) {
    const auto member = members_.find(id);
    CHECK(member != members_.end() && ParseMemberKeyRow(value, &member->second))
        << "the row with the key of member " << std::hex << id << " is malformed";
  });
  VisitRows(engine, kRemovedMemberRows, [this](uint64_t id, std::string_view value) {
    std::optional<raft::LogEnd> continued_from;
    CHECK(ParseRemovedMemberRow(value, &continued_from)) << "the row of member " << std::hex << id << " is malformed";
    removed_.insert(id);
    if (continued_from.has_value()) left_behind_.emplace(id, *continued_from);
  });
}

void Members::Put(api::Member member, Batch& batch) {
  batch.Put(MemberRow(kMemberRows, member.id), EncodeMemberRow(member));
  if (const std::string key = EncodeMemberKeyRow(member); !key.empty()) {
    batch.Put(MemberRow(kMemberKeyRows, member.id), key);
  }
  const uint64_t id = member.id;
  members_.insert_or_assign(id, std::move(member));
}

void Members::Remove(uint64_t id, Batch& batch) {
  batch.Delete(MemberRow(kMemberRows, id));
  batch.Delete(MemberRow(kMemberKeyRows, id));
  batch.Put(MemberRow(kRemovedMemberRows, id), "");
  members_.erase(id);
  removed_.insert(id);
}

void Members::LeaveBehind(uint64_t id, raft::LogEnd continued_from, Batch& batch) {
  Remove(id, batch);
  batch.Put(MemberRow(kRemovedMemberRows, id), EncodeRemovedMemberRow(continued_from));
  left_behind_.insert_or_assign(id, continued_from);
}

}  // namespace regent::storage
