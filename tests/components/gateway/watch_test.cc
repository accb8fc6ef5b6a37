// Where watches begin and what they show; lists whose revision has expired.
#include <boost/json/serialize.hpp>
#include <sstream>

#include "services/gateway/testing/exchange.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

using std::chrono::seconds;

struct WatchTest : ::testing::Test {
  static constexpr const char* kMaps = "/api/v1/namespaces/default/configmaps";

  std::shared_ptr<sim::Call> watch(const std::string& query) {
    auto call = w.begin("GET", std::string(kMaps) + "?watch=1&" + query);
    w.api.world.run_for(seconds(1));
    return call;
  }
  // "ADDED a, DELETED a"
  std::string seen(const std::shared_ptr<sim::Call>& call) {
    w.api.world.run_for(seconds(1));
    std::string out;
    std::istringstream lines(call->body);
    for (std::string line; std::getline(lines, line);) {
      json::value event = json::parse(line);
      const json::value& meta = event.at("object").at("metadata");
      last = meta.at("resourceVersion").as_string();
      if (meta.at("name") == "kube-root-ca.crt") continue;
      out += (out.empty() ? "" : ", ") + std::string(event.at("type").as_string()) + " " +
             std::string(meta.at("name").as_string());
    }
    return out;
  }
  std::string create(const std::string& name, const std::string& label = "x") {
    return w.api
        .create("configmaps", "default",
                R"({"metadata":{"name":")" + name + R"(","labels":{"l":")" + label + R"("}}})")
        .text("metadata.resourceVersion");
  }
  void set_label(const std::string& name, const std::string& label) {
    ASSERT_TRUE(w.api.patch("configmaps", "default", name,
                            R"({"metadata":{"labels":{"l":")" + label + R"("}}})"));
  }
  void remove(const std::string& name) { ASSERT_TRUE(w.api.remove("configmaps", "default", name)); }

  World w;
  std::string last;  // the revision of the last event that seen() has read
};

TEST_F(WatchTest, StartsAfterARevision) {
  create("before");
  std::string created = create("a");
  set_label("a", "y");
  remove("a");
  EXPECT_EQ(seen(watch("resourceVersion=" + created)), "MODIFIED a, DELETED a");
}

TEST_F(WatchTest, HasOlderPathsThatOnlyWatch) {
  const std::string maps = "/api/v1/watch/namespaces/default/configmaps";
  create("a");
  auto all = w.begin("GET", "/api/v1/watch/configmaps?labelSelector=l");
  auto some = w.begin("GET", maps), one = w.begin("GET", maps + "/b");
  create("b");
  EXPECT_EQ(w.call("DELETE", maps).status, 405);
  EXPECT_EQ(seen(all), "ADDED a, ADDED b");
  EXPECT_EQ(seen(some), "ADDED a, ADDED b");
  EXPECT_EQ(seen(one), "ADDED b");
  EXPECT_EQ(seen(w.begin("GET", "/api/v1/watch/namespaces/default")), "ADDED default");
}

TEST_F(WatchTest, StartsAtThePresentWithoutInitialEvents) {
  const std::string query = "sendInitialEvents=false&resourceVersionMatch=NotOlderThan";
  std::string first = create("a");
  create("b");
  auto present = watch(query);
  set_label("a", "y");
  EXPECT_EQ(seen(present), "MODIFIED a");
  EXPECT_EQ(seen(watch(query + "&resourceVersion=" + first)), "ADDED b, MODIFIED a");
}

TEST_F(WatchTest, SelectsJobsByTheirSuccessfulPods) {
  const std::string jobs = "/apis/batch/v1/namespaces/default/jobs";
  const std::string with = jobs + "?fieldSelector=status.successful=";
  auto created = w.call("POST", jobs, R"({"metadata":{"name":"j"},"spec":{"template":{"spec":{
      "restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}}}})");
  ASSERT_EQ(created.status, 201) << created.body;
  auto none = w.begin("GET", with + "0&watch=1"), one = w.begin("GET", with + "1&watch=1");
  EXPECT_EQ(seen(none), "ADDED j");
  EXPECT_EQ(w.call("GET", with + "1").items(), 0u);
  auto patched = w.call("PATCH", jobs + "/j/status", R"({"status":{"succeeded":1}})",
                        "application/merge-patch+json");
  ASSERT_EQ(patched.status, 200) << patched.body;
  EXPECT_EQ(w.call("GET", with + "1").items(), 1u);
  EXPECT_EQ(seen(none), "ADDED j, DELETED j");
  EXPECT_EQ(seen(one), "ADDED j");
}

