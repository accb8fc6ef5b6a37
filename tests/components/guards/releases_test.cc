// The typed status of Guards, and results that the judge in tests/sim/releases doesn't check.
#include <gmock/gmock.h>

#include "services/common/kinds/backups/restores.h"
#include "services/controllers/guards/decide.h"
#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;
namespace machine = controllers::guard;

struct GuardedReleases : ::testing::Test, GuardedCluster {
  std::string status(const std::string& field) { return guard().text("status." + field); }
};

TEST_F(GuardedReleases, RepeatedCrashesAreDecidedWithinTheTime) {
  behaviour["web:2"] = "crash";
  put(guarded({app("web", "web:2")}, R"({"watchSeconds":40})"), "bob");
  run(42);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_EQ(status("rule"), "CrashLoop");
}

TEST_F(GuardedReleases, AnApprovalNamesFailuresThatHaveStopped) {
  put({service("web", "web"), front("web")});
  requests_per_second = 5;
  run(20);
  put(guarded({app("web", "web:2")}), "bob");
  run(15);
  behaviour["web:2"] = "500";
  run(20);
  behaviour.clear();
  run(30);
  EXPECT_EQ(state(), "Kept NoProblem");
  EXPECT_THAT(status("message"), HasSubstr(fmt::format("requests, {} failed", failed_requests)));
}

TEST_F(GuardedReleases, AnApprovalNamesABaselineThatARestartHasLost) {
  put({service("web", "web"), front("web")});
  kill_controllers();
  put(guarded({app("web", "web:2")}, R"({"watchSeconds":10})"), "bob");
  run(2);
  start_controllers();
  requests_per_second = 5;  // the nodes have no earlier ones
  run(20);
  EXPECT_EQ(state(), "Kept NoProblem");
  EXPECT_EQ(status("rule"), "BaselineMissing");
}

TEST_F(GuardedReleases, ARestartIsAwaitedAlthoughTheChangedSpecWasRolledOut) {
  kill_controllers();
  start_controllers({"deployment", "replicaset"});
  run(100);
  behaviour["web:1"] = "90";
  put(guarded({config("web", "two"), app("web", "web:1", R"("revisionHistoryLimit":5,)")},
              R"({"watchSeconds":10})"));
  run(2);
  kill_controllers();
  start_controllers();
  run(50);
  EXPECT_EQ(status("rule"), "RollingOut");
}

TEST_F(GuardedReleases, TheEndOfAPauseIsJudgedByItsNewPods) {
  behaviour["web:2"] = "crash";
  put({app("web", "web:2", R"("paused":true,)")});
  run(5);
  put(guarded({app("web", "web:2")}, R"({"watchSeconds":40})"));
  run(42);
  EXPECT_EQ(status("rule"), "CrashLoop");
}

// The page `/` of ingress/front gets test requests.
struct TestedReleases : GuardedReleases {
  // `before`: the counts of the baseline. Returns the Guard's state and rule.
  std::string result(const char* before, const test_requests::Reply& after,
                     const char* paths = "") {
    auto agent = test_requests::serve_orders(host("controllers").ports().bus,
                                             bus::Subjects(client_options("controllers").cluster),
                                             "n1", [&](const auto& order, const auto& respond) {
                                               respond(std::vector(order.targets.size(), after));
                                             });
    put({service("web", "web"), front("web")});
    const std::string spec = fmt::format(
        R"({{"watchSeconds":30,"testRequests":{{"paths":[{}],"baselines":[{{"sent":{},{},
        "target":{{"resource":"ingresses","name":"front","path":"/"}}}}]}}}})",
        paths, sent, before);
    std::vector<GuardedWrite> writes = further;
    writes.push_back(app(changed, (image(changed) + "1").c_str()));
    put(guarded(writes, spec.c_str()));
    if (!by_neighbour.empty()) put(by_neighbour, "bob");
    run(35);
    std::string out = status("state") + " " + status("rule");
    put({{"guards", "g", ""}});
    return out;
  }

  const char* changed = "web";
  int sent = 10;  // for the baseline
  std::vector<GuardedWrite> further, by_neighbour;
};

