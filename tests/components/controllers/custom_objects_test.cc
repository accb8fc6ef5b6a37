// Custom objects with a real store: garbage collection, namespaces, Problems, why and undo. The
// test plays the operator.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "bus/kit/feed.h"
#include "bus/kit/kind_follower.h"
#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/explanation/explanation.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/undo/undo.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::seconds;
using store::testing::parse;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr const char* kDefinitions = "customresourcedefinitions";

class CustomObjects : public ::testing::Test, public inquiry::Source {
 public:
  Result<kit::Answer> call(wire::RequestT request) override {
    std::optional<Result<kit::Answer>> out;
    client_.call(std::move(request), [&](Result<kit::Answer> a) { out.emplace(std::move(a)); });
    if (!w_.api.world.run_until([&] { return out.has_value(); }))
      return Error(Code::kTimeout, "no reply");
    for (size_t i = 0; *out && i < (*out)->reply().outcomes()->size(); ++i) {
      if (Status s = kit::status_of((*out)->outcome(i)); !s) return s.error();
    }
    return *std::move(out);
  }
  const schema::Registry& kinds() const override { return client_.kinds(); }
  int64_t now_ns() override { return ports_.clock.wall_ns(); }

 protected:
  uint64_t define(std::string_view kind = "Widget", std::string_view plural = "widgets") {
    auto got = w_.api.create(kDefinitions, "",
                             fmt::format(R"({{
      "metadata": {{"name": "{1}.example.com"}},
      "spec": {{"group": "example.com", "scope": "Namespaced", "names": {{"kind": "{0}", "plural": "{1}"}},
        "versions": [{{"name": "v1", "served": true, "storage": true, "subresources": {{"status": {{}}}},
          "schema": {{"openAPIV3Schema":
            {{"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}}}}]}}}})",
                                         kind, plural));
    EXPECT_TRUE(got) << got.message();
    w_.run(seconds(3));
    return got.revision();
  }
  ObjectKey key(const std::string& name, const char* kind = "widgets",
                const char* ns = "default") const {
    return {kinds().by_user_word(kind), ns, name};
  }
  uint64_t write(wire::RequestT request) {
    auto answer = call(std::move(request));
    EXPECT_TRUE(answer) << answer.error().message;
    w_.run(seconds(3));
    return answer ? answer->outcome().revision() : 0;
  }
  uint64_t create(const ObjectKey& key, const std::string& owner = "") {
    std::string text = fmt::format(R"({{"metadata": {{"name": "{}", "ownerReferences": [{}]}},
                                        "spec": {{"size": 1}}}})",
                                   key.name, owner);
    return write(*kit::create_request(*key.kind, key.ns, parse(text), {}));
  }
  uint64_t patch(const ObjectKey& key, std::string_view text, const char* subresource = "") {
    return write(kit::merge_patch_request(key, text, {.subresource = subresource}));
  }
  uint64_t remove(const ObjectKey& key) { return write(kit::delete_request(key, {}, {})); }
  void report(const ObjectKey& key, std::string_view ready) {
    patch(key,
          fmt::format(R"({{"status": {{"conditions": [{{"type": "Ready", "status": "{}",
      "reason": "TooBig", "message": "spec.size doesn't fit"}}]}}}})",
                      ready),
          "status");
  }
  Object find(const ObjectKey& key) {
    auto object = inquiry::read_object(*this, key);
    return object ? *object : Object();
  }
  std::string owner(const ObjectKey& key) {
    return World::owner_of("example.com/v1", key.kind->kind, key.name,
                           std::string(find(key).uid()));
  }
  // Returns what the undo couldn't do.
  std::string undo(uint64_t revision) {
    std::string out;
    for (bool dry_run : {true, false}) {
      auto plan = undo::plan_undo(*this, revision, undo::UndoScope::kCommand);
      if (!plan) return plan.error().message;
      Status done = (dry_run ? undo::dry_run_undo : undo::execute_undo)(*this, &*plan);
      if (!done) return done.error().message;
      for (const auto& step : plan->steps) out += step.lost ? step.note : "";
    }
    w_.run();
    return out;
  }
  explanation::Explanation why(const ObjectKey& key) {
    auto answer = explanation::explain(*this, key, {});
    EXPECT_TRUE(answer) << answer.error().message;
    return answer ? *answer : explanation::Explanation();
  }
  Names problems() { return w_.names("problems", "default"); }

  World w_{1, {"namespaces", "gc", "problems"}};
  kit::Client& client_ = w_.api.client("admin");
  bus::Ports ports_ = w_.api.host("client of admin").ports();
  kit::KindFollower follower_{ports_, client_};
};