TEST_F(WatchTest, ContinuesAfterTheLastEventOfAnother) {
  auto first = watch("labelSelector=l");
  create("a");
  set_label("a", "y");
  EXPECT_EQ(seen(first), "ADDED a, MODIFIED a");
  first.reset();
  set_label("a", "z");
  remove("a");
  EXPECT_EQ(seen(watch("resourceVersion=" + last)), "MODIFIED a, DELETED a");
}

TEST_F(WatchTest, EndsBeforeTheGatewayDoes) {
  auto first = watch("labelSelector=l");
  create("a");
  EXPECT_EQ(seen(first), "ADDED a");
  EXPECT_FALSE(first->over);
  w.program->gateway().end_watches();
  EXPECT_TRUE(first->over);
  set_label("a", "y");
  EXPECT_EQ(seen(watch("resourceVersion=" + last)), "MODIFIED a");
}

TEST_F(WatchTest, ShowsWhatEntersAndLeavesTheSelection) {
  auto selected = watch("labelSelector=l%3Din");
  create("a", "in");
  set_label("a", "out");
  ASSERT_TRUE(w.api.patch("configmaps", "default", "a", R"({"data":{"k":"v"}})"));
  set_label("a", "in");
  remove("a");
  EXPECT_EQ(seen(selected), "ADDED a, DELETED a, ADDED a, DELETED a");
}

TEST_F(WatchTest, AllShowTheSameOrder) {
  std::vector<std::shared_ptr<sim::Call>> watches;
  std::vector<std::string> revisions;
  for (int i = 0; i < 20; ++i) {
    std::string name = "m" + std::to_string(i % 7);
    if (i < 7) {
      revisions.push_back(create(name));
    } else {
      set_label(name, std::to_string(i));
    }
    if (i < 7) watches.push_back(watch("resourceVersion=" + revisions.back()));
  }
  std::string longest = seen(watches[0]);
  EXPECT_EQ(std::count(longest.begin(), longest.end(), ','), 18);
  for (const auto& one : watches) {
    std::string events = seen(one);
    EXPECT_FALSE(events.empty());
    EXPECT_TRUE(longest.ends_with(events)) << longest << "\n" << events;
  }
}

TEST_F(WatchTest, EndsWithACurrentBookmark) {
  auto call = watch("labelSelector=absent&allowWatchBookmarks=true&timeoutSeconds=5");
  std::string revision = create("a");
  w.api.world.run_for(seconds(5));
  ASSERT_TRUE(call->over);
  json::value event = json::parse(call->body);
  EXPECT_EQ(event.at("type"), "BOOKMARK");
  EXPECT_EQ(event.at_pointer("/object/metadata/resourceVersion").as_string(), revision);
}

struct LargeWatchTest : WatchTest {
  static constexpr size_t kObjectBytes = 100'000;

  // Its client reads only when the test says so.
  std::shared_ptr<FakeExchange> slow_watch(const std::string& target) {
    auto exchange = std::make_shared<FakeExchange>("GET", target);
    exchange->stuck = true;
    w.program->gateway().handle(exchange);
    w.api.world.run_for(seconds(1));
    return exchange;
  }
  // Returns the number of events that the client has at the end.
  ptrdiff_t read_all(FakeExchange& exchange) {
    while (exchange.queued >= kRoomBytes && exchange.room) {
      EXPECT_LT(exchange.queued, 1u << 20);
      exchange.take();
      w.api.world.run_for(seconds(1));
    }
    return std::ranges::count(exchange.body, '\n');
  }
  uint64_t requests() { return w.program->gateway().client().stats().sent; }
  void create_pod(const std::string& name, const std::string& node, size_t bytes) {
    ASSERT_TRUE(w.api.create("pods", "default",
                             R"({"metadata":{"name":")" + name + R"(","annotations":{"a":")" +
                                 std::string(bytes, 'x') + R"("}},"spec":{"nodeName":")" + node +
                                 R"(","containers":[{"name":"c","image":"x"}]}})"));
  }

  std::string start = "?watch=1&resourceVersion=" + create("start");
};

TEST_F(LargeWatchTest, TheRingWaitsForASlowClient) {
  auto first = watch("labelSelector=absent");
  w.create_maps(40, kObjectBytes);
  w.api.world.run_for(seconds(1));
  auto slow = slow_watch(kMaps + start);
  EXPECT_LT(slow->queued, kRoomBytes + 2 * kObjectBytes);
  create("meanwhile");
  EXPECT_EQ(read_all(*slow), 41);
}