TEST_F(TestedReleases, ABackendIsJudgedByAllSitesUnlessAnotherChangeCame) {
  const char* worked = R"("answered":10,"succeeded":10)";
  const test_requests::Reply error{test_requests::Reply::Kind::kAnswered, 500};
  changed = "other";
  EXPECT_EQ(result(worked, error), "Kept PodsOnly");
  put({service("other", "other")});
  EXPECT_EQ(result(worked, error), "Reverted RequestsWorse");
  by_neighbour = {app("web", "web:2")};
  EXPECT_EQ(result(worked, error), "Failed OtherChange");
  by_neighbour.clear();
  put({app("web", "web:3")}, "bob");
  run(5);
  EXPECT_EQ(result(worked, error), "Failed OtherChange") << "its old Pods may have answered";
}

TEST_F(TestedReleases, AreComparedWithTheirBaseline) {
  using enum test_requests::Reply::Kind;
  const char *worked = R"("answered":10,"succeeded":10)", *named = R"({"path":"/"})";
  EXPECT_EQ(result(worked, {kAnswered, 302}), "Kept Answered");
  EXPECT_EQ(result(worked, {kAnswered, 404}), "Reverted RequestsWorse");
  EXPECT_EQ(result(worked, {kAnswered, 401}), "Kept PodsOnly");
  EXPECT_EQ(result(R"("answered":10)", {kAnswered, 404}), "Kept Answered");
  EXPECT_EQ(result(R"("answered":10)", {kAnswered, 500}), "Reverted RequestsWorse");
  EXPECT_EQ(result(R"("answered":0)", {kAnswered, 500}), "Failed NoGoodAnswer");
  EXPECT_EQ(result(R"("answered":10)", {kAnswered, 404}, named), "Failed NoBaseline");
  EXPECT_EQ(result(worked, {kUnknown}, named), "Failed PathNotTested");
  EXPECT_EQ(result(worked, {kAnswered, 200}, R"({"host":"typo","path":"/"})"),
            "Failed PathNotTested");
}

TEST_F(TestedReleases, ACertificateMustStayValid) {
  using enum test_requests::Reply::Certificate;
  auto with = [](test_requests::Reply::Certificate certificate) {
    return test_requests::Reply{test_requests::Reply::Kind::kAnswered, 200, true, "", certificate};
  };
  const char *valid = R"("answered":10,"succeeded":10,"certified":10)",
             *wrong = R"("answered":10,"succeeded":10)";
  EXPECT_EQ(result(valid, with(kWrong)), "Failed WrongCertificate") << "it changes no certificate";
  EXPECT_EQ(result(wrong, with(kWrong)), "Kept Answered");
  further = {{"ingresses", "front", R"({"spec":{"tls":[{"secretName":"typo"}],
      "defaultBackend":{"service":{"name":"web","port":{"number":80}}}}})"}};
  EXPECT_EQ(result(valid, with(kWrong)), "Reverted WrongCertificate");
  EXPECT_EQ(result(wrong, with(kWrong)), "Kept NoCertificate");
  EXPECT_EQ(result(valid, with(kValid)), "Kept Answered");
  EXPECT_EQ(result(valid, with(kNone)), "Kept Answered") << "TLS was removed on purpose";
}

TEST_F(TestedReleases, AMissingBaselineIsNamed) {
  sent = 0;
  EXPECT_EQ(result(R"("answered":0)", {test_requests::Reply::Kind::kAnswered, 404}),
            "Kept BaselineMissing");
}

TEST_F(GuardedReleases, ARestoreReleasesNoCanary) {
  const char* three = R"("replicas":3,)";
  put({app("web", "web:1", three)});
  run(3);
  put(guarded({app("web", "web:2", three)}, R"({"watchSeconds":20,"canary":true})"), "bob");
  run(3);
  ASSERT_TRUE(patch("namespaces", "", "kube-system",
                    fmt::format(R"({{"metadata":{{"annotations":{{"{}":"{}"}}}}}})",
                                backups::kRestoredRevision, version_of(guard()))));
  run(60);
  EXPECT_EQ(status("waitsFor"), "Decision");
  EXPECT_EQ(count_pods("web:2"), 1);
  put({app("web", "web:3", three)});
  run(15);
  EXPECT_EQ(state(), "Failed Superseded");
  EXPECT_EQ(count_pods("web:3"), 3);
}

