// Failing requests with Ready Pods. The test plays the nodes; tests/e2e/machines/requests.sh has
// real ones.
#include "tests/components/explanation/requests_fixture.h"

namespace kubus::explanation {
namespace {

TEST_F(WhyRequests, NoProblemSaysWhatWasChecked) {
  EXPECT_EQ(ask().state, Explanation::State::kHealthy);
  EXPECT_THAT(text_, HasSubstr("Of 1000 requests in the last 5 minutes, 0 got 5xx"));
  EXPECT_THAT(text_, HasSubstr("not checked   requests that don't pass an Ingress"));
  gauges_.new_lines = "error: job 1 failed\nerror: job 2 failed\nerror: job 3 failed\n";
  EXPECT_EQ(ask(key("replicasets", "api")).error, "error: job 3 failed") << text_;
}

TEST_F(WhyRequests, SuddenSilenceIsNoAllClear) {
  wait(30);
  EXPECT_THAT(ask().summary, HasSubstr("no request has ended"));
}

TEST_F(WhyRequests, ADoubledLatencyWithinOneBucketIsNoAllClear) {
  for (requests::Figures& one : gauges_.measured.figures) {
    requests::Tally& tally = one.rows.begin()->second = {};
    tally.count(200, one.start < source_.now_ns() / 1'000'000'000 - 70 ? 1100 : 2400);
  }
  EXPECT_THAT(ask().summary, HasSubstr("from 1.1 s to 2.4 s")) << text_;
}

TEST_F(WhyRequests, ARiseOfRefusalsIsNoAllClear) {
  run_pod("api-other");
  serve(60, {{"api-old", 200}, {"api-other", 401}});
  EXPECT_THAT(ask().summary, HasSubstr("of its latest requests got 4xx")) << text_;
}

TEST_F(WhyRequests, ASilenceWithNewErrorsIsAProblem) {
  wait(30);
  gauges_.new_lines = "error: can't write the note\n(Background on this error: see the manual)\n";
  const Explanation answer = ask();
  EXPECT_EQ(answer.summary, "Its requests hang") << text_;
  EXPECT_EQ(answer.error, "error: can't write the note");
}

TEST_F(WhyRequests, RefusalsThatBeginWithAReleaseAreItsFault) {
  const uint64_t release = set_container("ann", "image", "api:2");
  run_pod("api-new");
  serve(20, {{"api-new", 403}});
  expect_cause(ask(), release, Certainty::kInferred);
  EXPECT_EQ(explain_all(source_, "default", {.gauges = &gauges_})->problems.size(), 1U);
}

TEST_F(WhyRequests, FailedTestRequestsCountUntilTheNextRelease) {
  const uint64_t release = set_container("ann", "image", "api:2");
  run_pod("api-new");
  serve(10, {{"api-new", 500}});
  gauges_.tests = std::exchange(gauges_.measured.figures, {});
  expect_cause(ask(), release, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr("its test requests count too"));
  EXPECT_EQ(explain_all(source_, "default", {.gauges = &gauges_})->problems.size(), 1U);
  undo("ann", release);
  EXPECT_EQ(ask().state, Explanation::State::kHealthy) << text_;
}

TEST_F(WhyRequests, AHostThatARouteHasLostLeadsToThatChange) {
  auto set_host = [&](const char* host) {
    return change("ann", "ingresses", "shop",
                  fmt::format(R"({{"spec":{{"rules":[{{"host":"{}"}}]}}}})", host));
  };
  set_host("shop.test");
  const uint64_t mistake = set_host("shpo.test");
  expect_cause(why("ann", key("ingresses", "shop"), {.lost_host = "shop.test"}), mistake,
               Certainty::kRecorded);
}

TEST_F(WhyRequests, AWorkloadThatJoinsTheServiceAndFailsIsTheCause) {
  uint64_t joined = create("bob", "pods", R"({"metadata":{"name":"stray","labels":{"app":"api"}},
      "spec":{"nodeName":"n1","containers":[{"name":"c","image":"other"}]}})");
  serve(10, {{"api-old", 200}});
  report("stray", true,
         fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", now()));
  serve(20, {{"api-old", 200}, {"stray", 500}});
  EXPECT_EQ(ask().cause.value_or(Change()).revision, joined) << text_;
}

TEST_F(WhyRequests, OldPodsThatAnswerProveARelease) {
  uint64_t release = set_container("ann", "image", "api:2");
  run_pod("api-new");
  change("bob", "services", "api", R"({"spec":{"sessionAffinity":"ClientIP"}})");
  serve(20, {{"api-old", 200}, {"api-new", 500}});
  gauges_.new_lines = "KeyError: 'PAYMENT_URL'\n";
  for (const ObjectKey& about :
       {key("ingresses", "shop"), key("services", "api"), key("replicasets", "api")}) {
    expect_cause(ask(about), release, Certainty::kRecorded);
    EXPECT_THAT(text_, HasSubstr("50 % of its requests fail with 500"));
    EXPECT_THAT(text_, HasSubstr("last output   KeyError: 'PAYMENT_URL'"));
  }
}

TEST_F(WhyRequests, ARepairDoesNotClearTheCause) {
  uint64_t release = set_container("ann", "image", "api:2");
  run_pod("api-new");
  serve(60, {{"api-new", 500}});
  set_container("bob", "image", "api:3");
  run_pod("api-repaired");
  serve(2, {{"api-new", 500}, {"api-repaired", 200}});
  EXPECT_EQ(ask().cause.value_or(Change()).revision, release) << text_;
}

TEST_F(WhyRequests, AReleaseThatReturnsAfterItsRevertIsTheCause) {
  set_container("ann", "image", "api:2");
  run_pod("api-new");
  serve(20, {{"api-new", 500}});
  set_container("bob", "image", "api:1");
  serve(2, {{"api-new", 500}});
  uint64_t again = set_container("ann", "image", "api:2");
  run_pod("api-again");
  serve(40, {{"api-again", 500}});
  EXPECT_EQ(ask().cause.value_or(Change()).revision, again) << text_;
}

TEST_F(WhyRequests, AReleaseIsNotBlamedIfOldPodsFailToo) {
  set_container("bob", "image", "api:2");
  run_pod("api-new");
  serve(20, {{"api-old", 500}, {"api-new", 500}});
  EXPECT_FALSE(ask().cause) << text_;
  EXPECT_THAT(text_, HasSubstr("Pods without it fail too"));
}

TEST_F(WhyRequests, AReleaseThatHasAnsweredAndAnUnreadSettingAreCleared) {
  set_container("bob", "image", "api:2");
  run_pod("api-new");
  serve(200, {{"api-new", 200}});
  change("carl", "configmaps", "settings", R"({"data":{"PORT":"81"}})");
  serve(20, {{"api-new", 500}});
  EXPECT_EQ(ask().certainty, Certainty::kNoChange) << text_;
}

TEST_F(WhyRequests, ARestartOnlyBringsInAnEarlierSetting) {
  uint64_t setting = change("ann", "configmaps", "settings", R"({"data":{"PORT":"81"}})");
  serve(200, {{"api-old", 200}});
  restart("bob");
  run_pod("api-new");
  serve(20, {{"api-new", 502}});
  expect_cause(ask(), setting, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr("then kubus rollout restart"));
}

TEST_F(WhyRequests, ACommonWordDoesNotSeparateTwoChanges) {
  change("ann", "configmaps", "settings", R"({"data":{"PORT":"pool"}})");
  set_container("bob", "image", "api:2");
  run_pod("api-new");
  serve(20, {{"api-new", 500}});
  gauges_.new_lines = "error: the pool is empty\n";
  Explanation answer = ask();
  EXPECT_FALSE(answer.cause) << text_;
  EXPECT_EQ(std::ranges::count_if(answer.others, [](const Change& c) { return c.undo != 0; }), 2);
}

TEST_F(WhyRequests, ALabelOfTheRouteIsNotBlamed) {
  change("bob", "ingresses", "shop",
         R"({"metadata":{"labels":{"app.kubernetes.io/version":"2"}}})");
  serve(20, {{"api-old", 500}});
  EXPECT_EQ(ask().certainty, Certainty::kNoChange) << text_;
}

TEST_F(WhyRequests, ABackendThatNoSettingNamesIsNotOverlooked) {
  create("ann", "services",
         R"({"metadata":{"name":"db"},"spec":{"selector":{"app":"db"},"ports":[{"port":5432}]}})");
  serve(200, {{"api-old", 200}});
  uint64_t moved = change("bob", "services", "db", R"({"spec":{"ports":[{"port":5433}]}})");
  serve(20, {{"api-old", 500}});
  Explanation answer = ask();
  EXPECT_EQ(answer.certainty, Certainty::kUnknown) << text_;
  EXPECT_EQ(std::ranges::count(answer.others, moved, &Change::undo), 1) << text_;
  gauges_.new_lines = "error: can't connect to db.default.svc.cluster.local:5432\n";
  answer = ask();
  EXPECT_EQ(answer.fault, Fault::kNone) << text_;
  EXPECT_THAT(text_, HasSubstr("service/db"));
}

TEST_F(WhyRequests, AnotherWorkloadIsACandidateOnlyIfAServiceLeadsToIt) {
  create("ann", "services",
         R"({"metadata":{"name":"db"},"spec":{"selector":{"app":"db"},"ports":[{"port":5432}]}})");
  for (const char* name : {"db", "worker"}) {
    create("ann", "deployments",
           fmt::format(R"({{"metadata":{{"name":"{0}"}},"spec":{{"selector":{{"matchLabels":
        {{"app":"{0}"}}}},"template":{{"metadata":{{"labels":{{"app":"{0}"}}}},
        "spec":{{"containers":[{{"name":"c","image":"x"}}]}}}}}}}})",
                       name));
  }
  serve(200, {{"api-old", 200}});
  uint64_t stopped = change("bob", "deployments", "db", R"({"spec":{"replicas":0}})");
  change("carl", "deployments", "worker", R"({"spec":{"replicas":0}})");
  serve(20, {{"api-old", 500}});
  Explanation answer = ask();
  ASSERT_EQ(answer.others.size(), 1U) << text_;
  EXPECT_EQ(answer.others[0].revision, stopped);
}

