// Queues with a simulated server. tests/e2e/queues.sh has the real one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "bus/nats/queue_config.h"
#include "services/cloud/testing/world.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;

struct QueuesTest : ::testing::Test {
  QueuesTest() : w({}, [this](testing::World& world, Options* o) { o->queues = options(world); }) {
    for (const char* subjects : {"$SYS.>", "queue.>"})
      server.push_back(w.c.host("server").ports().bus.subscribe(
          bus::Pattern::given(subjects), [this](const bus::Message& m) { on_request(m); }));
  }
  QueueOptions options(testing::World& world) {
    return {.server = &world.c.host("connection").ports().bus,
            .password = "admin",
            .address = {"10.0.0.1", 4224},
            .write_accounts =
                [this](const std::string& text) {
                  file = text;
                  return Status();
                },
            .remove_files = [](const std::string&) {}};
  }
  void on_request(const bus::Message& m) {
    bool creates = m.subject.ends_with("CREATE.orders");
    if (m.subject.ends_with("RELOAD")) accounts = file;
    if (m.subject.ends_with("DELETE.orders")) stream = nullptr;
    if (creates) stream = json::parse(as_text(m.payload.view()));
    std::string answer = creates ? created : R"({"id":"S"})";
    w.c.host("server").ports().bus.publish(bus::Subject::received(m.reply), as_bytes(answer));
  }
  void create() {
    w.put("queues", "kubus.io", "d",
          R"({"metadata":{"name":"orders"},"spec":{"retention":"WorkQueue",
        "maxBytes":"1Ki","maxAgeSeconds":2}})");
    w.run();
  }
  json::value queue() {
    return codec::to_value(kind, w.c.store.find({&kind, "d", "orders"}).bytes());
  }
  json::value reason() { return w.at(queue(), "/status/conditions/0/reason"); }
  std::string password() {
    Object secret = w.c.store.find(kit::testing::key("secrets", "d", "orders-queue"));
    return secret ? password_in(secret) : "";
  }

  const schema::KindInfo& kind = kit::testing::kind("queues", "kubus.io");
  std::string file, accounts, created = "{}";
  json::value stream;
  testing::World w;
  std::vector<std::unique_ptr<bus::Subscription>> server;
};

TEST_F(QueuesTest, CreatesStreamAccountSecretAndService) {
  create();
  EXPECT_EQ(reason(), "Ready");
  EXPECT_EQ(stream.at("subjects"), json::parse(R"(["orders","orders.>"])"));
  EXPECT_EQ(stream.at("discard"), "new");
  EXPECT_EQ(stream.at("max_bytes"), 1024);
  EXPECT_EQ(stream.at("max_age"), 2'000'000'000);
  ASSERT_NE(password(), "");
  EXPECT_THAT(accounts, HasSubstr(password()));
  EXPECT_EQ(w.at(w.c.get("services", "kube-system", "queues"), "/spec/ports/0/port"), 4222);
}

TEST_F(QueuesTest, ChangesThePasswordOnlyIfTheSecretIsDeleted) {
  create();
  std::string first = password();
  w.crash();
  w.start();
  w.run(seconds(30));
  EXPECT_EQ(password(), first);
  w.c.erase("secrets", "d", "orders-queue");
  w.run();
  ASSERT_NE(password(), "");
  EXPECT_THAT(accounts, HasSubstr(password()));
  EXPECT_THAT(accounts, Not(HasSubstr(first)));
}

TEST_F(QueuesTest, KeepsAnotherSecretOfTheSameName) {
  w.c.put("secrets", "d", R"({"metadata":{"name":"orders-queue"}})");
  create();
  EXPECT_EQ(reason(), "SecretExists");
  EXPECT_EQ(password(), "");
  w.c.erase("secrets", "d", "orders-queue");
  w.run(seconds(10));
  EXPECT_EQ(reason(), "Ready");
}

TEST_F(QueuesTest, CreatesNoSecretBeforeTheStream) {
  created = R"({"error":{"description":"no space"}})";
  create();
  EXPECT_EQ(reason(), "StreamFailed");
  EXPECT_EQ(password(), "");
  created = "{}";
  w.run(seconds(10));
  EXPECT_EQ(reason(), "Ready");
}

TEST_F(QueuesTest, ReportsALostServerAndRestoresItsStreams) {
  create();
  w.c.host("connection").set_connected(false);
  stream = nullptr;
  w.run(seconds(15));
  EXPECT_EQ(reason(), "ServerUnavailable");
  w.c.host("connection").set_connected(true);
  w.run();
  EXPECT_EQ(reason(), "Ready");
  EXPECT_FALSE(stream.is_null());
}

TEST_F(QueuesTest, DeletesStreamAndAccount) {
  create();
  json::value deleted = queue();
  deleted.at("metadata").as_object()["deletionTimestamp"] = "2026-01-01T00:00:00Z";
  w.c.store.put(kind, "d", deleted);
  w.run();
  EXPECT_TRUE(stream.is_null());
  EXPECT_THAT(accounts, Not(HasSubstr("d/orders")));
  EXPECT_TRUE(w.at(queue(), "/metadata/finalizers/0").is_null());
}

TEST(QueueAccounts, AreRecognizedOnlyIfComplete) {
  std::string text = bus::render_queue_accounts("new", {{"uid", "d/orders", "password"}});
  EXPECT_TRUE(bus::are_queue_accounts(text, "new"));
  EXPECT_FALSE(bus::are_queue_accounts(text, "old"));
  for (size_t size = 0; size < text.size(); ++size)
    EXPECT_FALSE(bus::are_queue_accounts(text.substr(0, size), "new")) << size;
}

}  // namespace
}  // namespace kubus::cloud
