// What Guards decide about releases, canaries, and commands that follow each other.
#include <gmock/gmock.h>

#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr const char *kShort = R"({"watchSeconds":10})", *kLong = R"({"watchSeconds":300})",
                     *kCanary = R"({"watchSeconds":120,"canary":true})";
constexpr const char *kFive = R"("replicas":5,)", *kRecreate = R"("strategy":{"type":"Recreate"},)";

struct GuardVerdicts : ::testing::Test, GuardedCluster {
  void serve_five() {
    put({app("web", "web:1", kFive), service("web", "web"), front("web")});
    requests_per_second = 50;
    run(30);
  }
  std::string message() { return guard().text("status.message"); }
  void put_later(std::vector<GuardedWrite> writes, const char* user) {
    writes.push_back({"guards", "later", R"({"spec":{"watchSeconds":20}})"});
    put(writes, user);
  }
  std::string later_state() { return get("guards", "shop", "later").text("status.state"); }
};

TEST_F(GuardVerdicts, WaitsForASlowStartBeyondItsTime) {
  behaviour["web:2"] = "200";
  put(guarded({app("web", "web:2")}, kShort), "bob");
  run(150);
  EXPECT_EQ(message(), "it waits, because deployment/web is still rolling out");
  run(70);
  EXPECT_EQ(state(), "Kept NoProblem");
  EXPECT_THAT(message(), HasSubstr("the Pods have decided"));
}

// The Guard's time is over, and only the first of two machines has followed.
struct GuardedSettings : GuardVerdicts {
  GuardedSettings() {
    EXPECT_TRUE(create_node("b"));
    EXPECT_TRUE(create("clustersettings", "", R"({"metadata":{"name":"cluster"}})", "supervisor"));
    put(guarded({{"clustersettings", "cluster", R"({"spec":{"auditAccess":true}})"}}, kShort));
    EXPECT_TRUE(patch("clustersettings", "", "cluster", R"({"status":{"machines":[
        {"name":"a","state":"Current","observedGeneration":2}]}})",
                      "status", "supervisor"));
    second_reports("Current", 1);
    EXPECT_THAT(message(), HasSubstr("is still rolling out"));
  }
  void second_reports(const char* state, int generation) {
    std::string status = fmt::format(R"({{"status":{{"machines":[
        {{"name":"b","state":"{}","observedGeneration":{}}},{{"name":"a"}}]}}}})",
                                     state, generation);
    EXPECT_TRUE(patch("clustersettings", "", "cluster", status, "status", "supervisor"));
    run(20);
  }
};

TEST_F(GuardedSettings, StayWhenAllMachinesHaveFollowed) {
  second_reports("Current", 2);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

TEST_F(GuardedSettings, AreRevertedAfterALateRefusal) {
  second_reports("Applying", 2);
  second_reports("Refused", 2);
  EXPECT_EQ(state(), "Reverted Problem") << message();
}

TEST_F(GuardedSettings, DoNotWaitForALostMachine) {
  EXPECT_TRUE(patch("nodes", "", "b",
                    R"({"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}})",
                    "status"));
  run(5);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

TEST_F(GuardVerdicts, ARolloutThatFinishesLateIsStillWatched) {
  behaviour["web:2"] = "40";
  put(guarded({app("web", "web:2")}, kShort), "bob");
  run(45);
  crash("web");
  run(3);
  EXPECT_EQ(state(), "Reverted Problem");
}

TEST_F(GuardVerdicts, ACanaryDoesNotHoldTheReturnToPodsThatServe) {
  behaviour["web:2"] = "crash";
  put({app("web", "web:1", kFive)});
  run(5);
  put({app("web", "web:2", kFive)});
  run(20);
  put(guarded({app("web", "web:1", kFive)}, kCanary), "bob");
  run(130);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
  EXPECT_EQ(count_pods("web:1"), 5);
}

TEST_F(GuardVerdicts, ALaterReleaseOfAnotherWorkloadDoesNotFreeABadCanary) {
  serve_five();
  behaviour["web:2"] = "500";
  put(guarded({app("web", "web:2", kFive), app("other", "other:2")}, kCanary), "bob");
  put_later({app("other", "other:3")}, "bob");
  run(60);
  EXPECT_EQ(image() + image("other"), "web:1other:3") << message();
  EXPECT_LT(failed_requests, 150);
}

