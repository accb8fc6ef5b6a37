#include "cli/objects/rollouts.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace kubus::cli {
namespace {

namespace json = boost::json;

json::object with_template(const std::string& image, const std::string& hash = "") {
  json::object labels{{"app", "web"}};
  if (!hash.empty()) labels["pod-template-hash"] = hash;
  return {
      {"spec", {{"template", {{"metadata", {{"labels", labels}}}, {"spec", {{"image", image}}}}}}}};
}

TEST(PreviousRevision, HasAnotherTemplate) {
  Rollouts all{{1, with_template("a", "x")}, {2, with_template("b", "y")}};
  EXPECT_EQ(previous_revision(all, with_template("b")), 1);
  EXPECT_EQ(previous_revision({{1, with_template("a", "x")}}, with_template("a")), 0);
  EXPECT_EQ(previous_revision({}, with_template("a")), 0);
}

TEST(PreviousRevision, IsKnownBeforeTheControllerHasSeenTheChange) {
  Rollouts all{{1, with_template("a", "x")}, {2, with_template("b", "y")}};
  EXPECT_EQ(previous_revision(all, with_template("c")), 2) << "no ReplicaSet yet";
  EXPECT_EQ(previous_revision(all, with_template("a")), 2) << "an old ReplicaSet, not renumbered";
}

TEST(PreviousRevision, ReadsControllerRevisions) {
  json::object data = with_template("a");
  data["spec"].at("template").as_object()["$patch"] = "replace";
  Rollouts all{{1, {{"data", data}, {"revision", 1}}}};
  EXPECT_EQ(previous_revision(all, with_template("b")), 1);
  EXPECT_EQ(previous_revision(all, with_template("a")), 0);
}

TEST(RolloutProgress, CountsThePodsOfEachKind) {
  struct Case {
    const char *resource, *object;
    bool complete, failed;
  };
  const Case cases[] = {
      {"deployments",
       R"({"spec":{"replicas":2},"status":{"replicas":2,"updatedReplicas":2,)"
       R"("availableReplicas":2}})",
       true, false},
      {"deployments",
       R"({"spec":{"replicas":2},"status":{"replicas":3,"updatedReplicas":2,)"
       R"("availableReplicas":3}})",
       false, false},
      {"statefulsets",
       R"({"spec":{"replicas":2},"status":{"replicas":2,"updatedReplicas":1,)"
       R"("availableReplicas":2}})",
       false, false},
      {"statefulsets",
       R"({"spec":{"replicas":2,"updateStrategy":{"rollingUpdate":)"
       R"({"partition":1}}},"status":{"replicas":2,"updatedReplicas":1,)"
       R"("availableReplicas":2}})",
       true, false},
      {"statefulsets", R"({"spec":{"updateStrategy":{"type":"OnDelete"}}})", false, true},
      {"daemonsets",
       R"({"status":{"desiredNumberScheduled":3,"updatedNumberScheduled":3,)"
       R"("numberAvailable":2}})",
       false, false},
      {"daemonsets",
       R"({"status":{"desiredNumberScheduled":3,"updatedNumberScheduled":3,)"
       R"("numberAvailable":3}})",
       true, false},
  };
  for (const Case& test : cases) {
    Progress p = progress_of(schema::builtin_kind("apps", test.resource),
                             json::parse(test.object).as_object());
    EXPECT_EQ(p.complete, test.complete) << test.object << ": " << p.message;
    EXPECT_EQ(p.failed, test.failed) << test.object << ": " << p.message;
  }
}

}  // namespace
}  // namespace kubus::cli
