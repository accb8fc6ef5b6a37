// The answers of `kubus why`, from a real store.
#include "tests/components/explanation/why_fixture.h"

namespace kubus::explanation {
namespace {

TEST_F(Why, BlamesWhoChangedTheInputAndNotWhoRestartedOrCameLater) {
  change("carl", "configmaps", "settings", R"({"data":{"PORT":"8081"}})");
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  change("carl", "configmaps", "settings", R"({"data":{"IDLE":"2"}})");
  restart("bob");
  crash_new_pod("new");
  expect_cause(why(), broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr(R"(PORT "8081" → "80B0")"));
  EXPECT_THAT(text_, HasSubstr("bob's restart.\n  evidence      Pods that started without it"));

  set_container("carl", "args", json::array{"--verbose"});
  remove("carl", "pods", "new");
  crash_new_pod("newer");
  expect_cause(why(), broke, Certainty::kInferred);
  expect_cause(why("ann", key("pods", "newer")), broke, Certainty::kInferred);
}

TEST_F(Why, BlamesNeitherOfTwoChangesUntilTheErrorNamesOne) {
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  set_container("carl", "args", json::array{"--verbose"});
  crash_new_pod("new");
  expect_cause(why(), 0, Certainty::kUnknown);
  EXPECT_THAT(text_, HasSubstr("doesn't separate it from the next candidate"));
  EXPECT_THAT(text_, HasSubstr(fmt::format("kubus undo {}\n", broke)));
  EXPECT_EQ(json::value(to_json(why())).at_pointer("/otherChanges/1/undo"), broke);
  crash("new", "invalid number 80B0");
  expect_cause(why(), broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr("also changed  carl changed replicaset/api"));
}

TEST_F(Why, AGuessHasItsWayBackButIsNoCauseForPrograms) {
  run_pod("old");
  change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  const uint64_t later = set_container("carl", "args", json::array{"--verbose"});
  crash_new_pod("new");
  const json::value answer = to_json(why());
  EXPECT_THAT(text_, HasSubstr("best guess    carl changed replicaset/api"));
  EXPECT_THAT(text_, HasSubstr("to confirm    If the failures outlast its way back"));
  EXPECT_EQ(answer.at_pointer("/bestGuess/change/revision"), later);
  EXPECT_EQ(answer.at_pointer("/bestGuess/wayBack/undo"), later);
  EXPECT_EQ(answer.at("certainty"), "unknown");
  EXPECT_FALSE(answer.as_object().contains("cause") ||
               answer.at("wayBack").as_object().contains("undo"));
}

TEST_F(Why, APodThatMayStillBeStartingGetsNoUndo) {
  set_container("ann", "readinessProbe", parse(R"({"tcpSocket":{"port":8080}})"));
  run_pod("old");
  set_container("ann", "image", "api:2");
  add_pod("new", "n1");
  report("new", false,
         fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", now()));
  wait(15);
  EXPECT_FALSE(why().cause) << text_;
  EXPECT_THAT(text_, HasSubstr("The Pod may only be slow to start."));
  EXPECT_THAT(text_, HasSubstr("way back      none yet"));
}

TEST_F(Why, OneCommandIsOneCandidateAlsoIfTheErrorNamesNoField) {
  run_pod("old");
  auto in_release = [&](const char* resource, const char* name, const char* patch) {
    wire::RequestT request = kit::merge_patch_request(key(resource, name), patch, {});
    request.id = kit::id_in_group("apply");
    return done(w_.as("ann", std::move(request)));
  };
  in_release("secrets", "login", R"({"data":{"word":"d3Jvbmc="}})");
  in_release("configmaps", "settings", R"({"data":{"PORT":"81"}})");
  add_pod("new", "n1");
  crash("new", "FATAL: password authentication failed");
  set_container("ann", "args", json::array{"--verbose"});
  const Explanation answer = why();
  EXPECT_EQ(answer.certainty, Certainty::kInferred) << text_;
  EXPECT_THAT(text_, HasSubstr("likely cause  ann changed secret/login"));
  EXPECT_EQ(answer.way_back.undo, answer.cause.value_or(Change()).revision) << text_;
}

TEST_F(Why, AsksForARestartIfRunningPodsKeepTheOldValue) {
  set_container("ann", "readinessProbe", parse(R"({"tcpSocket":{"port":8080}})"));
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"9090"}})");
  add_pod("new", "n1");
  report("new", false,
         fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", now()));
  wait(60);
  Explanation answer = why();
  expect_cause(answer, broke, Certainty::kInferred);
  EXPECT_EQ(answer.way_back.then, "kubus delete pod/new -n default");
}

TEST_F(Why, SaysThatNobodyChangedAnything) {
  set_container("carl", "image", "api:2");
  run_pod("only");
  change("bob", "replicasets", "api", R"({"metadata":{"labels":{"team":"b"}}})");
  change("bob", "configmaps", "settings", R"({"data":{"PORT":"1"}})");
  change("bob", "configmaps", "settings", R"({"data":{"PORT":"8080"}})");
  crash("only");
  expect_cause(why(), 0, Certainty::kNoChange);
  EXPECT_THAT(text_, HasSubstr("nobody changed anything"));
}

TEST_F(Why, GuessesALowerLimitWithWhichThePodWorkedBriefly) {
  set_container("ann", "readinessProbe", parse(R"({"tcpSocket":{"port":8080}})"));
  set_container("ann", "resources", parse(R"({"limits":{"cpu":"1"}})"));
  run_pod("api-old");
  wait(600);
  const uint64_t lowered = set_container("bob", "resources", parse(R"({"limits":{"cpu":"10m"}})"));
  const std::string started = now();
  run_pod("api-new");
  remove("system:evictor", "pods", "api-old");
  report("api-new", false,
         fmt::format(R"("restartCount":0,"state":{{"running":{{"startedAt":"{}"}}}})", started));
  const Explanation answer = why();
  EXPECT_FALSE(answer.cause) << text_;
  EXPECT_EQ(answer.guess.value_or(Guess()).way_back.undo, lowered) << text_;
}

TEST_F(Why, CountsNoRestartOfTheMachineAsACrash) {
  add_pod("api-1", "n1");
  report("api-1", true, R"("containerID":"a://1","restartCount":1,"state":{"running":{}})");
  wait(100);
  const std::string sandbox = now();
  wait(100);
  crash("api-1");
  EXPECT_EQ(why().summary, "Its Pod has crashed 4 times");
  done(w_.patch("pods", "default", "api-1",
                fmt::format(R"({{"status":{{"conditions":[{{"type":"PodReadyToStartContainers",
                                "status":"True","lastTransitionTime":"{}"}}]}}}})",
                            sandbox),
                "status"));
  EXPECT_EQ(why().summary, "Its Pod has crashed twice");
}

