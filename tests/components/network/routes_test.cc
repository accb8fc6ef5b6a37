// The network agent on a real store: what it receives of Nodes.
#include <gtest/gtest.h>

#include "agents/network/network.h"
#include "agents/network/testing/kernel.h"
#include "bus/kit/requests.h"
#include "bus/selections.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::network {
namespace {

using std::chrono::seconds;

struct RoutesTest : ::testing::Test {
  RoutesTest() {
    node("a", "10.0.0.1");
    node("b", "10.0.0.2");
  }
  void start() {
    network = std::make_unique<Network>(
        w.host("agent").ports(), kernel,
        NetworkOptions{.client = w.client_options("network:a"),
                       .cluster = {"a", "vx", {testing::range("10.244.0.0/16")}}});
    w.world.run_for(seconds(1));
  }
  void node(const std::string& name, const std::string& address) {
    ASSERT_TRUE(w.create_node(name));
    set_address(name, address);
  }
  void set_address(const std::string& name, const std::string& address) {
    set_status(name, R"("addresses":[{"type":"InternalIP","address":")" + address + "\"}]");
  }
  void set_status(const std::string& name, const std::string& fields) {
    auto got = w.patch("nodes", "", name, R"({"status":{)" + fields + "}}", "status");
    ASSERT_TRUE(got) << got.message();
    w.world.run_for(seconds(1));
  }
  // Returns the address of the machine behind the tunnel's gateway; "" if there is none.
  std::string machine_at(const char* gateway) {
    auto found = kernel.state.machines.find(testing::ip(gateway));
    return found == kernel.state.machines.end() ? "" : ip::text_of(found->second);
  }
  size_t events_in_selection() {
    auto got = w.call(kit::events_after_request({.node = bus::kNetworkSelection}, {}), "network:a");
    EXPECT_TRUE(got) << got.message();
    for (const auto& event : got.outcome.events) EXPECT_LT(event->bytes.size(), 500u);
    return got.outcome.events.size();
  }

  store::testing::StoreWorld w;
  testing::FakeKernel kernel;
  std::unique_ptr<Network> network;
};

TEST_F(RoutesTest, OnlyAddressesAndRangesReachTheAgent) {
  start();
  EXPECT_EQ(machine_at("10.244.1.0"), "10.0.0.2");
  size_t before = events_in_selection();
  set_status("b", R"("images":[{"names":[")" + std::string(5000, 'i') + "\"]}]");
  EXPECT_EQ(events_in_selection(), before);
  set_address("b", "10.0.0.9");
  EXPECT_EQ(events_in_selection(), before + 1);
  EXPECT_EQ(machine_at("10.244.1.0"), "10.0.0.9");
  auto listed = w.list("nodes", "", "", "", "network:a");
  ASSERT_EQ(listed.outcome.items.size(), 2u);
  EXPECT_LT(listed.outcome.items[1]->bytes.size(), 250u);
  EXPECT_GT(w.list("nodes", "").outcome.items[1]->bytes.size(), 5000u);
}

TEST_F(RoutesTest, MissedChangesAreRead) {
  start();
  w.host("agent").set_connected(false);
  node("c", "10.0.0.3");
  ASSERT_TRUE(w.remove("nodes", "", "b"));
  w.restart();
  w.host("agent").set_connected(true);
  w.world.run_for(seconds(15));
  EXPECT_EQ(machine_at("10.244.1.0"), "");
  EXPECT_EQ(machine_at("10.244.2.0"), "10.0.0.3");
}

TEST_F(RoutesTest, AllNodesAreFollowedUntilAllMembersAreUpgraded) {
  std::vector<std::string> outdated{"b"};
  w.store().executor().set_members_outdated([&](uint32_t) { return outdated; });
  start();
  set_address("b", "10.0.0.8");
  EXPECT_EQ(machine_at("10.244.1.0"), "10.0.0.8");
  outdated.clear();
  w.world.run_for(std::chrono::minutes(11));
  set_address("b", "10.0.0.9");
  EXPECT_EQ(machine_at("10.244.1.0"), "10.0.0.9");
  network.reset();
  w.crash();
}

}  // namespace
}  // namespace kubus::network
