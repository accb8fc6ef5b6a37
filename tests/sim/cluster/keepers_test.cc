// What the keepers of machines must do in particular situations; scenarios/keepers.sim has the
// random ones.
#include "tests/sim/cluster/keepers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "agents/machine/join/keeper.h"
#include "agents/machine/members/messages.h"
#include "bus/machine_subjects.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/pki/pki.h"
#include "services/store/testing/store_fixture.h"
#include "tests/sim/cluster/members.h"

namespace kubus::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::string any_hash() {
  return std::string("$2b$04$").append(53, 'a');
}

class KeptPlane : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.start();
    ASSERT_TRUE(world_.run_until([&] { return members_.complete(); }, seconds(30)));
    keepers_.emplace(cluster_);
  }
  KeptMachine& leader() { return keepers_->of(*members_.leader()); }
  KeptMachine& follower() { return keepers_->plane()[&leader() == &keepers_->plane()[0] ? 1 : 0]; }
  // `peers`: the connections to the servers for nodes are cut too.
  void cut_off(const KeptMachine& m, bool peers = true) {
    world_.faults().lose = [&m, peers](const std::string& from, const std::string& to, auto&) {
      return from.starts_with(m.name) != to.starts_with(m.name) &&
             (peers || !to.ends_with("-peer"));
    };
  }
  void remove(KeptMachine& m) {
    members_.remove(*m.member);
    world_.run_for(seconds(5));
  }
  std::vector<std::string> stopped() {
    std::vector<std::string> out;
    for (const KeptMachine& m : keepers_->plane()) {
      if (m.stopped) out.push_back(m.name);
    }
    return out;
  }

  Cluster cluster_{1, {.nodes = 0, .schedulers = 0, .controllers = 0, .gateways = 0, .members = 3}};
  bus::sim::World& world_ = cluster_.world;
  Members& members_ = *cluster_.members();
  std::optional<Keepers> keepers_;
};

TEST_F(KeptPlane, ALeaderThatIsCutOffGivesUpItsAddressAndNodesUntilItReturns) {
  world_.run_for(seconds(5));
  KeptMachine& first = leader();
  cut_off(first);
  world_.run_for(seconds(3));
  EXPECT_NE(&leader(), &first);
  EXPECT_THAT(keepers_->holders(), ElementsAre(&leader()));
  EXPECT_FALSE(first.isolated);
  world_.run_for(seconds(10));
  EXPECT_TRUE(first.isolated);
  world_.faults().lose = nullptr;
  world_.run_for(seconds(1));
  EXPECT_FALSE(first.isolated);
  EXPECT_THAT(stopped(), IsEmpty());
}

TEST_F(KeptPlane, IsolationEndsIfTheKeeperDiesBeforeItSignals) {
  KeptMachine& apart = follower();
  cut_off(apart);
  world_.run_for(seconds(15));
  ASSERT_TRUE(apart.isolated);
  apart.crashes_at_signal = true;
  apart.keepers.back()->kill();
  world_.faults().lose = nullptr;
  world_.run_for(seconds(6));
  EXPECT_FALSE(apart.isolated);
}

TEST_F(KeptPlane, AKeeperThatWasPausedKeepsItsNodes) {
  world_.run_for(seconds(5));
  KeptMachine& slow = follower();
  slow.keepers.front()->host()->pause();
  world_.run_for(seconds(15));
  slow.keepers.front()->host()->overrun();
  slow.keepers.front()->host()->resume();
  EXPECT_FALSE(world_.run_until([&] { return slow.isolated; }, seconds(2)));
}

TEST_F(KeptPlane, NeighboursReturnToTheHolderAfterALateAnnouncement) {
  world_.run_for(seconds(5));
  KeptMachine& first = leader();
  first.keepers.front()->host()->pause();
  world_.run_for(seconds(2));
  members_.close(*first.member);
  world_.run_for(seconds(5));
  ASSERT_NE(&leader(), &first);
  first.keepers.front()->host()->resume();
  world_.run_for(milliseconds(1500));
  EXPECT_EQ(keepers_->announced(), &leader());
}

TEST_F(KeptPlane, AMachineThatWasRemovedWhileItWasOffStopsEvenIfItsDiskWasFullAtFirst) {
  KeptMachine& gone = follower();
  gone.disk.writes_left = 0;
  world_.run_for(seconds(3));
  gone.disk.writes_left = -1;
  world_.run_for(seconds(1));
  gone.keepers.front()->kill();
  remove(gone);
  gone.keepers.front()->start();
  world_.run_for(seconds(4));
  EXPECT_THAT(stopped(), ElementsAre(gone.name));
  EXPECT_FALSE(machine::check_not_removed(gone.layout));
  EXPECT_EQ(machine::read_machine_list(leader().layout)->machines.size(), 2U);
}

TEST_F(KeptPlane, FormerMembersStopAfterARecovery) {
  world_.run_for(seconds(5));
  KeptMachine& last = follower();
  cut_off(last, false);  // routes have a new CA
  keepers_->recover(last);
  world_.run_for(seconds(8));
  EXPECT_EQ(stopped().size(), 2U);
  EXPECT_FALSE(last.stopped);
  EXPECT_THAT(keepers_->holders(), ElementsAre(&last));
  auto other = std::ranges::find(keepers_->plane(), true, &KeptMachine::stopped);
  ASSERT_NE(other, keepers_->plane().end());
  EXPECT_THAT(machine::check_not_removed(other->layout).error().message,
              HasSubstr("recovered or restored on " + last.name));
}