TEST_F(Why, NamesARevertedChangeUntilThePodHasFailedWithoutIt) {
  change("ann", "configmaps", "settings", R"({"data":{"PORT":"8081"}})");
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  uint64_t added = set_container("carl", "args", json::array{"--verbose"});
  add_pod("new", "n1");
  std::string failed = now();
  crash("new", "invalid number 80B0");
  undo("bob", broke);
  wait(100);
  expect_reverted(broke, "bob", "reads configmap/settings again at its next start");

  report("new", true,
         fmt::format(R"("restartCount":4,"state":{{"running":{{"startedAt":"{0}"}}}},
    "lastState":{{"terminated":{{"exitCode":1,"startedAt":"{1}","finishedAt":"{1}",
    "message":"invalid number 80B0"}}}})",
                     now(), failed));
  expect_reverted(broke, "bob", "the Pod runs again");

  remove("bob", "pods", "new");
  crash_new_pod("newer");
  expect_cause(why(), added, Certainty::kInferred);
}

TEST_F(Why, KnowsRevertedSecretsDeletionsCreationsAndTemplates) {
  run_pod("old");
  uint64_t broke = change("carl", "secrets", "login", R"({"stringData":{"word":"swordfish"}})");
  crash_new_pod("a");
  undo("bob", broke);
  expect_reverted(broke, "bob", "at its next start");
  crash("a");
  expect_cause(why(), 0, Certainty::kNoChange);
  remove("bob", "pods", "a");

  broke = remove("carl", "secrets", "login");
  block_new_pod("b", "CreateContainerConfigError", R"(Secret "login" not found)");
  undo("ann", broke);
  expect_reverted(broke, "ann", "none is needed");
  remove("bob", "pods", "b");

  broke = set_container("carl", "image", "api:typo");
  block_new_pod("c", "ErrImagePull", "api:typo was not found");
  set_container("bob", "image", "api:1");
  expect_reverted(broke, "bob", "are being replaced");
  remove("bob", "pods", "c");

  broke =
      create("carl", "networkpolicies",
             R"({"metadata":{"name":"deny"},"spec":{"podSelector":{},"policyTypes":["Egress"]}})");
  crash("old");
  remove("ann", "networkpolicies", "deny");
  expect_reverted(broke, "ann", "tries again");
}

TEST_F(Why, ReadsLittleOnABusyCluster) {
  run_pod("old");
  wire::RequestT edit =
      kit::merge_patch_request(key("configmaps", "settings"), R"({"data":{"PORT":"80B0"}})", {});
  edit.id = kit::id_in_group("command");
  uint64_t broke = w_.as("ann", std::move(edit)).revision();
  for (int i = 1; i <= 1500; ++i)
    ASSERT_TRUE(w_.patch("nodes", "", "n1",
                         fmt::format(R"({{"status":{{"capacity":{{"pods":"{}"}}}}}})", i),
                         "status"));
  crash_new_pod("new");
  expect_cause(why(), broke, Certainty::kInferred);
  EXPECT_LT(traced_, 1200U);
}

