#include "services/controllers/daemonset/plan.h"

#include <gtest/gtest.h>

#include <chrono>
#include <sstream>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/controllers/daemonset/placement.h"
#include "services/controllers/values.h"

namespace kubus::controllers::daemonset {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 1'000'000;

// The DaemonSet "log" during an update from the image "old" to "new". Its Pods are given as
// "1o 2n!": node, version and state. States: none: available; "!": running, not ready; "x": failed;
// "-": terminating; "?": not bound yet. The nodes are 1 to 4; 4 has a taint NoExecute.
struct DaemonSetPlan : ::testing::Test {
  const schema::KindInfo& sets = kit::testing::kind("daemonsets", "apps");
  const schema::KindInfo& revision_kind = kit::testing::kind("controllerrevisions", "apps");

  void SetUp() override {
    for (const char* node : {"1", "2", "3"})
      c.put("nodes", "", R"({"metadata":{"name":")" + std::string(node) + R"("}})");
    c.put("nodes", "",
          R"({"metadata":{"name":"4"},"spec":{"taints":[{"key":"a","effect":"NoExecute"}]}})");
    old_hash = add_version("old");
    new_hash = add_version("new");
  }
  void set(const std::string& image, const std::string& strategy) {
    c.store.put(sets, "d",
                kit::testing::parse(
                    R"({"metadata":{"name":"log"},"spec":{"template":{"metadata":{"labels":)"
                    R"({"app":"log"}},"spec":{"containers":[{"name":"c","image":")" +
                    image + R"("}]}},"updateStrategy":{)" + strategy + "}}}"));
  }
  std::vector<Object> all(const schema::KindInfo& kind) {
    std::vector<Object> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind == &kind) out.push_back(object);
    }
    return out;
  }
  // Returns the hash of the version, which exists afterwards.
  std::string add_version(const std::string& image) {
    set(image, "");
    json::object revision = *look().revisions.create;
    c.store.put(revision_kind, "d", revision);
    return std::string(
        text_in(object_in(object_in(revision, "metadata"), "labels"), "controller-revision-hash"));
  }
  Plan look() {
    Object set = c.store.find({&sets, "d", "log"});
    json::value value = codec::to_value(sets, set.bytes());
    revisions::History history(set, value.as_object(), all(revision_kind));
    Nodes nodes;
    for (const Object& n : all(kit::testing::kind("nodes"))) nodes[{"", std::string(n.name())}] = n;
    std::vector<Object> pods = all(kit::testing::kind("pods"));
    return plan({set, value.as_object(), nodes, pods, history, [](const auto&) { return false; },
                 [](const Object&) { return 0; }},
                kNow);
  }
  void pod(const std::string& text) {
    size_t end = text.find_first_of("on");
    std::string node = text.substr(0, end);
    char state = end + 1 < text.size() ? text[end + 1] : ' ';
    std::string meta = state == '-' ? R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")" : "";
    std::string place =
        state == '?' ? R"("affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuring)"
                       R"(Execution":{"nodeSelectorTerms":[{"matchFields":[{"key":"metadata.name",)"
                       R"("operator":"In","values":[")" +
                           node + R"("]}]}]}}})"
                     : R"("nodeName":")" + node + R"(")";
    bool is_ready = state == ' ' || state == '-';
    c.put("pods", "d",
          R"({"metadata":{"name":"p)" + text.substr(0, end + 1) +
              R"(","labels":{"controller-revision-hash":")" +
              (text[end] == 'o' ? old_hash : new_hash) +
              R"("},"ownerReferences":[{"apiVersion":"apps/v1","kind":"DaemonSet","name":"log",)"
              R"("uid":"u","controller":true}])" +
              meta + R"(},"spec":{"containers":[{"name":"c","image":"i"}],)" + place +
              R"(},"status":{"phase":")" + (state == 'x' ? "Failed" : "Running") +
              R"(","conditions":[{"type":"Ready","status":")" + (is_ready ? "True" : "False") +
              R"("}]}})");
  }
  // "+3 -2o": creates a Pod for node 3, deletes the old one of node 2.
  static std::string steps(const Plan& p) {
    std::string out;
    for (const std::string& node : p.create) out += " +" + node;
    for (const Object& pod : p.remove) out += " -" + std::string(pod.name().substr(1));
    return out.empty() ? out : out.substr(1);
  }

  kit::testing::Cluster c;
  std::string old_hash, new_hash;
};

