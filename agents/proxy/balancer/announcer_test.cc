// The announcer of node n1 on a simulated bus, in a local network that the test controls.
#include "agents/proxy/balancer/announcer.h"

#include <gtest/gtest.h>

#include "bus/kit/reports.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::proxy {
namespace {

constexpr const char* kAddress = "10.77.0.200";

struct FakeSegment final : Segment {
  Status hold(const std::set<std::string>& addresses,
              const std::set<std::string>& of_gateways) override {
    if (!of_gateways.empty()) return Error(Code::kUnavailable, "no such module");
    if (broken) return Error(Code::kUnavailable, "no interface");
    held = addresses;
    return {};
  }
  void announce(const std::string& address) override { ++announced[address]; }
  void probe(const std::string&) override { ++probes; }
  std::set<std::string> take_conflicts(const std::set<std::string>& mine) override {
    std::set<std::string> out;
    for (const std::string& a : mine) {
      if (elsewhere.contains(a)) out.insert(a);
    }
    return out;
  }
  std::string networks() const override { return "10.77.0.0/24"; }

  bool broken = false;
  std::set<std::string> held{"left over"}, elsewhere;
  std::map<std::string, int> announced;
  int probes = 0;
};

class AnnouncerTest : public testing::Test {
 protected:
  void start() {
    announcer_ = std::make_unique<Announcer>(
        c_.host("proxy").ports(), segment_,
        AnnouncerOptions{.client = c_.client_options("proxy:n1"), .node = "n1"});
    run(std::chrono::seconds(2));
  }
  void run(bus::Duration d) { c_.world.run_for(d); }
  void assign(const std::string& node) {
    c_.store.put(kind_, "",
                 kit::testing::parse(R"({"metadata":{"name":"10.77.0.200"},"spec":{"node":")" +
                                     node + "\"}}"));
  }
  bool holds() const { return segment_.held == std::set<std::string>{kAddress}; }

  const schema::KindInfo& kind_ = kit::testing::kind("loadbalanceraddresses", "kubus.io");
  kit::testing::Cluster c_;
  FakeSegment segment_;
  std::unique_ptr<Announcer> announcer_;
};

TEST_F(AnnouncerTest, HoldsTheAddressOfAServiceIfTheKernelRefusesTheRulesOfGateways) {
  c_.store.put(kind_, "", kit::testing::parse(R"({"metadata":{"name":"10.77.0.201"},
      "spec":{"node":"n1","gateway":"d/g"}})"));
  assign("n1");
  start();
  EXPECT_TRUE(segment_.held.contains(kAddress));
}

TEST_F(AnnouncerTest, HoldsTheAddressesOfItsNode) {
  start();
  EXPECT_TRUE(segment_.held.empty());  // also those of an earlier process
  assign("n1");
  run(std::chrono::milliseconds(100));
  EXPECT_TRUE(holds());
  EXPECT_EQ(segment_.announced[kAddress], 1);
  run(std::chrono::seconds(5));
  EXPECT_EQ(segment_.announced[kAddress], 3);
  EXPECT_GE(segment_.probes, 4);
  assign("n2");
  run(std::chrono::milliseconds(100));
  EXPECT_TRUE(segment_.held.empty());
}

TEST_F(AnnouncerTest, SendsHeartbeatsOnlyWhileThereAreAddresses) {
  int heartbeats = 0;
  std::string last;
  auto listening = c_.host("cloud").ports().bus.subscribe(
      bus::Subjects(c_.client_options("").cluster).heartbeats("balancer"), [&](bus::Message m) {
        ++heartbeats;
        EXPECT_NE(m.payload.view()[0], '{');
        last = boost::json::serialize(
            *kit::decode_report(kit::Report::kBalancerHeartbeat, m.payload.view()));
      });
  start();
  EXPECT_EQ(heartbeats, 0);
  assign("n2");
  run(std::chrono::seconds(11));
  EXPECT_EQ(heartbeats, 3);
  EXPECT_EQ(last, R"({"nextMs":5000,"networks":"10.77.0.0/24"})");
  assign("n1");
  run(std::chrono::seconds(1));
  EXPECT_GE(heartbeats, 6);
  EXPECT_EQ(last, R"({"nextMs":250,"networks":"10.77.0.0/24"})");
  c_.store.erase({&kind_, "", kAddress});
  run(std::chrono::seconds(1));
  heartbeats = 0;
  run(std::chrono::seconds(30));
  EXPECT_EQ(heartbeats, 0);
}

TEST_F(AnnouncerTest, KeepsItsAddressesWithoutABus) {
  start();
  assign("n1");
  run(std::chrono::seconds(1));
  c_.host("proxy").set_connected(false);
  run(std::chrono::minutes(10));
  EXPECT_TRUE(holds());
}

TEST_F(AnnouncerTest, YieldsToAnotherMachineThatTookOverMeanwhile) {
  start();
  assign("n1");
  run(std::chrono::seconds(1));
  c_.host("proxy").cut(true);
  run(std::chrono::seconds(10));
  assign("n2");
  segment_.elsewhere = {kAddress};
  run(std::chrono::seconds(2));
  EXPECT_TRUE(segment_.held.empty());
  // The neighbour is gone, and the store still says that the address belongs elsewhere.
  segment_.elsewhere = {};
  c_.host("proxy").cut(false);
  run(std::chrono::minutes(1));
  EXPECT_TRUE(segment_.held.empty());
  assign("n1");
  run(std::chrono::seconds(10));
  EXPECT_TRUE(holds());
}

TEST_F(AnnouncerTest, DefendsAnAddressThatTheStoreConfirms) {
  start();
  assign("n1");
  run(std::chrono::seconds(5));
  segment_.elsewhere = {kAddress};
  run(std::chrono::seconds(5));
  EXPECT_TRUE(holds());
  EXPECT_GT(segment_.announced[kAddress], 3);
}

TEST_F(AnnouncerTest, TriesAgainAfterAFailure) {
  segment_.broken = true;
  assign("n1");
  start();
  EXPECT_FALSE(holds());
  segment_.broken = false;
  run(std::chrono::seconds(10));
  EXPECT_TRUE(holds());
}

}  // namespace
}  // namespace kubus::proxy
