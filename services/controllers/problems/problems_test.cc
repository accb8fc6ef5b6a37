// The controller of Problems on a simulated bus. What is a problem is tested with the diagnosis.
#include <gtest/gtest.h>

#include "bus/request_subjects.h"
#include "schemas/lib/base/strings.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/nodes/absence.h"
#include "services/controllers/problems/cached_view.h"
#include "services/controllers/testing/process.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/testing/states.h"

namespace kubus::controllers {
namespace {

class ProblemsTest : public ::testing::Test, public diagnosis::testing::States {
 protected:
  ProblemsTest() { start(); }

  void start() {
    process_.reset();
    process_.emplace(c.host("controllers").ports(), c.client_options("controllers"),
                     std::vector<std::string_view>{"problems"});
    pass(1);
  }

  // Returns all Problems after that many seconds.
  std::string after(int seconds) {
    pass(seconds);
    std::string out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (!key.kind->kind.ends_with("Problem")) continue;
      const auto* spec = diagnosis::spec_of(object);
      out += fmt::format("{} {}: {};", key.name, text_of(spec->reason()), text_of(spec->impact()));
    }
    return out;
  }
  // Returns the ending that the last write has recorded with its deletion.
  std::string ending() const {
    const auto& operations = c.store.writes().back().operations;
    if (operations.back()->verb != wire::Verb::Delete) return "still open";
    if (operations.size() == 1) return "recovered";
    return diagnosis::between(as_text(operations.front()->patch), R"(ending":")", "\"");
  }
  std::string serve(int seconds, uint64_t errors, uint64_t all = 20, uint16_t status = 500) {
    requests::Figures figures{{"d", "ingresses", "shop"}, "n", 0, 2, {}};
    figures.rows[{"a.b/", "web"}].statuses = {0, all - errors, 0, 0, errors};
    if (errors > 0) figures.rows[{"a.b/", "web"}].last_error = status;
    figures.rows[{"a.b/"}].statuses = {0, 0, 500, 0, 0};  // redirects, which must not hide them
    bus::Subjects subjects(c.client_options("test").cluster);
    for (; seconds > 0; seconds -= 2, pass(2))
      c.host("test").ports().bus.publish(
          bus::request_figures(subjects, "d", "ingresses", "shop", "n"), as_bytes(encode(figures)));
    return after(0);
  }
  std::string lull_after(int seconds) {
    pass(seconds);
    const Object problem = c.store.find(key("problems", "statefulset.db"));
    return problem ? std::string(problem.annotation("kubus.io/lull").value_or("")) : "no Problem";
  }
  // Continues a container's status.
  std::string last_run(int restarts, int seconds, int code) {
    return fmt::format(R"(,"restartCount":{},"lastState":{{"terminated":)"
                       R"({{"exitCode":{},"startedAt":{},"finishedAt":{}}}}})",
                       restarts, code, ago(seconds), ago(0));
  }
  void renew_sender() {
    c.store.put(schema::builtin_kind("coordination.k8s.io", "leases"), "kube-system",
                boost::json::object{{"metadata", {{"name", "kubus-subscriptions"}}},
                                    {"spec", {{"leaseTransitions", ++renewals_}}}});
  }
  size_t writes() const { return c.store.writes().size(); }