TEST_F(WhyRequests, AJobIsBlamedOnlyIfItCanReachThePath) {
  auto job = [&](const char* name, const char* more) {
    return create("bob", "jobs",
                  fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"template":{{"spec":{{
      "restartPolicy":"Never","containers":[{{{}"name":"c","image":"tool",
      "args":["--table","order_items"]}}]}}}}}}}})",
                              name, more));
  };
  job("report", "");
  serve(20, {{"api-old", 500}});
  gauges_.new_lines = "error: relation order_items is locked\n";
  EXPECT_FALSE(ask().cause) << text_;
  serve(200, {{"api-old", 200}});
  uint64_t migration = job("migrate", R"("envFrom":[{"secretRef":{"name":"login"}}],)");
  serve(20, {{"api-old", 500}});
  EXPECT_EQ(ask().cause.value_or(Change()).revision, migration) << text_;
}

// A young site with few visitors gets a release with a harmful migration.
class WhyMigration : public WhyRequests {
 protected:
  WhyMigration() {
    gauges_.measured.figures.resize(10);
    remove("ann", "pods", "api-old");
    in_release(*kit::create_request(kind("jobs"), "default",
                                    parse(R"({"metadata":{"name":"migrate"},
        "spec":{"template":{"spec":{"restartPolicy":"Never",
        "containers":[{"name":"c","image":"api:2"}]}}}})"),
                                    {}));
    release_ = in_release(kit::merge_patch_request(
        key("replicasets", "api"),
        R"({"spec":{"template":{"spec":{"containers":[{"name":"c","image":"api:2"}]}}}})", {}));
    run_pod("api-new");
    serve(20, {{"api-new", 500}});
  }
  uint64_t in_release(wire::RequestT request) {
    request.id = kit::id_in_group("slow-up");
    return done(w_.as("ann", std::move(request)));
  }

  uint64_t release_ = 0;
};

