// Standing guards: what they take for a release, what they revert, and what they refuse afterwards.
#include <gmock/gmock.h>

#include "bus/kit/request_group.h"
#include "schemas/lib/base/json_fields.h"
#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;

constexpr const char* kFlux = "system:serviceaccount:flux-system:kustomize-controller";

struct StandingGuards : ::testing::Test, GuardedCluster {
  StandingGuards() {
    restart_controllers();
    behaviour["web:bad"] = "crash";
    put({binding("eve", "edit", "eve"), binding("flux", "cluster-admin", kFlux)});
    put({standing()}, "bob");
    run();
  }
  void restart_controllers() {
    kill_controllers();
    start_controllers({"guard", "standingguard", "gc", "deployment", "replicaset", "problems"});
  }
  static GuardedWrite standing(const char* spec = R"({"watchSeconds":20})",
                               const char* name = "all") {
    return {"standingguards", name, fmt::format(R"({{"spec":{}}})", spec)};
  }
  static GuardedWrite secret(const char* value) {
    return {"secrets", "key", fmt::format(R"({{"stringData":{{"key":"{}"}}}})", value)};
  }
  GuardedWrite reader(const char* image) {
    return app("web", image, "", "deployments",
               R"("env":[{"name":"K","valueFrom":{"secretKeyRef":{"name":"key","key":"key"}}}],)");
  }
  // Returns "STATE REASON" of each Guard, oldest first.
  std::string results() {
    std::vector<std::string> out;
    for (const boost::json::value& one : list("guards", "shop").items) {
      const boost::json::object& status = object_in(one, "status");
      out.push_back(string_in(status, "state") + " " + string_in(status, "reason"));
      last_name = text_in(object_in(one, "metadata"), "name");
      last_message = text_in(status, "message");
    }
    return fmt::format("{}", fmt::join(out, ", "));
  }
  void release_bad_image(const std::string& user = "eve") {
    put({app("web", "web:bad")}, user);
    run(60);
  }
  void restart_web() {
    EXPECT_TRUE(
        patch_as("eve", "deployments", "web", R"({"spec":{"template":{"metadata":{"annotations":{
        "kubectl.kubernetes.io/restartedAt":"2027-01-01T00:00:00Z"}}}}})"));
  }
  Got patch_as(const std::string& user, const char* resource, const std::string& name,
               const std::string& patch) {
    wire::RequestT r = request(wire::Verb::Patch, resource, "shop", name);
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(patch.begin(), patch.end());
    return as(user, std::move(r));
  }

  std::string last_name, last_message;
};

TEST_F(StandingGuards, KeepAGoodReleaseAndRevertABadOne) {
  put({app("web", "web:2")}, "eve");
  run(60);
  EXPECT_EQ(results(), "Kept NoProblem");
  release_bad_image();
  EXPECT_EQ(results(), "Kept NoProblem, Reverted Problem");
  EXPECT_EQ(image(), "web:2");
  EXPECT_EQ(get("guards", "shop", last_name).text("status.writer.name"), "bob");
}

TEST_F(StandingGuards, TakeTheWritesOfOneAuthorForOneRelease) {
  put({config("web", "new")}, "eve");
  put({config("other", "new")}, "bob");
  release_bad_image();
  EXPECT_EQ(mode(), "good");
  EXPECT_EQ(mode("other"), "new");
  EXPECT_EQ(image(), "web:1");
}

TEST_F(StandingGuards, RefuseRevertedValuesUntilTheyChange) {
  release_bad_image();
  const Got refused = send({app("web", "web:bad")}, "eve");
  EXPECT_EQ(refused.code(), Code::kForbidden);
  EXPECT_THAT(refused.message(), HasSubstr("got the Problem Crashing"));
  EXPECT_THAT(refused.message(), HasSubstr("kubus guard allow -n shop"));
  EXPECT_FALSE(send({app("web", "web:bad", R"("replicas":3,)")}, kFlux));
  world.run_for(std::chrono::hours(3));
  EXPECT_FALSE(send({app("web", "web:bad")}, "eve"));
  EXPECT_TRUE(send({app("web", "web:3")}, "eve"));
  run(60);
  world.run_for(std::chrono::hours(3));
  EXPECT_EQ(results(), "");
}