TEST_F(GuardVerdicts, TheRevertOfALaterReleaseDoesNotRollOutABadCanary) {
  serve_five();
  behaviour = {{"web:2", "500"}, {"web:3", "500"}};
  put(guarded({app("web", "web:2", kFive)}, kCanary), "bob");
  run(3);
  put({app("web", "web:3", kFive), {"guards", "later", fmt::format(R"({{"spec":{}}})", kCanary)}},
      "bob");
  for (int second = 0; second < 40; ++second) {
    run();
    ASSERT_GE(count_pods("web:1"), 4) << second;
  }
  EXPECT_EQ(image(), "web:1") << message();
}

TEST_F(GuardVerdicts, ABadReleaseThatALaterOneRepairsIsNotApproved) {
  serve_five();
  behaviour = {{"web:2", "500"}, {"web:3", "10"}};
  put(guarded({app("web", "web:2", kFive)}), "bob");
  run(3);
  put_later({app("web", "web:3", kFive)}, "bob");
  run(120);
  EXPECT_EQ(later_state(), "Kept");
  EXPECT_EQ(state(), "Failed Superseded") << message();
}

TEST_F(GuardVerdicts, AReleaseThatSomebodyTakesBackIsNotApproved) {
  put(guarded({app("web", "web:2")}, kShort), "bob");
  run(4);
  put({app("web", "web:1")}, "ann");
  run(20);
  EXPECT_EQ(state(), "Failed Superseded");
}

TEST_F(GuardVerdicts, ALaterReleaseDoesNotEndTheWaitForAConfirmation) {
  put(guarded({config("web", "two")}, R"({"watchSeconds":30,"confirmSeconds":200})"), "bob");
  run(5);
  put_later({app("web", "web:3")}, "bob");
  run(25);
  crash("web");
  run(120);
  EXPECT_EQ(state(), "Watching ");
  run(60);
  EXPECT_EQ(state(), "Reverted NotConfirmed") << message();
}

TEST_F(GuardVerdicts, RevertsARolloutThatPassesItsDeadline) {
  behaviour["web:2"] = "9999";
  put(guarded({app("web", "web:2", R"("progressDeadlineSeconds":40,)")}, kShort), "bob");
  run(35);
  EXPECT_EQ(state(), "Watching ");
  run(10);
  EXPECT_EQ(state(), "Reverted Problem");
}

TEST_F(GuardVerdicts, ACrashBesideOldPodsWaitsForTheEndOfTheTime) {
  behaviour["web:2"] = "crash";
  put(guarded({app("web", "web:2")}, kLong), "bob");
  run(290);
  EXPECT_EQ(state(), "Watching ");
  run(15);
  EXPECT_EQ(state(), "Reverted Problem");
}

TEST_F(GuardVerdicts, ACrashUntilANewBackendServesIsNoFault) {
  behaviour = {{"web:2", "crash"}, {"cache:1", "100"}};
  put(guarded({app("web", "web:2"), config("cache", "x"), app("cache", "cache:1")}, kShort), "bob");
  run(130);
  behaviour.erase("web:2");
  run(20);
  EXPECT_EQ(state(), "Kept NoProblem");
}

TEST_F(GuardVerdicts, AnOutageByCrashesDoesNotWaitForTheEndOfTheTime) {
  behaviour["web:2"] = "crash";
  put({app("web", "web:1", kRecreate)});
  put(guarded({app("web", "web:2", kRecreate)}, kLong), "bob");
  run(75);
  EXPECT_THAT(message(), HasSubstr("no Pod serves"));
  EXPECT_EQ(image(), "web:1");
}

TEST_F(GuardVerdicts, AReleaseThatFailsLikeTheLastOneIsNeitherApprovedNorReverted) {
  behaviour = {{"web:1", "crash"}, {"web:2", "crash"}};
  run(30);
  put(guarded({app("web", "web:2")}, kShort), "bob");
  run(80);
  EXPECT_EQ(state(), "Failed Unproven");
  EXPECT_EQ(image(), "web:2");
}

