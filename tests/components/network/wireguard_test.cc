// The private network on a real store: its switch, joins, keys, and the agent's peers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "agents/network/network.h"
#include "agents/network/testing/device.h"
#include "agents/network/testing/kernel.h"
#include "bus/kit/requests.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/pki/pki.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::network {
namespace {

namespace json = boost::json;
using std::chrono::seconds;
using store::testing::Got;
using ::testing::HasSubstr;
using testing::key_of;

struct WireguardTest : ::testing::Test {
  WireguardTest() {
    EXPECT_TRUE(w.create("secrets", "kube-system",
                         json::serialize(token::secret_of({"abc123", "0123456789abcdef"}))));
    node("a", "10.0.0.1");
    EXPECT_TRUE(w.patch("nodes", "", "a",
                        R"({"metadata":{"labels":{"node-role.kubernetes.io/control-plane":""}}})"));
  }
  static std::string patch_of(const json::object& annotations) {
    return json::serialize(json::object{{"metadata", {{"annotations", annotations}}}});
  }
  Got annotate(const std::string& name, const json::object& annotations, const std::string& actor) {
    Got got = w.patch("nodes", "", name, patch_of(annotations), "", actor);
    w.world.run_for(seconds(1));
    return got;
  }
  Got set_network(const json::value& value) {
    json::object annotations;
    annotations[pod_network::kPodNetworkAnnotation] = value;
    Got got = w.patch("namespaces", "", "kube-system", patch_of(annotations));
    w.world.run_for(seconds(1));
    return got;
  }
  Got set_address(const std::string& name, const std::string& address, const std::string& actor) {
    return w.patch(
        "nodes", "", name,
        R"({"status":{"addresses":[{"type":"InternalIP","address":")" + address + "\"}]}}",
        "status", actor);
  }
  void node(const std::string& name, const std::string& address) {
    EXPECT_TRUE(w.create_node(name));
    EXPECT_TRUE(set_address(name, address, "admin"));
  }
  // `support`: "" for earlier programs. Addresses of the tunnel are those of machines behind NAT.
  Got join(const std::string& name, const std::string& address,
           const std::string& support = pod_network::kHasWireguard) {
    json::object annotations{{token::kReleaseAnnotation, version()}};
    if (!support.empty()) annotations[pod_network::kWireguardSupportAnnotation] = support;
    if (address.starts_with("198.")) annotations[pod_network::kBehindNatAnnotation] = "true";
    json::object credential{{"metadata", {{"name", name}, {"annotations", annotations}}},
                            {"spec",
                             {{"address", address},
                              {"passwordHash", std::string("$2b$04$").append(53, 'a')},
                              {"request", pki::make_request(name)->certificate_pem}}}};
    wire::RequestT r = w.request(wire::Verb::Create, "nodecredentials", "", "");
    r.operations[0]->object = w.encode("nodecredentials", credential);
    r.on_behalf_of =
        store::testing::identity(token::user_of_token("abc123"), {"system:bootstrappers"});
    Got got = w.call(std::move(r), "gateway");
    if (got) node(name, address);
    return got;
  }
  Got publish(const std::string& name, char letter, const std::string& address = "") {
    json::object annotations{{pod_network::kWireguardKeyAnnotation, key_of(letter)},
                             {pod_network::kWireguardPortAnnotation, "4228"}};
    if (!address.empty()) annotations[pod_network::kTunnelAddressAnnotation] = address;
    return annotate(name, annotations, "network:" + name);
  }
  std::string note(const char* name, const char* key) {
    json::value all = w.get("nodes", "", name).at("metadata.annotations");
    const json::value* found = all.is_object() ? all.get_object().if_contains(key) : nullptr;
    return found ? std::string(found->as_string()) : "";
  }
  void start(const std::string& name, bool wireguard = true,
             std::optional<ip::Address> tunnel_address = {}) {
    Cluster cluster{name, "vx", {testing::range("10.244.0.0/16")}};
    if (wireguard)
      cluster.wireguard = {"wg", 4228, {testing::range("10.96.0.0/16")}, "br", tunnel_address};
    agent.reset();
    agent = std::make_unique<Network>(
        w.host("agent").ports(), kernel,
        NetworkOptions{.client = w.client_options("network:" + name),
                       .cluster = cluster,
                       .kept = machines_from(kept),
                       .keep = [this](const Machines& now) { kept = to_text(now); },
                       .device = wireguard ? &device : nullptr});
    w.world.run_for(seconds(2));
  }
  std::string addresses_of(char letter) {
    auto peer = device.state.peers.find(key_of(letter));
    if (peer == device.state.peers.end()) return "no peer";
    return ip::cidrs_of({peer->second.addresses.begin(), peer->second.addresses.end()});
  }