TEST_F(LargeWatchTest, TheFirstWatchReadsThePastAtItsClientsPace) {
  w.create_maps(40, kObjectBytes);
  uint64_t before = requests();
  auto slow = slow_watch(kMaps + start);
  EXPECT_LE(requests() - before, 2u) << "one page, and the start of the feed";
  EXPECT_EQ(read_all(*slow), 40);
}

TEST_F(LargeWatchTest, AWatchOfOneNodeReadsOnlyItsPods) {
  create_pod("first", "n1", 1);
  for (int i = 0; i < 40; ++i) create_pod("other" + std::to_string(i), "n2", kObjectBytes);
  ASSERT_TRUE(w.api.create_node("n1"));
  create_pod("second", "n1", 1);
  uint64_t before = requests();
  auto call = w.begin("GET", "/api/v1/pods" + start + "&fieldSelector=spec.nodeName%3Dn1");
  EXPECT_EQ(seen(call), "ADDED first, ADDED second");
  EXPECT_LE(requests() - before, 3u) << "the permission, the node's lane, the start of the feed";
  create_pod("third", "n1", 1);
  EXPECT_EQ(seen(call), "ADDED first, ADDED second, ADDED third");
}

TEST_F(LargeWatchTest, WatchesStartWithoutAMajority) {
  create_pod("first", "n1", 1);
  create("a");
  w.api.store().executor().set_duty(store::Duty::kNoMajority);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(seen(w.begin("GET", kMaps + start)), "ADDED a");
  std::vector<std::shared_ptr<sim::Call>> calls(100);  // more than may read their lanes at a time
  for (auto& call : calls)
    call = w.begin("GET", "/api/v1/pods" + start + "&fieldSelector=spec.nodeName%3Dn1");
  for (const auto& call : calls) ASSERT_EQ(seen(call), "ADDED first");
}

TEST_F(LargeWatchTest, AWatchOfOneNodeNeedsPermission) {
  create_pod("first", "n1", 1);
  auto exchange = std::make_shared<FakeExchange>(
      "GET", "/api/v1/pods" + start + "&fieldSelector=spec.nodeName%3Dn1");
  exchange->r.peer = {"bob", {}};
  w.program->gateway().handle(exchange);
  w.api.world.run_for(seconds(1));
  EXPECT_EQ(exchange->status, 403) << exchange->body;
}

TEST_F(LargeWatchTest, ManyWatchersTakeTurnsOnlyWhileEventsAreFrequent) {
  std::vector<std::shared_ptr<sim::Call>> calls(200);
  for (auto& call : calls) call = w.begin("GET", kMaps + start);
  w.api.world.run_for(seconds(1));
  auto have = [&](const std::string& name) {
    return std::ranges::count_if(calls, [&](const auto& call) {
      return call->body.find(R"("name":")" + name) != std::string::npos;
    });
  };
  w.create_maps(2, 1);
  ASSERT_TRUE(w.api.world.run_until([&] { return have("m100001") > 0; }));
  EXPECT_EQ(have("m100000"), 200);
  EXPECT_LT(have("m100001"), 100);
  w.api.world.run_for(std::chrono::milliseconds(1));
  EXPECT_LT(have("m100001"), 200);
  w.program->gateway().end_watches();
  EXPECT_EQ(have("m100001"), 200);
}

// The rest comes from the present state: the list is inconsistent, but it ends.
TEST(ExpiredList, CanBeContinuedAtThePresentState) {
  store::StoreOptions options;
  options.state.keep_revisions = 2;
  options.state.keep_time = seconds(1);
  World w(1, options);
  w.create_maps(10, 10);
  const std::string maps = "/api/v1/namespaces/default/configmaps?limit=4&continue=";
  auto first = w.call("GET", maps);
  ASSERT_EQ(first.items(), 4u);
  for (int i = 0; i < 60; ++i) {
    w.api.create("configmaps", "kube-system", R"({"metadata":{"generateName":"other-"}})");
    w.api.world.run_for(seconds(2));
  }
  auto expired = w.call("GET", maps + first.token());
  ASSERT_EQ(expired.status, 410) << expired.body;
  EXPECT_EQ(expired.body.at("reason"), "Expired");
  ASSERT_NE(expired.token(), "");
  auto second = w.call("GET", maps + expired.token());
  ASSERT_EQ(second.status, 200) << second.body;
  EXPECT_EQ(second.items(), 4u);
  EXPECT_GT(std::string(second.body.at("metadata").at("resourceVersion").as_string()).size(), 1u);
  auto third = w.call("GET", maps + second.token());
  EXPECT_EQ(third.items(), 2u);
  EXPECT_EQ(third.token(), "");
}

}  // namespace
}  // namespace kubus::gateway::testing
