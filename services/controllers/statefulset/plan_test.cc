#include "services/controllers/statefulset/plan.h"

#include <gtest/gtest.h>

#include <sstream>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/controllers/values.h"

namespace kubus::controllers::statefulset {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 1'000'000;

// The StatefulSet "db" during an update from the image "old" to "new". Its Pods are given as
// "0o 1n?": ordinal, version and state. States: none: available; "~": ready for 5 s; "!": running,
// not ready; "?": pending; "x": failed; "-": terminating.
struct StatefulSetPlan : ::testing::Test {
  const schema::KindInfo& sets = kit::testing::kind("statefulsets", "apps");
  const schema::KindInfo& revision_kind = kit::testing::kind("controllerrevisions", "apps");

  void set(const std::string& image, const std::string& spec) {
    c.store.put(sets, "d",
                kit::testing::parse(
                    R"({"metadata":{"name":"db","uid":"u"},"spec":{"template":{"metadata":)"
                    R"({"labels":{"app":"db"}},"spec":{"containers":[{"name":"c","image":")" +
                    image + R"("}]}},)" + spec + R"(},"status":{"currentRevision":")" + old_name +
                    R"("}})"));
  }
  std::vector<Object> all(const schema::KindInfo& kind) {
    std::vector<Object> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind == &kind) out.push_back(object);
    }
    return out;
  }
  // Returns the name of the version, which exists afterwards.
  std::string add_version(const std::string& image) {
    set(image, R"("replicas":0)");
    Plan p = look();
    std::string name(text_in(object_in(*p.revisions.create, "metadata"), "name"));
    c.store.put(revision_kind, "d", *p.revisions.create);
    return name;
  }
  Plan look() {
    Object set = c.store.find({&sets, "d", "db"});
    json::value value = codec::to_value(sets, set.bytes());
    revisions::History history(set, value.as_object(), all(revision_kind));
    auto claim = [&](const std::string& name) {
      return c.store.find(kit::testing::key("persistentvolumeclaims", "d", name));
    };
    std::vector<Object> pods = all(kit::testing::kind("pods"));
    return plan({set, value.as_object(), pods, history, [](const auto&) { return false; }, claim,
                 [](const Object&) { return 0; }},
                kNow);
  }
  void pod(const std::string& text) {
    size_t end = text.find_first_of("on");
    bool old = text[end] == 'o';
    char state = end + 1 < text.size() ? text[end + 1] : ' ';
    std::string meta = state == '-' ? R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")" : "";
    std::string phase = state == '?' ? "Pending" : state == 'x' ? "Failed" : "Running";
    bool is_ready = state == ' ' || state == '~' || state == '-';
    c.put("pods", "d",
          R"({"metadata":{"name":"db-)" + text.substr(0, end) +
              R"(","labels":{"controller-revision-hash":")" + (old ? old_name : new_name) +
              R"("},"ownerReferences":[{"apiVersion":"apps/v1","kind":"StatefulSet","name":"db",)"
              R"("uid":"u","controller":true}])" +
              meta + R"(},"spec":{"containers":[{"name":"c","image":"i"}]},"status":{"phase":")" +
              phase + R"(","conditions":[{"type":"Ready","status":")" +
              (is_ready ? "True" : "False") + R"(","lastTransitionTime":")" +
              time_text(state == '~' ? kNow - 5 : 1) + R"("}]}})");
  }
  // "+3n -2": creates db-3 in the new version, deletes db-2.
  std::string steps(const Plan& p) {
    std::string out;
    for (const json::object& pod : p.create) {
      const json::object& meta = object_in(pod, "metadata");
      bool old = text_in(object_in(meta, "labels"), "controller-revision-hash") == old_name;
      out += " +" + std::string(text_in(meta, "name").substr(3)) + (old ? "o" : "n");
    }
    for (const Object& pod : p.remove) out += " -" + std::string(pod.name().substr(3));
    return out.empty() ? out : out.substr(1);
  }
  void prepare() {
    old_name = add_version("old");
    new_name = add_version("new");
  }

  kit::testing::Cluster c;
  std::string old_name, new_name;
};

struct Case {
  const char *spec, *pods, *steps;
};

constexpr const char* kParallel = R"("podManagementPolicy":"Parallel","replicas":3)";
constexpr const char* kTwoAtOnce =
    R"("replicas":4,"updateStrategy":{"rollingUpdate":{"maxUnavailable":2}})";
constexpr const char* kParallelTwoAtOnce =
    R"("podManagementPolicy":"Parallel","replicas":4,)"
    R"("updateStrategy":{"rollingUpdate":{"maxUnavailable":"50%"}})";
constexpr const char* kPartition =
    R"("replicas":3,"updateStrategy":{"type":"RollingUpdate","rollingUpdate":{"partition":2}})";
