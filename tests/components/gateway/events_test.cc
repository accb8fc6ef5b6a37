// Events through events.k8s.io: the objects of the core group with other field names.
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

constexpr const char* kCoreEvents = "/api/v1/namespaces/default/events";
constexpr const char* kEvents = "/apis/events.k8s.io/v1/namespaces/default/events";

std::string event(const std::string& name, const std::string& pod) {
  return R"({"apiVersion":"events.k8s.io/v1","kind":"Event","metadata":{"name":")" + name +
         R"("},"eventTime":"2026-01-02T03:04:05.000006Z","reportingController":"example.com/c",
           "reportingInstance":"c-1","action":"Start","reason":"Started","type":"Normal",
           "note":"it runs","regarding":{"kind":"Pod","namespace":"default","name":")" +
         pod + "\"}}";
}

TEST(Events, AreTheSameInBothGroups) {
  World w;
  auto created = w.call("POST", kEvents, event("a", "web"));
  ASSERT_EQ(created.status, 201) << created.body;
  EXPECT_EQ(created.body.at("apiVersion"), "events.k8s.io/v1");
  EXPECT_EQ(created.body.at("note"), "it runs");
  auto core = w.call("GET", std::string(kCoreEvents) + "/a");
  ASSERT_EQ(core.status, 200) << core.body;
  EXPECT_EQ(core.body.at("apiVersion"), "v1");
  EXPECT_EQ(core.body.at("message"), "it runs");
  EXPECT_EQ(core.body.at("involvedObject").at("name"), "web");
}

TEST(Events, AreSelectedByTheNamesOfTheirGroup) {
  World w;
  ASSERT_EQ(w.call("POST", kEvents, event("a", "web")).status, 201);
  ASSERT_EQ(w.call("POST", kEvents, event("b", "db")).status, 201);
  auto found = w.call("GET", std::string(kEvents) + "?fieldSelector=regarding.name%3Ddb");
  ASSERT_EQ(found.status, 200) << found.body;
  ASSERT_EQ(found.items(), 1u);
  EXPECT_EQ(found.body.at("items").at(0).at("regarding").at("name"), "db");
  std::string foreign = "?fieldSelector=involvedObject.name%3Ddb";
  EXPECT_EQ(w.call("GET", kEvents + foreign).status, 400);
  EXPECT_EQ(w.call("GET", kCoreEvents + foreign).items(), 1u);
}

// Client libraries count repeated events in a patch.
TEST(Events, CanBecomeASeries) {
  World w;
  ASSERT_EQ(w.call("POST", kEvents, event("a", "web")).status, 201);
  auto patched =
      w.call("PATCH", std::string(kEvents) + "/a",
             R"({"series":{"count":2,"lastObservedTime":"2026-01-02T03:05:00.000000Z"}})",
             "application/strategic-merge-patch+json");
  ASSERT_EQ(patched.status, 200) << patched.body;
  EXPECT_EQ(patched.body.at("series").at("count"), 2);
  EXPECT_EQ(patched.body.at("note"), "it runs");
}

TEST(Events, AreWatchedInTheirGroup) {
  World w;
  auto watch = w.begin("GET", std::string(kEvents) + "?watch=1&fieldSelector=regarding.name%3Dweb");
  w.api.world.run_for(std::chrono::seconds(1));
  ASSERT_EQ(w.call("POST", kEvents, event("b", "db")).status, 201);
  ASSERT_EQ(w.call("POST", kEvents, event("a", "web")).status, 201);
  w.api.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(std::count(watch->body.begin(), watch->body.end(), '\n'), 1) << watch->body;
  json::value frame = json::parse(watch->body);
  EXPECT_EQ(frame.at("object").at("regarding").at("name"), "web");
}

}  // namespace
}  // namespace kubus::gateway::testing
