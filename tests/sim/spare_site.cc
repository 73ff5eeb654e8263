#include "tests/sim/spare_site.h"

#include <utility>

#include "server/spare/route.h"

namespace regent::sim {

SpareSite::SpareSite(World world, uint64_t id, server::JoinRequest self, const std::vector<api::Member>& members)
    : world_(std::move(world)), id_(id), self_(std::move(self)) {
  for (const api::Member& member : members) links_.emplace(member.id, Link());
}

void SpareSite::Start(uint64_t process) {
  running_ = std::make_shared<uint64_t>(process);
  answered_ = world_.loop.Now();
  Report();
}

server::Node* SpareSite::Reach(uint64_t member) const {
  return running_ != nullptr && world_.network.Reaches(id_, member) ? world_.node_of(member) : nullptr;
}

server::Node* SpareSite::Choose() {
  const server::MonotonicTime recent = world_.loop.Now() - std::chrono::seconds(3);
  std::vector<server::Route> routes;
  routes.reserve(links_.size());
  for (const auto& [member, link] : links_)
    routes.push_back({member, link.zone, link.heard > recent, link.served > recent});
  chosen_ = server::ChooseRoute(routes, id_, self_.zone, chosen_);
  return Reach(chosen_);
}

void SpareSite::Report() {
  const std::weak_ptr<uint64_t> running = running_;
  world_.loop.PostAfter(std::chrono::seconds(1), [this, running] {
    if (!running.expired()) Report();
  });
  if (world_.loop.Now() - answered_ > std::chrono::seconds(20)) return world_.on_called();
  const server::SpareReport report{
      .process = *running_, .zone = self_.zone, .peer_urls = self_.peer_urls, .capacity = world_.capacity()};
  for (const auto& link : links_) {
    server::Node* const node = Reach(link.first);
    if (node == nullptr) continue;
    node->OnSpareReport(self_.key, report,
                        [this, running, member = link.first](const absl::StatusOr<server::SpareAnswer>& answer) {
                          if (!running.expired() && answer.ok()) OnAnswer(member, *answer);
                        });
  }
}

void SpareSite::OnAnswer(uint64_t member, const server::SpareAnswer& answer) {
  const auto link = links_.find(member);
  if (link == links_.end()) return;
  answered_ = link->second.heard = world_.loop.Now();
  if (answer.serves) link->second.served = answered_;
  Choose();
  if (chosen_ != member || !answer.serves) return;
  if (answer.is_member) return world_.on_called();
  std::map<uint64_t, Link> links;
  for (const server::ListedMember& listed : answer.members) (links[listed.id] = links_[listed.id]).zone = listed.zone;
  links_ = std::move(links);
}

}  // namespace regent::sim