TEST_F(GuardVerdicts, RevertsAReleaseThatAnswers500) {
  serve_five();
  behaviour["web:2"] = "500";
  put(guarded({app("web", "web:2", kFive)}, kLong), "bob");
  run(12);
  EXPECT_EQ(state(), "Reverted Problem") << message();
  EXPECT_EQ(guard().text("status.problem.note"), "RequestsFailing");
}

TEST_F(GuardVerdicts, RequestsThatOldPodsFailTooCauseNoRevert) {
  serve_five();
  behaviour = {{"web:1", "500"}, {"web:2", "500"}};
  put(guarded({app("web", "web:2", kFive)}, R"({"watchSeconds":30,"canary":true})"), "bob");
  run(60);
  EXPECT_EQ(state(), "Failed Unproven") << message();
}

TEST_F(GuardVerdicts, ACanaryThatFailsCostsFewRequests) {
  serve_five();
  behaviour["web:2"] = "500";
  put(guarded({app("web", "web:2", kFive)}, kCanary), "bob");
  run(4);
  EXPECT_EQ(count_pods("web:2"), 1);
  EXPECT_EQ(count_pods("web:1"), 5);
  run(56);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_LT(failed_requests, 150);
}

TEST_F(GuardVerdicts, ACanaryThatAnswersLetsTheRolloutGoOn) {
  serve_five();
  put(guarded({app("web", "web:2", kFive)}, kCanary), "bob");
  run(8);
  EXPECT_THAT(listed("held"), ElementsAre("deployment/web"));
  run(20);
  EXPECT_EQ(count_pods("web:2"), 5);
  run(100);
  EXPECT_THAT(message(), HasSubstr("requests show no clear rise"));
}

TEST_F(GuardVerdicts, DeletingTheGuardEndsItsHoldAlsoWithoutASurge) {
  const char* no_surge =
      R"("replicas":5,"strategy":{"rollingUpdate":{"maxSurge":0,"maxUnavailable":3}},)";
  put({app("web", "web:1", no_surge)});
  run(3);
  put(guarded({app("web", "web:2", no_surge)}, kCanary), "bob");
  run(20);
  EXPECT_EQ(count_pods("web:2"), 1);
  EXPECT_EQ(count_pods("web:1"), 4);
  put({{"guards", "g", ""}});
  run(10);
  EXPECT_EQ(count_pods("web:2"), 5);
}

TEST_F(GuardVerdicts, ChangedReplicasDoNotHoldBackTheTemplate) {
  put(guarded({app("web", "web:2", R"("replicas":3,)")}), "bob");
  ASSERT_TRUE(patch("deployments", "shop", "web", R"({"spec":{"replicas":4}})"));
  run(5);
  crash("web");
  run(3);
  EXPECT_EQ(image(), "web:1");
  EXPECT_EQ(get("deployments", "shop", "web").at("spec.replicas"), 4);
  EXPECT_THAT(listed("left", "note"), ElementsAre(HasSubstr("replicas")));
}

TEST_F(GuardVerdicts, ALaterBadReleaseReturnsToTheEarlierOneAsAWhole) {
  put(guarded({config("web", "two"), app("web", "web:2")}), "bob");
  run(5);
  put_later({config("web", "three"), app("web", "web:3")}, "bob");
  run(5);
  crash("web");
  run(70);
  EXPECT_EQ(later_state(), "Reverted");
  EXPECT_EQ(state(), "Kept NoProblem");
  EXPECT_EQ(mode() + image(), "twoweb:2");
}

// No look of the first Guard shows a Pod of its release, because the later one follows too soon.
// The parameter is whether there was such a Pod.
struct UnseenRelease : GuardVerdicts, ::testing::WithParamInterface<bool> {
  void release_twice(std::vector<GuardedWrite> later = {}) {
    put({app("web", "web:1", kRecreate)});
    if (!GetParam()) kill_controllers();
    put(guarded({app("web", "web:2", kRecreate)}), "bob");
    if (GetParam()) run(3);
    kill_controllers();
    later.push_back(app("web", "web:3", kRecreate));
    put_later(std::move(later), "bob");
    start_controllers({"deployment", "replicaset"});
    run(3);
    kill_controllers();
    start_controllers();
    for (int second = 0; second < 200; ++second) {
      run();
      blamed |= !object_in(guard().at("status"), "problem").empty();
    }
  }
  bool blamed = false;
};
INSTANTIATE_TEST_SUITE_P(HadPod, UnseenRelease, ::testing::Bool());