constexpr const char* kTwoUnavailable =
    R"("type":"RollingUpdate","rollingUpdate":{"maxUnavailable":"50%"})";
constexpr const char* kSurge =
    R"("type":"RollingUpdate","rollingUpdate":{"maxSurge":1,"maxUnavailable":0})";
constexpr const char* kManual = R"("type":"OnDelete")";

TEST_F(DaemonSetPlan, DecidesByThePresentPods) {
  struct Case {
    const char *strategy, *pods, *steps;
  };
  const Case cases[] = {
      {"", "", "+1 +2 +3"},
      {"", "1n 2n? 3n", ""},
      {"", "1n 2n 3n 4n", "-4n"},
      {"", "1n 2n 3n 4n-", ""},
      {"", "1n 2nx 3n", "-2n"},
      {"", "1n 2n- 3n", ""},
      {"", "1n 2n 3n 9n?", "-9n"},  // the node was deleted
      {"", "1n 2n 3n 9n", ""},      // the Pod is deleted with the node
      {"", "1n 1o 2n 3n", "-1o"},
      // Rolling updates.
      {"", "1o 2o 3o", "-1o"},
      {"", "1n! 2o 3o", ""},
      {"", "1n- 2o 3o", ""},
      {"", "1n 2o 3o", "-2o"},
      {"", "1o 2o! 3o!", "-2o -3o"},
      {kTwoUnavailable, "1o 2o 3o!", "-1o -3o"},
      {kTwoUnavailable, "1o 2o 3o", "-1o -2o"},
      {kManual, "1o 2o 3o", ""},
      {kManual, "1o 2o", "+3"},
      // With a surge, the old Pod stays until the new one is available.
      {kSurge, "1n 2n- 3n", "+2"},
      {kSurge, "1o 2o 3o", "+1"},
      {kSurge, "1o 1n! 2o 3o", ""},
      {kSurge, "1o 1n 2o 3o", "+2 -1o"},
      {kSurge, "1o! 1n! 2o 3o", "-1o"},
      {kSurge, "1n 2n 3n", ""},
  };
  for (const Case& test : cases) {
    for (const Object& p : all(kit::testing::kind("pods"))) c.store.erase(p.key());
    set("new", test.strategy);
    std::istringstream in(test.pods);
    for (std::string one; in >> one;) pod(one);
    EXPECT_EQ(steps(look()), test.steps) << test.strategy << " with " << test.pods;
  }
}

TEST_F(DaemonSetPlan, ReportsNumbers) {
  set("new", kManual);
  for (const char* p : {"1n", "2o", "4o"}) pod(p);
  json::value patch = kit::testing::parse(look().status_patch);
  const json::object& status = patch.at("status").as_object();
  EXPECT_EQ(int_in(status, "desiredNumberScheduled"), 3);
  EXPECT_EQ(int_in(status, "currentNumberScheduled"), 2);
  EXPECT_EQ(int_in(status, "numberMisscheduled"), 1);
  EXPECT_EQ(int_in(status, "numberReady"), 2);
  EXPECT_EQ(int_in(status, "numberAvailable"), 2);
  EXPECT_EQ(int_in(status, "numberUnavailable"), 1);
  EXPECT_EQ(int_in(status, "updatedNumberScheduled"), 1);
}

}  // namespace
}  // namespace kubus::controllers::daemonset
