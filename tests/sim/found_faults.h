// The fixture for faults that random seeds of site_run.h have found.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/site.h"

namespace regent::sim {

using Images = std::vector<std::pair<Installation*, std::shared_ptr<Disks>>>;

class FoundFaults : public ::testing::Test {
 protected:
  // Three voters, whose log no longer begins with its first entry.
  void Build(int spares) {
    site_.prepare = [before = site_.prepare](Installation& machine) {
      before(machine);
      machine.flags()["scrub-interval"] = "10s";
    };
    Installation& first = site_.Init();
    ASSERT_TRUE(site_.Command(first, "/set?standbys=0").has_value());
    const std::string token = site_.IssueToken(first);
    for (int i = 0; i < 2 + spares; ++i) {
      site_.Join(site_.Add(), token);
      site_.RunFor(std::chrono::seconds(1));
    }
    site_.RunFor(std::chrono::seconds(60));
    ASSERT_EQ(FindLastingFlaw(), "");
  }

  std::string FindLastingFlaw() {
    return site_.Await([this] { return site_.FindFlaw(); }, std::chrono::seconds(120));
  }
  void AddThrough(Installation& member) { site_.Join(site_.Add(), site_.IssueToken(member)); }
  Images TakeImagesOfMembers() {
    Images images;
    for (Installation* machine : site_.InOrder()) {
      if (!machine->is_spare()) images.emplace_back(machine, machine->disks().OnlySynced());
    }
    return images;
  }
  void RollBack(const Images& images) {
    for (const auto& one : images) site_.Destroy(*one.first, [&one] { one.first->RollBack(*one.second); });
    for (const auto& [machine, image] : images) machine->SwitchOn();
  }
  // Spares take the votes of all three members. Returns the images of two.
  Images ReplaceAllVoters() {
    Build(3);
    Images images = TakeImagesOfMembers();
    for (const auto& [machine, image] : images) {
      site_.Withdraw(*machine);
      site_.RunFor(std::chrono::seconds(40));
    }
    images.pop_back();
    return images;
  }
  void Return(const Images& images) {
    for (const auto& [machine, image] : images) site_.Return(*machine);
    RollBack(images);
  }
  void ExpectToStayOut(const Images& images) {
    site_.RunFor(std::chrono::seconds(90));
    for (const auto& [machine, image] : images) {
      const server::ClusterStatus status = site_.StatusOf(*machine).value_or(server::ClusterStatus());
      EXPECT_EQ(status.leader, 0U);
      EXPECT_THAT(status.other_histories, ::testing::Contains(::testing::Field(&server::OtherHistory::kind,
                                                                               server::OtherHistory::Kind::kLater)));
    }
  }
  void RestartLeader() {
    for (Installation* machine : site_.InOrder()) {
      if (site_.StatusOf(*machine).value_or(server::ClusterStatus{.leader = 1}).leader == machine->id())
        machine->Kill();
    }
    site_.RunFor(std::chrono::seconds(6));
  }

  const Mutants none_{};
  Site site_{1, none_};
};

}  // namespace regent::sim