TEST_P(UnseenRelease, IsNotBlamedForTheLaterOne) {
  behaviour["web:3"] = "crash";
  release_twice({claim()});
  EXPECT_FALSE(blamed);
  EXPECT_EQ(later_state(), "Reverted");
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

TEST_P(UnseenRelease, IsNotApprovedForTheLaterOne) {
  release_twice();
  EXPECT_EQ(later_state(), "Kept");
  EXPECT_EQ(state(), GetParam() ? "Kept NoProblem" : "Failed Superseded") << message();
}

TEST_P(UnseenRelease, IsRevertedIfBothAreBad) {
  behaviour = {{"web:2", "crash"}, {"web:3", "crash"}};
  release_twice();
  EXPECT_EQ(image(), "web:1") << message();
}

TEST_F(GuardVerdicts, ALaterCommandThatLeavesTheTemplateHasTheSamePods) {
  kill_controllers();
  put(guarded({app("web", "web:2")}), "bob");
  put_later({app("web", "web:2", R"("minReadySeconds":1,)")}, "bob");
  start_controllers();
  run(100);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

TEST_F(GuardVerdicts, TwoBadReleasesDoNotLeaveAnOutage) {
  behaviour = {{"web:2", "crash"}, {"web:3", "crash"}};
  put({app("web", "web:1", kRecreate)});
  put(guarded({app("web", "web:2", kRecreate)}), "bob");
  run(10);
  put_later({app("web", "web:3", kRecreate), claim()}, "bob");
  run(200);
  EXPECT_EQ(image(), "web:1") << message();
  EXPECT_TRUE(get("persistentvolumeclaims", "shop", "data"));
}

// Without a probe, a Pod is ready until it crashes, and its rollout finishes.
struct BrieflyReady : GuardVerdicts {
  void serve_and_crash() {
    run(4);
    crash("web");
    behaviour[image()] = "crash";
  }
  void release_twice() {
    put({app("web", "web:1", kRecreate)});
    put(guarded({app("web", "web:2", kRecreate)}), "bob");
    serve_and_crash();
    run(5);
    put_later({app("web", "web:3", kRecreate)}, "bob");
  }
};

TEST_F(BrieflyReady, AnOutageAsBeforeIsNotApproved) {
  serve_and_crash();
  put(guarded({app("web", "web:2")}, kShort), "bob");
  serve_and_crash();
  run(80);
  EXPECT_EQ(state(), "Failed Unproven") << message();
}

TEST_F(BrieflyReady, ARepairWhosePodsMostlyCrashIsNotApproved) {
  serve_and_crash();
  const char* three = R"("replicas":3,"progressDeadlineSeconds":60,)";
  // The Pods of both templates come at once, and the image decides the order of their names.
  for (const char* repair : {"web:2", "web:3", "web:4", "web:5"}) {
    put(guarded({app("web", repair, three)}, R"({"watchSeconds":30})"), "bob");
    run(15);
    crash("web", 1);
    run(90);
    EXPECT_EQ(state(), "Failed Unproven") << repair << ": " << message();
    put({{"guards", "g", ""}, app("web", repair, R"("replicas":1,)")});
    serve_and_crash();
    run(5);
  }
}

TEST_F(BrieflyReady, AFirstReleaseIsApprovedOnlyWhileAPodServes) {
  put(guarded({config("first", "good"), app("first", "first:1")}, kShort), "bob");
  run(6);
  behaviour["first:1"] = "50";
  run(30);
  EXPECT_EQ(message(), "it waits, because deployment/first has no serving Pod");
  run(30);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

TEST_F(BrieflyReady, APausedRepairIsNeitherApprovedNorReverted) {
  put({app("web", "web:1", kRecreate)});
  put(guarded({app("web", "web:2", kRecreate)}), "bob");
  serve_and_crash();
  run(5);
  put_later({app("web", "web:3", R"("paused":true,"strategy":{"type":"Recreate"},)")}, "bob");
  run(160);
  EXPECT_EQ(get("guards", "shop", "later").text("status.reason"), "Unproven");
  EXPECT_EQ(image(), "web:3") << message();
}

TEST_F(BrieflyReady, TwoReleasesAreBothReverted) {
  release_twice();
  serve_and_crash();
  run(160);
  EXPECT_EQ(image(), "web:1") << message();
}

TEST_F(BrieflyReady, AReleaseThatALaterOneRepairsIsNotApproved) {
  release_twice();
  run(80);
  EXPECT_EQ(later_state(), "Kept");
  EXPECT_EQ(state(), "Failed Superseded") << message();
}

TEST_F(GuardVerdicts, ADeploymentThatIsCreatedPausedNeedsNoPod) {
  put(guarded({config("first", "good"), app("first", "first:1", R"("paused":true,)")}, kShort));
  run(30);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

struct OnDeleteVerdicts : GuardVerdicts {
  OnDeleteVerdicts() {
    kill_controllers();
    start_controllers({"guard", "statefulset", "daemonset", "problems"});
    put({config("db", "good")});
    run(20);
  }
  static GuardedWrite database(const char* image, int replicas = 2) {
    auto spec = fmt::format(R"("replicas":{},"updateStrategy":{{"type":"OnDelete"}},)", replicas);
    return app("db", image, spec.c_str(), "statefulsets");
  }
};

TEST_F(OnDeleteVerdicts, AFirstReleaseWaitsForAllItsPods) {
  behaviour["db:1"] = "100";
  put(guarded({database("db:1")}, kShort), "bob");
  run(150);
  EXPECT_EQ(message(), "it waits, because statefulset/db is still rolling out");
  run(80);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
}

TEST_F(OnDeleteVerdicts, ANewTemplateIsApprovedOnlyIfTheOldPodsWork) {
  put({database("db:1")});
  run(5);
  put(guarded({database("db:2")}, kShort), "bob");
  run(30);
  EXPECT_EQ(state(), "Kept NoProblem") << message();
  for (size_t spared : {1, 0}) {
    put({{"guards", "g", ""}});
    crash("db", spared);
    put(guarded({database(spared == 1 ? "db:3" : "db:4")}, kShort), "bob");
    run(30);
    EXPECT_EQ(state(), "Failed Unproven") << spared << ": " << message();
    EXPECT_THAT(message(), HasSubstr("keeps its old Pods"));
  }
}

TEST_F(OnDeleteVerdicts, PodsThatAPersonReplacesAreJudged) {
  put({database("db:1")});
  run(5);
  crash("db");
  put(guarded({database("db:2")}, R"({"watchSeconds":40})"), "bob");
  run(5);
  put({{"pods", "db-0", ""}, {"pods", "db-1", ""}});
  run(15);
  crash("db", 1);
  run(50);
  EXPECT_EQ(message(), "it waits, because statefulset/db has a new Pod that has restarted");
}

TEST_F(OnDeleteVerdicts, TheDeletionOfAPodIsJudgedByItsSuccessor) {
  behaviour["db:2"] = "crash";
  put({database("db:1", 1)});
  run(5);
  put({database("db:2", 1)});
  run(5);
  put(guarded({{"pods", "db-0", ""}}, kShort), "bob");
  run(80);
  EXPECT_EQ(guard().text("status.problem.note"), "Crashing") << message();
}

TEST_F(OnDeleteVerdicts, ARevertReplacesTheFailingPodsOfADaemonSet) {
  const char* by_hand = R"("updateStrategy":{"type":"OnDelete"},)";
  behaviour["db:2"] = "crash";
  ASSERT_TRUE(create_node("n1"));
  ASSERT_TRUE(patch("nodes", "", "n1", R"({"spec":{"taints":null}})"));
  put({app("db", "db:1", by_hand, "daemonsets")});
  run(5);
  put(guarded({app("db", "db:2", by_hand, "daemonsets")}), "bob");
  run(5);
  put({{"pods", string_in(pods("db").at(0).at("metadata"), "name"), ""}});
  run(80);
  EXPECT_EQ(state(), "Reverted Problem") << message();
  EXPECT_EQ(count_pods("db:1"), 1);
}

TEST_F(OnDeleteVerdicts, ScalingIsNotBlamedForAnOldCrashThatBlocksIt) {
  put({database("db:1")});
  run(5);
  crash("db", 1);
  put(guarded({database("db:1", 3)}, kShort), "bob");
  run(80);
  EXPECT_EQ(state(), "Failed Unproven") << message();
}

TEST_F(GuardVerdicts, AnnotationsThatTheStoreSetsLeaveNoPartOfAChange) {
  auto report = [](const char* schedule) {
    return GuardedWrite{"cronjobs", "report",
                        fmt::format(R"({{"spec":{{"schedule":"{}",
        "jobTemplate":{{"spec":{{"template":{{"spec":{{"restartPolicy":"Never",
        "containers":[{{"name":"c","image":"report:1"}}]}}}}}}}}}}}})",
                                    schedule)};
  };
  put({app("agent", "agent:1", "", "daemonsets"), report("@daily")});
  put(guarded({app("agent", "agent:2", "", "daemonsets"), report("@hourly")},
              R"({"confirmSeconds":10})"),
      "bob");
  run(15);
  EXPECT_EQ(state(), "Reverted NotConfirmed");
  EXPECT_THAT(listed("left", "note"), ElementsAre());
}