TEST_F(Why, ListsPodsOnceIfNoneHasGone) {
  done(w_.patch("replicasets", "default", "api",
                R"({"status":{"observedGeneration":1,"replicas":1,"readyReplicas":1}})", "status"));
  crash_new_pod("first");
  wait(700);
  crash_new_pod("second");
  remove("bob", "pods", "first");
  why();
  EXPECT_GT(pod_lists_, 1U);

  wait(700);
  crash("second");
  why();
  EXPECT_EQ(pod_lists_, 2U) << "now, and before the creation of the second";
}

TEST_F(Why, SaysThatAQuotaHasBeenRestoredOrRaisedSinceTheRefusal) {
  create("ann", "resourcequotas", R"({"metadata":{"name":"team"},"spec":{"hard":{"pods":"9"}}})");
  run_pod("old");
  run_pod("second");
  uint64_t broke = change("carl", "resourcequotas", "team", R"({"spec":{"hard":{"pods":"2"}}})");
  change("bob", "replicasets", "api", R"({"spec":{"replicas":4}})");
  done(w_.patch("replicasets", "default", "api",
                fmt::format(R"({{"status":{{"replicas":2,"conditions":[{{"type":"ReplicaFailure",
    "status":"True","reason":"FailedCreate","lastTransitionTime":"{}","message":
    "pods \"api-x\" is forbidden: exceeded quota: team, used: pods=2"}}]}}}})",
                            now()),
                "status"));
  wait(45);
  undo("ann", broke);
  wait(35);
  expect_reverted(broke, "ann", "tries again");
  change("ann", "resourcequotas", "team", R"({"spec":{"hard":{"pods":"12"}}})");
  wait(600);
  change("ann", "resourcequotas", "team", R"({"spec":{"hard":{"pods":"15"}}})");
  why();
  EXPECT_THAT(text_, HasSubstr("reported      exceeded quota: team, used: pods=2"));
  EXPECT_THAT(text_, HasSubstr("Then ann changed resourcequota/team"));
}

TEST_F(Why, NamesTheWebhookThatRefusesPods) {
  run_pod("old");
  done(w_.create("validatingwebhookconfigurations", "", R"({"metadata":{"name":"gate"},"webhooks":[{
    "name":"gate.example.com","clientConfig":{"url":"https://gate.example.com"},
    "sideEffects":"None","admissionReviewVersions":["v1"]}]})"));
  change("bob", "replicasets", "api", R"({"spec":{"replicas":4}})");
  done(w_.patch("replicasets", "default", "api",
                fmt::format(R"({{"status":{{"replicas":1,"conditions":[{{"type":"ReplicaFailure",
    "status":"True","reason":"FailedCreate","lastTransitionTime":"{}","message":
    "Internal error occurred: failed calling webhook \"gate.example.com\": timeout"}}]}}}})",
                            now()),
                "status"));
  wait(45);
  why();
  EXPECT_THAT(text_, HasSubstr("The webhook gate.example.com"));
  EXPECT_THAT(text_, ::testing::Not(HasSubstr("bob")));
}

TEST_F(Why, FollowsAWebhookToWhoStoppedItsPodsUntilItHasEndpointsAgain) {
  run_pod("old");
  create("ann", "services", R"({"metadata":{"name":"hook"},
                                "spec":{"selector":{"app":"api"},"ports":[{"port":443}]}})");
  create("ann", "endpoints", R"({"metadata":{"name":"hook"},"subsets":[{"ports":[{"port":443}],
    "addresses":[{"ip":"10.1.0.2","targetRef":{"kind":"Pod","name":"old"}}]}]})");
  done(w_.create("validatingwebhookconfigurations", "", R"({"metadata":{"name":"gate"},"webhooks":[{
    "name":"gate.example.com","clientConfig":{"service":{"namespace":"default","name":"hook"}},
    "sideEffects":"None","admissionReviewVersions":["v1"]}]})"));
  uint64_t fault = change("bob", "replicasets", "api", R"({"spec":{"replicas":0}})");
  remove("system:evictor", "pods", "old");
  change("system:evictor", "endpoints", "hook", R"({"subsets":null})");
  create("carl", "replicasets", R"({"metadata":{"name":"web"},"spec":{"replicas":1,
    "selector":{"matchLabels":{"app":"web"}},"template":{"metadata":{"labels":{"app":"web"}},
    "spec":{"containers":[{"name":"c","image":"web"}]}}}})");
  done(w_.patch("replicasets", "default", "web",
                fmt::format(R"({{"status":{{"replicas":0,"conditions":[{{"type":"ReplicaFailure",
    "status":"True","reason":"FailedCreate","lastTransitionTime":"{}","message":
    "failed calling webhook \"gate.example.com\": no endpoints available for service \"hook\""}}]}}}})",
                            now()),
                "status"));
  wait(45);
  EXPECT_EQ(why("ann", key("replicasets", "web")).way_back.undo, fault) << text_;
  EXPECT_THAT(text_, HasSubstr("bob changed replicaset/api"));

  undo("ann", fault);
  change("system:evictor", "endpoints", "hook",
         R"({"subsets":[{"ports":[{"port":443}],"addresses":[{"ip":"10.1.0.3"}]}]})");
  create("ann", "endpointslices", R"({"metadata":{"name":"hook","labels":
    {"kubernetes.io/service-name":"hook"}},"addressType":"IPv4","ports":[{"port":443}],
    "endpoints":[{"addresses":["10.1.0.3"]}]})");
  EXPECT_FALSE(why("ann", key("replicasets", "web")).cause) << text_;
  EXPECT_THAT(text_, HasSubstr("has one again"));
}