constexpr const char* kOnDelete = R"("replicas":3,"updateStrategy":{"type":"OnDelete"})";
constexpr const char* kFromFive = R"("replicas":2,"ordinals":{"start":5})";
constexpr const char* kMinReady = R"("replicas":3,"minReadySeconds":10)";

const Case kCases[] = {
    // In order: each Pod waits for those before it.
    {R"("replicas":3)", "", "+0n"},
    {R"("replicas":3)", "0n?", ""},
    {R"("replicas":3)", "0n 2n", "+1n"},
    {R"("replicas":3)", "0n 1n! 2n", ""},
    {R"("replicas":3)", "0n 1n- 2n", ""},
    {R"("replicas":3)", "0n 1nx 2n", "-1"},
    {R"("replicas":3)", "0n 1n 2n", ""},
    {kMinReady, "0n 1n~", ""},
    {kFromFive, "0n 1n", "+5n"},
    {kFromFive, "0n 1n 5n 6n", "-1"},
    // Scaling down: from the highest, and not while others are unavailable.
    {R"("replicas":1)", "0n 1n 2n", "-2"},
    {R"("replicas":1)", "0n 1n 2n-", ""},
    {R"("replicas":1)", "0n! 1n 2n", ""},
    {R"("replicas":1)", "0n 1n 2n!", "-2"},
    {R"("replicas":0)", "0n! 1n! 2n!", ""},
    {R"("replicas":0)", "0n!", "-0"},
    // Updates: from the highest, one at a time.
    {R"("replicas":3)", "0o 1o 2o", "-2"},
    {R"("replicas":3)", "0o 1o", "+2n"},
    {R"("replicas":3)", "0o 1o 2n!", ""},
    {R"("replicas":3)", "0o 1o 2n", "-1"},
    {R"("replicas":3)", "0o 1o! 2o", ""},
    {R"("replicas":3)", "0o 1o? 2o", "-1"},
    {R"("replicas":3)", "0o 1o 2o!", "-2"},
    {R"("replicas":3)", "0o!", "-0"},
    {kTwoAtOnce, "0o 1o 2o 3o", "-3 -2"},
    {kPartition, "0o 1o 2o", "-2"},
    {kPartition, "0o 1o 2n", ""},
    {kPartition, "0o 2n", "+1o"},
    {kPartition, "0o 1o", "+2n"},
    {kPartition, "0o? 1o 2o", ""},
    {kOnDelete, "0o 1o 2o", ""},
    {kOnDelete, "0o 2o", "+1n"},
    // Parallel: creates and deletes without waiting; updates within maxUnavailable.
    {kParallel, "", "+0n +1n +2n"},
    {kParallel, "1n! 3n 4n!", "+0n +2n -3 -4"},
    {kParallel, "0o 1o 2o", "-2"},
    {kParallel, "0o! 1o 2o", "-0"},
    {kParallel, "0o! 1o! 2o", "-1"},
    {kParallel, "0o 1o 2n!", ""},
    {kParallel, "0ox 1o 2o", "-0"},
    {kParallelTwoAtOnce, "0o 1o 2o 3n!", "-2"},
    {kParallelTwoAtOnce, "0o 1o 2o 3o", "-3 -2"},
};

TEST_F(StatefulSetPlan, DecidesByThePresentPods) {
  prepare();
  for (const Case& test : kCases) {
    for (const Object& p : all(kit::testing::kind("pods"))) c.store.erase(p.key());
    set("new", test.spec);
    std::istringstream in(test.pods);
    for (std::string one; in >> one;) pod(one);
    EXPECT_EQ(steps(look()), test.steps) << test.spec << " with " << test.pods;
  }
}

TEST_F(StatefulSetPlan, CreatesNothingWhileTerminating) {
  prepare();
  c.store.put(sets, "d",
              kit::testing::parse(R"({"metadata":{"name":"db","deletionTimestamp":)"
                                  R"("2026-01-01T00:00:00Z"},"spec":{"replicas":2}})"));
  Plan p = look();
  EXPECT_EQ(steps(p), "");
  EXPECT_FALSE(p.revisions.create);
}

TEST_F(StatefulSetPlan, RetriesWhenAPodBecomesAvailable) {
  prepare();
  set("new", kMinReady);
  pod("0n~");
  EXPECT_EQ(look().retry_in, 5);
}

TEST_F(StatefulSetPlan, LimitsThePodsOfOnePass) {
  prepare();
  set("new", R"("podManagementPolicy":"Parallel","replicas":2000000000)");
  EXPECT_LE(look().create.size(), 1000u);
}

TEST_F(StatefulSetPlan, ReplacesTheUnreadyPodOfARevertedVersion) {
  prepare();
  set("old", R"("replicas":3)");
  for (const char* one : {"0o", "1n!", "2n"}) pod(one);
  EXPECT_EQ(steps(look()), "-1");
}

}  // namespace
}  // namespace kubus::controllers::statefulset