TEST_F(KeptPlane, AUserReachesEveryBusServerOverASlowNetwork) {
  world_.faults().latency_least = world_.faults().latency_most = milliseconds(15);
  kit::Client admin(cluster_.outside("admin").ports(), cluster_.client_options("admin"));
  world_.run_for(seconds(5));
  for (std::string name : {"a", "b", "c"}) {
    boost::json::value user{
        {"metadata", {{"name", name}}},
        {"spec", {{"may", boost::json::array{"watch:pods"}}, {"passwordHash", any_hash()}}}};
    admin.create(schema::builtin_kind("kubus.io", "users"), "", user, {},
                 [](const Result<Object>& created) { EXPECT_TRUE(created); });
    world_.run_for(milliseconds(300));
    for (const KeptMachine& m : keepers_->plane()) {
      EXPECT_NE(read_file(m.layout.bus_config())->find("\"user:" + name), std::string::npos)
          << m.name << " lacks " << name;
    }
  }
}

TEST(KeptNode, RepairsCredentialsAfterAListThatWasWrittenInPart) {
  Cluster cluster(1, {.nodes = 1, .schedulers = 0, .controllers = 0, .gateways = 0, .members = 3});
  Keepers keepers(cluster);
  KeptMachine& node = keepers.nodes().front();
  auto publish = [&](const machine::MachineList& list) {
    cluster.world.run_for(seconds(1));
    bus::Subjects subjects(cluster.client_options("admin").cluster);
    cluster.outside("members").ports().bus.publish(bus::machine_list(subjects), encode(list, {}));
    cluster.world.run_for(seconds(1));
    return *read_file(node.layout.credentials("kubelet:n1"));
  };
  machine::MachineList all = *machine::read_machine_list(node.layout), fewer = all;
  fewer.machines.pop_back();
  node.disk.writes_left = 1;
  ASSERT_THAT(publish(fewer), Not(HasSubstr(all.machines.back().address)));
  node.disk.writes_left = -1;
  EXPECT_THAT(publish(all), HasSubstr(all.machines.back().address));
}

// A joined node whose certificate expires soon.
struct ExpiringNode : ::testing::Test {
  void SetUp() override {
    boost::json::object spec{{"address", "198.51.100.1"},
                             {"passwordHash", any_hash()},
                             {"request", pki::make_request("b")->certificate_pem}};
    ASSERT_TRUE(w.create("nodecredentials", "",
                         R"({"metadata":{"name":"b"},"spec":)" + serialize(spec) + "}"));
    ASSERT_TRUE(make_directories(layout.pki("")));
    ASSERT_TRUE(write_file(layout.pki("node.crt"), old->certificate_pem));
  }
  store::StoreOptions store_options() const {
    store::StoreOptions out;
    out.cluster_ca = ca.certificate_pem;
    out.ca_key = ca.key_pem;
    return out;
  }

  Cluster files{1, {.nodes = 0}};
  int64_t now = files.outside("clock").ports().clock.wall_seconds();
  pki::KeyPair ca = *pki::make_authority("ca", now);
  store::testing::StoreWorld w{1, store_options()};
  machine::Layout layout{files.directory()};
  Result<pki::KeyPair> old =
      pki::issue(ca, {.common_name = "b", .now_unix_seconds = now, .days = 30});
  FallibleDisk disk;
};

TEST_F(ExpiringNode, RenewsItsCertificateAlthoughItsAddressIsRefused) {
  disk.writes_left = 0;  // so that the first renewal doesn't come before the address
  machine::NodeKeeper keeper(w.host("b").ports(), {disk},
                             {w.client_options("kubelet:b"), layout, "b", true, "digest"});
  keeper.restore_address("203.0.113.1");
  w.world.run_for(seconds(30));
  ASSERT_EQ(*read_file(layout.pki("node.crt")), old->certificate_pem);
  disk.writes_left = -1;
  w.world.run_for(seconds(61));
  const std::string renewed = *read_file(layout.pki("node.crt"));
  EXPECT_EQ(renewed, w.get("nodecredentials", "", "b").text("status.certificate"));
  w.world.run_for(seconds(61));
  EXPECT_EQ(*read_file(layout.pki("node.crt")), renewed);
}

TEST_F(ExpiringNode, ReportsItsReleaseAndRenewsItsCertificateAfterFailures) {
  disk.writes_left = 2;  // ends between the new key and its certificate
  w.crash();
  machine::NodeKeeper keeper(w.host("b").ports(), {disk},
                             {w.client_options("kubelet:b"), layout, "b", true, "digest"});
  w.world.run_for(seconds(30));
  w.start();
  w.world.run_for(seconds(30));
  EXPECT_EQ(
      w.get("nodecredentials", "", "b").at("metadata.annotations").at(token::kProgramsAnnotation),
      "digest");
  EXPECT_EQ(*read_file(layout.pki("node.crt")), old->certificate_pem);
  disk.writes_left = -1;
  w.world.run_for(seconds(61));
  EXPECT_EQ(*read_file(layout.pki("node.crt")),
            w.get("nodecredentials", "", "b").text("status.certificate"));
  EXPECT_TRUE(exists(layout.pki("node.key")));
}

}  // namespace
}  // namespace kubus::sim
