// The DNS agent on a real store: which EndpointSlices it receives, and what it answers.
#include <gtest/gtest.h>

#include "agents/dns/dns.h"
#include "agents/dns/forward/responder.h"
#include "agents/dns/testing/upstream.h"
#include "agents/dns/zone/name.h"
#include "bus/kit/requests.h"
#include "bus/selections.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::dns {
namespace {

using std::chrono::seconds;

constexpr const char* kManaged =
    R"(,"endpointslice.kubernetes.io/managed-by":"endpointslice-controller.k8s.io")";

struct SlicesTest : ::testing::Test {
  SlicesTest() {
    service("web", "");
    service("db", "None");
    slice("web", kManaged);
    slice("db", std::string(kManaged) + R"(,"service.kubernetes.io/headless":"")");
  }
  void start() {
    dns = std::make_unique<Dns>(ports, zone,
                                DnsOptions{.client = w.client_options("dns:n1"),
                                           .serve = [](const std::string&) { return Status(); }});
    w.world.run_for(seconds(1));
  }
  void service(const std::string& name, const std::string& address) {
    auto got = w.create("services", "default",
                        R"({"metadata":{"name":")" + name + R"("},"spec":{"clusterIP":")" +
                            address + R"(","ports":[{"port":80}]}})");
    ASSERT_TRUE(got) << got.message();
  }
  void slice(const std::string& name, const std::string& labels) {
    auto got = w.create("endpointslices", "default",
                        R"({"addressType":"IPv4","endpoints":[{"addresses":["10.1.0.1"]}],
                            "metadata":{"name":")" +
                            name + R"(","labels":{"kubernetes.io/service-name":")" + name + '"' +
                            labels + "}}}");
    ASSERT_TRUE(got) << got.message();
  }
  void set_endpoint(const std::string& name, const std::string& address,
                    const std::string& more = "") {
    auto got = w.patch("endpointslices", "default", name,
                       R"({"endpoints":[{"addresses":[")" + address + R"("])" + more + "}]}");
    ASSERT_TRUE(got) << got.message();
    w.world.run_for(std::chrono::milliseconds(100));
  }
  // Returns whether the name has an address.
  bool resolves(const std::string& name) {
    std::string wire = wire_name(name + ".default.svc.k"), answer;
    std::string query = encode_query({wire, static_cast<uint16_t>(RecordType::kA)}, 7, false);
    if (!responder.answer(as_bytes(query), Transport::kUdp, &answer)) {
      responder.later(query, Transport::kUdp, [&](std::string late) { answer = std::move(late); });
      w.world.run_for(seconds(2));
    }
    constexpr size_t kAnswerCount = 7;
    return answer.at(kAnswerCount) > 0;
  }
  // Returns whether the agent has applied the present state of a slice that it needn't follow.
  bool follows_web() {
    std::string last = std::to_string(++changes + 100);
    set_endpoint("web", "10.1.0." + last);
    return zone.find(wire_name("10-1-0-" + last + ".web.default.svc.k")) != nullptr;
  }
  size_t events_in_selection() {
    auto got =
        w.call(kit::events_after_request({.node = bus::kDnsSelection}, Revision()), "dns:n1");
    EXPECT_TRUE(got) << got.message();
    return got.outcome.events.size();
  }

  store::testing::StoreWorld w;
  bus::Ports ports = w.host("agent").ports();
  Zone zone{"k"};
  Answers answers{zone};
  testing::FakeUpstream upstream;
  Forwarder forwarder{ports, upstream};
  Resolver resolver{answers, forwarder};
  Responder responder{resolver};
  std::unique_ptr<Dns> dns;
  int changes = 0;
};

TEST_F(SlicesTest, OrdinarySlicesDontReachTheAgent) {
  start();
  size_t before = events_in_selection();
  EXPECT_FALSE(follows_web());
  EXPECT_EQ(events_in_selection(), before);
  EXPECT_TRUE(resolves("web"));
  set_endpoint("db", "10.1.0.2");
  EXPECT_TRUE(resolves("10-1-0-2.db"));
  EXPECT_FALSE(resolves("10-1-0-1.db"));
  EXPECT_FALSE(resolves("other.web"));
  EXPECT_FALSE(follows_web()) << "these questions need no further slices";
}

TEST_F(SlicesTest, HostnamesAndSlicesOfOtherWritersAreFollowed) {
  service("outside", "None");
  start();
  slice("outside", "");
  set_endpoint("web", "10.1.0.2", R"(,"hostname":"first")");
  EXPECT_TRUE(resolves("first.web"));
  EXPECT_TRUE(resolves("outside"));
  set_endpoint("web", "10.1.0.2");
  EXPECT_FALSE(resolves("first.web"));
  ASSERT_TRUE(w.remove("endpointslices", "default", "outside"));
  w.world.run_for(seconds(1));
  EXPECT_FALSE(resolves("outside"));
}

TEST_F(SlicesTest, MissedChangesAreRead) {
  start();
  w.host("agent").set_connected(false);
  set_endpoint("db", "10.1.0.2");
  w.restart();
  w.host("agent").set_connected(true);
  w.world.run_for(seconds(15));
  EXPECT_TRUE(resolves("10-1-0-2.db"));
  EXPECT_FALSE(follows_web());
}

TEST_F(SlicesTest, TheFirstQuestionForAnEndpointByAddressGetsTheExactAnswer) {
  start();
  set_endpoint("web", "10.1.0.2");
  EXPECT_FALSE(resolves("10-1-0-1.web"));
  EXPECT_TRUE(resolves("10-1-0-2.web"));
  EXPECT_TRUE(follows_web());
}

TEST_F(SlicesTest, EndpointsResolveByAddressWithoutAStore) {
  start();
  w.crash();
  EXPECT_TRUE(resolves("10-1-0-1.web"));
  EXPECT_FALSE(resolves("10-1-0-1.absent"));
  w.start();
  w.world.run_for(seconds(30));
  EXPECT_FALSE(resolves("10-1-0-9.web"));
}

TEST_F(SlicesTest, AllSlicesAreFollowedUntilAllMembersAreUpgraded) {
  std::vector<std::string> outdated{"b"};
  w.store().executor().set_members_outdated([&](uint32_t) { return outdated; });
  start();
  EXPECT_TRUE(follows_web());
  outdated.clear();
  EXPECT_TRUE(follows_web());
  w.world.run_for(std::chrono::minutes(11));
  EXPECT_FALSE(follows_web());
  set_endpoint("db", "10.1.0.2");
  EXPECT_TRUE(resolves("10-1-0-2.db"));
  w.store().executor().set_members_outdated([](uint32_t format) {
    return std::vector<std::string>(format == 0 ? 0 : 1, "joined later");
  });
  w.host("agent").set_connected(false);
  w.world.run_for(seconds(1));
  w.host("agent").set_connected(true);
  w.world.run_for(seconds(15));
  EXPECT_TRUE(follows_web());
  dns.reset();
  w.crash();
}

TEST_F(SlicesTest, APodCantBeBoundToTheSelection) {
  ASSERT_TRUE(w.create_pod("p"));
  auto request = kit::create_request(
      store::testing::kind("pods"), "default",
      store::testing::parse(R"({"metadata":{"name":"p"},"target":{"name":"~dns"}})"),
      {.subresource = "binding"});
  ASSERT_TRUE(request);
  EXPECT_EQ(w.call(*std::move(request)).code(), Code::kInvalid);
}

TEST_F(SlicesTest, OtherAgentsMayNotReadTheSelection) {
  auto lane = [](const char* node) { return kit::events_after_request({.node = node}, {}); };
  EXPECT_EQ(w.call(lane(bus::kDnsSelection), "kubelet:n1").code(), Code::kForbidden);
  EXPECT_EQ(w.call(lane("n1"), "dns:n1").code(), Code::kForbidden);
}

}  // namespace
}  // namespace kubus::dns