TEST_F(StandingGuards, RefuseBothOfTwoBadReleasesInARow) {
  behaviour["web:worse"] = "crash";
  put({app("web", "web:bad")}, "eve");
  run(4);
  put({app("web", "web:worse")}, "eve");
  run(200);
  ASSERT_EQ(image(), "web:1");
  EXPECT_FALSE(send({app("web", "web:bad")}, "eve"));
  EXPECT_FALSE(send({app("web", "web:worse")}, "eve"));
}

TEST_F(StandingGuards, TellTheCommandsOfTwoApplicationsApart) {
  ASSERT_TRUE(send({app("other", "other:2")}, "eve", kit::id_in_group("first")));
  ASSERT_TRUE(send({app("web", "web:bad")}, "eve", kit::id_in_group("second")));
  run(60);
  EXPECT_EQ(image(), "web:1");
  EXPECT_EQ(image("other"), "other:2");
}

TEST_F(StandingGuards, LetARepairInAnotherObjectThrough) {
  release_bad_image();
  EXPECT_TRUE(send({config("web", "repaired"), app("web", "web:bad")}, "eve"));
}

TEST_F(StandingGuards, OnlyAlertForAllowedValues) {
  release_bad_image();
  ASSERT_EQ(results(), "Reverted Problem");
  ASSERT_TRUE(patch_as("eve", "guards", last_name,
                       R"({"metadata":{"annotations":{"kubus.io/allowed":"true"}}})"));
  release_bad_image();
  EXPECT_EQ(results(), "Reverted Problem, Failed Problem");
  EXPECT_EQ(image(), "web:bad");
}

TEST_F(StandingGuards, JoinConfigurationWithTheRestartThatUsesIt) {
  put({config("web", "bad")}, "eve");
  run(8);
  EXPECT_TRUE(restarts().is_null());
  restart_web();
  run(2);
  crash("web");
  run(70);
  EXPECT_EQ(mode(), "good");
  EXPECT_FALSE(send({config("web", "bad")}, "eve"));
}

TEST_F(StandingGuards, IgnoreScalingOperatorsAndDeletions) {
  put({binding("operator", "edit", "system:serviceaccount:shop:operator")});
  put({app("web", "web:1", R"("replicas":3,)"), config("unread", "a")}, "eve");
  run(5);
  put({app("other", "other:2")}, "system:serviceaccount:shop:operator");
  run(5);
  put({{"deployments", "other", ""}}, "eve");
  run(5);
  EXPECT_EQ(results(), "");
}

TEST_F(StandingGuards, LeaveACommandToItsOwnGuard) {
  put(guarded({app("web", "web:2")}, R"({"watchSeconds":5})"), "eve");
  run(40);
  EXPECT_EQ(results(), "Kept NoProblem");
}

TEST_F(StandingGuards, LeaveACommandWhoseGuardWasDeleted) {
  put(guarded({app("web", "web:bad")}, R"({"confirmSeconds":600})"), "eve");
  run(5);
  ASSERT_NE(results(), "");
  put({{"guards", last_name, ""}}, "eve");
  restart_controllers();
  run(60);
  EXPECT_EQ(image(), "web:bad");
}

TEST_F(StandingGuards, GoOnAfterAReleaseThatTheyMayNotRevert) {
  grant("tom", "shop", "tom", R"({"apiGroups":["kubus.io","apps"],"resources":["*"],"verbs":["*"]},
      {"apiGroups":["*"],"resources":["*"],"verbs":["get","list","watch"]})");
  put({standing(R"({"watchSeconds":21})")}, "tom");
  put({config("web", "new")}, "eve");
  run(20);
  EXPECT_EQ(get("standingguards", "shop", "all").text("status.state"), "Blocked");
  put({app("other", "web:bad")}, "eve");
  run(60);
  EXPECT_EQ(image("other"), "other:1");
  EXPECT_EQ(get("standingguards", "shop", "all").text("status.state"), "Active");
}

TEST_F(StandingGuards, OnlyAlertForAFirstInstallation) {
  put({config("new", "a"), app("new", "web:bad")}, "eve");
  run(60);
  EXPECT_EQ(results(), "Failed Problem");
  EXPECT_TRUE(get("deployments", "shop", "new"));
  EXPECT_EQ(get("problems", "shop", "guard." + last_name).text("spec.reason"), "GuardFailed");
}

