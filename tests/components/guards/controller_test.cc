// The controller of Guards. verdicts_test.cc has the cases of its verdict.
#include <gmock/gmock.h>

#include "bus/kit/feed.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/base/strings.h"
#include "services/history/inquiry/people.h"
#include "tests/components/guards/guarded_cluster.h"

namespace kubus::store::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;

constexpr const char* kConfirm = R"({"confirmSeconds":20})";

struct GuardController : ::testing::Test, GuardedCluster {};

TEST_F(GuardController, RestartsReadersAndRevertsTheCommandWithItsStatus) {
  put(guarded({config("web", "bad"), config("new", "x")}), "bob");
  run();
  EXPECT_EQ(state(), "Watching ");
  EXPECT_THAT(listed("watched"), ElementsAre("deployment/web"));
  EXPECT_THAT(listed("restarted"), ElementsAre("deployment/web"));
  boost::json::value first = restarts();
  EXPECT_FALSE(first.is_null());
  crash("web");
  run();
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_THAT(
      guard().text("status.message"),
      HasSubstr("it reverted the changes, because deployment/web got the Problem Crashing"));
  EXPECT_EQ(mode(), "good");
  EXPECT_FALSE(get("configmaps", "shop", "new"));
  EXPECT_NE(restarts(), first);
  EXPECT_TRUE(restarts("other").is_null());
  boost::json::value second = restarts();
  put({app("web", "web:1")}, "bob");
  EXPECT_EQ(restarts(), second);
  kit::EventView undo = event(version_of(get("configmaps", "shop", "web")));
  EXPECT_EQ(inquiry::author_name(undo), "bob's guard/g");
  EXPECT_EQ(event(version_of(guard()))->request_id()->str(), undo->request_id()->str());
}

TEST_F(GuardController, KeepsTheCommandDespiteOldAndForeignProblemsAndThenDisappears) {
  put({service("lost", "nothing")});
  run(40);
  put(guarded({app("web", "web:2"), service("lost", "still-nothing")}), "bob");
  run();
  EXPECT_THAT(listed("restarted"), ElementsAre());
  crash("other");
  run(58);
  EXPECT_EQ(state(), "Watching ");
  run(4);
  EXPECT_EQ(state(), "Kept NoProblem");
  EXPECT_EQ(image(), "web:2");
  uint64_t quiet = version_of(guard());
  run(3580);
  EXPECT_EQ(version_of(guard()), quiet);
  run(30);
  EXPECT_FALSE(guard());
}

TEST_F(GuardController, IsNotBlindedByAProblemOfRequests) {
  put({service("web", "web"), front("web")});
  requests_per_second = 10;
  run(20);
  behaviour["web:1"] = "500";
  run(20);
  ASSERT_EQ(get("problems", "shop", "ingress.front").text("spec.reason"), "RequestsFailing");
  requests_per_second = 0;
  put(guarded({front("missing")}), "bob");
  run(40);
  EXPECT_EQ(state(), "Reverted Problem");
}

