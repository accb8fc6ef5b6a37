#include "agents/kubelet/pods/service_links.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agents/kubelet/testing.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::kubelet {
namespace {

using testing::ElementsAre;
using testing::Pair;

Object service(const std::string& name, const std::string& spec) {
  return object_of("services", R"({"metadata":{"name":")" + name + R"("},"spec":{)" + spec + "}}");
}

TEST(ServiceLinks, AreNamedAfterTheService) {
  Environment e = service_links({service(
      "my-db",
      R"("clusterIP":"10.96.0.7","ports":[{"name":"sql","port":5432,"protocol":"TCP"}])")});
  EXPECT_THAT(
      e, ElementsAre(
             Pair("MY_DB_SERVICE_HOST", "10.96.0.7"), Pair("MY_DB_SERVICE_PORT", "5432"),
             Pair("MY_DB_SERVICE_PORT_SQL", "5432"), Pair("MY_DB_PORT", "tcp://10.96.0.7:5432"),
             Pair("MY_DB_PORT_5432_TCP", "tcp://10.96.0.7:5432"),
             Pair("MY_DB_PORT_5432_TCP_PROTO", "tcp"), Pair("MY_DB_PORT_5432_TCP_PORT", "5432"),
             Pair("MY_DB_PORT_5432_TCP_ADDR", "10.96.0.7")));
}

TEST(ServiceLinks, ServicesWithoutAnAddressAreSkipped) {
  EXPECT_TRUE(service_links({service("a", R"("clusterIP":"None","ports":[{"port":1}])"),
                             service("b", R"("type":"ExternalName","externalName":"x")"),
                             service("c", R"("clusterIP":"10.96.0.8")")})
                  .empty());
}

// A Pod's namespace, the API's Service, and what both give.
class ServiceCacheTest : public testing::Test {
 protected:
  ServiceCacheTest() {
    put("default", "kubernetes", "10.96.0.1");
    put("default", "other", "10.96.0.2");
    put("shop", "web", "10.96.0.3");
  }

  void put(const std::string& ns, const std::string& name, const std::string& ip) {
    cluster_.put("services", ns,
                 R"({"metadata":{"name":")" + name + R"("},"spec":{"clusterIP":")" + ip +
                     R"(","ports":[{"port":80,"protocol":"TCP"}]}})");
  }

  using Hosts = std::vector<std::string>;
  static Hosts hosts_in(const Environment& links) {
    Hosts out;
    for (const auto& [name, value] : links) {
      if (name.ends_with("_SERVICE_HOST")) out.push_back(value);
    }
    return out;
  }

  bus::Instant now() { return host_.ports().clock.now(); }

  // The hosts that the environment of a Pod names. `since` nullopt: the Pod has just arrived.
  Hosts hosts(const std::string& ns, bool all, std::optional<bus::Instant> since = {},
              std::optional<Environment> earlier = {}) {
    std::optional<Hosts> out;
    cache_.links(ns, all, since.value_or(now()), std::move(earlier),
                 [&](const Environment& links, bool whole) {
                   out = hosts_in(links);
                   whole_ = whole;
                 });
    cluster_.world.run_until([&] { return out.has_value(); }, std::chrono::seconds(60));
    return out.value();
  }

  bool whole_ = false;  // of the last answer
  kit::testing::Cluster cluster_;
  bus::sim::Host& host_ = cluster_.host("kubelet");
  kit::Client client_{host_.ports(), cluster_.client_options("kubelet:n1")};
  ServiceCache cache_{host_.ports(), client_};
};

TEST_F(ServiceCacheTest, GivesTheNamespacesServicesAndTheApi) {
  EXPECT_THAT(hosts("shop", true), ElementsAre("10.96.0.1", "10.96.0.3"));
  EXPECT_THAT(hosts("shop", false), ElementsAre("10.96.0.1"));
  EXPECT_THAT(hosts("default", true), ElementsAre("10.96.0.1", "10.96.0.2"));
  EXPECT_THAT(hosts("default", false), ElementsAre("10.96.0.1"));
}

TEST_F(ServiceCacheTest, PodsWithoutLinksShareOneReadOfTheApi) {
  for (const char* ns : {"shop", "default", "other"}) {
    EXPECT_THAT(hosts(ns, false), ElementsAre("10.96.0.1"));
    cluster_.world.run_for(std::chrono::seconds(60));
  }
  EXPECT_EQ(cluster_.store.requests(), 1u);
}

TEST_F(ServiceCacheTest, AMissingApiIsReadAgain) {
  cluster_.erase("services", "default", "kubernetes");
  EXPECT_THAT(hosts("shop", false), ElementsAre());
  put("default", "kubernetes", "10.96.0.1");
  EXPECT_THAT(hosts("shop", false), ElementsAre("10.96.0.1"));
}

TEST_F(ServiceCacheTest, ShowsServicesThatWereThereAtTheGivenTime) {
  bus::Instant first = now();
  EXPECT_EQ(hosts("shop", true).size(), 2u);
  put("shop", "new", "10.96.0.4");
  cluster_.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(hosts("shop", true, first).size(), 2u) << "read again though it was new enough";
  EXPECT_EQ(hosts("shop", true).size(), 3u);
}

TEST_F(ServiceCacheTest, ARequestUnderWayIsTooOldForALaterPod) {
  hosts("default", false);
  cache_.links("shop", true, now(), {}, [](const Environment&, bool) {});
  cluster_.world.run_for(std::chrono::microseconds(1));
  size_t before = client_.stats().sent;
  std::optional<size_t> seen;
  cache_.links("shop", true, now(), {},
               [&](const auto& links, bool) { seen = hosts_in(links).size(); });
  put("shop", "new", "10.96.0.4");
  cluster_.world.run_until([&] { return seen.has_value(); }, std::chrono::seconds(60));
  EXPECT_EQ(seen, 3u);
  EXPECT_EQ(client_.stats().sent, before + 1);
}

TEST_F(ServiceCacheTest, WithoutTheStoreAPodKeepsItsEarlierVariables) {
  hosts("shop", true);
  cluster_.store.away(true);
  cluster_.world.run_for(std::chrono::seconds(60));
  bus::Instant asked = now();
  EXPECT_THAT(hosts("shop", true, {}, Environment{{"OLD_SERVICE_HOST", "10.96.0.9"}}),
              ElementsAre("10.96.0.9"));
  EXPECT_LE(now() - asked, std::chrono::seconds(1));
  EXPECT_TRUE(whole_);
  EXPECT_THAT(hosts("shop", true), ElementsAre("10.96.0.1")) << "the list was kept";
  EXPECT_FALSE(whole_);
}

TEST_F(ServiceCacheTest, ANewPodWaitsForASlowStore) {
  cluster_.store.answer_after(std::chrono::seconds(3));
  EXPECT_THAT(hosts("shop", true), ElementsAre("10.96.0.1", "10.96.0.3"));
}

TEST_F(ServiceCacheTest, WithoutTheBusNothingWaits) {
  host_.set_connected(false);
  bus::Instant asked = now();
  EXPECT_THAT(hosts("shop", true), ElementsAre());
  EXPECT_EQ(now(), asked);
  host_.set_connected(true);
  EXPECT_EQ(hosts("shop", true).size(), 2u);
}

}  // namespace
}  // namespace kubus::kubelet
