// The consequences that a plan reports, and what it shows to whom.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "schemas/bus/envelope_generated.h"
#include "tests/sim/plan/site.h"

namespace kubus::sim {
namespace {

using plan::Question;
using plan::Verdict;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using Texts = std::vector<std::string>;

// `pod` and `container` are further fields, each with a comma before it.
plan::Operation deployment(const std::string& place, int replicas, const std::string& pod = "",
                           const std::string& container = "") {
  return creation(
      "deployment/" + place,
      yaml_value("spec: {replicas: $1, selector: {matchLabels: {app: $2}}, template: "
                 "{metadata: {labels: {app: $2}}, spec: {containers: [{name: app, "
                 "image: 'web:1'$4}], automountServiceAccountToken: false$3}}}",
                 {std::to_string(replicas), place.substr(place.find('/') + 1), pod, container}));
}

plan::Operation service(const std::string& place) {
  return creation("service/" + place, yaml_value("spec: {selector: {app: $1}, ports: [{port: 80}]}",
                                                 {place.substr(place.find('/') + 1)}));
}

plan::Operation patch(const std::string& object, const std::string& text) {
  return merge_patch(object, yaml_value(text));
}

plan::Operation patch_container(const std::string& place, const std::string& fields) {
  return merge_patch(
      "deployment/" + place,
      yaml_value("spec: {template: {spec: {containers: [{name: app, image: 'web:2'$1}]}}}",
                 {fields}));
}

plan::Operation binding(const std::string& object, const std::string& role) {
  return creation(object, yaml_value("{roleRef: {kind: ClusterRole, name: $1}, subjects: [{kind: "
                                     "User, name: bob}]}",
                                     {role}));
}

Texts texts_in(const std::vector<plan::Consequence>& consequences) {
  Texts out;
  for (const plan::Consequence& c : consequences) out.push_back(c.text);
  return out;
}

class Report : public ::testing::Test {
 protected:
  Report() {
    bob_.user = "bob";
    bob_.groups = {"system:authenticated"};
    given({creation("namespace/shop"), creation("namespace/batch")});
  }

  void given(const Operations& operations) {
    Status written = site_.write(operations);
    ASSERT_TRUE(written) << written.error().message;
    site_.rest();
  }
  // Returns the texts of the consequences.
  Texts ask(const Question& question, bool as_bob = false) {
    auto answer = site_.plan(question, {.user = as_bob ? &bob_ : nullptr});
    EXPECT_TRUE(answer) << answer.error().message;
    answer_ = answer ? *answer : plan::Answer();
    return texts_in(answer_.consequences);
  }
  Texts write(const Operations& operations, bool as_bob = false) {
    return ask({.operations = operations}, as_bob);
  }
  std::string whole() const { return boost::json::serialize(plan::answer_json(answer_)); }