TEST_F(GuardVerdicts, APodThatRestartsLateIsWatchedFromItsReturn) {
  auto now = [&] { return codec::format_time(host("controllers").ports().clock.wall_seconds()); };
  put(guarded({app("web", "web:2")}, R"({"watchSeconds":30})"), "bob");
  run(10);
  const std::string ended = now();
  run(15);
  ASSERT_TRUE(patch("pods", "shop", string_in(pods("web")[0].at("metadata"), "name"),
                    fmt::format(R"({{"status":{{"containerStatuses":[{{"name":"c","ready":true,
      "restartCount":1,"state":{{"running":{{"startedAt":"{1}"}}}},
      "lastState":{{"terminated":{{"exitCode":1,"startedAt":"{0}","finishedAt":"{0}"}}}}}}]}}}})",
                                ended, now()),
                    "status"));
  run(10);
  EXPECT_EQ(message(), "it waits, because deployment/web has a new Pod that has restarted");
  run(10);
  EXPECT_EQ(state(), "Kept NoProblem");
}

TEST_F(GuardVerdicts, AnOutageThatTheWaitingGuardCannotRepairCausesNoRevert) {
  put(guarded({app("web", "web:2")}), "bob");
  behaviour = {{"other:1", "crash"}, {"other:2", "crash"}};
  run(10);
  put_later({app("web", "web:3"), app("other", "other:2")}, "bob");
  run(120);
  EXPECT_EQ(later_state(), "Failed");
  EXPECT_EQ(image(), "web:3");
}