// Lamps name a Socket, which names a Secret. The test plays their operator.
class WhyCustom : public Why {
 protected:
  WhyCustom() {
    w_.grant(kOperator, "", "operator", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
    for (const char* name : {"Lamp", "Socket"}) {
      done(w_.create("customresourcedefinitions", "",
                     fmt::format(R"({{"metadata":{{"name":"{0}s.example.com"}},"spec":{{
        "group":"example.com","scope":"Namespaced","names":{{"plural":"{0}s","kind":"{1}"}},
        "versions":[{{"name":"v1","served":true,"storage":true,"subresources":{{"status":{{}}}},
        "schema":{{"openAPIV3Schema":
          {{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}}}}]}}}})",
                                 to_lower(name), name)));
    }
    add("socket", R"({"power":{"loginSecretRef":{"name":"login","key":"word"}}})");
  }

  // Each kind has one object.
  ObjectKey the(const char* word) {
    return {w_.host("store").ports().kinds.by_user_word(word), "default", "a"};
  }
  uint64_t add(const char* word, const char* spec) {
    json::value object = parse(fmt::format(R"({{"metadata":{{"name":"a"}},"spec":{}}})", spec));
    return done(w_.as("ann", kit::create_request(*the(word).kind, "default", object, {}).value()));
  }
  uint64_t add_lamp() {
    return add("lamp", R"({"socketRef":{"name":"a","kind":"Socket"},"secretName":"light"})");
  }
  uint64_t edit(const char* word, const char* patch) {
    return done(w_.as("bob", kit::merge_patch_request(the(word), patch, {})));
  }
  void fail(const char* word, const std::string& message = "it fails") {
    kit::WriteOptions options;
    options.subresource = "status";
    std::string patch = fmt::format(R"({{"status":{{"conditions":[{{"type":"Ready",
      "status":"False","lastTransitionTime":"{}","message":"{}"}}]}}}})",
                                    now(), message);
    done(w_.as(kOperator, kit::merge_patch_request(the(word), patch, options)));
    wait(15);
  }

  static constexpr const char* kOperator = "system:serviceaccount:default:operator";
};

TEST_F(WhyCustom, BlamesWhoBrokeTheObjectThatItNames) {
  uint64_t fault = edit("socket", R"({"spec":{"volts":0}})");
  fail("socket", "spec.volts: no voltage");
  wait(3600);
  add_lamp();
  fail("lamp");
  expect_cause(why("ann", the("lamp")), fault, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr("because       socket.example.com/a"));
  EXPECT_THAT(text_, HasSubstr("no voltage"));
}

TEST_F(WhyCustom, FollowsReferencesToADeletedSecret) {
  add_lamp();
  uint64_t fault = remove("bob", "secrets", "login");
  fail("socket");
  fail("lamp");
  expect_cause(why("ann", the("lamp")), fault, Certainty::kInferred);
}

TEST_F(WhyCustom, BlamesAnEarlierDeletionAndNoResultOfTheOperator) {
  create(kOperator, "secrets", R"({"metadata":{"name":"light"}})");
  uint64_t fault = done(w_.as("bob", kit::delete_request(the("socket"), 0, {})));
  add_lamp();
  change(kOperator, "secrets", "light", R"({"stringData":{"a":"b"}})");
  fail("lamp");
  expect_cause(why("ann", the("lamp")), fault, Certainty::kInferred);
}

TEST_F(WhyCustom, BlamesItsOwnChangeIfThatNamesABrokenObject) {
  add("lamp", "{}");
  edit("socket", R"({"spec":{"volts":0}})");
  fail("socket");
  uint64_t fault = edit("lamp", R"({"spec":{"socketRef":{"name":"a"}}})");
  fail("lamp");
  expect_cause(why("ann", the("lamp")), fault, Certainty::kInferred);
}

