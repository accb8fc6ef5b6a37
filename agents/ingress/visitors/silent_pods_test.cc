// Which Pods are probed, and what a real haproxy does about silent ones and the health URL.
#include "agents/ingress/visitors/silent_pods.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <poll.h>

#include "agents/ingress/haproxy/probes.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/testing/haproxy.h"
#include "agents/ingress/visitors/leaving.h"

namespace kubus::ingress::visitors {
namespace {

PodServers pods_on(int machines, int pods) {
  PodServers out;
  for (int m = 0; m < machines; ++m) {
    for (int p = 1; p <= pods; ++p)
      out["b"].push_back(
          {std::to_string(m * pods + p), {fmt::format("10.{}.{}.{}", m / 256, m % 256, p), 80}});
  }
  return out;
}

// Returns how many were probed.
size_t probe_round(SilentPods* pods, const PodServers& servers, const std::string& dead) {
  std::vector<Endpoint> chosen = pods->choose(servers);
  std::set<Endpoint> silent;
  for (const Endpoint& e : chosen) {
    if (e.address.starts_with(dead)) silent.insert(e);
  }
  pods->record(silent);
  return chosen.size();
}

TEST(SilentPods, OneSampleFindsAllPodsOfADeadMachine) {
  SilentPods pods;
  PodServers servers = pods_on(3, 100);
  EXPECT_EQ(probe_round(&pods, servers, "none"), 3);
  EXPECT_EQ(probe_round(&pods, servers, "10.0.1."), 3);
  EXPECT_EQ(probe_round(&pods, servers, "10.0.1."), 102);
  EXPECT_EQ(pods.commands_for(servers).size(), 100);
  for (PodServer& server : servers["b"])
    server.up = !server.endpoint.address.starts_with("10.0.1.");
  EXPECT_TRUE(pods.commands_for(servers).empty());
  probe_round(&pods, servers, "none");
  ASSERT_EQ(pods.commands_for(servers).size(), 100);
  EXPECT_TRUE(pods.commands_for(servers).front().ends_with(" health up"));
}

TEST(SilentPods, ALargeClusterGetsFewProbesAndEachMachineItsTurn) {
  SilentPods pods;
  const PodServers servers = pods_on(640, 5);
  for (int i = 0; i < 11; ++i)
    EXPECT_LE(probe_round(&pods, servers, "10.2.99."), SilentPods::kMaxSamples + 5);
  EXPECT_EQ(pods.commands_for(servers).size(), 5);
  for (int i = 0; i < 11; ++i)
    EXPECT_LE(probe_round(&pods, servers, "10."),
              SilentPods::kMaxSamples + SilentPods::kMaxSuspects);
}

TEST(SilentPods, ABackendKeepsItsLastServers) {
  SilentPods pods;
  PodServers servers = pods_on(2, 1);
  servers["b"][0].up = false;
  probe_round(&pods, servers, "10.");
  EXPECT_EQ(pods.commands_for(servers), std::vector<std::string>{"set server b/1 health up"});
  EXPECT_EQ(probe_round(&pods, pods_on(1, 1), "10."), 0);
}

// Accepts no connection. Once one waits, the kernel ignores further ones.
struct Listener {
  Listener() {
    sockaddr_in at = testing::loopback(0);
    socklen_t size = sizeof at;
    EXPECT_EQ(::bind(fd, reinterpret_cast<sockaddr*>(&at), size), 0);
    ::listen(fd, 0);
    ::getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size);
    endpoint = {"127.0.0.1", ntohs(at.sin_port)};
  }
  ~Listener() {
    ::close(fd);
    ::close(client);
  }
  void fall_silent() const {
    sockaddr_in at = testing::loopback(endpoint.port);
    EXPECT_EQ(::connect(client, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
  }
  bool has_connection() const {
    pollfd wait{fd, POLLIN, 0};
    return ::poll(&wait, 1, 0) > 0;
  }
  int fd = ::socket(AF_INET, SOCK_STREAM, 0), client = ::socket(AF_INET, SOCK_STREAM, 0);
  Endpoint endpoint;
};

TEST(Probes, OnlySilenceCountsAndApplicationsSeeNothing) {
  const Listener open, silent;
  const Endpoint refusing = Listener().endpoint;
  silent.fall_silent();
  EXPECT_EQ(silent_among({open.endpoint, silent.endpoint, refusing}, std::chrono::milliseconds(50)),
            std::set<Endpoint>{silent.endpoint});
  EXPECT_FALSE(open.has_connection());
}

using VisitorsTest = testing::HaproxyTest;

TEST_F(VisitorsTest, ASilentPodGetsNoRequestsAndKeepsItsServer) {
  const testing::Server alive("alive");
  const Listener dead;
  dead.fall_silent();
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  model.backends["s/w/80"] = {{"127.0.0.1", alive.port}, dead.endpoint};
  apply();
  auto servers = [&] {
    return parse_pod_servers(*ask(directory, kAdminSocket, "show servers state"));
  };
  SilentPods pods;
  for (int i = 0; i < 2; ++i)
    pods.record(silent_among(pods.choose(servers()), std::chrono::milliseconds(50)));
  ASSERT_EQ(pods.commands_for(servers()).size(), 1);
  ASSERT_TRUE(ask(directory, kAdminSocket, pods.commands_for(servers()).front()));
  EXPECT_TRUE(pods.commands_for(servers()).empty());
  EXPECT_EQ(get("a.b", "/"), "alive");
  EXPECT_EQ(apply(), 0);
}

TEST_F(VisitorsTest, TheHealthUrlFailsWhileTheMachineLeavesAndRequestsAreStillServed) {
  const testing::Server server("page");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  model.backends["s/w/80"] = {{"127.0.0.1", server.port}};
  settings.shared_address = "127.0.0.2";
  apply();
  const Folder folder{directory};
  EXPECT_TRUE(folder.listeners().contains({"127.0.0.2", settings.https_port}));
  auto health = [&] { return exchange("GET /.kubus/health", "", settings.http_port).substr(9, 3); };
  EXPECT_EQ(health(), "200");
  EXPECT_TRUE(leave(folder));
  EXPECT_EQ(health(), "503");
  EXPECT_EQ(get("a.b", "/"), "page");
}

}  // namespace
}  // namespace kubus::ingress::visitors