TEST_F(WhyMigration, TheFirstInstallationIsNoRival) {
  // The path lacks the Pod that has answered well, as when calls date the onset after its end.
  for (requests::Figures& one : gauges_.measured.figures) {
    if (auto row = one.rows.extract(requests::Place{"*/", "api", "api-old"}))
      one.rows[{"*/", "api", "api-gone"}] = row.mapped();
  }
  EXPECT_EQ(ask().cause.value_or(Change()).revision, release_) << text_;
}

TEST_F(WhyMigration, AnUndoneReleaseNeedsNoWayBack) {
  undo("bob", release_);
  run_pod("api-again");
  serve(2, {{"api-again", 200}}, 2);
  wait(30);
  EXPECT_THAT(ask().way_back.advice, HasSubstr("none is needed"));
  EXPECT_THAT(text_, HasSubstr("reverted      by bob"));
}

TEST_F(WhyMigration, ThePodThatARevertStartsDoesNotHideTheRelease) {
  remove("ann", "pods", "api-new");
  undo("bob", release_);
  add_pod("api-again", "n1");
  const Explanation answer = ask();
  EXPECT_EQ(answer.cause.value_or(Change()).revision, release_) << text_;
  EXPECT_THAT(answer.remaining, HasSubstr("was reverted by bob at")) << text_;
  crash("api-again");
  wait(90);
  EXPECT_EQ(ask().root, key("replicasets", "api")) << text_;
}

