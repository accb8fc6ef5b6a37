#include "agents/proxy/steering.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "agents/proxy/testing/random_frontend.h"
#include "bus/kit/testing/cluster.h"
#include "services/common/host/interface/machine_watch.h"

namespace kubus::proxy {
namespace {

TEST(Steering, DistantEndpointsServeIfTheNearOnesAreDead) {
  Frontend f{.endpoints = {{"10.0.1.5", 80}}, .distant = {{"10.0.2.5", 80}, {"10.0.3.5", 80}}};
  auto left = avoiding({*ip::parse_range("10.0.1.0/24"), *ip::parse_range("10.0.2.0/24")}, {f});
  EXPECT_EQ(left.front().endpoints, (std::vector<Endpoint>{{"10.0.3.5", 80}}));
}

TEST(Steering, TheCopyHasEveryField) {
  kit::testing::Cluster c{1};
  FrontendsByService all;
  for (int i = 0; i < 100; ++i)
    all["d/s" + std::to_string(i % 30)].push_back(
        testing::random_frontend(c.host("t").ports().random));
  all["d/six"] = {{.address = "fd96::9",
                   .outside = std::vector<Endpoint>{{"fd44::1", 0}},
                   .family = ip::Family::kV6,
                   .distant = {{"fd44::2", 0}}}};
  EXPECT_EQ(frontends_from_text(to_text(all)), all);
  EXPECT_TRUE(frontends_from_text(to_text(all).substr(0, 1000)).empty());
  EXPECT_TRUE(frontends_from_text(R"({"d/cut":[{"address":"10.96.0.1"}]})").empty());
}

// The machine N has the range 10.0.N.0/24.
struct MachineWatchTest : ::testing::Test {
  static ip::Range range(ip::Number n) {
    return ip::network_of(*ip::parse_address("10.0.0.0") + 256 * n, 24);
  }
  void start(int machines) {
    for (int n = 0; n < machines; ++n) routed.insert(range(n));
    watch.emplace(
        c.host("proxy").ports(),
        agents::MachineWatchOptions{
            .changed = [this](const agents::Silence& now) { silence = now; },
            .check_connections = [this](const std::set<ip::Range>& now) { checks += now.size(); },
            .directory = directory,
            .ranges = [this] { return routed; },
            .probe =
                [this](const std::set<ip::Address>& targets, std::chrono::milliseconds) {
                  std::map<ip::Address, agents::ProbeAnswer> out;
                  for (const ip::Address& to : targets)
                    out[to] = down.contains(ip::network_of(to, 24)) ? failure
                                                                    : agents::ProbeAnswer::kPresent;
                  probes += targets.size();
                  return out;
                }});
    pass(30);
  }
  void pass(int seconds) { c.world.run_for(std::chrono::seconds(seconds)); }

  kit::testing::Cluster c{1};
  std::set<ip::Range> routed, down;
  agents::ProbeAnswer failure = agents::ProbeAnswer::kNone;
  std::string directory;
  agents::Silence silence;
  size_t checks = 0, probes = 0;
  std::optional<agents::MachineWatch> watch;
};

TEST_F(MachineWatchTest, OnlyAMachineThatHasAnsweredCanDie) {
  down = {range(0)};
  start(3);
  down.insert(range(1));
  pass(4);
  EXPECT_EQ(silence, (agents::Silence{.all = down, .lost = {range(1)}}));
  EXPECT_EQ(checks, 0U);
  pass(60);
  EXPECT_EQ(checks, 2U);
  down.erase(range(1));
  pass(60);
  EXPECT_TRUE(silence.lost.empty());
  EXPECT_EQ(checks, 3U);
}

TEST_F(MachineWatchTest, AnswersBeforeABootCount) {
  directory = ::testing::TempDir() + "machines-XXXXXX";
  ASSERT_NE(::mkdtemp(directory.data()), nullptr);
  down = {range(0)};
  start(3);
  down.insert(range(1));
  start(3);
  EXPECT_EQ(silence, (agents::Silence{.all = down, .lost = {range(1)}}));
  std::filesystem::remove_all(directory);
}

TEST_F(MachineWatchTest, AFaultOfThisMachineBlamesNoOther) {
  start(3);
  down = routed;
  failure = agents::ProbeAnswer::kNotSent;
  pass(60);
  EXPECT_EQ(silence, agents::Silence());
}

TEST_F(MachineWatchTest, ARemovedMachineIsDeadAndThenDropped) {
  start(3);
  routed.erase(range(1));
  pass(60);
  EXPECT_EQ(checks, 2U);
  EXPECT_EQ(silence, agents::Silence());
}

TEST_F(MachineWatchTest, ManyMachinesAreProbedInTurn) {
  start(1000);
  EXPECT_LE(probes, 30U * 50);
  down = {range(700)};
  pass(25);
  EXPECT_EQ(silence.lost, down);
}

}  // namespace
}  // namespace kubus::proxy