  std::optional<testing::Process> process_;
  int renewals_ = 0;
};

TEST_F(ProblemsTest, WritesOnceForALoopOfCrashes) {
  Object set = workload("replicasets", "v1", 20, "", part_of(workload("deployments", "web", 20)));
  auto all_pods = [&](bool ready, const std::string& state) {
    for (int i = 0; i < 20; ++i) pod(fmt::format("p{}", i), part_of(set), ready, state);
  };
  all_pods(true, running());
  EXPECT_EQ(after(5), "");
  for (int restarts = 1; restarts < 6; ++restarts) {
    all_pods(false, crashing(restarts));
    EXPECT_EQ(after(1), "deployment.web Crashing: Pods crash. None serves;");
    pass(10 * restarts);
    all_pods(true, running() + ended(restarts + 1));
    if (restarts == 3) start();
    pass(1);
  }
  EXPECT_EQ(writes(), 1U);
  EXPECT_EQ(after(30), "") << "the last run lasts";
  pass(600);
  EXPECT_EQ(writes(), 3U) << "the lull, and the end";
}

TEST_F(ProblemsTest, ALoopOfLongRunsIsRecoveringWhileItsPodServes) {
  Object db = workload("statefulsets", "db", 1);
  pass(700);
  pod("db-0", part_of(db), false, crashing(3));
  EXPECT_EQ(lull_after(1), "");
  pod("db-0", part_of(db), true, running() + last_run(4, 200, 1));
  EXPECT_EQ(lull_after(8), "");
  EXPECT_EQ(lull_after(4), "recovering");
  EXPECT_EQ(lull_after(300), "recovering");
  pod("db-0", part_of(db), false, crashing(4));
  EXPECT_EQ(lull_after(1), "");
}

TEST_F(ProblemsTest, ASingleCrashHasAProblemOfItsOwn) {
  Object db = workload("statefulsets", "db", 1);
  pass(700);
  pod("db-0", part_of(db), true, running() + last_run(1, 700, 0));
  EXPECT_EQ(after(20), "") << "it has ended with 0";
  pod("db-0", part_of(db), true, running() + last_run(2, 700, 1));
  EXPECT_EQ(after(12), "statefulset.db Restarted: A Pod has crashed;");
  EXPECT_EQ(lull_after(0), "recovering");
  pod("db-0", part_of(db), false, crashing(3));
  EXPECT_EQ(after(2), "statefulset.db Crashing: Pods crash. None serves;");
  EXPECT_EQ(c.store.writes().back().operations.back()->verb, wire::Verb::Create);
}

TEST_F(ProblemsTest, ReportsAnAbsenceThatNoControllerHasSeen) {
  auto come_back = [&](bool is_planned) {
    const int64_t now = c.host("test").ports().clock.wall_seconds();
    put("nodes", "a", R"("status":{)" + condition("Ready", "True") + "}",
        fmt::format(R"("annotations":{{"kubus.io/absence":"{}"}},)",
                    nodes::text_of_absence({is_planned, now - 300, now})));
  };
  come_back(true);
  EXPECT_EQ(after(100), "");
  come_back(false);
  EXPECT_EQ(after(1), "node.a Restarted: It was away without a planned shutdown, and is back;");
  EXPECT_EQ(after(65), "");
  put("nodes", "a", R"("status":{)" + condition("Ready", "Unknown") + "}");
  EXPECT_NE(after(300), "");
  come_back(false);
  EXPECT_EQ(after(5), "") << "NodeLost has covered it";
}

class StandbyProblems : public ProblemsTest {
 protected:
  StandbyProblems() {
    set_source("True");
    set_wanted("true");
    pass(100);
  }
  void set_source(const char* ready) {
    put("nodes", "a", R"("status":{)" + condition("Ready", ready) + "}");
  }
  void set_wanted(const char* wanted) {
    put("persistentvolumeclaims", "data", R"("spec":{"volumeName":"v"},"status":{"phase":"Bound"})",
        fmt::format(
            R"("annotations":{{"pv.kubernetes.io/bind-completed":"yes","kubus.io/standby":"{}"}},)",
            wanted));
  }
  void enter(const char* phase, const std::string& more = "") {
    put("volumestandbys", "data",
        fmt::format(
            R"("spec":{{"source":"a","nodeName":"b"}},"status":{{"phase":"{}","phaseTime":{}{}}})",
            phase, ago(0), more));
  }
  void enter_automatic(const char* phase, const char* state) {
    enter(phase, fmt::format(R"(,"automatic":"{}","automaticTime":{})", state, ago(0)));
  }
};

TEST_F(StandbyProblems, EachFaultHasItsTimeOfGrace) {
  for (auto [phase, more, grace] :
       {std::tuple("Behind", "", 60), std::tuple("Unplaced", "", 60),
        std::tuple("Copying", "", 3600), std::tuple("Copying", R"(,"message":"full")", 60),
        std::tuple("Current", R"(,"obstacle":"no room")", 300)}) {
    enter(phase, more);
    EXPECT_EQ(after(grace - 3), "") << phase;
    EXPECT_TRUE(after(6).starts_with("persistentvolumeclaim.data StandbyAtRisk")) << phase;
    enter("Current");
    EXPECT_EQ(after(5), "");
    EXPECT_EQ(ending(), "recovered");
  }
}

TEST_F(StandbyProblems, AnAutomaticFailoverThatWouldNotHappenIsARisk) {
  for (auto [state, grace] : {std::pair("Refused", 15), std::pair("Suspended", 600)}) {
    enter_automatic("Current", state);
    EXPECT_EQ(after(grace - 3), "") << state;
    EXPECT_TRUE(after(6).starts_with("persistentvolumeclaim.data StandbyAtRisk")) << state;
    enter_automatic("Current", "Armed");
    EXPECT_EQ(after(5), "");
    EXPECT_EQ(ending(), "recovered");
  }
}

TEST_F(StandbyProblems, ADeadSourceNeedsAPersonIfItsFailoverIsBlockedOrSuspended) {
  auto needs_person = [&](int seconds) { return after(seconds).contains(" FailoverNeeded: "); };
  for (const char* state : {"Due", "Suspended", "Refused"}) {
    set_source("Unknown");
    for (const char* quiet : {"", "Armed"}) {
      enter_automatic("Behind", quiet);
      EXPECT_FALSE(needs_person(100)) << quiet;
    }
    enter_automatic("Behind", state);
    EXPECT_FALSE(needs_person(12)) << state;
    EXPECT_TRUE(needs_person(6)) << state;
    enter_automatic("Behind", "Armed");
    EXPECT_TRUE(needs_person(30)) << "the source is still down";
    set_source("True");
    enter_automatic("Current", "Armed");
    EXPECT_EQ(after(5), "");
  }
}

TEST_F(StandbyProblems, OnlyTheShutdownOfItsSourceExcusesANeededFailover) {
  const int64_t now = c.host("test").ports().clock.wall_seconds();
  auto lull_after_shutdown_of = [&](const char* node) {
    set_source("Unknown");
    put("nodes", node, R"("status":{)" + condition("Ready", "Unknown") + "}",
        fmt::format(R"("annotations":{{"kubus.io/absence":"{}"}},)",
                    nodes::text_of_absence({true, now, std::nullopt})));
    enter_automatic("Behind", "Suspended");
    pass(20);
    const Object problem = c.store.find(key("problems", "persistentvolumeclaim.data"));
    return problem ? std::string(problem.annotation("kubus.io/lull").value_or("")) : "no Problem";
  };
  EXPECT_EQ(lull_after_shutdown_of("other"), "");
  set_source("True");
  enter_automatic("Current", "Armed");
  pass(10);
  EXPECT_EQ(lull_after_shutdown_of("a"), "expected");
}

TEST_F(StandbyProblems, ADeadPoolNeedsAPersonUnlessTheFailoverIsArmed) {
  put("nodes", "a",
      fmt::format(R"("status":{{"conditions":[{{"type":"Ready","status":"True"}},)"
                  R"({{"type":"PoolProblem","status":"True","reason":"KubeletPoolUnusable",)"
                  R"("lastTransitionTime":{}}}]}})",
                  ago(0)));
  enter_automatic("Current", "Armed");
  EXPECT_FALSE(after(20).contains("FailoverNeeded"));
  enter("Current");
  EXPECT_TRUE(after(3).contains("data FailoverNeeded: Its node can't use its pool"));
}

TEST_F(ProblemsTest, ReportsAnAutomaticFailoverForAMinute) {
  for (auto [name, automatic, phase] :
       {std::tuple("a", true, "Succeeded"), std::tuple("b", false, "Succeeded"),
        std::tuple("c", true, "Failed")}) {
    put("volumemoves", name,
        fmt::format(R"("spec":{{"claim":"data","failover":{{"node":"n","automatic":{}}}}},)"
                    R"("status":{{"phase":"{}","phaseTime":{}}})",
                    automatic, phase, ago(0)));
  }
  EXPECT_EQ(after(50),
            "volumemove.a FailedOver: The cluster has switched to a standby, and up to 15 seconds "
            "of writes are lost;");
  EXPECT_EQ(after(15), "");
  EXPECT_EQ(ending(), "expired");
}

TEST_F(StandbyProblems, ADifferenceLastsUntilAnEqualComparison) {
  const std::string differed = R"(,"differedTime":)" + ago(0);
  enter("Current", differed);
  EXPECT_NE(after(900), "");
  enter("Current", differed + R"(,"comparedTime":)" + ago(0));
  EXPECT_EQ(after(5), "");
}

TEST_F(StandbyProblems, AReplacementIsNoProofOfHealth) {
  enter("Behind");
  ASSERT_NE(after(65), "");
  c.store.erase(key("volumestandbys", "data"));
  EXPECT_NE(after(30), "");
  enter("Copying");
  EXPECT_NE(after(300), "");
  set_wanted("false");
  c.store.erase(key("volumestandbys", "data"));
  EXPECT_EQ(after(5), "");
  EXPECT_EQ(ending(), "stopped");
}

TEST_F(StandbyProblems, ADeadSourceIsOneIncident) {
  set_source("Unknown");
  enter("Behind");
  EXPECT_EQ(after(900), "node.a NodeLost: The node doesn't report, so its Pods don't serve;");
  set_source("True");
  EXPECT_EQ(after(50), "");
  EXPECT_NE(after(15), "");
}

TEST_F(ProblemsTest, WritesFailingRequestsOnceAlsoAcrossARestart) {
  put("ingresses", "shop", R"("spec":{})");
  const char* failing = "ingress.shop RequestsFailing: Too many of its requests fail;";
  EXPECT_EQ(serve(60, 0), "");
  EXPECT_EQ(serve(12, 10), failing);
  start();
  EXPECT_EQ(serve(600, 10), failing);
  EXPECT_EQ(after(1700), failing) << "without figures nothing is known";
  EXPECT_EQ(serve(24, 0), "");
  EXPECT_EQ(writes(), 2U);
}

TEST_F(ProblemsTest, OnlyGoodRequestsProveThatARouteHasRecovered) {
  put("ingresses", "shop", R"("spec":{})");
  serve(60, 0);
  ASSERT_NE(serve(20, 20), "");
  EXPECT_EQ(serve(30, 0), "");
  EXPECT_EQ(ending(), "recovered");
  ASSERT_NE(serve(20, 20), "");
  EXPECT_EQ(after(1810), "");
  EXPECT_EQ(ending(), "unconfirmed");
  EXPECT_NE(serve(20, 20), "") << "the next visitors open it again";
}

TEST_F(ProblemsTest, GoodRequestsCountAlsoIfNoMoreFollow) {
  put("ingresses", "shop", R"("spec":{})");
  serve(60, 0);
  serve(20, 20);
  ASSERT_NE(serve(4, 0), "");
  EXPECT_EQ(after(40), "");
  EXPECT_EQ(ending(), "recovered");
}

TEST_F(ProblemsTest, OneAnswerEndsOnlyACompleteOutage) {
  put("ingresses", "shop", R"("spec":{})");
  serve(60, 0);
  serve(20, 20, 20, 503);
  EXPECT_NE(after(300), "") << "nothing has answered";
  serve(2, 0, 1);
  EXPECT_EQ(after(40), "");
  EXPECT_EQ(ending(), "unconfirmed");
  serve(20, 20, 20, 500);
  serve(2, 0, 1);
  EXPECT_NE(after(300), "") << "the application may fail only for some pages";
  serve(20, 10, 20, 503);
  serve(2, 0, 1);
  EXPECT_NE(after(300), "") << "every other request was good before too";
}

TEST_F(ProblemsTest, SaysWhyTheProblemOfAWorkloadHasEnded) {
  auto crash = [&] {
    Object db = workload("statefulsets", "db", 1);
    pod("db-0", part_of(db), false, crashing(3));
    EXPECT_NE(after(2), "");
    c.store.erase(key("pods", "db-0"));
    return db;
  };
  Object db = crash();
  EXPECT_NE(after(120), "") << "nothing crashes, but nothing serves";
  pod("db-0", part_of(db), true, running());
  EXPECT_EQ(after(20), "");
  EXPECT_EQ(ending(), "recovered");
  crash();
  EXPECT_EQ(after(610), "");
  EXPECT_EQ(ending(), "unconfirmed");
  crash();
  workload("statefulsets", "db", 0);
  EXPECT_EQ(after(20), "");
  EXPECT_EQ(ending(), "stopped");
  EXPECT_TRUE(c.store.writes().back().atomic) << "a refused mark must keep the Problem open";
  c.store.erase(crash().key());
  EXPECT_EQ(after(1), "");
  EXPECT_EQ(ending(), "deleted");
}

TEST_F(ProblemsTest, ReportsARevertForAMinute) {
  put("guards", "g",
      fmt::format(R"("status":{{"state":"Reverted","reason":"Problem",)"
                  R"("problem":{{"name":"deployment/web"}},"endTime":{}}})",
                  ago(0)));
  EXPECT_EQ(after(50),
            "guard.g Reverted: It has reverted a change, because deployment/web failed;");
  EXPECT_EQ(after(15), "");
  EXPECT_EQ(ending(), "expired");
}

TEST_F(ProblemsTest, ReportsASubscriptionThatHasFailedForAMinute) {
  put("subscriptions", "chat",
      fmt::format(R"("status":{{"state":"Failing","conditions":[)"
                  R"({{"type":"Ready","status":"False","lastTransitionTime":{}}}]}})",
                  ago(0)));
  EXPECT_EQ(after(55), "");
  renew_sender();
  EXPECT_EQ(after(10), "subscription.chat NotDelivering: Its messages don't reach the target;");
}

TEST_F(ProblemsTest, ReportsASenderThatHasBeenSilentForAMinute) {
  put("subscriptions", "chat", R"("status":{"state":"Active"})");
  c.world.jump_wall_clock(std::chrono::hours(5));
  EXPECT_EQ(after(55), "");
  EXPECT_EQ(after(10),
            "subscription.chat NotDelivering: It sends nothing, because the cluster's "
            "sender doesn't run;");
  renew_sender();
  EXPECT_EQ(after(5), "");
}

TEST_F(ProblemsTest, ReportsRoutesWhoseClassIsMissing) {
  put("ingresses", "shop", R"("spec":{"ingressClassName":"kubus"})");
  put("gateways", "front", R"("spec":{"gatewayClassName":"kubus"})");
  put("httproutes", "blog", R"("spec":{"parentRefs":[{"name":"front"}]})");
  std::string refused = " NotServed: Kubus can't serve it, or a part of it;";
  EXPECT_EQ(after(5), "httproute.blog" + refused + "ingress.shop" + refused);
}

TEST_F(ProblemsTest, ReportsRefusedRulesWhileANodeRenewsItsEvent) {
  auto report = [&](const Object& about, int lasted) {
    // The node's clock is an hour behind.
    put("events", std::string(about.name()),
        fmt::format(R"("type":"Warning","reason":"RulesRefused","involvedObject":{{"uid":"{}"}},)"
                    R"("firstTimestamp":{},"lastTimestamp":{})",
                    about.uid(), ago(3600 + lasted), ago(3600)));
  };
  Object web = put("services", "web", R"("spec":{})"), db = put("networkpolicies", "db", "");
  report(web, 0);
  report(db, 0);
  std::string service =
      "service.web NotServed: A node can't apply its rules, so connections through that node fail;";
  EXPECT_EQ(after(100),
            "networkpolicy.db NotServed: A node can't apply its rules, so it allows nothing on "
            "that node;" +
                service);
  report(web, 100);
  EXPECT_EQ(after(100), service);
  c.store.erase(key("events", "web"));
  EXPECT_EQ(after(3), "");
}

TEST_F(ProblemsTest, StartsWhenWhatIsMissingWasDeleted) {
  put("services", "web", R"("spec":{"ports":[{"port":80}]})");
  put("ingresses", "shop", R"("spec":{"defaultBackend":{"service":{"name":"web"}}})");
  pass(100);
  int64_t deleted = now();
  c.store.erase(key("services", "web"));
  ASSERT_NE(after(5), "");
  EXPECT_EQ(diagnosis::spec_of(c.store.find(key("problems", "ingress.shop")))->start(), deleted);
}

TEST_F(ProblemsTest, SlowsDownWhileTheMeaningAlternates) {
  for (int i = 0; i < 300; ++i) {
    pod("p", "", false, waiting("CrashLoopBackOff") + ended(3, 137, i % 2 ? "OOMKilled" : "Error"));
    pass(1);
  }
  EXPECT_EQ(after(60), "pod.p OutOfMemory: The Pod runs out of memory;");
  EXPECT_LE(writes(), 12U);
  c.store.erase(key("pods", "p"));
  EXPECT_EQ(after(1), "");
}

TEST_F(ProblemsTest, NoticesThePassingOfTimeAndOtherObjects) {
  put("services", "web", R"("spec":{"selector":{"app":"web"}})");
  EXPECT_EQ(after(1), "");
  EXPECT_EQ(after(4), "service.web NoBackends: Its selector matches no Pod, so connections fail;");
  Object db = workload("statefulsets", "db", 1);
  EXPECT_EQ(after(5), "");
  warn(db, "FailedCreate", "exceeded quota: team, requested: pods=1");
  EXPECT_EQ(after(4), "statefulset.db QuotaExceeded: Pods are refused by a quota. None serves;");
  pod("db-0", part_of(db), false, running(), R"("readinessProbe":{"periodSeconds":1},)");
  EXPECT_NE(after(20), "") << "a Pod that starts is no proof of health";
  EXPECT_EQ(after(12), "statefulset.db ProbeFailing: Pods fail their probe. None serves;");
}

TEST_F(ProblemsTest, AwaitsNoEndpointOfAJobThatIsComplete) {
  put("services", "web", R"("spec":{"selector":{"app":"web"}})");
  put("endpointslices", "web-1", "", R"("labels":{"kubernetes.io/service-name":"web"},)");
  EXPECT_NE(after(5), "");
  const std::string spec = R"("spec":{"template":{"metadata":{"labels":{"app":"web"}}}})";
  put("jobs", "migrate", spec);
  EXPECT_NE(after(20), "") << "its Pod may still get ready";
  put("jobs", "migrate", spec + R"(,"status":{)" + condition("Complete", "True") + "}");
  EXPECT_EQ(after(20), "");
}

TEST_F(ProblemsTest, LetsNodesReportAfterDowntimeBeforeItBlamesAWait) {
  const char* probe = R"("readinessProbe":{"periodSeconds":1},)";
  for (const char* name : {"good", "bad"}) pod(name, "", false, running(), probe);
  pod("creating", "", false, waiting("ContainerCreating"));
  EXPECT_EQ(after(3), "");
  process_.reset();
  pod("crashing", "", false, crashing(3));
  pass(400);
  start();
  EXPECT_EQ(after(20), "pod.crashing Crashing: The Pod crashes;");
  c.store.erase(key("pods", "crashing"));
  for (const char* name : {"good", "creating"}) pod(name, "", true, running(), probe);
  EXPECT_EQ(after(11), "pod.bad ProbeFailing: The Pod fails its probe;");
  pass(20);  // the start of the others explains it no longer
  size_t written = writes();
  start();
  EXPECT_EQ(after(60), "pod.bad ProbeFailing: The Pod fails its probe;");
  EXPECT_EQ(writes(), written);
}

TEST_F(ProblemsTest, BlamesAWaitAfterTheClockWasSetBack) {
  pass(60);
  c.world.jump_wall_clock(std::chrono::hours(-48));
  pod("bad", "", false, running(), R"("readinessProbe":{"periodSeconds":1},)");
  EXPECT_EQ(after(45), "pod.bad ProbeFailing: The Pod fails its probe;");
}

TEST_F(ProblemsTest, ReportsAutoscalersOnceAndOnlyIfTheirStateLasts) {
  auto autoscaler = [&](const char* name, int least, const std::string& state) {
    put("hpa", name,
        fmt::format(R"("spec":{{"minReplicas":{},"maxReplicas":3}},
                       "status":{{"desiredReplicas":3,{}}})",
                    least, state));
  };
  autoscaler("full", 1, condition("ScalingLimited", "True", "TooManyReplicas"));
  autoscaler("pinned", 3, condition("ScalingLimited", "True", "TooManyReplicas"));
  autoscaler("idle", 1, condition("ScalingLimited", "True", "TooFewReplicas"));
  autoscaler("off", 1, condition("ScalingActive", "False", "ScalingDisabled"));
  autoscaler("blind", 1, condition("ScalingActive", "False", "FailedGetResourceMetric"));
  EXPECT_EQ(after(290), "");
  EXPECT_EQ(
      after(600),
      "horizontalpodautoscaler.blind ScalingFailed: It gets no metrics, so it doesn't scale;"
      "horizontalpodautoscaler.full ScalingLimited: The load needs more Pods than its maximum;");
  EXPECT_EQ(writes(), 2U);
}