TEST_F(CustomObjects, AnEventIsReadableWithoutItsDefinition) {
  bus::Ports ports = w_.api.host("other").ports();
  kit::Client client(ports, w_.api.client_options("admin"));
  std::vector<std::string> seen;
  kit::Feed feed(
      ports, client, {}, Revision(w_.revision()),
      [&](const kit::EventView& e) {
        if (e.kind()->custom)
          seen.push_back(e.kind()->kind + e.object()->field("spec.size").value_or(""));
      },
      [] {});
  define();
  create(key("a"));
  EXPECT_EQ(seen, std::vector<std::string>{"Widget1"});
  EXPECT_FALSE(ports.kinds.by_user_word("widgets"));
}

TEST_F(CustomObjects, AFollowerCatchesUpWithWhatItHasLost) {
  w_.run();
  bus::sim::Host& host = w_.api.host("other");
  kit::Client client(host.ports(), w_.api.client_options("admin"));
  kit::KindFollower follower(host.ports(), client);
  w_.run();
  host.set_connected(false);
  define();
  host.set_connected(true);
  std::optional<bool> known;
  follower.catch_up([&] { known = host.ports().kinds.by_user_word("widgets") != nullptr; });
  w_.run();
  EXPECT_EQ(known, true);
}

TEST_F(CustomObjects, ACompactionDelaysNeitherAFollowerNorANamespace) {
  define();
  ASSERT_TRUE(w_.api.create("namespaces", "", R"({"metadata": {"name": "shop"}})"));
  w_.map("later");
  Revision horizon(w_.revision());
  w_.api.store().state().compact_to(horizon);
  w_.run(seconds(5));
  ASSERT_EQ(w_.api.store().state().committed().compacted(), horizon);
  ASSERT_LT(follower_.informer().position(), horizon);
  bool current = false;
  follower_.catch_up([&] { current = true; });
  ASSERT_TRUE(w_.api.remove("namespaces", "", "shop"));
  w_.run(seconds(1));
  EXPECT_TRUE(current);
  EXPECT_FALSE(w_.there("namespaces", "", "shop"));
}

TEST_F(CustomObjects, TheListsOfHundredsOfKindsAreNotRefused) {
  constexpr int kKinds = 500;
  define();
  int listed = 0;
  for (int i = 0; i < kKinds; ++i) {
    client_.list_all(*key("").kind, "", "", "",
                     [&](const Result<kit::Page>& page) { listed += page.ok(); });
  }
  w_.run(seconds(5));
  EXPECT_EQ(listed, kKinds);
}

TEST_F(CustomObjects, OwnAndAreOwned) {
  define();
  w_.map("top");
  create(key("a"), w_.owner("top"));
  w_.map("leaf", owner(key("a")));
  w_.run();
  EXPECT_EQ(w_.names("configmaps", "default"), (Names{"top", "leaf"}));
  ASSERT_TRUE(w_.remove("configmaps", "default", "top", wire::Propagation::Foreground));
  w_.run();
  EXPECT_FALSE(find(key("a")));
  EXPECT_EQ(w_.names("configmaps", "default"), Names{});
}

TEST_F(CustomObjects, AMissingOwnerCountsOnceItsKindIsDefined) {
  w_.map("leaf", World::owner_of("example.com/v1", "Widget", "a", "1"));
  w_.run();
  EXPECT_TRUE(w_.there("configmaps", "default", "leaf"));
  define();
  EXPECT_FALSE(w_.there("configmaps", "default", "leaf"));
}

TEST_F(CustomObjects, DependentsGoWithTheDefinitionAlsoWhileTheCollectorIsDown) {
  define();
  create(key("a"));
  w_.map("leaf", owner(key("a")));
  w_.crash();
  ASSERT_TRUE(w_.api.remove(kDefinitions, "", "widgets.example.com"));
  w_.run();
  w_.start();
  w_.run();
  EXPECT_FALSE(w_.there("configmaps", "default", "leaf"));
}