  store::testing::ApiWorld w;
  testing::FakeKernel kernel;
  testing::FakeDevice device{'Z'};
  std::string kept;
  std::unique_ptr<Network> agent;
};

TEST_F(WireguardTest, TheSwitchNamesTheMachinesInItsWay) {
  ASSERT_TRUE(join("old", "10.0.0.2", ""));
  ASSERT_TRUE(join("bare", "10.0.0.3", "wg is not installed"));
  EXPECT_THAT(set_network("wireguard").message(),
              HasSubstr("bare (wg is not installed), old (its programs are too old)"));
  for (const std::string name : {"old", "bare"})
    ASSERT_TRUE(
        annotate(name, {{pod_network::kWireguardSupportAnnotation, "yes"}}, "kubelet:" + name));
  ASSERT_TRUE(set_network("wireguard"));
  EXPECT_EQ(note("old", pod_network::kPodNetworkAnnotation), "wireguard");
  EXPECT_THAT(join("older", "10.0.0.4", "").message(), HasSubstr("too old"));
  EXPECT_THAT(set_network(nullptr).message(), HasSubstr("must be wireguard or plain"));
  ASSERT_TRUE(join("c", "198.19.0.3"));
  EXPECT_THAT(set_network("plain").message(), HasSubstr("need WireGuard: c."));
  ASSERT_TRUE(w.remove("nodecredentials", "", "c"));
  ASSERT_TRUE(set_network("plain"));
  EXPECT_EQ(note("old", pod_network::kPodNetworkAnnotation), "plain");
  EXPECT_THAT(join("d", "198.19.0.4").message(), HasSubstr(pod_network::kUsesNoWireguard));
}

