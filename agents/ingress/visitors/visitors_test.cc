// What a real haproxy does about dead Pods, the shared address and the health URL.
#include <gtest/gtest.h>
#include <sys/wait.h>

#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/main_file.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/testing/haproxy.h"
#include "agents/ingress/visitors/cut_off.h"
#include "agents/ingress/visitors/leaving.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::ingress::visitors {
namespace {

struct VisitorsTest : testing::HaproxyTest {
  VisitorsTest() {
    route("a.b", PathMatch::kPrefix, "/", "s/w/80");
    model.backends["s/w/80"] = {{"127.0.0.1", first.port}};
  }
  // Returns the commands that were needed.
  std::vector<std::string> avoid(const std::set<uint16_t>& dead_ports) {
    auto is_dead = [&](const Endpoint& e) { return dead_ports.contains(e.port); };
    auto out = health_commands(*ask(directory, kAdminSocket, "show servers state"), is_dead);
    for (const std::string& command : out) EXPECT_TRUE(ask(directory, kAdminSocket, command));
    return out;
  }
  std::set<std::string> answers() const { return {get("a.b", "/"), get("a.b", "/")}; }
  std::string health() const {
    return exchange("GET /.kubus/health", "", settings.http_port).substr(9, 3);
  }
  void reload() {
    route(std::to_string(model.routes.size()), PathMatch::kPrefix, "/", "s/w/80");
    ASSERT_EQ(apply(), -1);
  }

  const testing::Server first{"first"}, second{"second"};
};

TEST_F(VisitorsTest, ADeadPodGetsNoRequestsAndKeepsItsServer) {
  using Texts = std::set<std::string>;
  model.backends["s/w/80"].push_back({"127.0.0.1", second.port});
  apply();
  EXPECT_TRUE(avoid({}).empty());
  EXPECT_EQ(avoid({second.port}).size(), 1);
  EXPECT_TRUE(avoid({second.port}).empty());
  EXPECT_EQ(answers(), Texts{"first"});
  EXPECT_EQ(apply(), 0);
  EXPECT_TRUE(avoid({first.port}).at(0).ends_with(" health up"));
  EXPECT_EQ(answers(), Texts{"second"});
  EXPECT_EQ(avoid({first.port, second.port}).size(), 1) << "a backend keeps its last servers";
  EXPECT_EQ(answers(), (Texts{"first", "second"}));
}

TEST_F(VisitorsTest, TheFilesHaveTheSharedAddress) {
  EXPECT_TRUE(read_listening(directory).ports.empty());
  apply();
  EXPECT_EQ(read_listening(directory).shared_address, "");
  settings.shared_address = "127.0.0.2";
  apply();
  const Listening found = read_listening(directory);
  EXPECT_EQ(found.address + " " + found.shared_address, "127.0.0.1 127.0.0.2");
  EXPECT_EQ(found.ports, (std::set{settings.http_port, settings.https_port}));
}

TEST_F(VisitorsTest, TheHealthUrlFailsWhileTheMachineLeavesAndRequestsAreStillServed) {
  apply();
  EXPECT_EQ(*get_variable(directory, kCheckedVariable), 0);
  EXPECT_EQ(health(), "200");
  reload();
  EXPECT_EQ(*get_variable(directory, kCheckedVariable), 1);
  ASSERT_TRUE(set_variable(directory, kCheckedVariable, 0)) << "or leave() waits for the balancer";
  EXPECT_TRUE(leave(directory, ::getpid()));
  reload();
  EXPECT_TRUE(*check_leaving(directory));
  EXPECT_EQ(health(), "503");
  EXPECT_EQ(get("a.b", "/"), "first");
}

TEST_F(VisitorsTest, TheHealthUrlFailsWhileTheMachineIsCutOff) {
  apply();
  ASSERT_TRUE(set_variable(directory, kCutOffVariable, 1));
  reload();
  EXPECT_EQ(health(), "503");
  EXPECT_EQ(get("a.b", "/"), "first");
  ASSERT_TRUE(set_variable(directory, kCutOffVariable, 0));
  EXPECT_EQ(health(), "200");
}

TEST(CutOff, NeedsALeaseThatHasEndedAndTheSilenceOfAllMachines) {
  constexpr std::chrono::seconds kLease{15};
  kit::testing::Cluster cluster;
  const bus::Clock& clock = cluster.host("ingress").ports().clock;
  auto lease = [&] {
    return pool::LeaseEnd{clock.now() + kLease, clock.wall_ns() + bus::Duration(kLease).count()};
  };
  const std::set<ip::Range> one{*ip::parse_range("10.244.1.0/24")},
      both{*one.begin(), *ip::parse_range("10.244.2.0/24")};
  pool::LeaseEnds leases{{"first", lease()}};
  EXPECT_FALSE(is_cut_off({}, clock, both, {both, both}));
  EXPECT_FALSE(is_cut_off(leases, clock, both, {both, both}));
  cluster.world.run_for(2 * kLease);
  leases["second"] = lease();
  EXPECT_TRUE(is_cut_off(leases, clock, both, {both, both}));
  EXPECT_FALSE(is_cut_off(leases, clock, both, {one, one}));
  EXPECT_FALSE(is_cut_off(leases, clock, {}, {})) << "without routes, nothing is probed";
  leases["first"].is_confined = true;
  EXPECT_FALSE(is_cut_off(pool::decode_lease_ends(pool::encode_lease_ends(leases)), clock, both,
                          {both, both}));
  leases["first"] = lease();
  EXPECT_FALSE(is_cut_off(leases, clock, both, {both, both}));
}

TEST_F(VisitorsTest, TheHealthUrlReturnsWhenAShutdownIsInterrupted) {
  apply();
  const pid_t zombie = ::fork();
  if (zombie == 0) ::_exit(0);
  siginfo_t ended;
  ASSERT_EQ(::waitid(P_PID, static_cast<id_t>(zombie), &ended, WEXITED | WNOWAIT), 0);
  for (int parent : {zombie, 1}) {
    ASSERT_TRUE(set_variable(directory, kCheckedVariable, 0));
    EXPECT_TRUE(leave(directory, parent));
    EXPECT_EQ(health(), "503");
    EXPECT_FALSE(*check_leaving(directory));
    EXPECT_EQ(health(), "200");
  }
  ::waitpid(zombie, nullptr, 0);
}

}  // namespace
}  // namespace kubus::ingress::visitors
