#include "tests/sim/join_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/core/membership/find_member.h"

namespace regent::sim {
namespace {

// False for a copy whose original was removed in the meantime.
bool SharesKey(const server::JoinAnswer& answer) {
  const api::Member* const own = server::FindMember(answer.members, answer.member_id);
  return own == nullptr || std::count_if(answer.members.begin(), answer.members.end(),
                                         [own](const api::Member& member) { return member.key == own->key; }) > 1;
}

}  // namespace

void JoinClient::Join(server::Node& node, const std::string& name, server::Loop::Task done) {
  const bool used_up = token_ != nullptr && token_->joined.size() >= token_->uses;
  if (token_ != nullptr && random_() % 4 < (used_up ? 1 : 3)) {
    ++machines_;
    std::string key = absl::StrCat("key of machine ", machines_);
    key.resize(32, '.');
    return Ask(node,
               {.secret = token_->secret,
                .key = std::move(key),
                .name = name.empty() ? absl::StrCat("joined", machines_) : name,
                .peer_urls = {absl::StrCat("https://10.0.2.", machines_, ":2380")}},
               name.empty() ? Kind::kNew : Kind::kReplacement, std::move(done));
  }
  const uint64_t uses = random_() % 2 + 1;
  node.control().IssueToken(
      {.uses = uses}, [this, uses, done = std::move(done)](const absl::StatusOr<server::IssuedToken>& issued) mutable {
        loop_.Post([this, uses, issued, done = std::move(done)]() mutable {
          if (issued.ok()) {
            ++counters_.tokens;
            token_ = std::make_shared<Token>(Token{.secret = issued->secret, .uses = uses});
          }
          done();
        });
      });
}

void JoinClient::JoinAsCopy(server::Node& node, const std::vector<api::Member>& members, server::Loop::Task done) {
  const api::Member& original = members[random_() % members.size()];
  if (token_ == nullptr || original.key.empty() || original.incarnation == 0) return done();
  ++machines_;
  Ask(node,
      {.secret = token_->secret,
       .key = original.key,
       .name = absl::StrCat("copy", machines_),
       .peer_urls = {absl::StrCat("https://10.0.3.", machines_, ":2380")}},
      Kind::kCopy, std::move(done));
}

void JoinClient::Ask(server::Node& node, server::JoinRequest request, Kind kind, server::Loop::Task done) {
  node.Join(std::move(request), [this, kind, token = token_,
                                 done = std::move(done)](const absl::StatusOr<server::JoinAnswer>& answer) mutable {
    loop_.Post([this, kind, token, answer, done = std::move(done)]() mutable {
      if (answer.ok()) {
        OnJoined(*token, *answer, kind);
      } else {
        ++(kind == Kind::kCopy && absl::IsAlreadyExists(answer.status()) ? counters_.copies_refused
                                                                         : counters_.refused);
      }
      done();
    });
  });
}

void JoinClient::OnJoined(Token& token, const server::JoinAnswer& answer, Kind kind) {
  ++counters_.joined;
  token.joined.insert(answer.member_id);
  counters_.names_taken_over += kind == Kind::kReplacement ? 1 : 0;
  if (kind == Kind::kCopy && SharesKey(answer)) broken_("a machine joined with the key of another member");
  if (token.joined.size() <= token.uses) return;
  broken_(absl::StrCat(token.joined.size(), " machines joined with a token for ", token.uses));
}

}  // namespace regent::sim
