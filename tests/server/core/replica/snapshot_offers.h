// Plays members that offer snapshots to a SnapshotReceiver.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "raft/configuration.h"
#include "server/core/replica/snapshot_receiver.h"
#include "storage/disk/newest_format.h"
#include "storage/state/command.h"
#include "storage/state/state_machine.h"
#include "tests/support/memory_engine.h"

namespace regent::server {

// Makes snapshots, and sends the pieces that are requested.
class SnapshotOffers final : public Transport {
 public:
  SnapshotOffers(storage::Files& files, SnapshotReceiver*& receiver) : files_(files), receiver_(receiver) {}

  // Makes a snapshot with everything up to `last`.
  storage::SnapshotFacts Make(uint64_t number, uint64_t last) {
    const auto store = *storage::StateMachine::Open(
        std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>(), 1, &files_), {});
    for (uint64_t index = 1; index <= last; ++index) {
      api::WriteRequest request = api::PutRequest{.key = "key", .value = std::to_string(index)};
      if (index == 1) request = api::MemberBootstrapRequest{.members = {{.id = 1, .name = "m1"}}};
      const std::string command = storage::EncodeCommand({.request = {.node = 1, .sequence = index}, .body = request});
      raft::Entry entry{.index = {index}, .term = {1}, .type = raft::EntryType::kNormal, .data = command};
      if (index == 1) {
        entry.type = raft::EntryType::kConfiguration;
        entry.data = raft::Encode(raft::ConfigurationEntry{{.voters = {{1}}}, command});
      }
      store->Apply({&entry, 1}, [](std::string_view) { return false; });
    }
    const auto facts = store->Checkpoint(FolderOf(number));
    EXPECT_TRUE(facts.ok()) << facts.status();
    return *facts;
  }
  SnapshotOffer Offer(uint64_t number, const storage::SnapshotFacts& facts) {
    return {
        .number = number, .term = {1}, .facts = facts, .files = *storage::ListSnapshotFiles(files_, FolderOf(number))};
  }

  void Send(std::vector<raft::Message>) override {}
  bool Tell(raft::NodeId to, PeerNote note) override {
    const auto* fetch = std::get_if<SnapshotFetch>(&note);
    if (fetch == nullptr) return true;
    const std::string name = (*storage::ListSnapshotFiles(files_, FolderOf(fetch->number)))[fetch->file].name;
    asked_.push_back([this, to,
                      piece = SnapshotPiece{.number = fetch->number,
                                            .file = fetch->file,
                                            .offset = fetch->offset,
                                            .bytes = *storage::ReadSnapshotPiece(
                                                files_, FolderOf(fetch->number) + "/" + name, fetch->offset, 64)}] {
      receiver_->OnPiece(to, piece);
    });
    return true;
  }
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId) const override { return MonotonicTime(); }
  std::optional<uint8_t> CommandFormatOf(raft::NodeId) const override { return storage::NewestCommandFormat(); }
  void Deliver() {
    for (const auto& one : std::exchange(asked_, {})) one();
  }

 private:
  static std::string FolderOf(uint64_t number) { return "/snap/offer-" + std::to_string(number); }

  storage::Files& files_;
  SnapshotReceiver*& receiver_;
  std::vector<std::function<void()>> asked_;
};

}  // namespace regent::server