TEST_F(WhyCustom, ShowsAllOfTheOperatorsMessage) {
  uint64_t fault = edit("socket", R"({"spec":{"volts":0}})");
  std::string message;
  for (int i = 0; i < 60; ++i) message += fmt::format("step{}: failed: ", i);
  fail("socket", message + "set spec.volts.");
  UserSource source(w_, "ann");
  std::string text = to_text(explain(source, the("socket"), {}).value(), "default");
  for (int i = 0; i < 60; ++i) EXPECT_THAT(text, HasSubstr(fmt::format("step{}:", i)));
  EXPECT_THAT(text, HasSubstr("volts."));
  EXPECT_THAT(text, HasSubstr(fmt::format("kubus undo {}", fault)));
}

TEST_F(Why, PointsToHelmForItsChanges) {
  run_pod("old");
  kit::WriteOptions helm;
  helm.field_manager = "helm";
  create("ann", "secrets", R"({"metadata":{"name":"sh.helm.release.v1.shop.v1",
    "labels":{"owner":"helm","name":"shop","version":"1","status":"deployed"}}})");
  create("ann", "secrets", R"({"metadata":{"name":"sh.helm.release.v1.shop.v2"}})");
  change("ann", "configmaps", "settings", R"({"metadata":{"annotations":
    {"meta.helm.sh/release-name":"shop","meta.helm.sh/release-namespace":"default"}}})");
  uint64_t broke =
      done(w_.as("ann", kit::merge_patch_request(key("configmaps", "settings"),
                                                 R"({"data":{"PORT":"80B0"}})", helm)));
  done(w_.as("ann",
             kit::merge_patch_request(key("secrets", "sh.helm.release.v1.shop.v2"),
                                      R"({"metadata":{"labels":{"status":"deployed"}}})", helm)));
  UserSource source(w_, "ann"), stranger(w_, "vic");
  auto last = undo::last_change_by_person_in(source, "default");
  ASSERT_FALSE(last);
  EXPECT_THAT(last.error().message, HasSubstr("`helm rollback shop -n default`"));
  EXPECT_EQ(undo::last_change_by_person_in(stranger, "kube-system").error().code, Code::kForbidden);
  crash_new_pod("new");
  Explanation answer = why();
  EXPECT_EQ(answer.cause.value_or(Change()).revision, broke);
  EXPECT_EQ(answer.way_back.undo, 0U);
  EXPECT_EQ(answer.way_back.advice, "helm rollback shop 1 -n default");
}

TEST_F(Why, ForgetsATemplateChangeThatWasRevertedBeforeThePodWorked) {
  undo("bob", set_container("ann", "image", "api:typo"));
  run_pod("only");
  crash("only");
  expect_cause(why(), 0, Certainty::kNoChange);
}

TEST_F(Why, FindsASecondFaultBehindARepairedOne) {
  run_pod("old");
  uint64_t first = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  crash_new_pod("a");
  uint64_t second = set_container("bob", "command", json::array{"/bin/serve"});
  undo("ann", first);
  remove("ann", "pods", "a");
  crash_new_pod("b");
  expect_cause(why(), second, Certainty::kInferred);
}

TEST_F(Why, SaysThatAnUndoWouldNameADeletedObject) {
  run_pod("old");
  uint64_t broke = set_container("ann", "env", parse(R"([{"name":"PORT","value":"80B0"}])"));
  remove("ann", "configmaps", "settings");
  UserSource source(w_, "ann");
  auto plan = undo::plan_undo(source, broke);
  ASSERT_TRUE(plan);
  Status complete = undo::check_complete(*plan, "incomplete");
  ASSERT_FALSE(complete);
  EXPECT_THAT(complete.error().message,
              HasSubstr("`kubus undo configmap/settings` brings it back"));
}

TEST_F(Why, ShowsALostNodeOnceWithItsWorkloads) {
  run_pod("only");
  auto overview = [&] {
    UserSource source(w_, "ann");
    auto all = explain_all(source, "default", {});
    return all ? to_text(*all, "default") : all.error().message;
  };
  done(w_.patch("nodes", "", "n1",
                R"({"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}})", "status"));
  EXPECT_THAT(overview(), testing::StartsWith("node/n1: "));
  done(w_.patch(
      "pods", "default", "only",
      R"({"status":{"conditions":[{"type":"Ready","status":"False","reason":"NodeNotReady"}]}})",
      "status"));
  EXPECT_THAT(overview(), testing::EndsWith("\n  affects       replicaset/api\n"));
  why("vic");
  EXPECT_THAT(text_, HasSubstr("its node n1 isn't ready"));

  done(w_.as(
      "system:evictor",
      kit::merge_patch_request(
          key("nodes", "n1"),
          R"({"spec":{"taints":[{"key":"node.kubernetes.io/unreachable","effect":"NoExecute"}]}})",
          {})));
  remove("bob", "pods", "only");
  refuse_new_pod("new", "1 node(s) had untolerated taint {node.kubernetes.io/unreachable: }");
  EXPECT_EQ(why().root, key("nodes", "n1")) << text_;
  EXPECT_THAT(text_, HasSubstr("kubus doctor"));
  why("vic");
  EXPECT_THAT(text_, HasSubstr("a node is lost"));

  done(w_.as(
      "ann",
      kit::merge_patch_request(
          key("nodes", "n1"),
          R"({"spec":{"taints":[{"key":"node.kubernetes.io/unreachable","effect":"NoSchedule"}]}})",
          {})));
  EXPECT_EQ(why().root, key("nodes", "n1")) << text_;
}