TEST_F(GuardController, WatchesWhatSelectorsPoliciesQuotasAndBindingsAffect) {
  put({service("web", "web"),
       app("caller", "c:1", "", "deployments",
           R"("env":[{"name":"URL","value":"http://web:80"}],)"),
       {"ingresses", "front",
        R"({"spec":{"defaultBackend":{"service":{"name":"web","port":{"number":80}}}}})"}});
  auto watched = [&](GuardedWrite write) {
    put(guarded({std::move(write)}));
    run();
    std::vector<std::string> names = listed("watched");
    put({{"guards", "g", ""}});
    return names;
  };
  EXPECT_THAT(watched({"networkpolicies", "n",
                       R"({"spec":{"podSelector":{"matchLabels":{"app":"web"}}}})"}),
              UnorderedElementsAre("deployment/web", "deployment/caller"));
  EXPECT_THAT(watched(app("web", "web:2")),
              UnorderedElementsAre("deployment/web", "service/web", "deployment/caller"));
  EXPECT_THAT(watched(service("web", "typo")),
              UnorderedElementsAre("service/web", "ingress/front", "deployment/caller"));
  EXPECT_THAT(watched(binding("x", "view", "carol")), ElementsAre());
  EXPECT_EQ(watched({"rolebindings", "y", R"({"roleRef":{"kind":"ClusterRole","name":"view"},
      "subjects":[{"kind":"ServiceAccount","name":"default","namespace":"shop"}]})"})
                .size(),
            3U);
  put(guarded({{"resourcequotas", "q", R"({"spec":{"hard":{"pods":"1"}}})"}}));
  crash("web");  // no quota makes it crash
  run(5);
  EXPECT_EQ(state(), "Watching ");
  ASSERT_TRUE(remove("pods", "shop", string_in(pods("other").at(0).at("metadata"), "name")));
  run(10);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_FALSE(get("resourcequotas", "shop", "q"));
}

TEST_F(GuardController, LeavesWhatOthersHaveChangedSince) {
  put({config("a", "1"), config("b", "1")});
  put(guarded({config("a", "2"), config("b", "2"), config("c", "2"), app("web", "web:2")}), "bob");
  put({config("a", "3"), config("b", "3"), config("c", "3")}, "ann");
  put({config("b", "2")}, "ann");
  ASSERT_TRUE(patch("deployments", "shop", "web", R"({"spec":{"replicas":7}})"));
  run(3);
  crash("web");
  run();
  EXPECT_THAT(guard().text("status.message"), HasSubstr("in part"));
  EXPECT_THAT(listed("left"), UnorderedElementsAre("configmap/a", "configmap/b", "configmap/c"));
  EXPECT_EQ(mode("a") + mode("b") + mode("c"), "323");
  EXPECT_EQ(image(), "web:1");
  EXPECT_EQ(get("deployments", "shop", "web").at("spec.replicas"), 7);
}

TEST_F(GuardController, DeletesNoClaimAndNoObjectOfAnotherWriter) {
  const char* retention = R"("persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"},
      "volumeClaimTemplates":[{"metadata":{"name":"d"},"spec":{"accessModes":["ReadWriteOnce"],
      "resources":{"requests":{"storage":"1Gi"}}}}],)";
  put({app("db", "db:1", retention, "statefulsets")});
  put(guarded(
      {{"namespaces", "full", "{}"},
       claim("full"),
       {"configmaps", "c", "{}", "full"},
       {"namespaces", "empty", "{}"},
       app("new", "n:1"),
       config("new", "x"),
       config("owner", "x"),
       config("late", "x"),
       app("db", "db:1", fmt::format(R"({}"replicas":3,)", retention).c_str(), "statefulsets")},
      kConfirm));
  GuardedWrite of_third_replica = claim();  // no controller runs here that would create it
  of_third_replica.name = "d-db-2";
  put({claim("shop", owned_by("deployments", "new")),
       of_third_replica,
       app("late", "l:1"),
       {"secrets", "s", R"({"metadata":)" + owned_by("configmaps", "owner") + "}"}},
      "ann");
  run(25);
  EXPECT_EQ(state(), "Reverted NotConfirmed");
  // Readers of the Guard don't learn the names of objects outside of its namespace.
  EXPECT_THAT(listed("left"),
              UnorderedElementsAre("", "", "deployment/new", "configmap/new", "configmap/owner",
                                   "configmap/late", "statefulset/db"));
  EXPECT_THAT(boost::json::serialize(guard().object), ::testing::Not(HasSubstr("full")));
  EXPECT_TRUE(get("persistentvolumeclaims", "full", "data"));
  EXPECT_TRUE(get("secrets", "shop", "s"));
  EXPECT_FALSE(get("configmaps", "full", "c"));
  EXPECT_FALSE(get("namespaces", "", "empty"));
}

TEST_F(GuardController, KeepsAConfirmedCommandButGoesOnWatching) {
  put(guarded({config("web", "new")}, kConfirm), "bob");
  run();
  EXPECT_TRUE(restarts().is_null());
  EXPECT_TRUE(confirm("bob"));
  run();
  EXPECT_EQ(state(), "Kept Confirmed");
  put({{"guards", "g", ""}});
  put(guarded({config("web", "bad")}, R"({"confirmSeconds":20,"watchSeconds":60})"), "bob");
  EXPECT_TRUE(confirm("bob"));
  run(30);
  EXPECT_EQ(state(), "Watching ");
  crash("web");
  run();
  EXPECT_EQ(mode(), "new");
}

TEST_F(GuardController, RescuesAWriterFromTheirOwnBinding) {
  put(guarded({config("web", "bad"), {"rolebindings", "ann", ""}}, kConfirm), "ann");
  EXPECT_EQ(confirm("ann").code(), Code::kForbidden);
  run(25);
  EXPECT_EQ(state(), "Reverted NotConfirmed");
  EXPECT_EQ(mode(), "good");
  EXPECT_TRUE(may("ann", wire::Verb::List, "roles", "shop"));
}