// Bob undoes that release, and Carl reverts its data.
class WhyRevertedData : public WhyMigration {
 protected:
  WhyRevertedData() {
    add_snapshot("slow-up");
    undo("bob", release_);
    create("carl", "volumereverts", R"({"metadata":{"name":"r"},"spec":{"snapshot":"s"}})");
    enter("Stopped", "controllers");
    enter("Reverting", "kubelet:n1");
    run_pod("api-again");
    serve(6, {{"api-again", 500}});
    gauges_.new_lines = "FATAL: the database system is starting up\n";
  }
  void enter(const std::string& phase, const char* actor) {
    must(w_.patch("volumereverts", "default", "r", R"({"status":{"phase":")" + phase + "\"}}",
                  "status", actor));
  }
};

TEST_F(WhyRevertedData, TheFailuresAroundTheRevertNeedNoWayBack) {
  enter("Succeeded", "kubelet:n1");
  serve(4, {{"api-again", 500}});
  EXPECT_THAT(ask().way_back.advice, HasSubstr("ask again")) << text_;
  serve(2, {{"api-again", 200}}, 2);
  const Explanation answer = ask();
  EXPECT_THAT(answer.summary, HasSubstr("failed with 500")) << text_;
  EXPECT_THAT(answer.way_back.advice, HasSubstr("none is needed"));
  EXPECT_THAT(text_, HasSubstr("was undone with its data at"));
  EXPECT_THAT(text_, HasSubstr("stopped the Pods of pvc/data"));
  EXPECT_THAT(text_, HasSubstr("reverted      by carl"));
  EXPECT_THAT(text_, Not(HasSubstr("starting up")));
}

TEST_F(WhyRevertedData, AnUnfinishedRevertOrALastingFailureIsNotOver) {
  EXPECT_THAT(ask().summary, HasSubstr("fail with 500")) << text_;
  enter("Succeeded", "kubelet:n1");
  serve(70, {{"api-again", 500}});
  EXPECT_THAT(ask().summary, HasSubstr("fail with 500")) << text_;
}