TEST_F(Why, TakesNoPodForWorkingWhoseCrashWasReportedLate) {
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  std::string began = now();
  run_pod("new");
  report("new", true,
         fmt::format(R"("restartCount":2,"state":{{"running":{{"startedAt":"{0}"}}}},
    "lastState":{{"terminated":{{"exitCode":1,"startedAt":"{1}","finishedAt":"{1}"}}}})",
                     now(), began));
  expect_cause(why(), broke, Certainty::kInferred);
}

TEST(WhyText, KeepsSentencesWhole) {
  Explanation e;
  e.subject = {&kind("pods"), "default", "web"};
  e.state = Explanation::State::kProblem;
  e.summary = "The Pod waits for a volume";
  e.since_ns = e.now_ns = 1'000'000'000;
  e.message = std::string(150, 'm');
  e.output = {"output"};
  e.cause = Change{.object = e.subject, .author = std::string(90, 'a'), .fields = {}};
  e.notes = {fmt::format("A note that has a long word, {}.", std::string(70, 'n'))};
  e.way_back = {7, "",
                fmt::format("It deletes {}. It also reverts 2 objects. Then {}.",
                            std::string(65, 'd'), std::string(90, 't'))};
  std::string text = to_text(e, "default");
  EXPECT_THAT(text, HasSubstr("waits for a volume (since "));
  EXPECT_THAT(text, testing::EndsWith(" It also reverts 2 objects.\n"));
  EXPECT_THAT(text, Not(HasSubstr("A note")));
}

TEST_F(Why, CountsNoCompanionOfANamespaceAsAPersonsChange) {
  done(w_.create_as("ann", "namespaces", "", R"({"metadata":{"name":"shop"}})"));
  UserSource source(w_, "ann");
  auto last = undo::last_change_by_person_in(source, "shop");
  ASSERT_TRUE(last);
  EXPECT_EQ(std::to_string(*last),
            w_.get("namespaces", "", "shop").text("metadata.resourceVersion"));
  EXPECT_FALSE(undo::last_change_by_person(source, {&kind("serviceaccounts"), "shop", "default"}));
}

TEST_F(Why, NamesTheKeyOfASecretAndOnlyToItsReaders) {
  run_pod("old");
  uint64_t broke = change("carl", "secrets", "login", R"({"stringData":{"word":"swordfish"}})");
  restart("bob");
  crash_new_pod("new");
  Explanation answer = why();
  expect_cause(answer, broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr(": key word"));
  for (const char* value : {"hunter2", "swordfish", "aHVudGVyMg", "c3dvcmRmaXNo"})
    EXPECT_THAT(json::serialize(to_json(answer)), Not(HasSubstr(value)));

  answer = why("vic");
  expect_cause(answer, 0, Certainty::kUnknown);
  EXPECT_THAT(answer.missing_rights, testing::Contains("get secrets in default"));
  EXPECT_THAT(json::serialize(to_json(answer)), Not(HasSubstr("carl")));
  UserSource stranger(w_, "nobody");
  EXPECT_EQ(explain(stranger, key("replicasets", "api"), {}).error().code, Code::kForbidden);
}

TEST_F(Why, FindsWhoDeletedAMissingSecret) {
  run_pod("old");
  uint64_t broke = remove("carl", "secrets", "login");
  restart("bob");
  block_new_pod("new", "CreateContainerConfigError", R"(Secret "login" not found)");
  expect_cause(why(), broke, Certainty::kRecorded);
  Explanation gone = why("ann", key("secrets", "login"));
  EXPECT_EQ(gone.state, Explanation::State::kGone);
  expect_cause(gone, broke, Certainty::kRecorded);
}

TEST_F(Why, DoesNotBlameAWorkloadForItsCsiDriver) {
  set_container("carl", "command", json::array{"sleep"});
  block_new_pod("new", "ContainerCreating",
                R"(volume "v": the CSI driver disks.io: it isn't registered on this node)");
  wait(20);
  Explanation answer = why();
  EXPECT_FALSE(answer.cause) << text_;
  EXPECT_EQ(answer.certainty, Certainty::kUnknown);
  EXPECT_THAT(text_, HasSubstr("check that the CSI driver's Pods run"));
}

