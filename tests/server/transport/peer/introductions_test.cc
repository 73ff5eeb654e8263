// A member that was away learns of a member that joined meanwhile.
#include "server/transport/peer/introductions.h"

#include <gtest/gtest.h>

#include "server/base/runtime/thread_loop.h"
#include "server/transport/peer/fetch_members.h"
#include "tests/server/transport/peer/keyed_fixture.h"

namespace regent::testing {
namespace {

class IntroductionsTest : public KeyedTest {
 protected:
  // Member 2 knows only member 1. Member 3 has joined meanwhile, and member 1 knows it. Returns whether 3 can connect to 2.
  bool NewMemberConnects(const server::PeerMutants& mutants, bool was_removed) {
    std::vector<api::Member> all = TwoMembers();
    all.push_back({.id = 3, .peer_urls = {"https://n3:2380"}, .incarnation = 13, .key = KeyOf("c")});
    server::MemberKeys complete, stale;
    complete.SetMembers(all);
    Member first(1, With("a", complete)), returning(2, With("b", stale)), added(3, With("c", complete));
    all[0].peer_urls = {"https://n1:2380"};
    server::TransportEvents events = first.Events();
    events.members = [all] { return all; };
    first.transport().Start(std::move(events));

    server::ThreadLoop loop({.name = "raft"}), asking({.name = "asking"});
    server::Introductions introductions(
        {.self = 2,
         .loop = loop,
         .ask =
             [&](const api::Member& member, server::Questions::MembersDone done) {
               asking.Post([&, member, done = std::move(done)]() mutable {
                 loop.Post([list = server::FetchMembers({first.url()}, Tls("b"), std::chrono::seconds(5), member.key),
                            done = std::move(done)]() mutable { done(list); });
               });
             },
         .was_removed = [&](uint64_t member) { return was_removed && member == 3; },
         .on_members = [&](const std::vector<api::Member>& members) { stale.SetMembers(members); },
         .mutants = mutants});
    loop.Post([&] { introductions.SetMembers({all[0], all[1]}); });
    events = returning.Events();
    events.on_unknown_peer = [&] { introductions.OnUnknownPeer(); };
    returning.transport().Start(std::move(events));
    added.Start();
    const bool may_connect = !mutants.no_introductions && !was_removed;
    const std::chrono::milliseconds time(may_connect ? 60'000 : 1500);
    const bool connects = ConnectsSoon(added, returning, time);
    returning.Stop();
    loop.Stop();
    asking.Stop();
    return connects;
  }
};

TEST_F(IntroductionsTest, AReturningMemberAcceptsAMemberThatJoinedMeanwhile) {
  EXPECT_TRUE(NewMemberConnects({}, false));
}

TEST_F(IntroductionsTest, TheTestFindsMissingIntroductions) {
  EXPECT_FALSE(NewMemberConnects({.no_introductions = true}, false));
}

TEST_F(IntroductionsTest, ARemovedMemberStaysRemoved) { EXPECT_FALSE(NewMemberConnects({}, true)); }

}  // namespace
}  // namespace regent::testing