TEST_F(WireguardTest, OnlyAllRightsSwitchIt) {
  w.grant("ann", "", "namespaces", R"({"apiGroups":[""],"resources":["*"],"verbs":["*"]})");
  w.grant("bob", "", "all", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  auto request = [] {
    return kit::merge_patch_request({&store::testing::kind("namespaces"), "", "kube-system"},
                                    patch_of({{pod_network::kPodNetworkAnnotation, "wireguard"}}),
                                    {});
  };
  EXPECT_THAT(w.as("ann", request()).message(), HasSubstr("all rights"));
  EXPECT_TRUE(w.as("bob", request()));
}

TEST_F(WireguardTest, ANodeClaimsNeitherKeyNorAddressOfAnother) {
  ASSERT_TRUE(set_network("wireguard"));
  ASSERT_TRUE(join("b", "10.0.0.2"));
  ASSERT_TRUE(join("c", "198.19.0.3"));
  EXPECT_THAT(join("d", "198.19.0.3").message(), HasSubstr("that of the node c"));
  EXPECT_THAT(join("d", "198.51.100.1").message(), HasSubstr("must be in 198.19.0.0/16"));
  ASSERT_TRUE(publish("c", 'C', "198.19.0.3"));
  EXPECT_THAT(publish("b", 'C').message(), HasSubstr("key is that of the node c"));
  EXPECT_THAT(publish("b", 'B', "198.19.0.3").message(), HasSubstr("with which it joined"));
  EXPECT_THAT(publish("c", 'C', "198.19.0.4").message(), HasSubstr("with which it joined"));
  EXPECT_THAT(publish("b", ' ').message(), HasSubstr("malformed"));
  EXPECT_THAT(set_address("b", "198.19.0.3", "kubelet:b").message(), HasSubstr("InternalIP"));
  json::object other_key{{pod_network::kWireguardKeyAnnotation, key_of('X')}};
  EXPECT_EQ(annotate("c", other_key, "network:b").code(), Code::kForbidden);
  for (const char* actor : {"admin", "kubelet:c"})
    EXPECT_THAT(annotate("c", other_key, actor).message(), HasSubstr("only its own network agent"));
  EXPECT_THAT(annotate("b", {{"other", "x"}}, "network:b").message(), HasSubstr("only its own"));
  EXPECT_THAT(w.patch("nodes", "", "b", R"({"spec":{"taints":null}})", "", "network:b").message(),
              HasSubstr("only its own"));
  json::object made{{"metadata", {{"name", "e"}, {"annotations", other_key}}}};
  ASSERT_TRUE(w.create("nodes", "", json::serialize(made)));
  EXPECT_EQ(note("e", pod_network::kWireguardKeyAnnotation), "");
}

TEST_F(WireguardTest, APartOfAnotherNodesRangeLeadsToNoPeer) {
  ASSERT_TRUE(
      w.create("nodes", "", R"({"metadata":{"name":"b"},"spec":{"podCIDR":"10.244.0.128/25"}})"));
  ASSERT_TRUE(set_address("b", "10.244.7.7", "admin"));
  ASSERT_TRUE(publish("b", 'B'));
  start("a");
  EXPECT_EQ(addresses_of('B'), "");
  EXPECT_EQ(device.state.peers[key_of('B')].endpoint, "");
}

TEST_F(WireguardTest, PeersFollowTheKeysAndRoutesDontWaitForThem) {
  ASSERT_TRUE(set_network("wireguard"));
  ASSERT_TRUE(join("b", "10.0.0.2"));
  ASSERT_TRUE(join("c", "198.19.0.3"));
  start("a");
  EXPECT_EQ(note("a", pod_network::kWireguardKeyAnnotation), key_of('Z'));
  EXPECT_TRUE(device.state.peers.empty());
  for (const char* pods : {"10.244.0.0/16", "10.244.1.0/24", "10.244.2.0/24"})
    EXPECT_EQ(kernel.state.routes[testing::range(pods)], (Route{"wg", {}, 1420})) << pods;
  ASSERT_TRUE(publish("b", 'B'));
  ASSERT_TRUE(publish("c", 'C', "198.19.0.3"));
  EXPECT_EQ(device.state.peers[key_of('B')].endpoint, "10.0.0.2:4228");
  EXPECT_EQ(device.state.peers[key_of('C')].endpoint, "");
  EXPECT_EQ(addresses_of('C'), "10.244.2.0/24,198.19.0.3/32");
  EXPECT_THAT(device.setup.guard, HasSubstr("daddr { 10.244.0.0/16, 198.19.0.3 } drop"));
  int changes = device.changes;
  Revision revision = w.store().state().committed().revision();
  w.world.run_for(seconds(60));
  EXPECT_EQ(device.changes, changes);
  EXPECT_EQ(w.store().state().committed().revision(), revision);
  ASSERT_TRUE(w.remove("nodes", "", "c"));
  w.world.run_for(seconds(1));
  EXPECT_EQ(addresses_of('C'), "no peer");
  EXPECT_FALSE(kernel.state.routes.contains(testing::range("198.19.0.3/32")));
  start("a", false);
  EXPECT_EQ(note("a", pod_network::kWireguardKeyAnnotation), "");
}

TEST_F(WireguardTest, ARestartWithoutTheStoreRestoresThePeers) {
  ASSERT_TRUE(join("b", "10.0.0.2"));
  ASSERT_TRUE(publish("b", 'B'));
  start("a");
  w.crash();
  device.state.peers.clear();
  start("a");
  EXPECT_EQ(addresses_of('B'), "10.244.1.0/24");
  device.state.peers.clear();
  device.restarted = true;
  w.world.run_for(seconds(2));
  EXPECT_EQ(addresses_of('B'), "10.244.1.0/24");
}

TEST_F(WireguardTest, NoKeyIsPublishedWhileTheTunnelFails) {
  device.broken = "wg is not installed";
  start("a");
  EXPECT_EQ(note("a", pod_network::kWireguardKeyAnnotation), "");
  device.broken.clear();
  w.world.run_for(seconds(2));
  EXPECT_EQ(note("a", pod_network::kWireguardKeyAnnotation), key_of('Z'));
}

TEST_F(WireguardTest, AMachineBehindNatReportsWhoDoesntAnswer) {
  ASSERT_TRUE(set_network("wireguard"));
  ASSERT_TRUE(join("c", "198.19.0.3"));
  ASSERT_TRUE(join("d", "198.19.0.4"));
  ASSERT_TRUE(publish("a", 'A'));
  ASSERT_TRUE(publish("d", 'D', "198.19.0.4"));
  ASSERT_TRUE(annotate("d", {{pod_network::kLocalAddressAnnotation, "192.168.1.4"}}, "network:d"));
  device.source = testing::ip("192.168.1.3");
  start("c", true, testing::ip("198.19.0.3"));
  EXPECT_EQ(note("c", pod_network::kLocalAddressAnnotation), "192.168.1.3");
  EXPECT_EQ(device.state.peers[key_of('D')].endpoint, "192.168.1.4:4228");
  EXPECT_TRUE(device.state.peers[key_of('A')].keepalive);
  device.state.received[key_of('A')] = 92;
  w.world.run_for(seconds(10));
  EXPECT_EQ(note("c", pod_network::kUnreachedAnnotation), "d");
  w.world.run_for(seconds(40));
  EXPECT_EQ(note("c", pod_network::kUnreachedAnnotation), "*,a,d");
  // After a change of its address, it sets the endpoints again, once.
  int changes = device.changes;
  device.source = testing::ip("192.168.1.99");
  w.world.run_for(seconds(20));
  EXPECT_EQ(device.changes, changes + 1);
}

TEST_F(WireguardTest, OnlySilenceOfAllMachinesOutsideOfNatMeansABlockedTunnel) {
  ASSERT_TRUE(set_network("wireguard"));
  ASSERT_TRUE(join("c", "198.19.0.3"));
  ASSERT_TRUE(join("d", "198.19.0.4"));
  ASSERT_TRUE(publish("a", 'A'));
  ASSERT_TRUE(publish("d", 'D', "198.19.0.4"));
  start("c", true, testing::ip("198.19.0.3"));
  w.world.run_for(seconds(20));
  EXPECT_EQ(note("c", pod_network::kUnreachedAnnotation), "a,d")
      << "the first handshake may take that long";
  device.state.received[key_of('D')] = 92;
  w.world.run_for(seconds(20));
  EXPECT_EQ(note("c", pod_network::kUnreachedAnnotation), "*,a");
  device.state.received[key_of('A')] = 92;
  w.world.run_for(seconds(6));
  EXPECT_EQ(note("c", pod_network::kUnreachedAnnotation), "");
  // After an outage of the control plane, the tunnel gets its time again.
  w.host("agent").cut(true);
  w.world.run_for(seconds(120));
  w.host("agent").cut(false);
  w.world.run_for(seconds(20));
  EXPECT_EQ(note("c", pod_network::kUnreachedAnnotation), "a,d");
}

}  // namespace
}  // namespace kubus::network