  Site site_{1, 3, std::chrono::seconds(10)};
  wire::IdentityT bob_;
  plan::Answer answer_;
};

constexpr const char* kOnFirstNode = ", nodeSelector: {kubernetes.io/hostname: n1}";
constexpr const char* kSpread =
    ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, "
    "whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: "
    "{app: web}}}]";

TEST_F(Report, NamesProblemsWithTheirCauseAndTheRoutes) {
  given(
      {deployment("shop/api", 3), deployment("shop/pay", 1), service("shop/pay"),
       creation("ingress/shop/shop",
                yaml_value("spec: {defaultBackend: {service: {name: pay, port: {number: 80}}}}"))});
  EXPECT_THAT(
      write({patch_container("shop/api", ", resources: {requests: {memory: 30Gi}}"),
             patch("service/shop/pay", "spec: {selector: {app: payments}}")}),
      ElementsAre("deployment/api: 1 of 4 Pods would fit on no node (3 Insufficient memory). The "
                  "rollout would stop.",
                  "service/pay would have no backends: no Pod has the labels app=payments. "
                  "ingress/shop uses it."));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
  EXPECT_THAT(whole(),
              HasSubstr(R"("path":"spec.selector.app","before":"pay","after":"payments")"));
  EXPECT_THAT(whole(), HasSubstr("whether the containers start"));
}

TEST_F(Report, DoesNotBlameTheChangeForWhatWasUnderWay) {
  given({deployment("shop/web", 2)});
  ASSERT_TRUE(site_.write({deployment("shop/big", 1, "", ", resources: {requests: {cpu: 9}}")}));
  EXPECT_THAT(write({patch_container("shop/web", "")}),
              ElementsAre("2 Pods of deployment/web would be replaced."));
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
  EXPECT_THAT(
      write({patch_container("shop/big", "")}),
      Contains(
          "The Problem of deployment/big (Unschedulable) may end, if the new containers work."));
}

TEST_F(Report, AnOpenProblemHidesNoNewFault) {
  given({deployment("shop/web", 1, "", ", envFrom: [{configMapRef: {name: a}}]")});
  EXPECT_THAT(write({patch_container("shop/web", ", envFrom: [{configMapRef: {name: b}}]")}),
              ElementsAre("deployment/web: new Pods would lack configuration (ConfigMap \"b\" "
                          "doesn't exist). It has a Problem already."));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
}

TEST_F(Report, SaysThatAnOpenProblemStaysOrGetsWorse) {
  given({deployment("shop/web", 4, "", ", resources: {requests: {cpu: 3}}")});
  EXPECT_THAT(write({patch("deployment/shop/web", "metadata: {labels: {team: a}}")}),
              ElementsAre("The Problem of deployment/web (Unschedulable) would stay."));
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
  EXPECT_THAT(ask({.type = Question::Type::kDrain, .node = "n1"}),
              Contains(HasSubstr("2 of 4 Pods would fit on no node")));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
}

TEST_F(Report, TellsAnOutageFromARepairOfAnOpenProblem) {
  auto with_cpu = [](const std::string& cpu) {
    return Operations{
        patch("deployment/shop/web", "spec: {strategy: {type: Recreate, rollingUpdate: null}}"),
        patch_container("shop/web", ", resources: {requests: {cpu: " + cpu + "}}")};
  };
  given({deployment("shop/web", 4, "", ", resources: {requests: {cpu: 3}}")});
  EXPECT_THAT(write(with_cpu("9")), Contains(HasSubstr("ready Pods would go from 3 to 0")));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
  given(with_cpu("9"));
  EXPECT_THAT(write(with_cpu("3")), Contains(HasSubstr("ready Pods would go from 0 to 3")));
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
}

TEST_F(Report, NamesLossesThatOpenNoProblem) {
  given(
      {creation("ingressclass/edge", yaml_value("spec: {controller: kubus.io/ingress}")),
       deployment("shop/web", 1,
                  ", volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]"),
       creation("pvc/shop/data",
                yaml_value(
                    "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")),
       service("shop/web"), binding("clusterrolebinding/system:ops", "view"),
       creation("ingress/shop/web", yaml_value("spec: {ingressClassName: edge, defaultBackend: "
                                               "{service: {name: web, port: {number: 80}}}}"))});
  EXPECT_THAT(write({deletion("ingressclass/edge"), deletion("clusterrolebinding/system:ops"),
                     patch("pvc/shop/data", "spec: {resources: {requests: {storage: 2Gi}}}")}),
              ElementsAre("ingress/web would no longer be served, because it has no IngressClass.",
                          HasSubstr("persistentvolumeclaim/data would grow"),
                          HasSubstr("system:ops would lose permissions")));
}

TEST_F(Report, DoesNotBlameTheChangeForADeadline) {
  given({creation(
      "job/batch/backup",
      yaml_value(
          "spec: {activeDeadlineSeconds: 120, template: {spec: {restartPolicy: Never, "
          "automountServiceAccountToken: false, containers: [{name: a, image: 'web:1'}]}}}"))});
  EXPECT_THAT(write({creation("configmap/shop/a")}), IsEmpty());
}

TEST_F(Report, LeavesACertificateToItsIssuer) {
  given({deployment("shop/web", 1), service("shop/web")});
  auto ingress = [](const std::string& annotations) {
    return creation("ingress/shop/web",
                    yaml_value("{metadata: {annotations: {$1}}, spec: {tls: [{secretName: tls}], "
                               "defaultBackend: {service: {name: web, port: {number: 80}}}}}",
                               {annotations}));
  };
  write({ingress("")});
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
  EXPECT_THAT(write({ingress("cert-manager.io/issuer: acme")}),
              ElementsAre(HasSubstr("may have a Problem")));
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
}

TEST_F(Report, ReportsARefusalOfTheStore) {
  write({deployment("shop/web", 1), deployment("shop/bad", -1)});
  EXPECT_EQ(answer_.verdict, Verdict::kRefused);
  ASSERT_EQ(answer_.refusals.size(), 1U);
  EXPECT_EQ(answer_.refusals[0].object.name, "bad");
}

TEST_F(Report, SeesAServiceWithoutBackendsForAMoment) {
  given({deployment("shop/web", 2), service("shop/web")});
  EXPECT_THAT(write({patch_container("shop/web", "")}), Not(Contains(HasSubstr("backends"))));
  given({patch("deployment/shop/web", "spec: {strategy: {type: Recreate, rollingUpdate: null}}")});
  EXPECT_THAT(write({patch_container("shop/web", "")}),
              Contains("service/web would have no backends for a moment."));
}

TEST_F(Report, WarnsOfPodsWhoseInputsChangeAndShowsNoSecret) {
  given({creation("configmap/shop/web", yaml_value("data: {a: one, b: two}")),
         creation("secret/shop/web", yaml_value("stringData: {token: hunter2}")),
         deployment("shop/web", 2, "",
                    ", envFrom: [{secretRef: {name: web}}], env: [{name: A, valueFrom: "
                    "{configMapKeyRef: {name: web, key: a}}}]")});
  EXPECT_THAT(write({patch("configmap/shop/web", "data: {b: three}")}), IsEmpty());
  EXPECT_THAT(write({patch("configmap/shop/web", "data: {a: null}")}),
              ElementsAre("2 Pods of deployment/web would not be able to start again without the "
                          "key a of configmap/web."));
  EXPECT_THAT(write({patch("secret/shop/web", "data: {token: c2VzYW1l}")}),
              ElementsAre("2 Pods of deployment/web would keep the old values of secret/web until "
                          "a restart."));
  EXPECT_THAT(whole(), HasSubstr(R"({"path":"data.token"})"));
  EXPECT_THAT(whole(), Not(HasSubstr("c2VzYW1l")));
}

TEST_F(Report, NamesWhatADeletionTakesWithIt) {
  given(
      {creation("pvc/shop/data", yaml_value("spec: {accessModes: [ReadWriteOnce], resources: "
                                            "{requests: {storage: 1Gi}}}")),
       deployment("shop/db", 1, ", volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]"),
       creation("configmap/shop/a"), creation("configmap/shop/b")});
  EXPECT_THAT(
      write({deletion("namespace/shop")}),
      ElementsAre(::testing::MatchesRegex("persistentvolumeclaim/data would be deleted. "
                                          "persistentvolume/.* deleted with its data.*"),
                  ::testing::MatchesRegex(".*configmap/a, configmap/b.* would be deleted too."),
                  "1 Pod of deployment/db would be deleted."));
  ASSERT_EQ(answer_.changes.size(), 1U);
  EXPECT_EQ(answer_.changes[0].action, plan::Change::Action::kDelete);
}

TEST_F(Report, NamesTheCallersThatAPolicyCutsOff) {
  given({deployment("shop/api", 1), service("shop/api"), deployment("shop/web", 1),
         deployment("shop/admin", 1), deployment("batch/report", 1),
         creation("ingress/shop/api",
                  yaml_value("spec: {defaultBackend: {service: {name: api, port: {number: 80}}}}")),
         binding("rolebinding/shop/bob", "admin")});
  Operations policy{creation("networkpolicy/shop/api",
                             yaml_value("spec: {podSelector: {matchLabels: {app: api}}, ingress: "
                                        "[{from: [{podSelector: {matchLabels: {app: web}}}]}]}"))};
  EXPECT_THAT(write(policy), ElementsAre("NetworkPolicies would cut connections to service/api "
                                         "from the Ingress controller, deployment/report -n batch "
                                         "and deployment/admin. ingress/api uses it."));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
  EXPECT_THAT(write(policy, true),
              ElementsAre("NetworkPolicies would cut connections to service/api from the Ingress "
                          "controller and deployment/admin. ingress/api uses it."));
  EXPECT_EQ(answer_.hidden, 0U);
  EXPECT_THAT(whole(), HasSubstr("connections of objects that you may not read"));
}

TEST_F(Report, NamesTheCallersThatAConfinementCutsOff) {
  given({deployment("shop/api", 1), service("shop/api"), deployment("batch/report", 1)});
  const Operations confine{
      patch("namespace/batch", "metadata: {labels: {kubus.io/confined: 'true'}}")};
  EXPECT_THAT(write(confine),
              ElementsAre(::testing::AllOf(HasSubstr("cut connections to service/api"),
                                           HasSubstr("deployment/report"),
                                           HasSubstr("kubus confine batch --except network"))));
  given({creation("networkpolicy/shop/api", yaml_value("spec: {podSelector: {}, ingress: [{}]}"))});
  EXPECT_THAT(write(confine), ElementsAre());
}

plan::Operation ingress_to(const std::string& place, const std::string& service) {
  return creation(
      "ingress/" + place,
      yaml_value("spec: {defaultBackend: {service: {name: $1, port: {number: 80}}}}", {service}));
}

TEST_F(Report, ARouteWithoutPodsIsAProblem) {
  given({deployment("shop/web", 1), service("shop/web"), deployment("shop/idle", 0),
         service("shop/idle")});
  Operations sleep{patch("deployment/shop/web", "spec: {replicas: 0}")};
  write(sleep);
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
  given({ingress_to("shop/web", "web")});
  write(sleep);
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
  EXPECT_THAT(
      write({patch("ingress/shop/web", "spec: {defaultBackend: {service: {name: idle}}}")}),
      ElementsAre("ingress/web would stop working: it leads to service/idle without a ready Pod."));
  EXPECT_THAT(write({ingress_to("shop/idle", "idle")}), IsEmpty());
}

TEST_F(Report, SeesAPortThatMovesUnderARoute) {
  given({deployment("shop/web", 1, "", ", ports: [{containerPort: 80}]"), service("shop/web"),
         ingress_to("shop/web", "web")});
  plan::Operation moved = patch_container("shop/web", ", ports: [{containerPort: 81}]");
  EXPECT_THAT(write({moved}), Contains(HasSubstr("ingress/web may stop working")));
  write({moved, patch("service/shop/web", "spec: {ports: [{port: 80, targetPort: 81}]}")});
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
  write({patch_container("shop/web", "")});
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
}

TEST_F(Report, SeesWhatTheNodesWouldRefuseToRoute) {
  given({deployment("shop/web", 1), service("shop/web"), ingress_to("shop/web", "web"),
         creation("ingressclass/edge", yaml_value("spec: {controller: kubus.io/ingress}")),
         patch("ingress/shop/web", "spec: {ingressClassName: edge}"),
         creation("gatewayclass/edge", yaml_value("spec: {controllerName: kubus.io/ingress}")),
         creation("gateway/shop/edge", yaml_value("spec: {gatewayClassName: edge, listeners: "
                                                  "[{name: a, protocol: HTTP, port: 80}]}")),
         creation("httproute/shop/web", yaml_value("spec: {parentRefs: [{name: edge}], rules: "
                                                   "[{backendRefs: [{name: web, port: 80}]}]}")),
         binding("rolebinding/shop/bob", "admin")});
  Operations typo{patch("ingress/shop/web",
                        "metadata: {annotations: {nginx.ingress.kubernetes.io/"
                        "whitelist-source-range: 10.0.0.0/88}}")};
  EXPECT_THAT(write(typo), ElementsAre(HasSubstr("refuses all requests")));
  EXPECT_THAT(write(typo, true), ElementsAre(HasSubstr("whitelist-source-range must be")));
  // A message that can name other objects stays concealed.
  EXPECT_THAT(
      write(
          {patch(
              "ingress/shop/web",
              "metadata: {annotations: {nginx.ingress.kubernetes.io/auth-tls-secret: other/ca}}")},
          true),
      ElementsAre("ingress/web would not be served, or only in part: RefNotPermitted."));
  for (const char* needed : {"service/shop/web", "gateway/shop/edge"})
    EXPECT_THAT(write({deletion(needed)}),
                Contains(HasSubstr("httproute/web would not be served")));
  given(typo);
  EXPECT_THAT(write({patch("ingress/shop/web", "metadata: {labels: {a: b}}")}), IsEmpty());
}

TEST_F(Report, SeesThatTheNextPodWouldBeRefused) {
  given({deployment("shop/web", 1)});
  Operations strict{patch("namespace/shop",
                          "metadata: {labels: {pod-security.kubernetes.io/enforce: restricted}}")};
  EXPECT_THAT(write(strict), ElementsAre(HasSubstr("next Pod of deployment/web would be refused")));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
  EXPECT_THAT(write({patch("namespace/shop",
                           "metadata: {labels: {pod-security.kubernetes.io/enforce: baseline}}")}),
              IsEmpty());
  given(strict);
  EXPECT_THAT(write({patch("namespace/shop", "metadata: {labels: {a: b}}")}), IsEmpty());
  EXPECT_THAT(write({deployment("shop/idle", 0)}), ElementsAre(HasSubstr("deployment/idle")));
}

TEST_F(Report, LetsARolloutWaitForItsOwnRoom) {
  given(
      {deployment("shop/web", 3, "",
                  ", resources: {requests: {cpu: 3}}, lifecycle: {preStop: {sleep: {seconds: 9}}}"),
       patch("deployment/shop/web",
             "spec: {minReadySeconds: 10, strategy: {rollingUpdate: {maxUnavailable: 1}}}")});
  EXPECT_THAT(write({patch_container("shop/web", ", resources: {requests: {cpu: 3}}")}),
              Contains(HasSubstr("have a Problem for")));
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
}

TEST_F(Report, WarnsOfASecondWriterOfAClaim) {
  const std::string mount = ", volumeMounts: [{name: v, mountPath: /data}]";
  given({creation("pvc/shop/data", yaml_value("spec: {accessModes: [ReadWriteOnce], resources: "
                                              "{requests: {storage: 1Gi}}}")),
         deployment("shop/db", 1,
                    ", volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]", mount)});
  auto warning = Contains(HasSubstr("A second Pod, of deployment/db, would write to"));
  EXPECT_THAT(write({patch_container("shop/db", mount)}), warning);
  given({patch("deployment/shop/db", "spec: {strategy: {type: Recreate, rollingUpdate: null}}")});
  EXPECT_THAT(write({patch_container("shop/db", mount)}), Not(warning));
  EXPECT_THAT(write({patch("deployment/shop/db", "spec: {replicas: 2}")}), warning);
}

plan::Operation budget(const std::string& place, const std::string& limit) {
  return creation("poddisruptionbudget/" + place,
                  yaml_value("spec: {$1, selector: {matchLabels: {app: web}}}", {limit}));
}

TEST_F(Report, WarnsOfBudgetsThatWouldBlockDrains) {
  given({deployment("shop/web", 2), budget("shop/web", "minAvailable: 1")});
  EXPECT_THAT(write({patch_container("shop/web", "")}), ElementsAre(HasSubstr("be replaced")));
  EXPECT_THAT(write({patch("deployment/shop/web", "spec: {replicas: 1}")}),
              Contains("poddisruptionbudget/web would allow no disruption, which blocks drains."));
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
  EXPECT_THAT(write({budget("shop/all", "maxUnavailable: 1")}),
              ElementsAre("Pods of deployment/web would have several budgets, which blocks drains: "
                          "poddisruptionbudget/all and poddisruptionbudget/web."));

  given({budget("shop/all", "minAvailable: 2")});
  EXPECT_THAT(write({patch_container("shop/web", "")}), ElementsAre(HasSubstr("be replaced")));
}

TEST_F(Report, WarnsOfQuotasWithoutRoom) {
  given({deployment("shop/web", 2, "", ", resources: {requests: {cpu: 400m}}"),
         creation("resourcequota/shop/team", yaml_value("spec: {hard: {pods: 4, cpu: 2}}"))});
  EXPECT_THAT(write({patch("resourcequota/shop/team", "spec: {hard: {pods: 3}}")}), IsEmpty());
  EXPECT_THAT(write({patch("resourcequota/shop/team", "spec: {hard: {cpu: 1}}")}),
              ElementsAre("resourcequota/team would leave no room for a rollout of "
                          "deployment/web."));
  given({patch("deployment/shop/web", "spec: {strategy: {rollingUpdate: {maxUnavailable: 1}}}")});
  EXPECT_THAT(write({patch("resourcequota/shop/team", "spec: {hard: {pods: 2}}")}),
              ElementsAre("resourcequota/team would be used up: pods."));
}

TEST_F(Report, WarnsOfTemplatesThatWouldNotReachThePods) {
  given({deployment("shop/web", 2)});
  Operations pause = {patch("deployment/shop/web", "spec: {paused: true}")};
  EXPECT_THAT(write(pause), ElementsAre("deployment/web would hold back later changes of its "
                                        "template, because it is paused."));
  given(pause);
  EXPECT_THAT(write({patch_container("shop/web", "")}),
              ElementsAre("The new template of deployment/web would not reach 2 Pods, because it "
                          "is paused."));
  EXPECT_THAT(write({patch("deployment/shop/web", "spec: {replicas: 3}")}),
              ElementsAre("1 Pod of deployment/web would start."));
}

TEST_F(Report, WarnsOfADaemonSetWithoutNodes) {
  given({patch("node/n1", "metadata: {labels: {logs: kept}}"),
         creation("daemonset/shop/agent",
                  yaml_value("spec: {selector: {matchLabels: {app: a}}, template: {metadata: "
                             "{labels: {app: a}}, spec: {nodeSelector: {logs: kept}, containers: "
                             "[{name: app, image: 'web:1'}], automountServiceAccountToken: "
                             "false}}}"))});
  EXPECT_THAT(write({patch("node/n1", "metadata: {labels: {logs: null}}")}),
              Contains(HasSubstr("would run on no node")));
  EXPECT_THAT(write({deletion("daemonset/shop/agent")}), Not(Contains(HasSubstr("no node"))));
}

TEST_F(Report, WarnsOfAnAutoscalerWithoutRequestsOnlyThoseWhoMayReadIt) {
  given({deployment("shop/web", 1, "", ", resources: {requests: {cpu: 100m}}"),
         creation("horizontalpodautoscaler/shop/web",
                  yaml_value("spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: "
                             "Deployment, name: web}}")),
         creation("clusterrole/deployer",
                  yaml_value("rules: [{apiGroups: ['', apps], resources: ['*'], verbs: ['*']}]")),
         binding("rolebinding/shop/bob", "deployer")});
  EXPECT_THAT(write({patch_container("shop/web", ", resources: {requests: {cpu: 200m}}")}),
              Not(Contains(HasSubstr("autoscaler"))));
  EXPECT_THAT(write({patch_container("shop/web", "")}),
              Contains("horizontalpodautoscaler/web would not be able to measure its Pods without "
                       "a request for cpu in container app."));
  EXPECT_THAT(write({patch_container("shop/web", "")}, true),
              Not(Contains(HasSubstr("autoscaler"))));
  EXPECT_EQ(answer_.hidden, 1U);
}

TEST_F(Report, WarnsOfAWebhookThatWouldRefuseForLackOfBackends) {
  auto gate = [](const std::string& policy) {
    return creation(
        "validatingwebhookconfiguration/gate",
        yaml_value("webhooks: [{name: gate.example.com, sideEffects: None, failurePolicy: $1, "
                   "admissionReviewVersions: [v1], clientConfig: {service: {namespace: shop, name: "
                   "gate}}, rules: [{apiGroups: [batch], apiVersions: [v1], operations: [CREATE], "
                   "resources: [jobs]}]}]",
                   {policy}));
  };
  auto warning = Contains(HasSubstr("would refuse the requests that it reviews"));
  EXPECT_THAT(write({gate("Fail")}), warning);
  EXPECT_THAT(write({gate("Ignore")}), IsEmpty());
  given({deployment("shop/gate", 1), service("shop/gate")});
  EXPECT_THAT(write({gate("Fail")}), IsEmpty());
  given({gate("Fail")});
  EXPECT_THAT(write({patch("deployment/shop/gate", "spec: {replicas: 0}")}), warning);
}

TEST_F(Report, ShowsAUserOfOneNamespaceOnlyACountOfTheRest) {
  given({binding("rolebinding/shop/bob", "admin"),
         creation("priorityclass/high", yaml_value("value: 100")),
         patch("node/n3", "spec: {taints: [{key: payroll, effect: NoSchedule}]}"),
         deployment("batch/report", 2, "", ", resources: {requests: {cpu: 3}}"),
         creation("validatingwebhookconfiguration/gate",
                  yaml_value("webhooks: [{name: gate.example.com, sideEffects: None, "
                             "admissionReviewVersions: [v1], clientConfig: {url: "
                             "'https://gate.invalid/'}, failurePolicy: Ignore, rules: [{apiGroups: "
                             "[apps], apiVersions: [v1], operations: [CREATE], resources: "
                             "[replicasets]}], namespaceSelector: {matchLabels: "
                             "{kubernetes.io/metadata.name: shop}}}]"))});
  Operations change{
      deployment("shop/api", 3, ", priorityClassName: high", ", resources: {requests: {cpu: 3}}")};
  EXPECT_THAT(write(change), Contains("2 Pods of deployment/report -n batch would be preempted."));
  for (const char* word : {"payroll", "gate.example.com"}) EXPECT_THAT(whole(), HasSubstr(word));

  EXPECT_THAT(write(change, true), Contains(HasSubstr("1 of 3 Pods would fit on no node")));
  EXPECT_EQ(answer_.hidden, 2U);  // the preemption, and the Problem that follows
  EXPECT_THAT(whole(), HasSubstr("what webhooks would do"));
  for (const char* word : {"batch", "report", "payroll", "n1", "n2", "n3", "gate.example.com"})
    EXPECT_THAT(whole(), Not(HasSubstr(word)));

  for (Question::Type type :
       {Question::Type::kDrain, Question::Type::kLose, Question::Type::kLoseEach}) {
    ask({.type = type, .node = "n1"}, true);
    EXPECT_EQ(answer_.verdict, Verdict::kRefused);
    EXPECT_THAT(whole(), Not(HasSubstr("report")));
  }
}

TEST_F(Report, APlannedBindingShowsNothingMore) {
  given({creation("clusterrole/binder",
                  yaml_value("rules: [{apiGroups: [rbac.authorization.k8s.io], resources: "
                             "[clusterrolebindings, clusterroles], verbs: [create, bind]}, "
                             "{apiGroups: [''], resources: [namespaces], verbs: [delete]}]")),
         binding("clusterrolebinding/binder", "binder"), deployment("batch/report", 1)});
  EXPECT_THAT(
      write({binding("clusterrolebinding/all", "cluster-admin"), deletion("namespace/batch")},
            true),
      IsEmpty());
  EXPECT_EQ(answer_.verdict, Verdict::kSafe);
  EXPECT_EQ(answer_.hidden, 2U);
}

TEST_F(Report, DrainsByTheRulesOfADrain) {
  given({deployment("shop/web", 3, kSpread),
         creation("pod/shop/bare", yaml_value("spec: {nodeName: n1, automountServiceAccountToken: "
                                              "false, containers: [{name: a, image: 'web:1'}]}"))});
  Question drain{.type = Question::Type::kDrain, .node = "n1"};
  ask(drain);
  EXPECT_THAT(whole(), HasSubstr("has no controller that replaces it"));
  drain.drain.force = true;
  EXPECT_THAT(ask(drain),
              ElementsAre("pod/bare -n shop would be evicted, and start nowhere else.",
                          "1 Pod of deployment/web -n shop would move to another node."));
  given({creation("pdb/shop/web",
                  yaml_value("spec: {minAvailable: 3, selector: {matchLabels: {app: web}}}"))});
  EXPECT_THAT(ask(drain),
              Contains("The drain of node/n1 would stop at a Pod of deployment/web -n shop: the "
                       "disruption budget web needs 3 healthy pods and has 3 currently."));
  EXPECT_EQ(answer_.verdict, Verdict::kProblems);
}

TEST_F(Report, ALossIsSurvivedOnlyWithAMajorityAndPodsThatServe) {
  auto verdicts = [&] {
    ask({.type = Question::Type::kLoseEach});
    std::vector<Verdict> out;
    for (const plan::Case& one : answer_.cases) out.push_back(one.verdict);
    return out;
  };
  auto member = [](const std::string& node) {
    return patch("node/" + node, "metadata: {labels: {node-role.kubernetes.io/control-plane: ''}}");
  };
  constexpr Verdict kSafe = Verdict::kSafe, kProblems = Verdict::kProblems;
  EXPECT_THAT(verdicts(), ElementsAre(kSafe, kSafe, kSafe));
  EXPECT_EQ(answer_.verdict, kProblems);  // the control plane is elsewhere
  given({member("n2")});
  EXPECT_THAT(verdicts(), ElementsAre(kSafe, kProblems, kSafe));
  EXPECT_THAT(whole(), HasSubstr("node/n2 carries the only store"));
  given({member("n3")});
  EXPECT_THAT(ask({.type = Question::Type::kLose, .node = "n3"}), Contains(HasSubstr("majority")));
  given({member("n1"), deployment("shop/web", 3, kSpread), service("shop/web"),
         deployment("shop/db", 1, ", nodeName: n1, tolerations: [{operator: Exists}]")});
  EXPECT_THAT(verdicts(), ElementsAre(kProblems, kSafe, kSafe));
}

TEST_F(Report, SaysMayIfTheSchedulerDecides) {
  // `free` may take the only node on which `bound` can run, which starts later.
  std::string requests = ", resources: {requests: {cpu: 3}}";
  given(
      {deployment("shop/bound", 1,
                  std::string(kOnFirstNode) +
                      ", affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
                      "[{topologyKey: kubernetes.io/os, labelSelector: {matchLabels: {app: "
                      "free}}}]}}",
                  requests)});
  EXPECT_THAT(write({deployment("shop/free", 1, "", requests)}),
              Contains("1 Pod of deployment/bound may start."));
}

TEST_F(Report, RehearsesWhatAWebhookHasChanged) {
  given({creation("mutatingwebhookconfiguration/sidecar")});
  plan::Operation web = deployment("shop/web", 1);
  web.admitted = deployment("shop/web", 1, "", ", resources: {requests: {cpu: 9}}").body;
  EXPECT_THAT(write({web}), ElementsAre(HasSubstr("Insufficient cpu")));
}

TEST_F(Report, NamesOnlyWebhooksThatNoDryRunHasAsked) {
  auto webhook = [](const std::string& resource) {
    return creation(
        "validatingwebhookconfiguration/" + resource,
        yaml_value("webhooks: [{name: $1.example.com, sideEffects: None, admissionReviewVersions: "
                   "[v1], clientConfig: {url: 'https://$1.invalid/'}, rules: [{apiGroups: [apps], "
                   "apiVersions: [v1], operations: [CREATE], resources: [$1]}]}]",
                   {resource}));
  };
  given({webhook("deployments"), webhook("replicasets")});
  plan::Operation web = deployment("shop/web", 1);
  write({web});
  EXPECT_THAT(whole(), HasSubstr("deployments.example.com"));
  web.admitted = web.body;
  write({web});
  EXPECT_THAT(whole(), Not(HasSubstr("deployments.example.com")));
  EXPECT_THAT(whole(), HasSubstr("replicasets.example.com"));
}

TEST_F(Report, ATimeoutNamesWhatIsNotAtRest) {
  given({creation("clusterrole/creator",
                  yaml_value("rules: [{apiGroups: [apps], resources: [deployments], verbs: "
                             "[create]}]")),
         binding("clusterrolebinding/creator", "creator")});
  Question question{.operations = {deployment("shop/web", 1, ", schedulerName: other")}};
  auto failure = [&](const rehearsal::Asker& asker, const rehearsal::Limits& limits) {
    auto answer = site_.plan(question, asker, limits);
    return answer ? "" : answer.error().message;
  };
  rehearsal::Limits brief{.virtual_time = std::chrono::minutes(3)};
  EXPECT_THAT(failure({}, brief), HasSubstr("within 3m; deployment/web wasn't at rest"));
  EXPECT_THAT(failure({.user = &bob_}, brief), ::testing::EndsWith("within 3m"));

  given({binding("clusterrolebinding/all", "cluster-admin")});
  question.operations = {deployment("shop/web", 1000, ", schedulerName: other")};
  int calls = 0;
  EXPECT_EQ(failure({.user = &bob_}, {.expired = [&] { return ++calls > 8000; }}),
            "the rehearsal ran out of time; deployment/web wasn't at rest");
}

TEST_F(Report, ManyNewPodsGetOneTrial) {
  EXPECT_THAT(write({deployment("shop/web", 2000, "", ", resources: {requests: {cpu: 1}}")}),
              Contains(HasSubstr("fit on no node")));
  EXPECT_THAT(whole(), HasSubstr("there are too many Pods"));
}

}  // namespace
}  // namespace kubus::sim