TEST_F(GuardVerdicts, APodFromBeforeTheClockWasSetBackDoesNotDelayTheRevert) {
  behaviour["web:2"] = "crash";
  ASSERT_TRUE(patch("pods", "shop", string_in(pods("web")[0].at("metadata"), "name"),
                    R"({"status":{"conditions":[{"type":"Ready","status":"True"},{"status":"True",
      "type":"PodReadyToStartContainers","lastTransitionTime":"2099-01-01T00:00:00Z"}]}})",
                    "status"));
  kill_controllers();
  put(guarded({app("web", "web:2")}, kShort), "bob");
  run(3);
  start_controllers();
  run(80);
  EXPECT_EQ(state(), "Reverted Problem") << message();
}

TEST_F(GuardVerdicts, ACanaryPassesAfterTheRevertOfALaterConfiguration) {
  serve_five();
  behaviour["web:3"] = "crash";
  put(guarded({config("web", "two"), app("web", "web:2", kFive)}, kCanary), "bob");
  run(3);
  put_later({config("web", "three"), app("web", "web:3", kFive)}, "bob");
  run(3);
  for (const auto& pod : pods("web")) {
    if (image_of(pod) == "web:2") put({{"pods", string_in(pod.at("metadata"), "name"), ""}});
  }
  run(200);
  EXPECT_EQ(later_state(), "Reverted");
  EXPECT_EQ(state(), "Kept NoProblem") << message();
  EXPECT_EQ(count_pods("web:2"), 5);
}