TEST_F(ProblemsTest, DatesAFullStoreByItsReport) {
  put("namespaces", "kube-system", "");
  pass(100);
  int64_t reported = now();
  Object ns =
      put("namespaces", "kube-system", "", R"("annotations":{"kubus.io/store-disk":"low"},)");
  ASSERT_NE(after(100), "");
  const auto* spec = diagnosis::spec_of(c.store.find(diagnosis::problem_key(ns.key())));
  EXPECT_LE(std::abs(spec->start().value_or(0) - reported), 1);
}

TEST_F(ProblemsTest, StaysOpenWhenItsSubjectIsWritten) {
  auto ingress = [&] {
    put("ingresses", "web", R"("spec":{"tls":[{"secretName":"absent"}]})",
        fmt::format(R"("managedFields":[{{"manager":"m","operation":"Update","time":{}}}],)",
                    ago(0)));
  };
  ingress();
  std::string open = "ingress.web ConfigMissing: Its certificate is missing;";
  EXPECT_EQ(after(65), open);
  ingress();
  EXPECT_EQ(after(30), open);
  EXPECT_EQ(writes(), 1U);
}

TEST_F(ProblemsTest, NoticesAPodThatAServiceSelects) {
  put("services", "web", R"("spec":{"selector":{"app":"web"}})");
  EXPECT_NE(after(5), "");
  put("pods", "p", R"("spec":{"containers":[{"name":"c"}]})", R"("labels":{"app":"web"},)");
  EXPECT_EQ(after(20), "");
}

