// From the cluster's Services to its names, and on which address they are answered.
#include "agents/dns/dns.h"

#include <gtest/gtest.h>

#include "agents/dns/zone/name.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::dns {
namespace {

using kit::testing::Cluster;
using std::chrono::seconds;

struct DnsTest : ::testing::Test {
  DnsTest() {
    service("kube-system", "kube-dns", "10.96.0.10");
    service("shop", "web", "10.96.0.7");
  }
  void start(bus::Duration patience = {}) {
    dns.reset();
    zone = std::make_unique<Zone>("k");
    dns = std::make_unique<Dns>(
        ports, *zone,
        DnsOptions{.client = c.client_options("dns:n1"),
                   .kept = kept,
                   .serve =
                       [this](const std::string& address) {
                         served.push_back(address);
                         return status;
                       },
                   .keep = [this](Kept now) { kept = std::move(now); },
                   .forward = [this](const auto& now) { zones = now; },
                   .patience = patience,
                   .started = [this] { first_answers.push_back(address_of("db.shop.svc.k")); }});
    c.world.settle();
  }
  void service(const std::string& ns, const std::string& name, const std::string& address) {
    c.put("services", ns,
          R"({"metadata":{"name":")" + name + R"("},"spec":{"clusterIP":")" + address + R"("}})");
  }
  void endpoint(bool ready) {
    std::string text = R"({"metadata":{"name":"kube-dns-1","labels":{"kubernetes.io/service-name":
        "kube-dns"}},"addressType":"IPv4","endpoints":[{"addresses":["10.1.0.1"],"conditions":{"ready":)";
    c.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "kube-system",
                kit::testing::parse(text + (ready ? "true}}]}" : "false}}]}")));
    c.world.settle();
  }
  std::string address_of(const std::string& name) {
    Zone::Name* found = zone->find(wire_name(name));
    if (!found) return "none";
    for (const Record* r : found->records) {
      if (r->type == RecordType::kA) return r->value;
    }
    return "";
  }

  Cluster c{1};
  bus::Ports ports = c.host("dns").ports();
  std::unique_ptr<Zone> zone;
  std::vector<std::string> served;
  std::vector<std::string> first_answers;  // for db.shop, at each start
  Status status;
  Kept kept;
  std::vector<Record> zones;
  std::unique_ptr<Dns> dns;
};

using Addresses = std::vector<std::string>;

TEST_F(DnsTest, NamesFollowTheServices) {
  start();
  EXPECT_EQ(served, Addresses{"10.96.0.10"});
  EXPECT_EQ(address_of("web.shop.svc.k"), "10.96.0.7");
  service("shop", "db", "10.96.0.8");
  c.world.settle();
  EXPECT_EQ(address_of("db.shop.svc.k"), "10.96.0.8");
  c.erase("services", "shop", "web");
  c.world.settle();
  EXPECT_EQ(address_of("web.shop.svc.k"), "none");
}

TEST_F(DnsTest, TheAddressIsLeftToEndpointsAndTakenBack) {
  start();
  endpoint(true);
  EXPECT_EQ(served.size(), 1u) << "first the proxy needs its rules";
  c.world.run_for(seconds(3));
  EXPECT_EQ(served, (Addresses{"10.96.0.10", ""}));
  endpoint(false);
  EXPECT_EQ(served, (Addresses{"10.96.0.10", "", "10.96.0.10"}));
  endpoint(true);
  endpoint(false);
  c.world.run_for(seconds(3));
  EXPECT_EQ(served.size(), 3u) << "a short visit changes nothing";
}

TEST_F(DnsTest, WithoutPermissionItTriesAgain) {
  status = Error(Code::kUnavailable, "not permitted");
  start();
  EXPECT_EQ(served.size(), 1u);
  status = {};
  c.world.run_for(seconds(30));
  EXPECT_EQ(served, (Addresses{"10.96.0.10", "10.96.0.10"}));
}

TEST_F(DnsTest, WhatWasKnownIsAnsweredWithoutABus) {
  start();
  c.world.run_for(seconds(10));
  ASSERT_EQ(kept.services.size(), 2u);
  auto text = to_text(kept);
  auto read = from_text(text);
  ASSERT_TRUE(read);
  EXPECT_EQ(to_text(*read), text);
  served.clear();
  c.host("dns").set_connected(false);
  start();
  EXPECT_EQ(served, Addresses{"10.96.0.10"});
  EXPECT_EQ(address_of("web.shop.svc.k"), "10.96.0.7");
  c.erase("services", "shop", "web");
  c.host("dns").set_connected(true);
  c.world.run_for(seconds(10));
  EXPECT_EQ(address_of("web.shop.svc.k"), "none") << "deleted meanwhile";
  EXPECT_EQ(served.size(), 1u);
}

TEST_F(DnsTest, TheLastChangesCanBeKeptAtOnce) {
  start();
  service("shop", "db", "10.96.0.8");
  c.world.settle();
  dns->keep_now();
  c.host("dns").set_connected(false);
  start();
  EXPECT_EQ(address_of("db.shop.svc.k"), "10.96.0.8");
  dns->keep_now();
  EXPECT_EQ(kept.services.size(), 3u);
}

TEST_F(DnsTest, WithPatienceItPrefersTheStoreToTheCopy) {
  start();
  dns->keep_now();
  service("shop", "db", "10.96.0.8");
  first_answers.clear();
  start(seconds(3));
  EXPECT_EQ(first_answers, Addresses{"10.96.0.8"});
  EXPECT_EQ(served.size(), 2u);
  c.host("dns").set_connected(false);
  start(seconds(3));
  EXPECT_EQ(served.size(), 2u);
  c.world.run_for(seconds(4));
  EXPECT_EQ(first_answers, (Addresses{"10.96.0.8", "none"}));
  EXPECT_EQ(served.size(), 3u);
}

TEST_F(DnsTest, TheSettingsAddNamesOutsideTheDomainAndOutlastARestart) {
  auto set = [&](const std::string& spec) {
    c.store.put(kit::testing::kind("clustersettings", "kubus.io"), "",
                kit::testing::parse(R"({"metadata":{"name":"cluster"},"spec":)" + spec + "}"));
    c.world.run_for(seconds(10));
  };
  start();
  set(R"({"dnsHosts":["Git.Home.=192.0.2.7","db.shop.svc.k=192.0.2.8"],
          "dnsForwards":["corp=192.0.2.53:54"]})");
  EXPECT_EQ(address_of("db.shop.svc.k"), "none");
  kept = from_text(to_text(kept)).value_or(Kept());
  zones.clear();
  c.host("dns").set_connected(false);
  start();
  for (bool connected : {false, true}) {
    c.host("dns").set_connected(connected);
    c.world.run_for(seconds(10));
    EXPECT_EQ(address_of("git.home"), "192.0.2.7");
    EXPECT_EQ(zones, (std::vector<Record>{{"corp", RecordType::kNone, "192.0.2.53", 54}}));
  }
  set("{}");
  EXPECT_EQ(address_of("git.home"), "none");
  EXPECT_TRUE(zones.empty());
}

TEST(Kept, MalformedTextIsRejected) {
  EXPECT_TRUE(from_text("10.96.0.10\n"));
  for (const char* text :
       {"\n\n", "\ns/a\n\tx 0 n v\n", "\ns/a\n\t1 0\n", "\ns/a\n\t1 0 b v\n\t1 0 a v\n"})
    EXPECT_FALSE(from_text(text)) << text;
}

}  // namespace
}  // namespace kubus::dns
