#include "agents/machine/join/holder.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/informer.h"
#include "bus/kit/testing/cluster.h"
#include "services/common/kinds/nodes/holder.h"

namespace kubus::machine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A machine that has started as the node "n".
struct StartedMachine {
  StartedMachine(kit::testing::Cluster& c, const std::string& id)
      : ports(c.host(id).ports()),
        client(ports, c.client_options("kubelet:n")),
        nodes(ports, client, {.kind = &kit::testing::kind("nodes")}),
        holder(ports, client, id,
               {[this] { verdict = "holds"; },
                [this](const std::string& other) { verdict = "refused by " + other; },
                [this](const std::string&) { return sees_kubelet; }}) {
    nodes.on_change([this](const kit::Informer::Change& change) { holder.on_node(change.now); });
    nodes.start();
  }

  bus::Ports ports;
  kit::Client client;
  kit::Informer nodes;
  std::string verdict;
  bool sees_kubelet = false;  // at the holder's address
  NodeHolder holder;
};

struct NodeHolderTest : ::testing::Test {
  // The node of a machine that doesn't answer.
  void put_node(boost::json::object annotations, const char* condition = "Ready",
                const char* status = "True") {
    annotations[nodes::kHolder] = "192.0.2.1/first";
    const boost::json::object one{
        {"type", condition}, {"status", status}, {"lastTransitionTime", "2026-01-01T00:00:00Z"}};
    c.store.put(kit::testing::kind("nodes"), "",
                {{"metadata", {{"name", "n"}, {"annotations", annotations}}},
                 {"status", {{"conditions", boost::json::array{one}}}}});
  }
  std::string annotation(const char* key) {
    return std::string(
        c.store.find(kit::testing::key("nodes", "", "n")).annotation(key).value_or(""));
  }

  kit::testing::Cluster c;
};

TEST_F(NodeHolderTest, TakesANodeOfAnEarlierReleaseAtOnceAndComesToRest) {
  c.put("nodes", "", R"({"metadata":{"name":"n"}})");
  StartedMachine only(c, "192.0.2.1/first");
  c.world.run_for(milliseconds(200));
  EXPECT_EQ(only.verdict, "holds");
  c.world.run_for(seconds(600));
  EXPECT_EQ(c.store.writes().size(), 1);
}

TEST_F(NodeHolderTest, RefusesClonesAtAnyAddress) {
  put_node({});
  StartedMachine first(c, "192.0.2.1/first");
  for (const char* id : {"192.0.2.2/clone", "192.0.2.1/clone"}) {
    StartedMachine clone(c, id);
    c.world.run_for(milliseconds(200));
    EXPECT_EQ(clone.verdict, "refused by 192.0.2.1");
    c.world.run_for(seconds(60));
    EXPECT_EQ(annotation(nodes::kRefusedMachine), id);
    EXPECT_EQ(annotation(nodes::kHolder), "192.0.2.1/first");
  }
  EXPECT_EQ(first.verdict, "holds");
}

TEST_F(NodeHolderTest, WaitsForAHolderWhoseAgentsRestart) {
  put_node({});
  StartedMachine clone(c, "192.0.2.2/clone");
  c.world.run_for(NodeHolder::kAnswerTime - seconds(1));
  StartedMachine first(c, "192.0.2.1/first");
  c.world.run_for(seconds(60));
  EXPECT_EQ(clone.verdict, "refused by 192.0.2.1");
}

TEST_F(NodeHolderTest, WaitsLongerWhileAKubeletHasTheHoldersAddress) {
  put_node({});
  StartedMachine moved(c, "192.0.2.2/second");
  moved.sees_kubelet = true;
  c.world.run_for(NodeHolder::kLongAnswerTime - seconds(1));
  EXPECT_EQ(moved.verdict, "");
  c.world.run_for(seconds(2));
  EXPECT_EQ(moved.verdict, "holds");
}

TEST_F(NodeHolderTest, ReplacesASilentHolderAlsoAfterAnEarlierRefusal) {
  put_node({{nodes::kRefusedMachine, "192.0.2.2/clone"}});
  StartedMachine rebooted(c, "192.0.2.1/second");
  c.world.run_for(NodeHolder::kAnswerTime + milliseconds(200));
  EXPECT_EQ(rebooted.verdict, "holds");
  EXPECT_EQ(annotation(nodes::kCandidate), "");
  EXPECT_EQ(annotation(nodes::kRefusedMachine), "192.0.2.2/clone") << "only a person ends it";
}

TEST_F(NodeHolderTest, DoesNotWaitForAMachineThatIsKnownToBeGone) {
  for (auto [condition, status] : {std::pair("MachineUnreachable", "True"), {"Ready", "Unknown"}}) {
    put_node({{nodes::kRefusedMachine, "192.0.2.2/earlier"}}, condition, status);
    StartedMachine moved(c, "192.0.2.2/second");
    c.world.run_for(milliseconds(200));
    EXPECT_EQ(moved.verdict, "holds");
    EXPECT_EQ(annotation(nodes::kRefusedMachine), "") << "a person has chosen this machine";
  }
}

TEST_F(NodeHolderTest, OneOfTheMachinesThatBootTogetherStays) {
  for (const char* condition : {"MachineUnreachable", "Ready"}) {
    put_node({}, condition);
    StartedMachine a(c, "192.0.2.2/a"), b(c, "192.0.2.3/b"), d(c, "192.0.2.4/d");
    c.world.run_for(seconds(20));
    const std::string holder(nodes::address_of_machine(annotation(nodes::kHolder)));
    const std::multiset<std::string> verdicts{a.verdict, b.verdict, d.verdict};
    EXPECT_EQ(verdicts.count("holds"), 1) << condition;
    EXPECT_EQ(verdicts.count("refused by " + holder), 2) << condition;
  }
}

TEST_F(NodeHolderTest, AMachineThatWasReplacedWhileCutOffIsRefused) {
  put_node({});
  StartedMachine first(c, "192.0.2.1/first");
  c.world.run_for(seconds(1));
  c.world.faults().lose = [](const std::string& from, const std::string& to, auto&) {
    return from == "192.0.2.1/first" || to == "192.0.2.1/first";
  };
  StartedMachine clone(c, "192.0.2.2/clone");
  c.world.run_for(seconds(30));
  c.world.faults().lose = nullptr;
  c.world.run_for(seconds(30));
  EXPECT_EQ(clone.verdict, "holds");
  EXPECT_EQ(first.verdict, "refused by 192.0.2.2");
}

TEST_F(NodeHolderTest, TimeWithoutTheStoreIsNoSilence) {
  put_node({});
  StartedMachine clone(c, "192.0.2.2/clone");
  c.world.run_for(seconds(1));
  c.store.away(true);
  c.world.run_for(seconds(59));
  c.store.away(false);
  c.world.run_for(seconds(3));
  StartedMachine first(c, "192.0.2.1/first");
  c.world.run_for(seconds(30));
  EXPECT_EQ(clone.verdict, "refused by 192.0.2.1");
}

TEST_F(NodeHolderTest, TakesTheNodeBackAfterARestoreOfTheCluster) {
  c.put("nodes", "", R"({"metadata":{"name":"n"}})");
  StartedMachine only(c, "192.0.2.1/second");
  c.world.run_for(seconds(1));
  put_node({});
  c.world.run_for(seconds(10));
  EXPECT_EQ(annotation(nodes::kHolder), "192.0.2.1/second");
  EXPECT_EQ(annotation(nodes::kRefusedMachine), "");
}

}  // namespace
}  // namespace kubus::machine