TEST_F(StandingGuards, RefuseNoSecretAndKeepNoDigestOfOne) {
  put({secret("old"), reader("web:1")}, "eve");
  run(60);
  put({secret("new"), reader("web:bad")}, "eve");
  run(60);
  ASSERT_EQ(results(), "Kept NoProblem, Reverted Problem");
  const Got guard = get("guards", "shop", last_name);
  for (const boost::json::value& one : guard.at("spec.release.contents").as_array())
    EXPECT_EQ(text_in(one, "after").empty(), text_in(one, "resource") == "secrets");
  EXPECT_TRUE(send({secret("new")}, "eve"));
  EXPECT_FALSE(send({reader("web:bad")}, "eve"));
  EXPECT_TRUE(send({secret("repaired"), reader("web:bad")}, "eve"));
}

TEST_F(StandingGuards, NeverRevertASecretAlone) {
  put({secret("old"), reader("web:1")}, "eve");
  run(60);
  put({secret("new")}, "eve");
  restart_web();
  run(2);
  crash("web");
  run(70);
  EXPECT_EQ(results(), "Kept NoProblem, Failed Problem");
  EXPECT_THAT(last_message, HasSubstr("a Secret alone"));
  EXPECT_EQ(get("secrets", "shop", "key").text("data.key"), "bmV3");
}

TEST_F(StandingGuards, LeaveThePolicyOfARevertedRelease) {
  const GuardedWrite policy{"networkpolicies", "closed", R"({"spec":{"podSelector":{}}})"};
  put({policy, app("web", "web:bad")}, "eve");
  run(60);
  EXPECT_EQ(image(), "web:1");
  EXPECT_TRUE(get("networkpolicies", "shop", "closed"));
  EXPECT_EQ(results(), "Reverted Problem");
  EXPECT_THAT(last_message, HasSubstr("in part"));
}

TEST_F(StandingGuards, OfAnEditorOverruleNoAdministrator) {
  release_bad_image();
  release_bad_image("ann");
  EXPECT_EQ(image(), "web:bad");
  EXPECT_EQ(results(), "Reverted Problem, Failed Problem");
  EXPECT_THAT(last_message, HasSubstr("an administrator"));
}

TEST_F(StandingGuards, OfAnAdministratorBindEverybody) {
  put({standing(R"({"watchSeconds":21})")}, "ann");
  put({standing(R"({"watchSeconds":1})", "a")}, "bob");
  EXPECT_THAT(send({{"standingguards", "all", ""}}, "bob").message(), HasSubstr("administrator"));
  EXPECT_FALSE(send({standing()}, "bob"));
  release_bad_image("ann");
  EXPECT_EQ(image(), "web:1");
  EXPECT_FALSE(send({app("web", "web:bad")}));
}

TEST_F(StandingGuards, NeedTheirWritersPresentRights) {
  grant("tom", "shop", "tom", R"({"apiGroups":["kubus.io"],"resources":["*"],"verbs":["*"]})");
  EXPECT_THAT(send({standing(R"({"watchSeconds":5})", "own")}, "tom").message(),
              HasSubstr("couldn't revert"));
  EXPECT_THAT(
      send(guarded({}, R"({"watchSeconds":5,"release":{"standingGuard":"all","revisions":[5]}})"),
           "bob")
          .message(),
      HasSubstr("only a StandingGuard"));
  release_bad_image();
  put({{"rolebindings", "bob", ""}});
  release_bad_image();
  EXPECT_EQ(image(), "web:bad");
  EXPECT_EQ(get("standingguards", "shop", "all").text("status.state"), "Blocked");
  EXPECT_EQ(get("problems", "shop", "standingguard.all").text("spec.reason"), "GuardFailed");
}

TEST_F(StandingGuards, GuardEachReleaseOnceAcrossChangesOfTheLeader) {
  kill_controllers();
  put({app("web", "web:bad")}, "eve");
  world.run_for(std::chrono::minutes(2));
  for (int i = 0; i < 3; ++i) {
    restart_controllers();
    run(60);
  }
  EXPECT_EQ(results(), "Reverted Problem");
}

TEST_F(StandingGuards, OfAnApplicationLeaveItsNeighbours) {
  put({{"standingguards", "all", ""},
       standing(R"({"watchSeconds":20,"application":"other"})", "other")},
      "bob");
  release_bad_image();
  EXPECT_EQ(results(), "");
  put({app("other", "web:bad")}, "eve");
  run(60);
  EXPECT_EQ(image("other"), "other:1");
}

}  // namespace
}  // namespace kubus::store::testing
