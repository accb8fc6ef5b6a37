// Lists, deletes, patches and watches through a gateway on a whole store.
#include <sstream>

#include "services/gateway/testing/exchange.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

constexpr const char* kMaps = "/api/v1/namespaces/default/configmaps";

std::string with(const std::string& path, const std::string& query) {
  return path + "?" + query;
}

TEST(Lists, ObeyTheLimitAcrossPages) {
  World w;
  w.create_maps(600, 4000);  // about five pages of the store
  auto first = w.call("GET", with(kMaps, "limit=500"));
  ASSERT_EQ(first.status, 200);
  EXPECT_EQ(first.items(), 500u);
  EXPECT_EQ(first.body.at("metadata").at("remainingItemCount").as_int64(), 100);
  auto rest = w.call("GET", with(kMaps, "limit=500&continue=" + first.token()));
  EXPECT_EQ(rest.items(), 100u);
  EXPECT_EQ(rest.token(), "");
  EXPECT_EQ(w.call("GET", kMaps).items(), 600u);
}

TEST(DeleteCollection, DeletesAllMatchingObjects) {
  World w;
  w.create_maps(10'100, 10);
  auto deleted = w.call("DELETE", kMaps);
  ASSERT_EQ(deleted.status, 200);
  EXPECT_EQ(deleted.items(), 10'100u);
  EXPECT_EQ(w.call("GET", kMaps).items(), 0u);
}

TEST(DeleteCollection, ObeysItsLimit) {
  World w;
  w.create_maps(5, 10);
  auto deleted = w.call("DELETE", with(kMaps, "limit=2"));
  ASSERT_EQ(deleted.status, 200);
  EXPECT_EQ(deleted.items(), 2u);
  EXPECT_EQ(w.call("GET", kMaps).items(), 3u);
  EXPECT_EQ(w.call("DELETE", with(kMaps, "limit=no")).status, 400);
}

TEST(DeleteCollection, CountsLargeObjectsToo) {
  World w;
  w.create_maps(40, 900'000);
  auto deleted = w.call("DELETE", with(kMaps, "limit=38"));
  ASSERT_EQ(deleted.status, 200);
  EXPECT_EQ(deleted.items(), 38u);
  EXPECT_EQ(w.call("GET", kMaps).items(), 2u);
}

TEST(Delete, OrphansDependentsWithTheOlderField) {
  World w;
  w.create_maps(1, 10);
  std::string path = std::string(kMaps) + "/m100000";
  ASSERT_EQ(w.call("DELETE", path, R"({"orphanDependents":true})").status, 200);
  // The garbage collector removes the finalizer once it has released the dependents.
  auto left = w.call("GET", path);
  ASSERT_EQ(left.status, 200);
  EXPECT_EQ(left.body.at("metadata").at("finalizers"), json::parse(R"(["orphan"])"));
  EXPECT_EQ(
      w.call("DELETE", path, R"({"orphanDependents":true,"propagationPolicy":"Orphan"})").status,
      422);
}

TEST(Patch, ReportsDuplicateFields) {
  World w;
  w.create_maps(1, 10);
  std::string path = std::string(kMaps) + "/m100000";
  const char* twice = R"({"nope":1,"data":{"k":"1","k":"2"}})";
  auto strict =
      w.call("PATCH", with(path, "fieldValidation=Strict"), twice, "application/merge-patch+json");
  EXPECT_EQ(strict.status, 422);
  EXPECT_NE(std::string_view(strict.body.at("message").as_string())
                .find(R"(unknown field "nope", duplicate field "data.k")"),
            std::string_view::npos)
      << strict.body;
  EXPECT_EQ(w.call("PATCH", path, twice, "application/merge-patch+json").status, 200);
}

TEST(Watch, RejectsAnUnknownField) {
  World w;
  EXPECT_EQ(w.call("GET", with(kMaps, "watch=1&fieldSelector=spec.color%3Dred")).status, 400);
}

TEST(Watch, CatchesUpWhileObjectsChange) {
  constexpr size_t kOld = 300, kNew = 20;
  World w;
  w.create_maps(kOld, 4000);  // several pages of events
  auto live = w.begin("GET", with(kMaps, "watch=1"));
  w.api.world.run_for(std::chrono::seconds(1));
  auto late = w.begin("GET", with(kMaps, "watch=1&resourceVersion=1"));
  for (size_t i = 0; i < kNew; ++i) {
    std::string name = "new-" + std::to_string(i);
    ASSERT_TRUE(w.api.create("configmaps", "default", R"({"metadata":{"name":")" + name + "\"}}"));
  }
  w.api.world.run_for(std::chrono::seconds(1));
  size_t events = 0;
  uint64_t last = 0;
  std::istringstream lines(late->body);
  for (std::string line; std::getline(lines, line); ++events) {
    json::value event = json::parse(line);
    const json::value& version = event.at("object").at("metadata").at("resourceVersion");
    uint64_t revision = std::stoull(version.as_string().c_str());
    EXPECT_GT(revision, last) << "an event came twice";
    last = revision;
  }
  EXPECT_EQ(events, kOld + kNew);
}

TEST(Watch, ASlowClientHoldsBackItsInitialList) {
  constexpr long kCount = 600;
  World w;
  w.create_maps(kCount, 4000);  // about five pages of the store
  auto client = std::make_shared<FakeExchange>("GET", with(kMaps, "watch=1"));
  client->stuck = true;
  w.program->gateway().handle(client);
  auto events = [&] { return std::count(client->body.begin(), client->body.end(), '\n'); };
  w.api.world.run_for(std::chrono::seconds(1));
  while (events() < kCount) {
    ASSERT_GT(client->queued, 0u);
    ASSERT_LT(client->queued, 1u << 20);
    client->take();
    w.api.world.run_for(std::chrono::seconds(1));
  }
  EXPECT_EQ(events(), kCount);
}

// As after `kubus restore`: the client has revisions that the store hasn't reached.
TEST(Watch, FromARevisionAheadOfTheStoreIsExpired) {
  World w;
  w.create_maps(1, 10);
  auto other = w.begin("GET", with(kMaps, "watch=1"));
  ASSERT_TRUE(w.api.world.run_until([&] { return !other->body.empty(); }));
  auto ahead = w.call("GET", with(kMaps, "watch=1&resourceVersion=999999"));
  EXPECT_EQ(ahead.status, 410);
  EXPECT_EQ(ahead.body.at("reason"), "Expired");
}

}  // namespace
}  // namespace kubus::gateway::testing
