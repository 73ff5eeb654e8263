#include "server/startup/start/store_fetch.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "server/startup/start/peer_transport.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

// Without a store, this process cannot tell who is a member now. So none of its refusals makes a peer end its process.
TransportEvents EventsForCopy(const storage::NodeFacts& own, Loop& loop, StoreCopy& copy) {
  return {.on_message = [](const raft::Message&) {},
          .on_note =
              [&loop, &copy](raft::NodeId from, PeerNote note) {
                loop.Post([&copy, from, note = std::move(note)]() mutable { copy.OnNote(from, std::move(note)); });
              },
          .on_peer_gone = [](raft::NodeId) {},
          .judge = [own](const Hello& hello, KeyMatch key) -> std::optional<Refusal> {
            const bool is_member = key == KeyMatch::kSameKey && hello.cluster_id == own.identity.cluster_id &&
                                   hello.origin == own.origin && hello.to.value == own.identity.node_id;
            if (is_member && CommonVersion(hello).has_value()) return std::nullopt;
            return Refusal{.text = "this member is being repaired"};
          },
          .on_join = [](const JoinRequest&,
                        JoinDone done) { done(absl::UnavailableError("this member is being repaired")); }};
}

}  // namespace

absl::StatusOr<std::unique_ptr<StoreFetch>> StoreFetch::Begin(const StartState& state, const std::string& why,
                                                              uint64_t seed, StoreCopy::Done done) {
  const NodeStorage& opened = state.opened;
  const MemberFile& file = **state.found.member_file;
  std::unique_ptr<StoreFetch> fetch(new StoreFetch(state.host));
  std::vector<PeerUrl> listen = state.parts.peer_addresses;
  for (PeerUrl& url : listen) url.address.bound = ShareSocket(url.address);
  fetch->keys_.SetMembers(file.peers);
  TransportOptions options = MakeTransportOptions(state.settings, opened, std::move(listen), seed);
  options.keys = &fetch->keys_;
  REGENT_ASSIGN_OR_RETURN(fetch->transport_, state.host.OpenTransport(std::move(options), state.metrics));

  StoreCopy::Options wanted{
      .self = {opened.facts.identity.node_id},
      .request = {{opened.recovered.base_term, opened.recovered.base_index}, why.substr(0, kProblemBytesMax)},
      .election_timeout = state.settings.election_timeout,
      .mutants = state.parts.mutants,
      .on_progress = state.parts.on_copy};
  PeerUrls peers;
  for (const api::Member& peer : file.peers) {
    wanted.sources.push_back({peer.id});
    peers[{peer.id}] = ParsePeerUrls(peer.peer_urls);
  }
  StoreCopy& copy = fetch->copy_.emplace(
      SnapshotSeams{*fetch->loop_, *fetch->disk_, *fetch->transport_, state.metrics, opened.snapshots.get()},
      std::move(wanted), [&start = state.loop, done = std::move(done)](absl::StatusOr<storage::SnapshotFacts> facts) {
        start.Post([done, facts = std::move(facts)] { done(facts); });
      });
  fetch->transport_->SetPeers(std::move(peers));
  fetch->transport_->Start(EventsForCopy(opened.facts, *fetch->loop_, copy));
  fetch->loop_->Post([&copy] { copy.Start(); });
  return fetch;
}

StoreFetch::~StoreFetch() {
  if (transport_ != nullptr) transport_->Stop();
  loop_->Stop();
  disk_->Stop();
}

}  // namespace regent::server