TEST_F(ProblemsTest, AWorkloadOrPodWakesOnlyTheServicesThatMaySelectIt) {
  auto deploy = [&](const std::string& app) {
    put("deployments", app,
        R"("spec":{"template":{"metadata":{"labels":{"all":"x","app":")" + app + "\"}}}}");
  };
  deploy("first");
  for (int i = 0; i < 20; ++i)
    put("services", fmt::format("s{}", i),
        fmt::format(R"("spec":{{"selector":{{"all":"x","app":"a{}"}}}})", i));
  bus::Ports ports = c.host("view").ports();
  kit::Client client(ports, c.client_options("controllers"));
  Informers informers(ports, client);
  Shared shared{ports, client, informers};
  std::set<std::string> woken;
  problems::CachedView view(shared, [&](const ObjectKey& k, Revision) { woken.insert(k.name); });
  informers.start();
  pass(5);
  auto has_finding = [&](int i) {
    Object service = view.begin(key("services", fmt::format("s{}", i)));
    return diagnosis::diagnose_for_list(view, service).has_value();
  };
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(has_finding(i));
  woken.clear();
  deploy("a7");
  pass(1);
  EXPECT_EQ(woken, (std::set<std::string>{"a7", "s7"}));
  EXPECT_FALSE(has_finding(7));
  c.store.erase(key("deployments", "a7"));
  pass(1);
  EXPECT_TRUE(has_finding(7));

  woken.clear();
  put("pods", "lone", "", R"("labels":{"all":"x","app":"a3"},)");
  pass(1);
  woken.erase("lone");
  EXPECT_EQ(woken, (std::set<std::string>{"s3"}));
  const ObjectIndex& pods = informers.index("", "pods");
  uint64_t inspected = pods.inspected();
  view.begin(key("services", "s3"));
  auto selector = selectors::LabelSelector::parse("all=x,app=a3");
  EXPECT_EQ(view.selected(schema::builtin_kind("", "pods"), "d", *selector).value().size(), 1);
  EXPECT_EQ(pods.inspected(), inspected + 1) << "Pods need no second index";
  woken.clear();
  c.store.erase(key("pods", "lone"));
  pass(1);
  EXPECT_TRUE(woken.contains("s3"));
}

