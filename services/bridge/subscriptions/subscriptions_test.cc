// Subscriptions in the simulator: filters, positions across failovers and compaction, the status.
// The store's tests cover rights.
#include "services/bridge/subscriptions/subscriptions.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::bridge {
namespace {

using kit::testing::parse;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;

struct Receiver {
  bool down = false;
  int status = 0, requests = 0;        // the HTTP status of refusals, if any
  std::optional<bus::Duration> pause;  // after each delivery, as in a chat
  std::vector<std::string> names;      // of the objects, in order of arrival; "lost" for a loss
  int samples = 0;
  SecretData secret;
  bus::Duration delay = milliseconds(5);         // of each answer
  std::set<std::shared_ptr<const Item>> copies;  // of all items that were offered
  size_t open = 0, max_open = 0;                 // deliveries
};

class ReceiverSink final : public TargetSink {
 public:
  ReceiverSink(bus::Clock& clock, Receiver& receiver) : clock_(clock), receiver_(receiver) {}
  void deliver(Items items, Done done) override {
    receiver_.copies.insert(items.begin(), items.end());
    receiver_.max_open = std::max(receiver_.max_open, ++receiver_.open);
    delivery_ = clock_.after(receiver_.delay, [this, items, done] {
      --receiver_.open;
      std::string why = receiver_.status == 0 ? "refused"
                                              : fmt::format("the target answers {}: request {}",
                                                            receiver_.status, ++receiver_.requests);
      if (receiver_.down) return done({0, Error(Code::kUnavailable, why), {}});
      for (const auto& item : items)
        receiver_.names.push_back(item->object.resource.empty() ? "lost" : item->object.name);
      done({items.size(), {}, receiver_.pause});
    });
  }
  void test(std::function<void(Status)> done) override {
    ++receiver_.samples;
    sample_ = clock_.after(milliseconds(5), [this, done] {
      done(receiver_.down ? Status(Error(Code::kUnavailable, "refused")) : Status());
    });
  }
  void announce(Message, std::function<void(Status)> done) override { test(std::move(done)); }
  size_t most_items() const override { return receiver_.pause ? 4096 : 1; }
  size_t most_event_bytes() const override { return 1 << 20; }
  std::string target() const override { return "receiver"; }

 private:
  bus::Clock& clock_;
  Receiver& receiver_;
  std::unique_ptr<bus::Timer> delivery_, sample_;
};

struct SubscriptionsTest : ::testing::Test {
  struct Process {
    Process(SubscriptionsTest& t, const std::string& name)
        : ports(t.c.host(name).ports()),
          client(ports, t.c.client_options("subscriptions")),
          subscriptions(
              ports, client, {.identity = name, .lease_ttl = seconds(6)},
              [this, &t](TargetContext, const boost::json::value&,
                         const SecretData& secret) -> Result<std::unique_ptr<TargetSink>> {
                t.receiver.secret = secret;
                return std::unique_ptr<TargetSink>(
                    std::make_unique<ReceiverSink>(ports.clock, t.receiver));
              }) {}
    bus::Ports ports;
    kit::Client client;
    Subscriptions subscriptions;
  };

