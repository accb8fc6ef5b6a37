#include "services/controllers/nodelifecycle/reachability.h"

#include <gtest/gtest.h>

#include <set>

#include "bus/node_heartbeat.h"
#include "bus/sim/world.h"

namespace kubus::controllers::nodelifecycle {
namespace {

using namespace std::chrono_literals;
using enum bus::NodeHeartbeat;

TEST(NodeHeartbeat, IsReadAsItWasSent) {
  EXPECT_EQ(bus::decode_node_heartbeat(bus::encode_node_heartbeat(true)), kStarting);
  EXPECT_EQ(bus::decode_node_heartbeat(bus::encode_node_heartbeat(false)), kRunning);
  for (std::string_view other : {"", "no FlatBuffer at all"})
    EXPECT_EQ(bus::decode_node_heartbeat(as_bytes(other)), kOfOlderRelease);
}

// Machines "0", "1", … whose heartbeats are spread over the second.
class ReachabilityTest : public ::testing::Test, public Prober {
 protected:
  struct FakeMachine {
    std::optional<bus::NodeHeartbeat> heartbeat = kRunning;
    ProbeResult answer = ProbeResult::kPortOpen;
  };
  struct FakeProbe : Probe {
    FakeProbe(ReachabilityTest& t, size_t n) : test(t), number(n) {
      test.most_open = std::max(test.most_open, ++test.open_now);
    }
    ~FakeProbe() override { --test.open_now; }
    void send() override {
      ++test.requests;
      answer = test.machines[number].answer;
    }
    ProbeResult result() override { return answer; }
    ReachabilityTest& test;
    size_t number;
    ProbeResult answer = ProbeResult::kNothing;
  };

  std::unique_ptr<Probe> open(const ProbeTarget& target) override {
    return std::make_unique<FakeProbe>(*this, std::stoul(target.address));
  }
  void start(size_t count) {
    machines.resize(count);
    for (size_t i = 0; i < count; ++i)
      monitor.put(std::to_string(i), {.target = {std::to_string(i)}});
    monitor.set_listening(true);
    run(15s);
  }
  void run(bus::Duration time) {
    for (; time > 0s; time -= 100ms, ++step) {
      for (size_t i = step % 10; i < machines.size(); i += 10) {
        auto heartbeat = machines[i].heartbeat;
        bool due = heartbeat && (heartbeat != kOfOlderRelease || step % 100 < 10);
        if (due) monitor.heard(std::to_string(i), *heartbeat);
      }
      world.run_for(100ms);
    }
  }
  void cut(size_t first, size_t count = 1) {
    std::fill_n(&machines[first], count, FakeMachine{std::nullopt, ProbeResult::kNothing});
  }
  void give_up(const std::string& node) {
    monitor.put(node, {.target = {node}, .given_up = true, .is_real = true});
  }