constexpr const char* kEverything =
    R"([{"apiGroups":["*"],"apiVersions":["*"],"operations":["*"],"resources":["*/*"]}])";

std::vector<GuardedWrite> denying_policy() {
  return {{"validatingadmissionpolicies", "no",
           fmt::format(R"({{"spec":{{"matchConstraints":
              {{"resourceRules":{}}},"validations":[{{"expression":"false"}}]}}}})",
                       kEverything)},
          {"validatingadmissionpolicybindings", "no",
           R"({"spec":{"policyName":"no","validationActions":["Deny"]}})"}};
}

// No gateway runs that could call it.
GuardedWrite dead_webhook() {
  return {"validatingwebhookconfigurations", "dead",
          fmt::format(R"({{"webhooks":[{{
      "name":"dead.example.com","admissionReviewVersions":["v1"],"sideEffects":"None","timeoutSeconds":1,
      "clientConfig":{{"service":{{"namespace":"shop","name":"none"}}}},"rules":{}}}]}})",
                      kEverything)};
}

TEST_F(GuardController, RescuesAWriterFromTheirOwnPolicyAndWebhook) {
  grant("root", "", "root", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  std::vector<GuardedWrite> command = denying_policy();
  command.insert(command.end(), {dead_webhook(), config("web", "bad")});
  put(guarded(command, kConfirm), "root");
  EXPECT_FALSE(confirm("root"));
  run(25);
  EXPECT_EQ(guard().text("status.message"),
            "it reverted the changes, because they weren't confirmed in time");
  EXPECT_EQ(mode(), "good");
  EXPECT_TRUE(send({config("web", "next")}, "bob"));
}

TEST_F(GuardController, ObeysTheAdmissionOfOthers) {
  put(guarded({config("web", "bad")}, kConfirm), "bob");
  put(denying_policy());
  run(25);
  EXPECT_EQ(state(), "Failed NotConfirmed");
  EXPECT_THAT(listed("left"), ::testing::Contains("configmap/web"));
  EXPECT_EQ(mode(), "bad");
}

TEST_F(GuardController, WaitsForTheDeadWebhookOfOthers) {
  put(guarded({config("web", "bad")}, kConfirm), "bob");
  put({dead_webhook()});
  run(60);
  EXPECT_EQ(state(), "Reverting NotConfirmed");
  EXPECT_EQ(mode(), "bad");
  put({{"validatingwebhookconfigurations", "dead", ""}});
  run(15);
  EXPECT_EQ(state(), "Reverted NotConfirmed");
  EXPECT_EQ(mode(), "good");
}

TEST_F(GuardController, EndsIfSomebodyElseRemovesTheRights) {
  put(guarded({config("web", "bad")}), "bob");
  run();
  put({{"rolebindings", "bob", ""}}, "ann");
  crash("web");
  run();
  EXPECT_EQ(state(), "Failed Forbidden");
  EXPECT_EQ(mode(), "bad");
}

TEST_F(GuardController, SeesAFaultThatBeganWhileNoControllerRan) {
  put(guarded({app("web", "web:2")}), "bob");
  run(3);
  kill_controllers();
  crash("web");
  run(100);
  restart();
  start_controllers();
  run(5);
  EXPECT_EQ(image(), "web:1");
}

TEST_F(GuardController, WatchesOnAfterATimeWithoutControllers) {
  put(guarded({app("web", "web:2")}), "bob");
  run();
  kill_controllers();
  run(100);
  start_controllers();
  run(55);
  crash("web");
  run();
  EXPECT_EQ(image(), "web:1");
}

TEST_F(GuardController, RevertsNothingLongAfterItsHour) {
  kill_controllers();
  put(guarded({config("web", "new")}, kConfirm), "bob");
  run(4000);
  start_controllers();
  run(5);
  EXPECT_EQ(state(), "Failed Error");
  EXPECT_EQ(mode(), "new");
}

TEST_F(GuardController, RevertsASecondTryWhileTheProblemOfTheFirstLingers) {
  put({service("web", "typo")});
  run(40);
  put({service("web", "web")});
  ASSERT_TRUE(get("problems", "shop", "service.web"));
  put(guarded({service("web", "typo")}), "bob");
  run(40);
  EXPECT_EQ(state(), "Reverted Problem");
}

TEST_F(GuardController, AcceptsTheConfirmationOfACommandThatChangedNothing) {
  put(guarded({config("web", "good")}, kConfirm), "bob");
  run();
  EXPECT_TRUE(confirm("bob"));
  run();
  EXPECT_EQ(state(), "Kept NoChange");
}

TEST_F(GuardController, IgnoresProblemsThatUsersWrite) {
  put(guarded({app("web", "web:2")}), "bob");
  put({{"problems", "deployment.web", R"({"spec":{"reason":"Crashing"}})"}});
  run(65);
  EXPECT_EQ(state(), "Kept NoProblem");
}

TEST_F(GuardController, RestoresAWebhookTogetherWithWhatItWouldRefuse) {
  GuardedWrite webhook = dead_webhook();
  webhook.body = replaced(replaced(webhook.body, R"("*/*")", R"("configmaps")"),
                          R"("operations":["*"])", R"("operations":["CREATE"])");
  put({config("server", "x"), webhook});
  put(guarded({{webhook.resource, webhook.name, ""}, {"configmaps", "server", ""}}, kConfirm));
  run(25);
  EXPECT_EQ(state(), "Reverted NotConfirmed");
  EXPECT_EQ(mode("server"), "x");
  EXPECT_TRUE(get(webhook.resource, "", webhook.name));
}