TEST_F(WhyRevertedData, TheRevertDoesNotExcuseALaterRelease) {
  enter("Succeeded", "kubelet:n1");
  wait(1);
  set_container("ann", "image", "api:3");
  serve(4, {{"api-again", 500}});
  EXPECT_THAT(ask().summary, HasSubstr("fail with 500")) << text_;
}

TEST_F(WhyRequests, TheReplacementOfAJobIsNoDeletion) {
  constexpr const char* kJob = R"({"metadata":{"name":"migrate"},"spec":{"template":{"spec":{
      "restartPolicy":"Never","containers":[{"name":"c","image":"tool"}]}}}})";
  create("ann", "jobs", kJob);
  serve(200, {{"api-old", 200}});
  remove("ann", "jobs", "migrate");
  if (w_.get("jobs", "default", "migrate"))
    change("ann", "jobs", "migrate", R"({"metadata":{"finalizers":null}})");
  create("ann", "jobs", kJob);
  // As in Compose, a Service leads to the Job's Pod.
  create("ann", "pods",
         R"({"spec":{"nodeName":"n1","containers":[{"name":"c","image":"tool"}]},
      "metadata":{"name":"migrate-1","labels":{"app":"api"},"ownerReferences":[{"controller":true,
      "apiVersion":"batch/v1","kind":"Job","name":"migrate","uid":")" +
             w_.get("jobs", "default", "migrate").text("metadata.uid") + "\"}]}}");
  report("migrate-1", true,
         fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", now()));
  serve(20, {{"api-old", 500}});
  ask();
  EXPECT_THAT(text_, HasSubstr("created job/migrate"));
  EXPECT_THAT(text_, Not(HasSubstr("deleted job/migrate")));
}

TEST_F(WhyRequests, ALackOfSpaceInAPooledClaimIsThePoolsFault) {
  create("ann", "persistentvolumeclaims", R"({"metadata":{"name":"data"},"spec":{
      "storageClassName":"snapshots","accessModes":["ReadWriteOnce"],
      "resources":{"requests":{"storage":"1Gi"}}}})");
  change("ann", "replicasets", "api", R"({"spec":{"template":{"spec":{
      "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}],"containers":[
      {"name":"c","image":"api:1","volumeMounts":[{"name":"v","mountPath":"/data"}]}]}}}})");
  run_pod("api-new");
  serve(200, {{"api-new", 200}});
  serve(20, {{"api-new", 500}});
  gauges_.new_lines = "error: /data/rows: No space left on device\n";
  EXPECT_EQ(ask().full_volume, "the pool of persistentvolumeclaim/data") << text_;
  crash("api-new", "error: /data/rows: No space left on device");
  EXPECT_THAT(ask(key("pods", "api-new")).way_back.advice, HasSubstr("--pool SIZE")) << text_;
}

TEST_F(WhyRequests, FailuresThatHaveStoppedAreInThePast) {
  set_container("ann", "image", "api:2");
  run_pod("api-new");
  serve(20, {{"api-new", 500}});
  set_container("bob", "image", "api:1");
  serve(2, {{"api-old", 200}}, 2);
  wait(50);
  Explanation answer = ask();
  EXPECT_THAT(answer.summary, HasSubstr("failed with 500"));
  EXPECT_THAT(answer.remaining, HasSubstr("seconds ago, and 2 were answered well since"));
  EXPECT_THAT(answer.way_back.advice, HasSubstr("needed if requests stay good"));
}

TEST_F(WhyRequests, NeitherMorePodsNorTheUndoOfARevertIsAdvised) {
  set_container("ann", "image", "api:broken");
  uint64_t revert = set_container("bob", "image", "api:1");
  change("carl", "configmaps", "settings", R"({"data":{"PORT":"81"}})");
  run_pod("api-new");
  serve(30, {{"api-new", 500}}, 100);
  gauges_.new_lines = "FATAL: password authentication failed\n";
  EXPECT_EQ(std::ranges::count(ask().others, revert, &Change::undo), 0) << text_;
  EXPECT_THAT(text_, HasSubstr("it is a revert"));
  EXPECT_THAT(text_, ::testing::Not(HasSubstr("add Pods")));
}