  void start(const std::string& name = "a") {
    processes[name] = std::make_unique<Process>(*this, name);
    c.world.run_for(seconds(10));
  }
  void kill(const std::string& name = "a") {
    c.host(name).set_connected(false);
    processes.erase(name);
    c.host(name).set_connected(true);
  }
  void subscribe(std::string_view filter, std::string_view target = "",
                 std::string_view meta = "") {
    c.store.put(
        subscriptions::kind(), "d",
        parse(fmt::format(
            R"({{"metadata":{{"name":"s"{}}},"spec":{{{},"target":{{"type":"Webhook"{}}}}}}})",
            meta, filter, target)));
  }
  void subscribe_many(size_t count) {
    subscribe(kMaps);
    for (size_t i = 1; i < count; ++i) {
      c.store.put(
          subscriptions::kind(), "d",
          parse(fmt::format(
              R"({{"metadata":{{"name":"s{}"}},"spec":{{{},"target":{{"type":"Webhook"}}}}}})", i,
              kMaps)));
    }
  }
  void put_large(std::string_view name) {
    put(name, "d", fmt::format(R"("a":"{}")", std::string(900'000, 'x')));
  }
  Revision put(std::string_view name, std::string_view ns = "d", std::string_view data = "") {
    return c.put("configmaps", ns,
                 fmt::format(R"({{"metadata":{{"name":"{}"}},"data":{{{}}}}})", name, data));
  }
  std::string status(const std::string& field) {
    return c.store.find({&subscriptions::kind(), "d", "s"}).field("status." + field).value_or("");
  }
  size_t status_writes() const {
    return static_cast<size_t>(std::ranges::count_if(c.store.writes(), [](const auto& request) {
      return request.operations.front()->resource == "subscriptions";
    }));
  }

  static constexpr const char* kMaps = R"("kinds":["configmaps"])";
  kit::testing::Cluster c;
  Receiver receiver;
  std::map<std::string, std::unique_ptr<Process>> processes;
};

TEST_F(SubscriptionsTest, ARestartDoesNotMakeASilentTargetActive) {
  subscribe(kMaps);
  receiver.down = true;
  put("waits");
  start();
  ASSERT_EQ(status("state"), "Failing");
  kill();
  receiver.delay = seconds(60);
  start("b");
  c.world.run_for(seconds(20));
  EXPECT_EQ(status("state"), "Failing");
  receiver.down = false;
  c.world.run_for(seconds(60));
  EXPECT_EQ(status("state"), "Active");
}

TEST_F(SubscriptionsTest, DoNotPollTheirRights) {
  subscribe_many(100);
  start();
  uint64_t before = processes["a"]->client.stats().sent;
  c.world.run_for(seconds(60));
  EXPECT_LT(processes["a"]->client.stats().sent - before, 250U)
      << "a quiet feed asks up to twice a minute";
}

TEST_F(SubscriptionsTest, StartsAtItsCreationAndFilters) {
  put("earlier", "d", R"("a.b":"1")");
  subscribe(R"("kinds":["cm","nodes"],"where":["data.a.b!=2","metadata.name!=n2"])");
  put("first", "d", R"("a.b":"1")");
  start();
  put("other-namespace", "e");
  put("other-value", "d", R"("a.b":"2")");
  c.put("nodes", "", R"({"metadata":{"name":"n2"}})");
  Revision last = c.put("nodes", "", R"({"metadata":{"name":"n1"}})");
  c.world.run_for(seconds(2));
  EXPECT_THAT(receiver.names, ElementsAre("first", "n1"));
  EXPECT_EQ(status("state"), "Active");
  EXPECT_GE(std::stoull(status("position")), last.value());
}

TEST_F(SubscriptionsTest, AnotherProcessContinuesInOrder) {
  subscribe(kMaps);
  start("a");
  start("b");
  put("one");
  c.world.run_for(seconds(2));
  receiver.down = true;
  put("two");
  put("three");
  c.world.run_for(seconds(3));
  EXPECT_EQ(status("state"), "Failing");
  EXPECT_EQ(status("lag"), "2");
  kill("a");
  put("four");
  receiver.down = false;
  c.world.run_for(seconds(15));
  EXPECT_THAT(receiver.names, ElementsAre("one", "two", "three", "four"));
  EXPECT_EQ(status("state"), "Active");
  EXPECT_EQ(status("error"), "");
  EXPECT_EQ(status("lastError"), "refused");
}

TEST_F(SubscriptionsTest, ReportsWhatCompactionTookButNoQuietTime) {
  subscribe(kMaps);
  start();
  Revision early = put("elsewhere", "e");
  c.world.run_for(hours(1));
  kill();
  c.store.compact(early);
  start();
  EXPECT_THAT(receiver.names, ElementsAre());
  kill();
  c.store.compact(put("missed"));
  put("next");
  start();
  EXPECT_THAT(receiver.names, ElementsAre("lost", "next"));
}

TEST_F(SubscriptionsTest, OneOnEverythingComesToRest) {
  subscribe(R"("kinds":["*"],"namespaces":["*"])");
  start();
  put("one");
  c.world.run_for(seconds(5));
  size_t writes = status_writes();
  c.world.run_for(seconds(300));
  EXPECT_THAT(receiver.names, ElementsAre("one"));
  EXPECT_EQ(status_writes(), writes);
}

TEST_F(SubscriptionsTest, ManySubscriptionsSaveTheirProgressLessOften) {
  constexpr size_t kCount = 30, kChanges = 20;
  subscribe_many(kCount);
  start();
  size_t before = status_writes();
  Revision last;
  for (size_t i = 0; i < kChanges; ++i) {
    last = put(fmt::format("m{}", i));
    c.world.run_for(seconds(1));
  }
  EXPECT_EQ(receiver.names.size(), kCount * kChanges);
  c.world.run_for(seconds(kCount));
  EXPECT_LE(status_writes() - before, 2 * kCount);
  EXPECT_GE(std::stoull(status("position")), last.value());
  put("another");
  receiver.down = true;
  c.world.run_for(seconds(2));
  EXPECT_EQ(status("state"), "Failing");
}

TEST_F(SubscriptionsTest, ALargeChangeIsQueuedOnceAndDeliveredInTurns) {
  subscribe_many(40);
  start();
  receiver.delay = milliseconds(200);
  put_large("alone");
  c.world.run_for(seconds(5));
  EXPECT_EQ(receiver.max_open, 10U);
  // Forty large replies make the client repeat requests, and a turn can run out meanwhile.
  put_large("live");
  put_large("from-the-history");
  c.world.run_for(seconds(5));
  EXPECT_EQ(receiver.names.size(), 120U);
  EXPECT_EQ(receiver.copies.size(), 3U);
  put("small");
  c.world.run_for(seconds(1));
  EXPECT_EQ(receiver.max_open, 40U);
}

TEST_F(SubscriptionsTest, ASilentTargetHasItsTurnForASecond) {
  subscribe_many(40);
  start();
  receiver.delay = seconds(10);
  put_large("large");
  c.world.run_for(milliseconds(1500));
  EXPECT_EQ(receiver.open, 20U);
  // Some of them have a turn, and some wait for one.
  for (int i = 1; i < 40; i += 2)
    c.store.erase({&subscriptions::kind(), "d", fmt::format("s{}", i)});
  c.world.run_for(seconds(12));
  EXPECT_EQ(receiver.names.size(), 20U);
}

TEST_F(SubscriptionsTest, AFailingTargetComesToRest) {
  subscribe(kMaps);
  start();
  receiver.down = true;
  receiver.status = 500;
  put("one");
  c.world.run_for(seconds(5));
  size_t writes = status_writes();
  c.world.run_for(seconds(300));
  EXPECT_EQ(status_writes(), writes);
  receiver.status = 401;
  c.world.run_for(seconds(60));
  EXPECT_THAT(status("error"), ::testing::StartsWith("the target answers 401: request"));
}

TEST_F(SubscriptionsTest, AFullQueueEndsTheTargetsPause) {
  subscribe(kMaps);
  start();
  receiver.pause = seconds(30);
  put("first");
  c.world.run_for(seconds(1));
  const std::string large = fmt::format(R"("a":"{}")", std::string(200 << 10, 'x'));
  put("large", "d", large);
  c.world.run_for(seconds(5));
  EXPECT_THAT(receiver.names, ElementsAre("first"));
  for (int i = 0; i < 60; ++i) put(fmt::format("m{}", i), "d", large);
  c.world.run_for(seconds(10));
  EXPECT_GT(receiver.names.size(), 10U);
}

TEST_F(SubscriptionsTest, WaitsForItsSecretAndFollowsIt) {
  subscribe(kMaps, R"(,"secretName":"chat")", R"(,"annotations":{"kubus.io/test":"t1"})");
  start();
  put("one");
  EXPECT_EQ(status("state"), "Invalid");
  EXPECT_EQ(status("test.id"), "t1");
  EXPECT_NE(status("test.error"), "");
  c.put("secrets", "d", R"({"metadata":{"name":"chat"},"data":{"url":"YQ=="}})");
  c.world.run_for(seconds(6));
  EXPECT_EQ(receiver.secret.at("url"), "a");
  c.put("secrets", "d", R"({"metadata":{"name":"chat"},"data":{"url":"Yg=="}})");
  put("two");
  c.world.run_for(milliseconds(500));
  EXPECT_EQ(receiver.secret.at("url"), "b");
  EXPECT_THAT(receiver.names, ElementsAre("one", "two"));
}

TEST_F(SubscriptionsTest, ASampleSetsTheStateAndEndsThePauseAfterFailures) {
  auto send_sample = [&](const char* id) {
    Object stored = c.store.find({&subscriptions::kind(), "d", "s"});
    boost::json::value now = codec::to_value(stored.kind(), stored.bytes());
    now.at("metadata").as_object()["annotations"] = boost::json::object{{"kubus.io/test", id}};
    c.store.put(subscriptions::kind(), "d", now);
    c.world.run_for(milliseconds(1500));
  };
  subscribe(kMaps);
  start();
  receiver.down = true;
  send_sample("t1");
  EXPECT_EQ(status("state"), "Failing");
  put("one");
  c.world.run_for(seconds(35));
  receiver.down = false;
  send_sample("t2");
  EXPECT_THAT(receiver.names, ElementsAre("one"));
  EXPECT_EQ(status("state"), "Active");
}

TEST_F(SubscriptionsTest, NamesSelectProblemsByTheirObject) {
  subscribe(R"("kinds":["problems","configmaps"],"names":["web"])");
  start();
  for (const char* name : {"db", "web"}) {
    put(name);
    c.store.put(kit::testing::kind("problems", "kubus.io"), "d",
                parse(fmt::format(R"({{"metadata":{{"name":"deployment.{0}"}},
                                      "spec":{{"subject":{{"name":"{0}"}}}}}})",
                                  name)));
  }
  c.world.run_for(seconds(2));
  EXPECT_THAT(receiver.names, ElementsAre("web", "deployment.web"));
}

TEST_F(SubscriptionsTest, SendsASampleOnce) {
  subscribe(kMaps, "", R"(,"annotations":{"kubus.io/test":"t1"})");
  start();
  kill();
  start();
  EXPECT_EQ(receiver.samples, 1);
  EXPECT_EQ(status("test.id"), "t1");
  EXPECT_EQ(status("test.error"), "");
}

TEST(Conditions, LeadThroughListsAndMaps) {
  const auto pod = parse(R"({"metadata":{"labels":{"a.b/c":"x"}},"spec":{"priority":3},"status":{
      "conditions":[{"type":"Ready","status":"False"},{"type":"Scheduled","status":"True"}]}})");
  auto holds = [&](const char* path, const char* value) {
    return subscriptions::Condition{path, value}.holds(pod);
  };
  EXPECT_TRUE(holds("metadata.labels.a.b/c", "x"));
  EXPECT_TRUE(holds("metadata.labels[a.b/c]", "x"));
  EXPECT_TRUE(holds("spec.priority", "3"));
  EXPECT_TRUE(holds("spec.hostNetwork", "false"));
  EXPECT_TRUE(holds("status.conditions.status", "True"));
  EXPECT_TRUE(holds("status.conditions[1].status", "True"));
  EXPECT_FALSE(holds("status.conditions[type=Ready].status", "True"));
  EXPECT_FALSE(holds("status.conditions[", "True"));
}

}  // namespace
}  // namespace kubus::bridge
