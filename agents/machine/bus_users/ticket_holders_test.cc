#include "agents/machine/bus_users/ticket_holders.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/testing/cluster.h"
#include "bus/nats/ticket_history.h"

namespace kubus::machine {
namespace {

struct TicketHoldersTest : ::testing::Test {
  TicketHoldersTest() {
    holders.follow(c.put("nodes", "", R"({"metadata":{"name":"first"}})"));
    c.world.settle();
  }
  void put_credential(const std::string& node, const boost::json::object& annotations) {
    c.store.put(kit::testing::kind("nodecredentials", "kubus.io"), "",
                {{"metadata", {{"name", node}, {"annotations", annotations}}},
                 {"spec", {{"address", "192.0.2.1"}}}});
  }
  static boost::json::object keys(const std::string& node, const char* history = "") {
    boost::json::value all = boost::json::parse(bus::keys_of(node, node));
    all.as_object()[bus::kHistoryField] = history;
    return {{bus::kKeysAnnotation, boost::json::serialize(all)}};
  }
  void join(const std::string& node, const char* history = "") {
    put_credential(node, keys(node, history));
    c.put("nodes", "",
          R"({"metadata":{"name":")" + node +
              R"("},"status":{"conditions":[{"type":"Ready","status":"True"}]}})");
    c.world.settle();
  }
  void run(int seconds, std::initializer_list<const char*> on_the_bus) {
    for (int i = 0; i < seconds; ++i) {
      for (const char* node : on_the_bus)
        c.host("machines").ports().bus.publish(client.subjects().heartbeat("node", node), {});
      c.world.run_for(std::chrono::seconds(1));
    }
  }
  AcceptedTickets rules() const { return holders.rules().value_or(AcceptedTickets{}); }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("users").ports();
  kit::Client client{ports, c.client_options("supervisor")};
  std::string obstacle;
  int changes = 0;
  TicketHolders holders{ports, client, [this] { return obstacle; }, [this] { ++changes; }};
};

TEST_F(TicketHoldersTest, AJoinChangesNothingWhileTheMachinesAreHeard) {
  join("a");
  changes = 0;
  join("b");
  run(120, {"a", "b"});
  EXPECT_EQ(changes, 0);
  EXPECT_TRUE(holders.spare_listing("b"));
}

TEST_F(TicketHoldersTest, ListsAllWhenOneFallsSilentThoughItsNodeIsReady) {
  join("a");
  join("b");
  run(5, {"a", "b"});
  run(14, {"a"});
  EXPECT_FALSE(holders.spare_listing("a") || holders.spare_listing("b"));
  EXPECT_TRUE(holders.rules());
}

TEST_F(TicketHoldersTest, SparesNobodyWhileTheServerCannotRun) {
  join("a");
  obstacle = "no key";
  run(2, {"a"});
  join("b");
  EXPECT_FALSE(holders.spare_listing("a") || holders.spare_listing("b") || holders.rules());
  obstacle = "";
  join("c");
  EXPECT_TRUE(holders.spare_listing("c"));
}

TEST_F(TicketHoldersTest, RevokesKeysThatWereDroppedWhileItWasCutOff) {
  join("a");
  c.host("users").set_connected(false);
  join("b");
  put_credential("b", {});
  put_credential("a", keys("a"));
  c.host("users").set_connected(true);
  run(5, {"a", "b"});
  EXPECT_TRUE(holders.spare_listing("a"));
  EXPECT_FALSE(holders.spare_listing("b"));
  EXPECT_TRUE(
      rules().revoked.contains(bus::parse_keys("b", bus::keys_of("b", "b")).at("kubelet:b")));

  put_credential("a", {});
  c.world.settle();
  EXPECT_FALSE(holders.rules()) << "the last holder is gone";
}

TEST_F(TicketHoldersTest, AcceptsOnlyTheLatestHistory) {
  join("a");
  join("b", "restored");
  EXPECT_EQ(rules().history, "restored");
  EXPECT_FALSE(holders.spare_listing("a"));
  EXPECT_TRUE(holders.spare_listing("b"));
}

}  // namespace
}  // namespace kubus::machine
