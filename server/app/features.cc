#include "server/app/features.h"

#include <algorithm>

#include "server/base/net/own_address.h"
#include "server/features/archive/archive_feature.h"
#include "server/features/archive/describe_archive.h"
#include "server/features/backup/backup_links.h"
#include "server/features/kubernetes/kubernetes_feature.h"
#include "server/features/move/mover.h"
#include "server/features/undo/undo_endpoint.h"
#include "server/features/usage/usage_feature.h"

namespace regent::server {

BackupSource BackupSourceOf(const Settings& settings, NodeStorage& storage, Node& node,
                            decltype(BackupSource::remove_secrets) remove_secrets) {
  return {.member_name = settings.name,
          .cluster_id = storage.facts.identity.cluster_id,
          .incarnation = storage.facts.incarnation,
          .unix_seconds = [&host = *storage.host] { return host.UnixSeconds(); },
          .alarms = [&node] { return node.directory().view()->alarms; },
          .is_admitted = [&node] { return node.directory().standing() != Directory::Standing::kBeforeAdmission; },
          .remove_secrets = std::move(remove_secrets)};
}

Features::Features(const Parts& parts, Random& random) {
  AddArchive(parts, random.Next());
  if (parts.options.undo.new_worker != nullptr) AddUndo(parts);
  AddMove(parts, random.Next());
  if (parts.options.shows_kubernetes) AddKubernetes(parts);
  if (parts.options.fleet.new_loop != nullptr) AddFleet(parts, random.Next());
  if (parts.options.usage_loop == nullptr) return;
  AddUsage(parts);
  AddBackupLinks(parts);
}

void Features::AddArchive(const Parts& parts, uint64_t seed) {
  Node& node = parts.node;
  const Archiver::Parts archiver{
      .options = parts.options.archive,
      .raft_loop = parts.seams.raft_loop,
      .store = *parts.storage.state_machine,
      .files = *parts.storage.files,
      .data_dir = parts.settings.data_dir,
      .metrics = parts.seams.metrics,
      .seed = seed,
      .unix_seconds = [&host = *parts.storage.host] { return host.UnixSeconds(); },
      .settings = [&node] { return node.directory().view()->settings.archive; },
      .led_term = [&node] { return node.led_term(); },
      .expects_leader = [&node] { return node.ExpectsLeader(); },
      .may_offer = [&node] { return node.lead_offers().MayOffer(); },
      .offer = [&node] { node.lead_offers().Offer(); },
      .hand_over = [&node](uint64_t member) { node.lead_offers().Accept({member}); },
      .propose = std::bind_front(&Node::ProposeOwn, &node),
      .defragment = [&node] { node.Defragment([](const absl::StatusOr<std::monostate>&) {}); }};
  const auto cluster_file = [&node] { return node.directory().view()->settings.cluster_file; };
  archiver_ =
      &all_.Add(std::make_unique<ArchiveFeature>(archiver, node.control(), parts.seams.calls, cluster_file)).archiver();
}

void Features::AddUndo(const Parts& parts) {
  UndoParts undo{.backend = parts.node,
                 .archive = *archiver_,
                 .scratch = {*parts.storage.files, parts.storage.folder->snap_path() + "/undo"},
                 .open_bucket = parts.options.undo.open_bucket,
                 .request_bytes_max = parts.settings.max_request_bytes};
  all_.Add(std::make_unique<UndoEndpoint>(std::move(undo), parts.options.undo.new_worker()));
}

void Features::AddMove(const Parts& parts, uint64_t seed) {
  Node& node = parts.node;
  const auto rank = [&node, own_id = parts.storage.facts.identity.node_id] {
    const std::shared_ptr<const ClusterView> cluster = node.directory().view();
    return std::ranges::count_if(cluster->members, [own_id](const api::Member& member) { return member.id < own_id; });
  };
  MoveParts move{.options = parts.options.move,
                 .node = node,
                 .control = node.control(),
                 .store = *parts.storage.state_machine,
                 .raft_loop = parts.seams.raft_loop,
                 .loop = parts.seams.watch_loop,
                 .background = parts.seams.client_jobs,
                 .files = *parts.storage.files,
                 .folder = parts.storage.folder->snap_path(),
                 .request_timeout = parts.request_timeout,
                 .max_request_bytes = parts.settings.max_request_bytes,
                 .compacts = parts.compacts,
                 .seed = seed,
                 .rank = rank,
                 .unix_seconds = [&host = *parts.storage.host] { return host.UnixSeconds(); },
                 .has_archive = [this] { return archiver_->status() != nullptr; },
                 .led_term = [&node] { return node.led_term(); },
                 .propose = std::bind_front(&Node::ProposeOwn, &node)};
  Mover& mover = all_.Add(std::make_unique<Mover>(std::move(move), parts.seams.metrics));
  backend_ = &mover.backend();
  health_ = &mover.health();
}

void Features::AddKubernetes(const Parts& parts) {
  all_.Add(std::make_unique<KubernetesFeature>(KubernetesFeature::Parts{
      .store = *parts.storage.state_machine,
      .loop = parts.seams.calls,
      .metrics = parts.seams.metrics,
      .api_servers_min = parts.settings.kubernetes_min_api_servers,
      .has_leader = [&node = parts.node] { return node.HasLeader() && node.ShowsState(); },
      .own_addresses = parts.settings.kubernetes_proxy_port == 0 ? nullptr : &LocalAddresses}));
}

void Features::AddFleet(const Parts& parts, uint64_t seed) {
  const auto archive_age = [this] {
    const std::shared_ptr<const ArchiveStatus> archive = archiver_->status();
    return archive != nullptr && IsRestorable(*archive) ? std::optional(archive->age_seconds) : std::nullopt;
  };
  all_.Add(std::make_unique<FleetReporter>(
      FleetReporter::Parts{.options = parts.options.fleet,
                           .control = parts.node.control(),
                           .features = all_,
                           .seed = seed,
                           .unix_seconds = [&host = *parts.storage.host] { return host.UnixSeconds(); },
                           .settings = [&node = parts.node] { return node.directory().view()->settings.fleet; },
                           .archive_place = [this] { return archive_place(); },
                           .archive_age = archive_age}));
}

void Features::AddUsage(const Parts& parts) {
  Node& node = parts.node;
  all_.Add(std::make_unique<UsageFeature>(
      UsageFeature::Parts{.store = *parts.storage.state_machine,
                          .loop = *parts.options.usage_loop,
                          .metrics = parts.seams.metrics,
                          .quota_bytes = [&node] { return node.directory().quota_bytes(); },
                          .has_caught_up = [&node] { return node.ShowsState(); }}));
}

void Features::AddBackupLinks(const Parts& parts) {
  all_.Add(std::make_unique<BackupLinks>(BackupLinks::Parts{
      .source = BackupSourceOf(parts.settings, parts.storage, parts.node, parts.options.remove_secrets),
      .files = *parts.storage.files,
      .store = *parts.storage.state_machine,
      .loop = *parts.options.usage_loop,
      .data_dir = DataDirectory(parts.settings),
      .folder_of = [&snapshots = *parts.storage.snapshots](uint64_t id) { return snapshots.OutgoingFolder(id); }}));
}

ArchiveControl& Features::archive() { return *archiver_; }

ArchiveIncident Features::archive_incident() { return IncidentOf(*archiver_); }

BucketPlace Features::archive_place() const {
  return archiver_->access().value_or(ArchiveControl::Access()).bucket.place;
}

void Features::OnOfferToLead(uint64_t member) { archiver_->OnOffer(member); }

}  // namespace regent::server