TEST_F(WhyRequests, ACertificateIsReportedWhenOverdueAndBesideAnotherProblem) {
  change("ann", "ingresses", "shop", R"({"metadata":{"annotations":{"kubus.io/acme":"true"}},
      "spec":{"tls":[{"hosts":["a.test"],"secretName":"tls"}]}})");
  serve(10, {{"api-old", 200}});
  EXPECT_EQ(ask().summary, "No problem yet");
  serve(30, {{"api-old", 200}});
  EXPECT_EQ(ask().summary, "Its certificate is overdue");
  change("ann", "ingresses", "shop", R"({"spec":{"defaultBackend":{"service":{"name":"gone"}}},
      "metadata":{"annotations":{"kubus.io/acme-failure":"PortClosed: port 80 is closed"}}})");
  wait(10);
  EXPECT_EQ(ask().reason, "NoBackends");
  EXPECT_THAT(text_, HasSubstr("also          It gets no certificate: port 80 is closed"));
}

TEST_F(WhyRequests, AnErrorAboutAnOutsidePeerIsNotBlamedOnAChangeByTimeAlone) {
  change("bob", "services", "api", R"({"spec":{"sessionAffinity":"ClientIP"}})");
  serve(20, {{"api-old", 500}});
  gauges_.new_lines = "error: https://pay.example.com/charge answers 503\n";
  EXPECT_FALSE(ask().cause) << text_;
}

TEST_F(WhyRequests, AChangeDuringACrowdIsNotBlamed) {
  change("bob", "services", "api", R"({"spec":{"sessionAffinity":"ClientIP"}})");
  serve(30, {{"api-old", 504}}, 100);
  EXPECT_FALSE(ask().cause) << text_;
  EXPECT_THAT(text_, HasSubstr("The load rose from 5.0 to 50.0"));
}

class WhyLostNode : public WhyRequests {
 protected:
  void lose_node() {
    ASSERT_TRUE(w_.create("problems", "default", R"({"metadata":{"name":"replicaset.api"},"spec":{
    "reason":"NodeLost","subject":{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"api"}}})"));
  }
};

TEST_F(WhyLostNode, ItExcusesNoLaterRelease) {
  lose_node();
  serve(10, {{"api-old", 200}});
  const uint64_t release = set_container("ann", "image", "api:2");
  run_pod("api-new");
  serve(20, {{"api-new", 500}});
  expect_cause(ask(), release, Certainty::kInferred);
}

TEST_F(WhyLostNode, AMachineThatHasReturnedExplainsTheFailuresOfItsAbsence) {
  change("bob", "configmaps", "settings", R"({"data":{"PORT":"81"}})");
  lose_node();
  run_pod("api-new");
  serve(40, {{"api-new", 503}});
  EXPECT_EQ(ask().fault, Fault::kMachine) << text_;
  remove("system:evictor", "problems", "replicaset.api");
  EXPECT_EQ(ask().fault, Fault::kMachine) << text_;
  EXPECT_THAT(text_, HasSubstr("The node of a Pod of replicaset/api was lost at"));
  serve(70, {{"api-new", 503}});
  EXPECT_EQ(ask().fault, Fault::kNone) << text_;
}

TEST_F(WhyRequests, AVisitorsAddressIsNoPeer) {
  serve(20, {{"api-old", 500}});
  gauges_.new_lines =
      "error: no login for 192.0.2.10: can't connect to api:143: connection refused\n";
  EXPECT_EQ(ask().fault, Fault::kNone) << text_;
}

}  // namespace
}  // namespace kubus::explanation
