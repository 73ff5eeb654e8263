#include "server/start/fetch_store.h"

#include <future>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/peer/peer_urls.h"
#include "server/peer/tcp_transport.h"
#include "server/replica/store_copy.h"
#include "server/runtime/thread_loop.h"
#include "server/start/peer_transport.h"

namespace regent::server {
namespace {

// This process cannot judge other members, so none of its refusals makes one end.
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

absl::StatusOr<storage::SnapshotFacts> FetchStore(const Settings& settings, const MemberFile& file,
                                                  const std::string& why, const StorageParts& parts, uint64_t seed,
                                                  Metrics& metrics, NodeStorage& opened) {
  std::vector<PeerUrl> listen = parts.peer_addresses;
  for (PeerUrl& url : listen) url.address.bound = ShareSocket(url.address);
  MemberKeys keys;
  keys.SetMembers(file.peers);
  TransportOptions options = MakeTransportOptions(settings, opened, std::move(listen), seed);
  options.keys = &keys;
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<TcpTransport> transport,
                          TcpTransport::Open(std::move(options), metrics));

  StoreCopy::Options wanted{
      .self = {opened.facts.identity.node_id},
      .request = {{opened.recovered.base_term, opened.recovered.base_index}, why.substr(0, kProblemBytesMax)},
      .election_timeout = settings.election_timeout};
  PeerUrls peers;
  for (const api::Member& peer : file.peers) {
    wanted.sources.push_back({peer.id});
    peers[{peer.id}] = ParsePeerUrls(peer.peer_urls);
  }
  std::promise<absl::StatusOr<storage::SnapshotFacts>> result;
  std::future<absl::StatusOr<storage::SnapshotFacts>> copied = result.get_future();
  ThreadLoop loop({.name = "copy"}), disk({.name = "copy-disk"});
  StoreCopy copy({loop, disk, *transport, metrics, opened.snapshots.get()}, std::move(wanted),
                 [&result](absl::StatusOr<storage::SnapshotFacts> facts) { result.set_value(std::move(facts)); });
  transport->SetPeers(std::move(peers));
  transport->Start(EventsForCopy(opened.facts, loop, copy));
  loop.Post([&copy] { copy.Start(); });
  const std::string text = why + ". This node copies the store of another member";
  const auto is_over = [&copied] { return copied.wait_for(std::chrono::seconds(0)) == std::future_status::ready; };
  bool goes_on = true;
  while (goes_on && !is_over()) goes_on = parts.pause(std::chrono::milliseconds(100), text);
  transport->Stop();
  loop.Stop();
  disk.Stop();
  if (!goes_on) return absl::CancelledError(text);
  return copied.get();
}

}  // namespace regent::server
