#include "services/controllers/revisions/revisions.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/patch.h"
#include "services/controllers/values.h"

namespace kubus::controllers::revisions {
namespace {

namespace json = boost::json;

// Executes the changes on a store in memory.
struct RevisionHistory : ::testing::Test {
  const schema::KindInfo& kind = kit::testing::kind("controllerrevisions", "apps");

  void set(const std::string& image, const std::string& spec = "") {
    c.store.put(kit::testing::kind("statefulsets", "apps"), "d",
                kit::testing::parse(R"({"metadata":{"name":"db","annotations":{"why":"it"}},)"
                                    R"("spec":{"template":{"metadata":{"labels":{"app":"db"}},)"
                                    R"("spec":{"containers":[{"name":"c","image":")" +
                                    image + R"("}]}})" + spec + "}}"));
  }
  std::vector<Object> all() {
    std::vector<Object> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind == &kind) out.push_back(object);
    }
    return out;
  }
  // Returns the name of the present version.
  std::string update() {
    Object owner = c.store.find({&kit::testing::kind("statefulsets", "apps"), "d", "db"});
    json::value value = codec::to_value(owner.kind(), owner.bytes());
    History history(owner, value.as_object(), all());
    Changes changes = history.update(
        [&](const std::string& name) {
          return bool(c.store.find({&kind, "d", name}));
        },
        &collisions);
    if (changes.renumber) {
      json::value revision = codec::to_value(kind, changes.renumber.bytes());
      revision.as_object()["revision"] = changes.number;
      c.store.put(kind, "d", revision);
    }
    for (const Object& r : history.expired({}, nullptr)) c.store.erase(r.key());
    if (!changes.create) return history.present()->name();
    c.store.put(kind, "d", *changes.create);
    return std::string(text_in(object_in(*changes.create, "metadata"), "name"));
  }
  int64_t number_of(const std::string& name) {
    Object r = c.store.find({&kind, "d", name});
    return r ? codec::to_value(kind, r.bytes()).at("revision").to_number<int64_t>() : 0;
  }

  kit::testing::Cluster c;
  int64_t collisions = 0;
};

TEST_F(RevisionHistory, FindsEqualTemplatesAgain) {
  set("one");
  std::string one = update();
  EXPECT_EQ(update(), one);
  set("two");
  std::string two = update();
  EXPECT_NE(one, two);
  EXPECT_EQ(number_of(one), 1);
  EXPECT_EQ(number_of(two), 2);
  set("one");
  EXPECT_EQ(update(), one);
  EXPECT_EQ(number_of(one), 3) << "a rollback is the newest revision";
  EXPECT_EQ(all().size(), 2u);
  EXPECT_EQ(collisions, 0);
}

TEST_F(RevisionHistory, StoresAPatchThatRestoresTheTemplate) {
  set("one");
  Object revision = c.store.find({&kind, "d", update()});
  json::value data = codec::to_value(kind, revision.bytes()).at("data");
  EXPECT_EQ(json::serialize(data),
            R"({"spec":{"template":{"$patch":"replace","metadata":{"labels":{"app":"db"}},)"
            R"("spec":{"containers":[{"image":"one","name":"c","resources":{}}]}}}})");
  EXPECT_EQ(revision.label("app"), "db");
  EXPECT_EQ(revision.label(kPodLabel), revision.label(kHashLabel));
  EXPECT_EQ(revision.annotation("why"), "it");
  EXPECT_EQ(revision.name(), "db-" + std::string(*revision.label(kHashLabel)));
}

// `kubectl rollout undo` sends the data as it is.
TEST_F(RevisionHistory, IsAppliedAsAStrategicMergePatch) {
  auto present = [&] {
    Object owner = c.store.find({&kit::testing::kind("statefulsets", "apps"), "d", "db"});
    return codec::to_value(owner.kind(), owner.bytes());
  };
  set("one");
  json::value one = present();
  Object revision = c.store.find({&kind, "d", update()});
  set("two");
  json::value value = present();
  value.at("spec").at("template").at("spec").as_object()["hostNetwork"] = true;
  json::value data = codec::to_value(kind, revision.bytes()).at("data");
  ASSERT_TRUE(
      patch::strategic_merge(*kit::testing::kind("statefulsets", "apps").type, value, data));
  EXPECT_EQ(value.at("spec"), one.at("spec"));
}

TEST_F(RevisionHistory, AvoidsNamesInUse) {
  set("one");
  std::string taken = update();
  c.store.put(kind, "d",
              kit::testing::parse(R"({"metadata":{"name":")" + taken +
                                  R"("},"data":{"other":true},"revision":1})"));
  std::string name = update();
  EXPECT_NE(name, taken);
  EXPECT_EQ(collisions, 1);
  EXPECT_EQ(update(), name);
}

TEST_F(RevisionHistory, KeepsALimitedNumber) {
  std::string last;
  for (const char* image : {"1", "2", "3", "4", "5"}) {
    set(image, R"(,"revisionHistoryLimit":2)");
    update();
    last = update();
  }
  EXPECT_EQ(all().size(), 3u);
  EXPECT_EQ(number_of(last), 5);
}

TEST_F(RevisionHistory, DeletesNothingBeforeARollbackHasItsNumber) {
  set("one");
  update();
  set("two");
  update();
  set("one", R"(,"revisionHistoryLimit":0)");
  std::string one = update();
  EXPECT_EQ(all().size(), 2u);
  update();
  EXPECT_EQ(all().size(), 1u);
  EXPECT_EQ(number_of(one), 3);
}

TEST_F(RevisionHistory, CountsVersionsInUseOnlyForDaemonSets) {
  set("one");
  std::string one = update();
  for (const char* image : {"two", "three"}) {
    set(image);
    update();
  }
  set("three", R"(,"revisionHistoryLimit":1)");
  Object owner = c.store.find({&kit::testing::kind("statefulsets", "apps"), "d", "db"});
  json::value value = codec::to_value(owner.kind(), owner.bytes());
  History stateful(owner, value.as_object(), all());
  EXPECT_EQ(stateful.expired({}, stateful.find(one)).size(), 0u);

  const schema::KindInfo& daemon_sets = kit::testing::kind("daemonsets", "apps");
  c.store.put(daemon_sets, "d", kit::testing::parse(R"({"metadata":{"name":"db"}})"));
  Object daemon_set = c.store.find({&daemon_sets, "d", "db"});
  History daemon(daemon_set, value.as_object(), all());
  std::vector<Object> expired = daemon.expired({}, daemon.find(one));
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(number_of(std::string(expired[0].name())), 2);
}

}  // namespace
}  // namespace kubus::controllers::revisions