TEST_F(Why, AdvisesNoLabelForANodeThatHasItAndIsFull) {
  refuse_new_pod("new", "1 Too many pods, 2 node(s) didn't match Pod's node affinity/selector");
  why();
  EXPECT_THAT(text_, HasSubstr("raise `--max-pods`"));
}

TEST_F(Why, FindsTheLabelOrTaintThatKeepsPodsOffANode) {
  run_pod("old");
  uint64_t broke = change("carl", "nodes", "n1", R"({"metadata":{"labels":{"disk":null}}})");
  change("bob", "nodes", "n1", R"({"metadata":{"labels":{"rack":"b"}}})");
  remove("bob", "pods", "old");
  refuse_new_pod("new", "1 node(s) didn't match Pod's node affinity/selector");
  expect_cause(why(), broke, Certainty::kRecorded);
  EXPECT_THAT(why("vic").missing_rights, testing::Contains("list nodes"));
  EXPECT_THAT(text_, HasSubstr("give a node the labels disk=ssd"));
  EXPECT_THAT(text_, Not(HasSubstr("carl")));

  change("carl", "nodes", "n1", R"({"metadata":{"labels":{"disk":"ssd"}}})");
  remove("bob", "pods", "new");
  run_pod("healed");
  broke =
      change("ann", "nodes", "n1", R"({"spec":{"taints":[{"key":"gpu","effect":"NoSchedule"}]}})");
  refuse_new_pod("newer",
                 "0/3 nodes are available: 1 node(s) had untolerated taint {gpu: }, 1 node(s) were "
                 "unschedulable, "
                 "1 node(s) had untolerated taint {node-role.kubernetes.io/control-plane: }.");
  expect_cause(why(), broke, Certainty::kRecorded);
  EXPECT_THAT(text_, HasSubstr("taints[gpu]"));
  EXPECT_THAT(text_, HasSubstr("available: 1 node(s) had untolerated taint {gpu: }"));
}

TEST_F(Why, SaysWhatADeletionWaitsFor) {
  change("ann", "configmaps", "settings", R"({"metadata":{"finalizers":["example.com/keep"]}})");
  uint64_t deleted = remove("bob", "configmaps", "settings");
  EXPECT_EQ(why("ann", key("configmaps", "settings")).cause.value_or(Change()).revision, deleted);
  EXPECT_THAT(text_, HasSubstr("example.com/keep"));
}

TEST_F(Why, SuspectsAPolicyThatNoPodNames) {
  run_pod("only");
  uint64_t broke =
      create("carl", "networkpolicies",
             R"({"metadata":{"name":"deny"},"spec":{"podSelector":{},"policyTypes":["Egress"]}})");
  crash("only");
  expect_cause(why(), broke, Certainty::kInferred);
  EXPECT_THAT(text_, HasSubstr("It deletes networkpolicy/deny."));
}

TEST_F(Why, NamesTheConfinementOfACaller) {
  constexpr const char* kError = "dial tcp db.shop.svc:5432: connect: connection refused";
  run_pod("only");
  crash("only", kError);
  EXPECT_THAT(why().evidence, ::testing::Not(HasSubstr("confines")));
  done(w_.patch("namespaces", "", "default",
                R"({"metadata":{"labels":{"kubus.io/confined":"true"}}})"));
  crash("only", kError);
  EXPECT_THAT(why().evidence, HasSubstr("The rule `network`"));
  EXPECT_THAT(text_, HasSubstr("service/db -n shop"));
  EXPECT_THAT(text_, HasSubstr("--except network"));

  create("ann", "services",
         R"({"metadata":{"name":"own"},"spec":{"clusterIP":"10.96.0.77","ports":[{"port":80}]}})");
  set_container("ann", "env", parse(R"([{"name":"PGHOST","value":"db.blog"}])"));
  run_pod("next");
  auto evidence_for = [&](const std::string& address) {
    const std::string error = "error: connection to server at db.blog (" + address +
                              "), port 5432 failed: Connection refused";
    for (const char* pod : {"only", "next"}) crash(pod, error.c_str());
    return why().evidence;
  };
  EXPECT_THAT(evidence_for("192.0.2.7"), ::testing::Not(HasSubstr("confines")));
  evidence_for("10.96.135.48");
  EXPECT_THAT(text_, HasSubstr("service/db -n blog"));
}

