#include "services/controllers/index.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::controllers {
namespace {

using Names = std::vector<std::string>;

selectors::LabelSelector selector(std::string_view text) {
  return *selectors::LabelSelector::parse(text);
}

Names names(const std::vector<Object>& objects) {
  Names out;
  for (const Object& object : objects) out.emplace_back(object.name());
  return out;
}

// The Pods p0 to p299 share one label, and each has another label, an owner and a node of its own.
struct IndexTest : ::testing::Test {
  IndexTest() {
    for (int i = 0; i < 300; ++i) put(i, i);
    pods.start();
    c.world.settle();
  }
  void put(int name, int group, bool owned = true) {
    c.put("pods", "d",
          fmt::format(R"({{"metadata":{{"name":"p{0}","labels":{{"all":"yes","app":"a{1}"}},
              "ownerReferences":[{{"apiVersion":"v1","kind":"K","name":"o","uid":"u{1}",
              "controller":{2}}}]}},"spec":{{"nodeName":"n{1}"}}}})",
                      name, group, owned));
  }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("controllers").ports();
  kit::Client client{ports, c.client_options("controllers")};
  kit::Informer pods{ports, client, {.kind = &kit::testing::kind("pods")}};
  ObjectIndex index{pods};
};

TEST_F(IndexTest, ReadsOnlyThePodsWithTheRarestLabel) {
  EXPECT_EQ(names(index.selected("d", selector("all=yes,app in (a7,a10,a7)"))),
            (Names{"p10", "p7"}));
  EXPECT_EQ(names(index.selected("d", selector("all=no,app=a7"))), Names{});
  EXPECT_EQ(names(index.selected("other", selector("app=a7"))), Names{});
  EXPECT_EQ(index.inspected(), 2U);
  EXPECT_EQ(index.selected("d", selector("app!=a7")).size(), 299U);
}

TEST_F(IndexTest, FollowsChanges) {
  put(1, 2);
  put(3, 2, false);
  c.erase("pods", "d", "p2");
  c.world.settle();
  EXPECT_EQ(names(index.owned_by("u2")), Names{"p1"});
  EXPECT_EQ(names(index.on_node("n2")), (Names{"p1", "p3"}));
  EXPECT_EQ(names(index.selected("d", selector("app=a2"))), (Names{"p1", "p3"}));
  EXPECT_EQ(names(index.orphans("d", selector("app=a2"))), Names{"p3"});
  EXPECT_EQ(names(index.orphans("d", selector("app=a4"))), Names{});
  EXPECT_EQ(index.count_of("u1") + index.selected("d", selector("app=a1")).size(), 0U);
  EXPECT_FALSE(index.any_on("n1"));
  put(4, 4, false);
  c.world.settle();
  EXPECT_EQ(index.on_node("n4").at(0).revision(), c.store.revision());
}

TEST_F(IndexTest, MatchesAPodAgainstFewSelectors) {
  SelectorIndex services;
  for (int i = 0; i < 300; ++i)
    services.put(fmt::format("s{}", i), "d", selector(fmt::format("all=yes,app=a{}", i)));
  services.put("most", "d", selector("app!=a8"));
  services.put("foreign", "other", selector(""));
  EXPECT_EQ(services.matching("d", pods.find("d", "p7")), (Names{"most", "s7"}));
  EXPECT_LE(services.inspected(), 3U);
  services.put("s7", "d", selector("app in (a8,a9)"));
  services.erase("s8");
  EXPECT_EQ(services.matching("d", pods.find("d", "p7")), Names{"most"});
  EXPECT_EQ(services.matching("d", pods.find("d", "p8")), Names{"s7"});
}

}  // namespace
}  // namespace kubus::controllers
