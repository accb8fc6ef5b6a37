#include "services/gateway/watch/index.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"
#include "schemas/bus/event_generated.h"

namespace kubus::gateway {
namespace {

struct WatchIndexTest : ::testing::Test {
  void watch(const std::string& query, const std::string& ns = "") {
    HttpRequest request;
    ASSERT_TRUE(parse_target("/?" + query, &request));
    auto filter = WatchFilter::of(request, {&kit::testing::kind("pods"), ns, "", ""});
    ASSERT_TRUE(filter) << query;
    tokens.push_back(index.add(*filter, nullptr));
  }
  // The number of groups that are checked for the creation of one Pod.
  size_t candidates() {
    c.put("pods", "n7", R"({"metadata":{"name":"p7","labels":{"app":"web","i":"7","k7":""}},
                            "spec":{"nodeName":"m7"}})");
    flatbuffers::FlatBufferBuilder builder;
    builder.Finish(wire::CreateEvent(builder));
    const auto* event = flatbuffers::GetRoot<wire::Event>(builder.GetBufferPointer());
    return index.candidates(*event, c.store.find(kit::testing::key("pods", "n7", "p7"))).size();
  }

  kit::testing::Cluster c;
  WatchIndex index;
  std::vector<std::shared_ptr<void>> tokens;
};

TEST_F(WatchIndexTest, SkipsWatchersOfOtherObjects) {
  for (int i = 0; i < 100; ++i) {
    watch("labelSelector=app%3Dweb", fmt::format("n{}", i));
    watch(fmt::format("fieldSelector=metadata.name%3Dp{}", i));
    watch(fmt::format("fieldSelector=spec.nodeName%3Dm{}", i));
    watch(fmt::format("labelSelector=i+in+({},x)", i));
    watch(fmt::format("labelSelector=k{}", i));
  }
  EXPECT_EQ(candidates(), 5u);
  tokens.clear();
  EXPECT_TRUE(index.groups().empty());
  EXPECT_EQ(candidates(), 0u);
}

TEST_F(WatchIndexTest, AvoidsAConditionThatManyFiltersShare) {
  for (int i = 0; i < 100; ++i) watch(fmt::format("labelSelector=app%3Dweb,i%3D{}", i));
  EXPECT_LE(candidates(), 2u);
}

TEST_F(WatchIndexTest, ChecksEqualFiltersOnce) {
  for (int i = 0; i < 100; ++i) watch("labelSelector=app!%3Ddb");
  EXPECT_EQ(candidates(), 1u);
}

}  // namespace
}  // namespace kubus::gateway
