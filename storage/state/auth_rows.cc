#include "storage/state/auth_rows.h"

#include <memory>
#include <string>
#include <utility>

#include "api/contract/auth_wire.h"
#include "api/contract/key_range.h"
#include "glog/logging.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

// Calls `take` with the name and the parsed value of each row.
template <typename Parse, typename Take>
void LoadNamedRows(const Engine& engine, std::string_view prefix, Parse parse, Take take) {
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(prefix), Scope::kRange);
  for (row->Seek(prefix); row->Valid(); row->Next()) {
    auto parsed = parse(row->value());
    if (!parsed.has_value()) LOG(FATAL) << "the row of a user or role is malformed";
    take(std::string(row->row().substr(prefix.size())), *std::move(parsed));
  }
}

// An empty value deletes the row.
void SetAuthRow(const std::string& row, const std::string& value, Mvcc& mvcc) {
  if (value.empty()) {
    mvcc.batch().Delete(row);
  } else {
    mvcc.batch().Put(row, value);
  }
  mvcc.Digest(static_cast<uint64_t>(DigestKind::kAuth), row + value, row.size());
}

template <typename Named, typename Encode>
void WriteNamedRows(std::string_view prefix, const Named& before, const Named& after, Encode encode, Mvcc& mvcc) {
  for (const auto& [name, former] : before) {
    if (!after.contains(name)) SetAuthRow(std::string(prefix) + name, "", mvcc);
  }
  for (const auto& [name, present] : after) {
    const auto former = before.find(name);
    if (former != before.end() && former->second == present) continue;
    const std::string value = encode(name, *present);
    if (former == before.end() || value != encode(name, *former->second)) {
      SetAuthRow(std::string(prefix) + name, value, mvcc);
    }
  }
}

}  // namespace

std::optional<StoredAuth> ParseAuthRow(std::string_view value) {
  if (value.size() != 9 || (value[0] != 0 && value[0] != 1)) return std::nullopt;
  return StoredAuth{.enabled = value[0] == 1, .revision = ReadBigEndian64(value.substr(1))};
}

api::AuthState LoadAuth(const Engine& engine) {
  api::AuthState state;
  std::string row;
  if (!engine.Get(kAuthRow, &row)) return state;
  const std::optional<StoredAuth> stored = ParseAuthRow(row);
  if (!stored.has_value()) LOG(FATAL) << "the row of the authentication is malformed";
  state.enabled = stored->enabled;
  state.revision = stored->revision;
  LoadNamedRows(engine, kRoleRows, api::ParseRole, [&](const std::string& name, api::Role role) {
    state.roles.emplace(name, std::make_shared<const api::Role>(std::move(role)));
  });
  LoadNamedRows(engine, kUserRows, api::ParseUser, [&](const std::string& name, api::User user) {
    user.tokens_since = state.revision;
    state.PutUser(name, std::move(user));
  });
  return state;
}

void WriteAuth(const api::AuthState& before, const api::AuthState& after, Mvcc& mvcc) {
  std::string value(1, after.enabled ? '\1' : '\0');
  AppendBigEndian64(value, after.revision);
  SetAuthRow(std::string(kAuthRow), value, mvcc);
  WriteNamedRows(kRoleRows, before.roles, after.roles, api::EncodeRole, mvcc);
  WriteNamedRows(kUserRows, before.users, after.users, api::EncodeUser, mvcc);
}

}  // namespace regent::storage