TEST_F(Why, ShowsHarmThatNoStatusShows) {
  set_container("ann", "ports", parse(R"([{"containerPort":8080}])"));
  run_pod("only");
  create("ann", "services", R"({"metadata":{"name":"api"},"spec":{"selector":{"app":"api"},
                                "ports":[{"port":80,"targetPort":8080}]}})");
  create("ann", "endpoints", R"({"metadata":{"name":"api"},"subsets":[{"ports":[{"port":8080}],
    "addresses":[{"ip":"10.1.0.2","targetRef":{"kind":"Pod","name":"only"}}]}]})");
  EXPECT_EQ(why("ann", key("services", "api")).state, Explanation::State::kHealthy);
  uint64_t broke =
      change("bob", "services", "api", R"({"spec":{"ports":[{"port":80,"targetPort":8081}]}})");
  expect_cause(why("ann", key("services", "api")), broke, Certainty::kInferred);
  UserSource source(w_, "ann");
  auto all = explain_all(source, "default", {});
  ASSERT_TRUE(all && all->problems.size() == 1);
  EXPECT_EQ(all->problems[0].way_back.undo, broke);

  remove("carl", "secrets", "login");
  EXPECT_EQ(why().state, Explanation::State::kHealthy);
  EXPECT_THAT(text_, HasSubstr("carl deleted secret/login"));
}

TEST_F(Why, OffersNoUndoThatWouldFail) {
  run_pod("old");
  uint64_t broke = change("ann", "configmaps", "settings", R"({"data":{"PORT":"80B0"}})");
  crash_new_pod("new");
  EXPECT_FALSE(why("vic").cause) << "the Secret may have changed too";
  crash("new", "bad port 80B0");
  Explanation answer = why("vic");
  EXPECT_EQ(answer.cause.value_or(Change()).revision, broke);
  EXPECT_EQ(answer.way_back.undo, 0U);
  EXPECT_THAT(answer.missing_rights, testing::Contains("patch configmaps in default"));

  change("carl", "configmaps", "settings", R"({"data":{"PORT":"80B1"}})");
  answer = why();
  EXPECT_EQ(answer.cause.value_or(Change()).revision, broke);
  EXPECT_EQ(answer.way_back.undo, 0U);
  EXPECT_THAT(text_, HasSubstr(R"(set PORT of configmap/settings back to "8080")"));
}

TEST_F(Why, AnswersAboutThePastAndAboutHealthyObjects) {
  run_pod("old");
  Options then;
  then.at = Revision(set_container("bob", "image", "api:typo"));
  block_new_pod("new", "ErrImagePull", "api:typo was not found");
  Explanation answer = why("ann", key("replicasets", "api"), then);
  EXPECT_EQ(answer.state, Explanation::State::kHealthy);
  EXPECT_EQ(answer.last_change.value_or(Change()).author, "bob");

  UserSource source(w_, "vic");
  auto all = explain_all(source, "default", {});
  ASSERT_TRUE(all) << all.error().message;
  ASSERT_EQ(all->problems.size(), 1U);
  EXPECT_EQ(all->problems[0].cause.value_or(Change()).revision, then.at.value());
  EXPECT_EQ(explain_all(source, "", {}).error().code, Code::kForbidden);
  UserSource admin(w_, "ann");
  EXPECT_EQ(explain_all(admin, "typo", {}).error().code, Code::kNotFound);
}

TEST_F(Why, FindsAChangeBehindAThousandWritesOfTheStatus) {
  run_pod("old");
  uint64_t broke = set_container("bob", "image", "api:typo");
  block_new_pod("new", "ErrImagePull", "api:typo was not found");
  for (int i = 1; i <= 1000; ++i) {
    ASSERT_TRUE(w_.patch("replicasets", "default", "api",
                         fmt::format(R"({{"status":{{"replicas":{}}}}})", i), "status"));
  }
  Options options;
  options.way_back = false;
  EXPECT_EQ(why("ann", key("replicasets", "api"), options).cause.value_or(Change()).revision,
            broke);
  EXPECT_LT(calls_, 50U);
}

TEST_F(Why, KeepsLongAndHostileTextWithinItsLines) {
  run_pod("old");
  std::string same(300, 'x');
  change("ann", "configmaps", "settings",
         fmt::format(R"({{"data":{{"PORT":"{}\nport=1"}}}})", same));
  run_pod("good");
  change("ann", "configmaps", "settings",
         fmt::format(R"({{"data":{{"PORT":"{}\nport=2"}}}})", same));
  add_pod("new", "n1");
  crash("new", fmt::format("\\u001b[2J\\n{0} {0} 'PORT'", same).c_str());
  why();
  EXPECT_THAT(text_, HasSubstr("port=2"));
  EXPECT_THAT(text_, Not(HasSubstr("\x1b")));
  remove("ann", "pods", "new");
  block_new_pod("a", "ErrImagePull", fmt::format("pull: {0}: {0}: not found", same));
  why();
  EXPECT_THAT(text_, HasSubstr("pull: …: not found"));
}

}  // namespace
}  // namespace kubus::explanation
