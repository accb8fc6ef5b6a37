// Routes of the history whose answers depend on how a real store counts its revisions.
#include "services/gateway/history/routes.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <boost/json.hpp>

#include "services/gateway/history/event_pages.h"
#include "services/gateway/testing/exchange.h"
#include "services/store/state/jumps.h"
#include "tests/components/explanation/user_source.h"

namespace kubus::gateway::history {
namespace {

struct HistoryRoutes : ::testing::Test {
  HistoryRoutes() {
    w.grant("ann", "", "ann", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  }
  void add_map(const std::string& name) {
    EXPECT_TRUE(
        w.create("configmaps", "default", fmt::format(R"({{"metadata":{{"name":"{}"}}}})", name)));
  }
  // Lets the revision jump as after a restore, and returns the base of the jump.
  Revision jump() {
    w.crash();
    auto tables = std::make_shared<store::MemoryTables>();
    tables->set_roots(w.tables().roots());
    EXPECT_TRUE(
        store::request_jump(*store::open_memory(tables), w.host("store").ports().clock.wall_ns()));
    w.tables().set_roots(tables->roots());
    w.start();
    add_map("after");
    return w.store().state().committed().last_jump();
  }
  Arguments arguments(const std::string& path, const std::string& query) {
    request = FakeExchange("GET", fmt::format("{}?{}", path, query)).r;
    auto route = std::ranges::find(routes(), std::string_view(path), &Route::path);
    return Arguments::parse(request, route->parameters, source.kinds()).value();
  }

  store::testing::ApiWorld w;
  explanation::UserSource source{w, "ann"};
  HttpRequest request;
  inquiry::Notes notes;
};

TEST_F(HistoryRoutes, TheNewestEventsReachAcrossARestore) {
  add_map("before");
  ASSERT_TRUE(jump());
  Arguments given = arguments("/history/v1/events", "kind=cm&last=10");
  auto pages = EventPages::of(request, given);
  ASSERT_TRUE(pages);
  std::string text;
  ASSERT_TRUE(pages->read(source, false, &text));
  EXPECT_THAT(text, ::testing::HasSubstr(R"("name":"before")"));
  EXPECT_THAT(text, ::testing::HasSubstr(R"("name":"after")"));
  EXPECT_LT(source.calls, 20);
}

TEST_F(HistoryRoutes, APointWithoutARecordIsNotNow) {
  add_map("before");
  int64_t then = w.store().state().committed().time_ns();
  w.world.run_for(std::chrono::seconds(5));
  Revision base = jump();
  auto at = inquiry::resolve_point(source, {"at", std::to_string(base.value())}, {}, &notes);
  ASSERT_TRUE(at) << at.error().message;
  EXPECT_EQ(at->time_ns, then);
}

TEST_F(HistoryRoutes, AGraphOfThePresentIsThatOfItsRevision) {
  // Creates the Pod after the revision was chosen and before it is read.
  struct Racing : explanation::UserSource {
    using UserSource::UserSource;
    Result<kit::Answer> call(wire::RequestT asked) override {
      if (asked.operations[0]->resource == "pods" && write) std::exchange(write, {})();
      return UserSource::call(std::move(asked));
    }
    std::function<void()> write;
  } racing(w, "ann");
  racing.write = [&] {
    EXPECT_TRUE(w.create("pods", "default", R"({"metadata":{"name":"a"},
      "spec":{"containers":[{"name":"c","image":"web"}]}})"));
  };
  Arguments given = arguments("/history/v1/graph", "kind=pod&namespace=default&name=a");
  for (bool absent : {true, false}) {
    auto graph = answer_graph({racing, given, &notes});
    ASSERT_TRUE(graph) << graph.error().message;
    EXPECT_EQ(graph->contains("absent"), absent);
  }
}

}  // namespace
}  // namespace kubus::gateway::history