TEST_F(GuardedReleases, TheTemplateReturnsWithoutReplicasThatHoldClaims) {
  auto database = [](const char* image, int replicas) {
    const std::string spec = fmt::format(
        R"("replicas":{},"persistentVolumeClaimRetentionPolicy":{{"whenScaled":"Delete"}},
        "volumeClaimTemplates":[{{"metadata":{{"name":"d"}},"spec":{{"accessModes":["ReadWriteOnce"],
        "resources":{{"requests":{{"storage":"1Gi"}}}}}}}}],)",
        replicas);
    return app("db", image, spec.c_str(), "statefulsets");
  };
  GuardedWrite of_second_replica = claim();
  of_second_replica.name = "d-db-1";
  put({database("db:1", 1)});
  put(guarded({database("db:2", 2)}, R"({"confirmSeconds":5})"));
  put({of_second_replica});
  run(10);
  const Got now = get("statefulsets", "shop", "db");
  EXPECT_EQ(image_of(now.at("spec.template")), "db:1");
  EXPECT_EQ(now.at("spec.replicas"), 2);
  EXPECT_EQ(guard().at("status.partial"), true);
}

TEST_F(GuardedReleases, OnlyTheMessagesOfAnEarlierReleaseAreRead) {
  kill_controllers();
  put(guarded({app("web", "web:2")}), "bob");
  auto read_with = [&](const char* fields) {
    EXPECT_TRUE(patch("guards", "shop", "g", fmt::format(R"({{"status":{}}})", fields), "status",
                      "controllers"));
    return machine::read_guard(event(version_of(guard())).object().value_or(Object())).status;
  };
  EXPECT_TRUE(read_with(R"({"message":"it reverted the changes in part, because"})").partial);
  EXPECT_EQ(
      read_with(R"({"message":"guard/b has taken over, and it waits for the result"})").successor,
      "b");
  EXPECT_EQ(read_with(R"({"waitsFor":"Time"})").successor, "");
}

TEST(GuardDecisions, FollowFromTheVerdictAndTheLaterCommands) {
  using enum verdict::Outcome;
  using machine::State;
  const ObjectKey web{&schema::builtin_kind("apps", "deployments"), "shop", "web"};
  machine::Guard guard{.status = {.state = State::kWatching}};
  machine::Succession later;
  auto after = [&](verdict::Outcome outcome) {
    machine::Observation seen{100, 90, {.outcome = outcome, .subject = web, .workloads = {web}}};
    return decide(guard, later, seen).status;
  };
  EXPECT_EQ(after(kWaiting).waits_for, machine::Wait::kVerdict);
  EXPECT_EQ(after(kGood).state, State::kKept);
  EXPECT_EQ(after(kUnproven).state, State::kFailed);
  EXPECT_EQ(after(kBad).state, State::kReverting);
  later.running = "b";
  EXPECT_EQ(after(kBad).state, State::kReverting) << "the later command leaves this workload";
  later.taken[web] = {};
  guard.status = after(kBad);
  EXPECT_EQ(guard.status.successor, "b");
  later.running.reset();
  EXPECT_EQ(after(kGood).state, State::kKept) << "the later command was reverted";
  later.stay = true;
  EXPECT_EQ(after(kGood).reason, machine::Reason::kSuperseded);
  guard.confirm_by = 200;
  EXPECT_EQ(after(kGood).waits_for, machine::Wait::kConfirmation);
}

TEST(GuardDecisions, ARepairNeedsGoodRequestsAfterTheRollouts) {
  using enum machine::Recovery;
  const machine::Guard guard{.status = {.end_time = 100, .recovery = kChecking}};
  const verdict::SiteHealth works{.works = true}, quiet,
      fails{.failing = ObjectKey{&schema::builtin_kind("networking.k8s.io", "ingresses"), "", "a"}};
  auto after = [&](const machine::Aftermath& seen) { return decide_recovery(guard, seen).status; };
  EXPECT_EQ(after({112, 105, works}).recovery, kRepaired);
  EXPECT_EQ(after({107, 105, works}).recovery, kChecking);
  EXPECT_EQ(after({110, 0, works}).recovery, kChecking) << "the reverted Pods may have answered";
  EXPECT_EQ(after({160, 0, works}).recovery, kUnproven);
  EXPECT_EQ(after({160, 105, quiet}).recovery, kUnproven);
  EXPECT_EQ(after({110, 105, fails}).recovery, kChecking);
  EXPECT_EQ(after({160, 0, fails}).recovery, kStillFailing);
  EXPECT_THAT(after({125, 105, fails, true}).message, HasSubstr("has no snapshot"));
}

}  // namespace
}  // namespace kubus::store::testing