TEST_F(CustomObjects, ANamespaceWaitsForThem) {
  ASSERT_TRUE(w_.api.create("namespaces", "", R"({"metadata": {"name": "shop"}})"));
  define();
  ObjectKey held = key("held", "widgets", "shop"), free = key("free", "widgets", "shop");
  create(held);
  create(free);
  patch(held, R"({"metadata": {"finalizers": ["example.com/hold"]}})");
  uint64_t deletion = remove(key("shop", "namespaces", ""));
  EXPECT_FALSE(find(free));
  EXPECT_THAT(boost::json::serialize(w_.api.get("namespaces", "", "shop").at("status")),
              HasSubstr("widgets.example.com has 1 resource instances"));
  patch(held, R"({"metadata": {"finalizers": null}})");
  EXPECT_FALSE(w_.there("namespaces", "", "shop"));
  EXPECT_EQ(undo(deletion), "");
  EXPECT_TRUE(find(free));
}

TEST_F(CustomObjects, HaveAProblemWhileTheyAreNotReady) {
  define();
  create(key("a"));
  report(key("a"), "False");
  EXPECT_EQ(problems(), Names{}) << "it may still be set up";
  w_.run(seconds(10));
  EXPECT_EQ(problems(), Names{"widget.example.com.a"});
  uint64_t revision = w_.revision();
  w_.crash();
  w_.start();
  w_.run(seconds(90));
  EXPECT_EQ(w_.revision(), revision);
  report(key("a"), "True");
  EXPECT_EQ(problems(), Names{});
  report(key("a"), "False");
  w_.run(seconds(10));
  ASSERT_TRUE(w_.api.remove(kDefinitions, "", "widgets.example.com"));
  w_.run();
  EXPECT_EQ(problems(), Names{});
}

TEST_F(CustomObjects, WhyNamesTheChangeBeforeTheCondition) {
  define();
  create(key("a"));
  report(key("a"), "True");
  uint64_t fault = patch(key("a"), R"({"spec": {"size": 9}})");
  report(key("a"), "False");
  patch(key("a"), R"({"spec": {"color": "red"}})");
  w_.run(seconds(10));
  auto answer = why(key("a"));
  EXPECT_EQ(answer.reason, "NotReady");
  EXPECT_EQ(answer.message, "TooBig: spec.size doesn't fit");
  EXPECT_EQ(answer.way_back.undo, fault) << to_text(answer, "default");
  auto all = explanation::explain_all(*this, "default", {.patient = true});
  ASSERT_TRUE(all);
  EXPECT_THAT(to_text(*all, "default"), HasSubstr("widget.example.com/a"));
}

TEST_F(CustomObjects, WhyFollowsOwnersDownAndUp) {
  define();
  define("Part", "parts");
  create(key("a"));
  create(key("p", "parts"), owner(key("a")));
  EXPECT_EQ(why(key("a")).state, explanation::Explanation::State::kHealthy);
  uint64_t fault = patch(key("a"), R"({"spec": {"size": 9}})");
  patch(key("p", "parts"), R"({"spec": {"size": 9}})");
  report(key("p", "parts"), "False");
  for (const ObjectKey& asked : {key("a"), key("p", "parts")}) {
    auto answer = why(asked);
    EXPECT_EQ(answer.root.value_or(answer.subject), key("p", "parts"));
    EXPECT_EQ(answer.way_back.undo, fault) << to_text(answer, "default");
  }
}

TEST_F(CustomObjects, AnUndoRestoresADefinitionWithAllThatWentWithIt) {
  define();
  create(key("a"));
  w_.map("leaf", owner(key("a")));
  uint64_t deletion = remove(key("widgets.example.com", kDefinitions, ""));
  w_.run();
  ASSERT_FALSE(w_.there("configmaps", "default", "leaf"));
  EXPECT_EQ(why(key("a")).way_back.undo, deletion) << to_text(why(key("a")), "default");
  EXPECT_EQ(undo(deletion), "");
  ASSERT_TRUE(find(key("a")));
  EXPECT_EQ(find(key("a")).field("spec.size"), "1");
  EXPECT_THAT(boost::json::serialize(w_.api.get("configmaps", "default", "leaf").at("metadata")),
              HasSubstr(std::string(find(key("a")).uid())));
}

TEST_F(CustomObjects, AnUndoSparesADefinitionThatHasGotObjects) {
  uint64_t creation = define();
  create(key("a"));
  EXPECT_THAT(undo(creation), StartsWith("it stays, because widget.example.com/a"));
  remove(key("a"));
  EXPECT_EQ(undo(creation), "");
  EXPECT_FALSE(w_.there(kDefinitions, "", "widgets.example.com"));
}

}  // namespace
}  // namespace kubus::controllers::testing