  using Names = std::set<std::string>;
  std::vector<FakeMachine> machines;
  Names found;  // ever, as unreachable
  size_t step = 0, requests = 0, open_now = 0, most_open = 0;
  bus::sim::World world{1};
  bus::sim::Host& host = world.add_host("controllers");
  Reachability monitor{host.ports(), *this, [this](const std::string& node) {
                         if (monitor.verdict(node) == Reach::kUnreachable) found.insert(node);
                       }};
};

TEST_F(ReachabilityTest, FindsAPulledCableAndItsReturnWithoutAHeartbeat) {
  start(2);
  for (auto phase = 0ms; phase < 2s; phase += 100ms) {
    cut(1);
    run(2600ms);
    ASSERT_EQ(monitor.verdict("1"), Reach::kUnreachable);
    run(phase);
    machines[1].answer = ProbeResult::kPortOpen;
    run(1500ms);
    ASSERT_EQ(monitor.verdict("1"), Reach::kReachable);
    machines[1] = {};
    run(3s);
  }
  EXPECT_EQ(found, Names{"1"});
}

TEST_F(ReachabilityTest, AMachineBehindNatIsTestedOnlyAfterItsRouteHasHadTime) {
  machines.resize(2);
  monitor.put("0", {});
  monitor.put("1", {});
  monitor.set_listening(true);
  run(3s);
  monitor.put("1", {.target = {"1"}, .in_tunnel_range = true});
  run(1900ms);
  EXPECT_EQ(requests, 0U);
  run(1500ms);
  EXPECT_GT(requests, 0U);
}

TEST_F(ReachabilityTest, ARebootedMachineReturnsOnceItsKubeletHasCheckedThePods) {
  start(3);
  cut(1);
  for (FakeMachine state : {machines[1],
                            {std::nullopt, ProbeResult::kEcho},
                            {std::nullopt, ProbeResult::kPortClosed},
                            {std::nullopt, ProbeResult::kPortOpen},
                            {kStarting, ProbeResult::kPortOpen}}) {
    machines[1] = state;
    run(4s);
    ASSERT_EQ(monitor.verdict("1"), Reach::kUnreachable);
  }
  machines[1] = {};
  run(1s);
  EXPECT_EQ(monitor.verdict("1"), Reach::kReachable);
}

TEST_F(ReachabilityTest, SilenceAloneIsNoVerdict) {
  start(3);
  for (ProbeResult answer : {ProbeResult::kPortOpen, ProbeResult::kPortClosed, ProbeResult::kEcho,
                             ProbeResult::kNotSent}) {
    machines[1] = {std::nullopt, answer};
    run(30s);
  }
  EXPECT_EQ(found, Names{});
}

TEST_F(ReachabilityTest, AMachineBehindAFirewallGetsNoVerdict) {
  start(3);
  machines[1].answer = ProbeResult::kNothing;
  run(3500ms);
  cut(1);
  run(30s);
  EXPECT_EQ(found, Names{});
  machines[1] = {kRunning, ProbeResult::kNothing};
  run(30s);
  ASSERT_EQ(host.complaints().size(), 1U);
  EXPECT_NE(host.complaints()[0].find("check firewalls"), std::string::npos);
}

TEST_F(ReachabilityTest, OlderKubeletsGetNoVerdictButShowACutNetwork) {
  start(4);
  machines[2].heartbeat = machines[3].heartbeat = kOfOlderRelease;
  run(20s);
  for (size_t first : {3, 1}) {
    cut(first, 4 - first);
    run(20s);
    machines = {{}, {}, {kOfOlderRelease}, {kOfOlderRelease}};
    run(20s);
  }
  EXPECT_EQ(found, Names{});
  cut(1);
  run(2600ms);
  EXPECT_EQ(found, Names{"1"});
}

TEST_F(ReachabilityTest, ACutFromSeveralMachinesIsNoVerdictHoweverItEnds) {
  start(6);
  for (auto length = 1000ms; length < 8s; length += 100ms) {
    cut(1, 2);
    run(length);
    machines[1] = {};
    run(length < 2s ? 0s : 2s);
    machines[2] = {};
    run(7s);
  }
  EXPECT_EQ(found, Names{});
}

TEST_F(ReachabilityTest, AtMostHalfOfTheMachinesAreOut) {
  start(4);
  for (size_t i : {1, 2, 3}) {
    cut(i);
    run(8s);
  }
  EXPECT_EQ(found, (Names{"1", "2"}));
}

TEST_F(ReachabilityTest, MachinesThatMoveToAnotherServerDelayNoVerdict) {
  start(10);
  for (size_t i = 2; i < 7; ++i) machines[i].heartbeat.reset();
  cut(1);
  run(2800ms);
  EXPECT_EQ(found, Names{"1"});
}

TEST_F(ReachabilityTest, AStoppedProcessFindsNothing) {
  start(3);
  machines[1].heartbeat.reset();
  for (auto phase = 100ms; phase < 2s; phase += 100ms) {
    host.pause();
    world.run_for(10s);
    host.resume();
    run(phase);
  }
  EXPECT_EQ(found, Names{});
}

TEST_F(ReachabilityTest, ProbesAgainIfItWasPausedBeforeItsVerdict) {
  start(3);
  for (auto silence = 0ms; silence < 2s; silence += 100ms) {
    monitor.heard("1", kRunning);
    cut(1);
    run(silence + 300ms);
    host.pause();
    world.run_for(3s);
    machines[1].answer = ProbeResult::kPortOpen;
    for (const char* other : {"0", "2"}) monitor.heard(other, kRunning);
    host.resume();
    run(1s);
    machines[1] = {};
    run(6s);
  }
  EXPECT_EQ(found, Names{});
}

TEST_F(ReachabilityTest, ANewProcessKeepsAMarkUntilASignOfLife) {
  machines.resize(2);
  cut(1);
  start(2);
  monitor.put("1", {.target = {"1"}, .marked = true});
  run(10s);
  EXPECT_EQ(monitor.verdict("1"), Reach::kUndecided);
  machines[1].answer = ProbeResult::kPortOpen;
  run(1500ms);
  EXPECT_EQ(monitor.verdict("1"), Reach::kReachable);
}

TEST_F(ReachabilityTest, AMachineThatWasOffAtTheStartIsFoundOnceItIsNotReady) {
  machines.resize(3);
  cut(1);
  start(3);
  EXPECT_EQ(found, Names{});
  give_up("1");
  run(12s);
  EXPECT_EQ(found, Names{"1"});
  EXPECT_TRUE(monitor.stays_away("1"));
  machines[1].answer = ProbeResult::kPortOpen;
  run(10s);
  EXPECT_EQ(monitor.verdict("1"), Reach::kUnreachable) << "only a heartbeat brings it back";
  machines[1] = {};
  run(1s);
  EXPECT_EQ(monitor.verdict("1"), Reach::kReachable);
  EXPECT_FALSE(monitor.stays_away("1"));
}

TEST_F(ReachabilityTest, MachinesThatFailTogetherAreFoundOnceTheyAreNotReadyAndMostWork) {
  start(5);
  cut(1, 3);
  run(40s);
  for (const char* node : {"1", "2", "3"}) give_up(node);
  run(30s);
  EXPECT_EQ(found, Names{});
  machines[3] = {};
  monitor.put("3", {.target = {"3"}});
  run(5s);
  EXPECT_EQ(found, (Names{"1", "2"}));
}

TEST_F(ReachabilityTest, NotReadyAloneIsNoVerdict) {
  machines.resize(8);
  machines[1] = {std::nullopt, ProbeResult::kPortClosed};  // only its kubelet is down
  machines[2].answer = ProbeResult::kNothing;              // behind a firewall
  cut(3);                                                  // only an object
  start(8);
  cut(2);
  give_up("1");
  give_up("2");
  monitor.put("3", {.target = {"3"}, .given_up = true});
  run(60s);
  EXPECT_EQ(found, Names{});
}

TEST_F(ReachabilityTest, ThousandsOfMachinesNeedFewProbes) {
  start(2000);
  requests = 0;
  run(5s);
  EXPECT_LE(requests, 100U);
  cut(100, 40);
  run(2600ms);
  EXPECT_EQ(found.size(), 40U);
  cut(1000, 1000);
  run(8s);
  EXPECT_EQ(found.size(), 40U);
  EXPECT_LE(most_open, 400U + 64U) << "a fifth of the machines, and the others' rounds";
  machines[100].answer = ProbeResult::kPortOpen;
  run(3s);
  EXPECT_EQ(monitor.verdict("100"), Reach::kReachable) << "beside 1,000 that are silent";
}

TEST_F(ReachabilityTest, FindsADeadZoneAtOnceAndThenNeedsFewProbes) {
  start(5000);
  cut(1000, 500);
  run(3500ms);
  EXPECT_EQ(found.size(), 500U);
  run(3s);
  most_open = 0;
  run(5s);
  EXPECT_LE(most_open, 64U);
}

TEST_F(ReachabilityTest, LateHeartbeatsOfAllNeitherKillNodesNorHideADeadZone) {
  start(5000);
  cut(1000, 500);
  for (auto pause : {1500ms, 500ms, 1500ms, 500ms, 1500ms}) {
    for (size_t i = 0; i < machines.size(); ++i) {
      if (machines[i].heartbeat) monitor.heard(std::to_string(i), kRunning);
    }
    world.run_for(pause);
  }
  ASSERT_EQ(found.size(), 500U);
  EXPECT_EQ(*found.begin(), "1000");
  EXPECT_EQ(*found.rbegin(), "1499");
}

TEST_F(ReachabilityTest, KeepsOtherMachinesWhenOneIsErased) {
  start(6);
  monitor.erase("1");
  cut(5);
  run(2600ms);
  EXPECT_EQ(found, Names{"5"});
  EXPECT_EQ(monitor.verdict("1"), Reach::kUndecided);
}

}  // namespace
}  // namespace kubus::controllers::nodelifecycle