TEST_F(ProblemsTest, ANamespaceIsStuckOnlyAfterTheLastDeadlineOfItsPods) {
  auto ending = [&](int64_t in) { return fmt::format(R"("deletionTimestamp":{},)", ago(-in)); };
  pod("soon", ending(10), true, running());
  pod("late", ending(1000), true, running());
  put("namespaces", "d", "", ending(0));
  EXPECT_EQ(after(200), "");
  c.store.erase(key("pods", "late"));
  EXPECT_EQ(after(1), "namespace.d DeletionStuck: Its deletion is stuck;");
}

TEST_F(ProblemsTest, RevertsWhatOthersWrite) {
  put("nodes", "n", R"("status":{)" + condition("Ready", "Unknown") + "}");
  std::string lost = "node.n NodeLost: The node doesn't report, so its Pods don't serve;";
  EXPECT_EQ(after(1), lost);
  put("problems", "mine", R"("spec":{"reason":"Mine"})");
  put("clusterproblems", "node.n", R"("spec":{"reason":"Mine"})");
  EXPECT_EQ(after(3), lost);
  c.store.erase(key("clusterproblems", "node.n"));
  EXPECT_EQ(after(1), lost);
}

TEST_F(ProblemsTest, LeavesATerminatingNamespace) {
  put("namespaces", "d", "");
  pod("p", "", false, crashing(2));
  EXPECT_NE(after(1), "");
  put("namespaces", "d", "", fmt::format(R"("deletionTimestamp":{},)", ago(0)));
  c.store.erase(key("problems", "pod.p"));
  EXPECT_EQ(after(30), "");
  EXPECT_EQ(after(35), "namespace.d DeletionStuck: Its deletion is stuck;");
}

}  // namespace
}  // namespace kubus::controllers