TEST_F(GuardVerdicts, ACanaryThatStartsWithTheRevertOfALaterConfigurationIsHeld) {
  serve_five();
  behaviour = {{"web:2", "500"}, {"web:3", "crash"}};
  kill_controllers();
  put(guarded({config("web", "two"), app("web", "web:2", kFive)}, kCanary), "bob");
  put_later({config("web", "three"), app("web", "web:3", kFive)}, "bob");
  start_controllers();
  for (int second = 0; second < 150; ++second) {
    run();
    ASSERT_LE(count_pods("web:2"), 1) << second;
  }
  EXPECT_EQ(image(), "web:1") << message();
}

TEST_F(GuardVerdicts, TwoBadReleasesReturnToTheStateBeforeBoth) {
  behaviour = {{"web:2", "crash"}, {"web:3", "crash"}};
  put(guarded({config("web", "two"), app("web", "web:2")}), "bob");
  run(5);
  put_later({config("web", "three"), app("web", "web:3")}, "bob");
  run(200);
  EXPECT_EQ(mode() + image(), "goodweb:1") << message();
}

TEST_F(GuardVerdicts, ALaterReleaseThatFailsTheSameRequestsKeepsNeither) {
  serve_five();
  behaviour = {{"web:2", "500"}, {"web:3", "500"}};
  put(guarded({app("web", "web:2", kFive)}), "bob");
  run(5);
  ASSERT_EQ(state(), "Watching ");
  put_later({app("web", "web:3", kFive)}, "bob");
  run(60);
  EXPECT_EQ(later_state(), "Reverted");
  EXPECT_EQ(image(), "web:1") << message();
}

TEST_F(GuardVerdicts, TheRestartOfARevertReplacesTheCanaryFirst) {
  serve_five();
  behaviour["web:2"] = "500";
  put(guarded({config("web", "two"), app("web", "web:2", kFive)}, kCanary), "bob");
  behaviour["web:1"] = "20";
  run(16);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_EQ(count_pods("web:2"), 0);
}

TEST_F(GuardVerdicts, AFailingRouteWithholdsTheApprovalOfAChangeWithoutRequests) {
  serve_five();
  put(guarded({app("other", "other:2")}, R"({"watchSeconds":30})"), "bob");
  behaviour["web:1"] = "500";
  run(45);
  EXPECT_EQ(state(), "Failed Unproven") << message();
}

TEST_F(GuardVerdicts, TheDeletionOfARouteInUseIsNotApproved) {
  serve_five();
  put(guarded({{"ingresses", "front", ""}}, kShort), "bob");
  requests_per_second = 0;
  run(15);
  EXPECT_THAT(message(), HasSubstr("was deleted while it had requests"));
}

TEST_F(GuardVerdicts, AReleaseThatIsReplacedBeforeItServesIsNotApproved) {
  behaviour["web:2"] = "crash";
  put(guarded({app("web", "web:2")}), "bob");
  run(5);
  put_later({app("web", "web:3")}, "bob");
  run(120);
  EXPECT_EQ(later_state(), "Kept");
  EXPECT_EQ(state(), "Failed Superseded") << message();
}

TEST_F(GuardVerdicts, ANewLeaderKnowsThatTheRouteHasWorked) {
  serve_five();
  behaviour["web:2"] = "500";
  put(guarded({app("web", "web:2", kFive)}), "bob");
  run(5);
  kill_controllers();
  start_controllers();
  run(100);
  EXPECT_EQ(state(), "Watching ") << message();
  run(50);
  EXPECT_EQ(state(), "Reverted Problem") << message();
}

TEST_F(GuardVerdicts, AnotherWritersReleaseIsNotMixedWithTheRevert) {
  put(guarded({config("web", "two"), app("web", "web:2")}), "bob");
  run(5);
  put_later({app("web", "web:3")}, "ann");
  run(25);
  ASSERT_EQ(later_state(), "Kept");
  ASSERT_EQ(state(), "Watching ");
  crash("web");
  run(120);
  EXPECT_EQ(mode() + image(), "twoweb:3") << message();
}

}  // namespace
}  // namespace kubus::store::testing