TEST_F(GuardController, RescuesAWriterFromAPolicyThatTheyHaveTightened) {
  std::vector<GuardedWrite> loose = denying_policy();
  loose[0].body = replaced(loose[0].body, "false", "true");
  put(loose);
  put(guarded({denying_policy()[0], config("web", "bad")}, kConfirm));
  EXPECT_FALSE(send({config("web", "next")}));
  run(25);
  EXPECT_EQ(mode(), "good");
}

TEST_F(GuardController, DeletesWhatItCreatedAlthoughARestartIsRefused) {
  grant("eve", "shop", "eve",
        R"({"apiGroups":["","kubus.io"],"resources":["configmaps","guards"],"verbs":["*"]},
      {"apiGroups":["apps"],"resources":["deployments"],"verbs":["get","list"]})");
  put(guarded({config("web", "bad"), config("new", "x")}), "eve");
  run();
  EXPECT_THAT(listed("left", "note"),
              UnorderedElementsAre("its restart was refused", HasSubstr("statefulsets"),
                                   HasSubstr("daemonsets")));
  crash("web");
  run();
  EXPECT_EQ(mode(), "good");
  EXPECT_FALSE(get("configmaps", "shop", "new"));
}

TEST_F(GuardController, KeepsWhatAWatchedWorkloadHasBegunToUseAndTheDataOfVolumes) {
  auto volume = [](const char* policy) {
    return GuardedWrite{"persistentvolumes", "v",
                        fmt::format(R"({{"spec":{{"capacity":{{"storage":"1Gi"}},
        "accessModes":["ReadWriteOnce"],"hostPath":{{"path":"/v"}},"persistentVolumeReclaimPolicy":"{}"}}}})",
                                    policy)};
  };
  put({volume("Delete")});
  put(guarded({app("web", "web:2"), {"secrets", "s", "{}"}, volume("Retain")}, kConfirm));
  ASSERT_TRUE(patch("deployments", "shop", "web",
                    R"({"spec":{"template":{"spec":{"imagePullSecrets":[{"name":"s"}]}}}})"));
  run(25);
  EXPECT_EQ(image(), "web:1");
  EXPECT_TRUE(get("secrets", "shop", "s"));
  EXPECT_EQ(get("persistentvolumes", "", "v").text("spec.persistentVolumeReclaimPolicy"), "Retain");
}

TEST_F(GuardController, RunsAllGuardsThatANamespaceMayHave) {
  auto command = [](int i) {
    std::string name = fmt::format("g{}", i);
    return std::vector{config(name, "x"), {"guards", name, R"({"spec":{"confirmSeconds":20}})"}};
  };
  for (int i = 0; i < 50; ++i) put(command(i), "bob");
  EXPECT_THAT(send(command(50), "bob").message(), HasSubstr("50 Guards run"));
  run(30);
  EXPECT_EQ(list("guards", "shop", "", "status.state=Reverted").items.size(), 50U);
}

TEST(GuardKills, RevertOnceWhereverTheControllerDies) {
  for (int ms = 0;; ms += 3) {
    GuardedCluster c;
    c.behaviour["other:2"] = "crash";
    c.put(c.guarded({c.config("web", "bad"), c.app("other", "other:2")}), "bob");
    c.crash("other");
    c.world.run_for(std::chrono::milliseconds(ms));
    bool ended = c.state() == "Reverted Problem";
    c.kill_controllers();
    c.run();
    bool reverted = c.mode() == "good";
    ASSERT_EQ(c.state() == "Reverted Problem", reverted) << ms;
    if (reverted) c.put({c.config("web", "bad")}, "bob");
    c.start_controllers();
    c.run(5);
    ASSERT_EQ(c.mode(), reverted ? "bad" : "good") << ms;
    int restarts = 0;
    for (uint64_t at = GuardedCluster::version_of(c.guard()); at > 0; --at)
      restarts += text_of(c.event(at)->manager()) == "kubus-guard" ? 1 : 0;
    ASSERT_EQ(restarts, 2) << ms;
    if (ended) break;
    ASSERT_LT(ms, 500);
  }
}

TEST_F(GuardController, RevertsTheLargestCommand) {
  std::vector<GuardedWrite> command{config("web", "bad")};
  for (int i = 1; i < 511; ++i) command.push_back(config(fmt::format("c{}", i), "x"));
  put(guarded(command), "bob");
  run(5);
  crash("web");
  run(20);
  EXPECT_EQ(state(), "Reverted Problem");
  EXPECT_EQ(list("configmaps", "shop").items.size(), 1U);
}

}  // namespace
}  // namespace kubus::store::testing
