#include "tests/server/healing/placement/views.h"

#include <algorithm>
#include <sstream>
#include <stdexcept>

namespace regent::server {
namespace {

void ApplyWord(const std::string& word, MemberView& member, VotersView& view) {
  if (word == "voter") {
    member.votes = member.started = member.able = member.ready = true;
  } else if (word == "standby") {
    member.started = member.able = member.ready = true;
  } else if (word == "new") {
    member.started = member.able = true;
  } else if (word == "silent" || word == "lost") {
    member.able = member.ready = false;
    member.lost = word == "lost";
  } else if (word == "slow") {
    member.slow = true;
  } else if (word == "drained") {
    member.drained = true;
  } else if (word == "leader") {
    view.leader = member.id;
  } else if (word.starts_with("zone=")) {
    member.zone = word.substr(5);
  } else if (word.starts_with("step=")) {
    member.step = std::chrono::microseconds(std::stoll(word.substr(5)));
  } else if (word != "absent") {
    throw std::invalid_argument("MakeView: unknown word \"" + word + "\"; see views.h");
  }
}

}  // namespace

VotersView MakeView(std::initializer_list<std::string_view> members, size_t voters_max) {
  VotersView view{.voters_max = voters_max};
  for (const std::string_view text : members) {
    MemberView member{.id = {view.members.size() + 1}};
    std::istringstream words{std::string(text)};
    for (std::string word; words >> word;) ApplyWord(word, member, view);
    view.members.push_back(member);
  }
  return view;
}

VotersView WithVoters(VotersView view, const std::vector<raft::NodeId>& voters) {
  for (MemberView& member : view.members) member.votes = std::ranges::count(voters, member.id) > 0;
  return view;
}

std::vector<uint64_t> Numbers(const std::vector<raft::NodeId>& ids) {
  std::vector<uint64_t> numbers;
  for (const raft::NodeId id : ids) numbers.push_back(id.value);
  return numbers;
}

}  // namespace regent::server
