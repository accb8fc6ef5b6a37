#include "cli/import/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "cli/import/holds.h"
#include "schemas/lib/codec/yaml.h"

namespace kubus::cli::moving {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// `lines`: an object in each, or in several if those after the first are indented.
Inventory cluster(const std::string& lines) {
  std::string yaml;
  for (size_t i = 0; i < lines.size(); ++i)
    yaml += lines.compare(i, 2, "\n{") == 0 ? "\n---\n" : lines.substr(i, 1);
  auto documents = codec::parse_yaml(yaml);
  std::vector<json::value> values;
  for (codec::Document& document : documents.value()) values.push_back(std::move(document.value));
  return inventory_of(std::move(values), schema::builtin_registry());
}

const std::string kNode = R"(
{apiVersion: v1, kind: Node, metadata: {name: new, labels: {kubernetes.io/hostname: new}}})";
const std::string kFiles = R"(
{apiVersion: v1, kind: Namespace, metadata: {name: kube-system, uid: old-cluster}}
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0,
  annotations: {pv.kubernetes.io/bound-by-controller: "yes"}}, spec: {volumeName: v}}
{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: {
  persistentVolumeReclaimPolicy: Delete, hostPath: {path: /files/, type: DirectoryOrCreate},
  claimRef: {namespace: default, name: data-db-0, uid: u}, nodeAffinity: {required: {nodeSelectorTerms:
  [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [pi]}]}]}}}})";
const std::string kUsesClaim =
    "{volumes: [{name: d, persistentVolumeClaim: {claimName: data-db-0}}]}";

std::string database(int replicas) {
  return "\n{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {"
         "volumeClaimTemplates: [{metadata: {name: data}}], replicas: " +
         std::to_string(replicas) + "}}";
}

class Import : public testing::Test {
 protected:
  void plan(const std::string& old, const std::string& here = kNode,
            const PlanOptions& options = {}) {
    old_ = cluster(old);
    here_ = cluster(here);
    plan_ = plan_import(old_, here_, options);
  }
  const Step& step(const std::string& name) const {
    for (const Step& step : plan_.steps) {
      if (step.item->name() == name) return step;
    }
    throw std::out_of_range(name);
  }
  std::string field(const std::string& name, const char* path) const {
    return json::serialize(at_path(step(name).manifest, path));
  }
  std::vector<std::string> names(std::initializer_list<Verdict> verdicts) const {
    std::vector<std::string> out;
    for (const Step& step : plan_.steps) {
      if (std::ranges::count(verdicts, step.verdict) > 0) out.push_back(step.item->name());
    }
    return out;
  }
  std::vector<std::string> coming() const {
    return names({Verdict::kAsItIs, Verdict::kTranslated});
  }

  // Returns what --finish does with the object after the plan was carried out.
  Release finish(const std::string& name, const std::optional<std::string>& old,
                 bool stopped = false) {
    std::vector<json::value> created;
    for (const Step& step : plan_.steps) {
      if (step.is_new()) created.push_back(step.manifest);
    }
    imported_ = inventory_of(created, schema::builtin_registry());
    for (const Item* node : here_.starting_with("nodes/")) imported_.add(node->object);
    Inventory now = cluster(old.value_or(""));
    auto check = [&](const std::string& path) { return has_files_ ? "" : path + " is empty"; };
    for (Release& release : plan_releases(
             {imported_, old ? &now : nullptr, stopped, "new", accepted_, check, "NOW"})) {
      if (release.item->name() == name) return release;
    }
    throw std::out_of_range(name);
  }

  Inventory old_, here_, imported_;
  ImportPlan plan_;
  bool has_files_ = true;
  std::set<std::string> accepted_;
};

const std::string kSet = "statefulsets.apps/default/db",
                  kClaim = "persistentvolumeclaims/default/data-db-0";

TEST_F(Import, BindsClaimsToTheirFiles) {
  plan(kFiles + database(1));
  EXPECT_EQ(field(kClaim, "/spec/volumeName"), R"("v")");
  std::string volume = field("persistentvolumes/v", "/spec");
  for (const char* part : {R"("Retain")", R"("type":"Directory")", R"("values":["new"])"})
    EXPECT_THAT(volume, HasSubstr(part));
  EXPECT_EQ(field("persistentvolumes/v", "/spec/claimRef/uid"), "null");
  EXPECT_EQ(field(kSet, "/spec/replicas"), "0");
}

TEST_F(Import, DoesNotGuessAmongSeveralNodes) {
  std::string two =
      kNode +
      "\n{apiVersion: v1, kind: Node, metadata: {name: b, labels: {kubernetes.io/hostname: b}}}";
  plan(kFiles + database(1), two);
  EXPECT_THAT(plan_.warnings, Contains(HasSubstr("--node pi=NAME")));
  EXPECT_THAT(finish(kSet, kFiles).obstacles, ElementsAre(HasSubstr("has its files on pi")));
  plan(kFiles + database(1), two, {.nodes = {{"pi", "b"}}});
  EXPECT_THAT(finish(kSet, kFiles).obstacles, ElementsAre(HasSubstr("--accept /files")));
  accepted_ = {"/files"};
  EXPECT_THAT(finish(kSet, kFiles).obstacles, IsEmpty());
}

TEST_F(Import, WaitsWhileATaintKeepsPodsFromTheirVolume) {
  auto tainted = [](const std::string& taint) {
    return kNode.substr(0, kNode.size() - 1) + ", spec: {taints: [{" + taint + "}]}}";
  };
  for (const std::string effect : {"NoSchedule", "NoExecute"}) {
    plan(kFiles + database(1), tainted("key: role, effect: " + effect));
    auto remedy = HasSubstr("`kubectl taint node new role:" + effect + "-`");
    EXPECT_THAT(plan_.warnings, Contains(remedy));
    EXPECT_THAT(finish(kSet, kFiles).obstacles, ElementsAre(remedy));
  }
  plan(kFiles + database(1), tainted("key: node.kubernetes.io/unschedulable, effect: NoSchedule"));
  EXPECT_THAT(finish(kSet, kFiles).obstacles, ElementsAre(HasSubstr("uncordon")));
  std::string tolerant = database(1);
  tolerant.insert(tolerant.find("replicas"),
                  "template: {spec: {tolerations: [{key: role, operator: Exists}]}}, ");
  for (const char* taint : {"key: role, effect: NoSchedule", "key: b, effect: PreferNoSchedule"}) {
    plan(kFiles + tolerant, tainted(taint));
    EXPECT_THAT(plan_.warnings, testing::Not(Contains(HasSubstr("taint"))));
    EXPECT_THAT(finish(kSet, kFiles).obstacles, IsEmpty());
  }
}

TEST_F(Import, SaysThatNodeDoesNotChangeWhatWasImported) {
  std::string old = kFiles + R"(
{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeSelector: {kubernetes.io/hostname: pi}}})";
  plan(old, "");
  std::string here = kNode;
  for (const Step& step : plan_.steps) {
    if (step.is_new()) here += "\n" + json::serialize(step.manifest);
  }
  plan(old, here, {.nodes = {{"pi", "new"}}});
  EXPECT_THAT(plan_.obstacles,
              ElementsAre(HasSubstr("`kubus delete -n default pvc/data-db-0 pv/v`")));
  EXPECT_THAT(plan_.warnings, Contains(HasSubstr("volumes need the node pi")));
  EXPECT_THAT(plan_.warnings, Contains(HasSubstr("pods/default/p was imported before")));
  plan(old, here, {.nodes = {{"pi", "pi"}}});
  EXPECT_THAT(plan_.obstacles, IsEmpty());
}

TEST_F(Import, NamesUnservedIngressClassesAndKeepsOneDefault) {
  auto default_class = [](const std::string& name, const std::string& controller) {
    return "\n{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: " + name +
           ", annotations: {ingressclass.kubernetes.io/is-default-class: 'true'}}, "
           "spec: {controller: " +
           controller + "}}";
  };
  std::string old = default_class("traefik", "traefik.io/ingress-controller") + R"(
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}, spec: {ingressClassName: traefik}}
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: b, annotations: {kubernetes.io/ingress.class: gone}}}
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: c}, spec: {ingressClassName: kubus}})";
  std::string name = "ingressclasses.networking.k8s.io/traefik";
  plan(old, default_class("kubus", "kubus.io/ingress"));
  EXPECT_THAT(plan_.warnings, ElementsAre(HasSubstr("class gone"), HasSubstr("class traefik")));
  EXPECT_THAT(field(name, "/metadata"), testing::Not(HasSubstr("is-default")));
  plan(old);
  EXPECT_THAT(field(name, "/metadata"), HasSubstr("is-default"));
}

TEST_F(Import, LeavesOutK3sButNotWhatUsersAddedToIt) {
  std::string addon =
      "objectset.rio.cattle.io/owner-gvk: 'k3s.cattle.io/v1, Kind=Addon', "
      "objectset.rio.cattle.io/owner-name";
  std::string traefik =
      "annotations: {meta.helm.sh/release-name: traefik, meta.helm.sh/release-namespace: "
      "kube-system}";
  plan(R"(
{apiVersion: apps/v1, kind: Deployment, metadata: {name: local-path-provisioner, namespace: kube-system,
  annotations: {)" +
       addon + R"(: local-storage}}}
{apiVersion: v1, kind: ConfigMap, metadata: {name: mine, namespace: kube-system, annotations: {)" +
       addon + R"(: mine}}}
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: rancher.io/local-path, metadata: {name: local-path,
  annotations: {storageclass.kubernetes.io/is-default-class: "true", )" +
       addon + R"(: local-storage}}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: traefik, namespace: kube-system, )" +
       traefik + R"(},
  spec: {template: {spec: {containers: [{image: rancher/mirrored-library-traefik}]}}}}
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: traefik, )" +
       traefik + R"(}}
{apiVersion: v1, kind: Secret, metadata: {name: r.v1, namespace: kube-system, labels: {owner: helm, name: traefik}}}
{apiVersion: v1, kind: Secret, metadata: {name: pi.node-password.k3s, namespace: kube-system}}
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: svclb-a, labels: {svccontroller.k3s.cattle.io/svcname: a}}}
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: calico-node, namespace: kube-system}}
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: helmcharts.helm.cattle.io},
  spec: {group: helm.cattle.io, names: {kind: HelmChart, plural: helmcharts}, versions: [{name: v1}]}}
{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: blog}})");
  EXPECT_THAT(coming(), ElementsAre("ingressclasses.networking.k8s.io/traefik",
                                    "storageclasses.storage.k8s.io/local-path",
                                    "configmaps/kube-system/mine"));
  EXPECT_THAT(names({Verdict::kCannotCome}), ElementsAre("helmcharts.helm.cattle.io/blog"));
  EXPECT_EQ(field(coming()[0], "/spec/controller"), R"("kubus.io/ingress")");
  EXPECT_EQ(field(coming()[1], "/provisioner"), R"("kubus.io/local")");
  EXPECT_THAT(field(coming()[1], "/metadata"), testing::Not(HasSubstr("is-default")));
}

TEST_F(Import, CreatesCustomObjectsBeforeOperatorsAndWebhooksLast) {
  plan(R"(
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: w}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: operator}}
{apiVersion: a.io/v1, kind: Backup, metadata: {name: b, generation: 7}, status: {observedGeneration: 7}}
{apiVersion: v1, kind: Secret, metadata: {name: s, ownerReferences: [{kind: Backup, controller: true}]}}
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: backups.a.io},
  spec: {group: a.io, names: {kind: Backup, plural: backups}, versions: [{name: v1}]}})");
  EXPECT_THAT(coming(), ElementsAre(HasSubstr("definitions"), "secrets/default/s", "backups.a.io/b",
                                    HasSubstr("operator"), HasSubstr("webhook")));
  EXPECT_EQ(json::serialize(step("backups.a.io/b").status), R"({"observedGeneration":1})");
}

TEST_F(Import, NamesWhatCannotCome) {
  plan(R"(
{apiVersion: a.io/v1, kind: Widget, metadata: {name: w}}
{apiVersion: batch/v1, kind: Job, metadata: {name: bad}, status: {conditions: 5}}
{apiVersion: v1, kind: ConfigMap, metadata: {name: newer}, future: 1}
{apiVersion: v1, kind: Pod, metadata: {name: once}, spec: {restartPolicy: Never}}
{apiVersion: v1, kind: PersistentVolume, metadata: {name: "e\e"}, spec: {awsElasticBlockStore: {volumeID: x}}})");
  std::string text = plan_text(plan_, old_, false);
  EXPECT_THAT(text, HasSubstr("doesn't have: future"));
  for (const char* name :
       {"Widget of a.io/v1", "jobs.batch/default/bad", "pods/default/once", "persistentvolumes/e"})
    EXPECT_THAT(text.substr(text.find("Can't come")), HasSubstr(name));
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
}

TEST_F(Import, RefusesWhatWouldStartOnOtherFiles) {
  plan(database(1));
  EXPECT_THAT(plan_.obstacles, ElementsAre(HasSubstr("include none")));
  std::string own =
      kNode + "\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0}}";
  plan(kFiles + database(1), own);
  EXPECT_THAT(plan_.obstacles, ElementsAre(HasSubstr("exists here with other files")));
  plan(kFiles + database(1), own, {.skipped = {"namespaces/default"}});
  EXPECT_THAT(plan_.obstacles, IsEmpty());
  EXPECT_THAT(coming(), IsEmpty());
  plan(kFiles, kNode, {.skipped = {"namespaces/typo"}});
  EXPECT_THAT(plan_.obstacles, ElementsAre(HasSubstr("matches no object")));
  plan(kFiles + database(2));
  EXPECT_THAT(finish(kSet, kFiles).obstacles, ElementsAre(HasSubstr("data-db-1 doesn't exist")));
}

TEST_F(Import, FinishWaitsForEveryOldUserOfTheFiles) {
  plan(kFiles + database(1));
  EXPECT_THAT(finish(kSet, kFiles + database(1)).obstacles,
              ElementsAre(HasSubstr("scale it to 0")));
  std::string stopped = kFiles + database(0);
  for (const std::string& user : {"\n{apiVersion: v1, kind: Pod, metadata: {name: p, "
                                  "deletionTimestamp: '2026-01-01T00:00:00Z'}, spec: " +
                                      kUsesClaim + "}",
                                  "\n{apiVersion: batch/v1, kind: CronJob, metadata: {name: c}, "
                                  "spec: {jobTemplate: {spec: {template: {spec: " +
                                      kUsesClaim + "}}}}}",
                                  std::string(R"(
{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: other}, spec: {volumes: [{name: d, hostPath: {path: /files}}],
  containers: [{volumeMounts: [{name: d}]}]}})")}) {
    for (const std::string& name : {kSet, kClaim})
      EXPECT_THAT(finish(name, stopped + user).obstacles, ElementsAre(HasSubstr("still runs")))
          << user;
  }
  Release release = finish(kSet, stopped);
  EXPECT_THAT(release.obstacles, IsEmpty());
  EXPECT_EQ(at_path(release.patch, "/spec/replicas"), 1);
}

TEST_F(Import, FinishNeedsTheRightClusterAndFiles) {
  plan(kFiles + database(1));
  EXPECT_THAT(finish(kSet, kNode).obstacles, ElementsAre(HasSubstr("another cluster")));
  EXPECT_THAT(finish(kSet, std::nullopt, true).obstacles, IsEmpty());
  has_files_ = false;
  EXPECT_THAT(finish(kSet, std::nullopt, true).obstacles, ElementsAre("/files is empty"));
  accepted_ = {"/files"};
  EXPECT_THAT(finish(kSet, kFiles).obstacles, IsEmpty());
}

TEST_F(Import, RefusesWorkloadsWithoutTheirBoundClaims) {
  for (const std::string& skipped : {kClaim, std::string("persistentvolumeclaims")}) {
    for (int replicas : {0, 1}) {
      plan(kFiles + database(replicas), kNode, {.skipped = {skipped}});
      EXPECT_THAT(plan_.obstacles, ElementsAre(HasSubstr(kSet + " needs " + kClaim)));
    }
  }
  plan(kFiles + database(1), kNode, {.skipped = {kClaim, kSet}});
  EXPECT_THAT(plan_.obstacles, IsEmpty());
  std::string claim = "\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-";
  plan(kFiles + database(1), kNode + claim + "0}}", {.skipped = {kClaim}});
  EXPECT_THAT(plan_.obstacles, IsEmpty());
  plan(kFiles + database(2) + claim + "1}, spec: 5}");
  EXPECT_THAT(plan_.obstacles, ElementsAre(HasSubstr("data-db-1")));

  std::string operated = R"(
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: dbs.a.io},
  spec: {group: a.io, names: {kind: Db, plural: dbs}, versions: [{name: v1}]}}
{apiVersion: a.io/v1, kind: Db, metadata: {name: d, uid: d1}}
{apiVersion: v1, kind: Pod, metadata: {name: p, ownerReferences: [{kind: Db, uid: d1, controller: true}]},
  spec: )";
  plan(kFiles + operated + kUsesClaim + "}", kNode, {.skipped = {kClaim}});
  EXPECT_THAT(plan_.obstacles, ElementsAre(HasSubstr("dbs.a.io/d needs " + kClaim)));
}

TEST_F(Import, NamesWorkloadsThatArriveStopped) {
  plan(kFiles + database(0));
  EXPECT_THAT(plan_.warnings, Contains(HasSubstr(kSet)));
  plan(kFiles + database(1));
  EXPECT_THAT(plan_.warnings, testing::Not(Contains(HasSubstr(kSet))));
}

TEST_F(Import, FinishRecognizesAClusterWithoutIdentityByItsObjects) {
  auto claim = [](const std::string& uid) {
    return "\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0, uid: '" +
           uid + "'}}";
  };
  plan(claim("b") + database(1));
  for (const std::string& name : {kSet, kClaim}) {
    EXPECT_THAT(finish(name, claim("a") + database(0)).obstacles,
                ElementsAre(HasSubstr("--stopped")));
    EXPECT_THAT(finish(name, claim("a"), true).obstacles, IsEmpty());
    EXPECT_THAT(finish(name, claim("b")).obstacles, IsEmpty());
  }
  plan(claim(""));
  EXPECT_THAT(finish(kClaim, claim("")).obstacles, ElementsAre(HasSubstr("--stopped")));
}

TEST_F(Import, FinishDoesNotTakeAnUnreadablePodForGone) {
  plan(kFiles + database(1));
  std::string pod = "\n{apiVersion: v1, kind: Pod, metadata: {name: db-0}, spec: 5}";
  for (bool stopped : {false, true}) {
    EXPECT_THAT(finish(kSet, kFiles + pod, stopped).obstacles,
                ElementsAre(HasSubstr("pods/default/db-0")));
  }
}

TEST_F(Import, HoldsWorkloadsWithWritableInlineVolumes) {
  auto on_csi = [](const std::string& name, const std::string& csi) {
    return "\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name +
           "}, spec: {replicas: 2, template: {spec: {containers: [{volumeMounts: [{name: d}]}], "
           "volumes: [{name: d, csi: {" +
           csi + "}}]}}}}";
  };
  std::string share = "driver: smb, volumeAttributes: {source: a}",
              name = "deployments.apps/default/db";
  plan(kFiles + on_csi("db", share) + on_csi("web", "driver: secrets, readOnly: true"));
  EXPECT_EQ(field("deployments.apps/default/web", "/spec/replicas"), "2");
  ASSERT_EQ(field(name, "/spec/replicas"), "0");
  EXPECT_THAT(finish(name, kFiles + on_csi("other", share)).obstacles,
              ElementsAre(HasSubstr("still runs")));
  EXPECT_THAT(finish(name, kFiles + on_csi("other", "driver: smb")).obstacles, IsEmpty());
}

TEST_F(Import, HoldsEveryKindThatWritesToFiles) {
  auto on_host = [](const std::string& name, const std::string& path) {
    return "\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name +
           "}, spec: {replicas: 2, template: {spec: {containers: [{volumeMounts: [{name: d}]}], "
           "volumes: [{name: d, hostPath: {path: " +
           path + "}}]}}}}";
  };
  plan(kFiles + on_host("db", "/srv/db") + on_host("logs", "/var/log/pods") +
       "\n{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: " + kUsesClaim + "}" +
       "\n{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: d}, spec: {template: {spec: " +
       kUsesClaim + "}}}");
  EXPECT_EQ(field("deployments.apps/default/db", "/spec/replicas"), "0");
  EXPECT_EQ(field("deployments.apps/default/logs", "/spec/replicas"), "2");
  EXPECT_THAT(field("pods/default/p", "/spec/schedulingGates"), HasSubstr(kHeld));
  EXPECT_THAT(field("daemonsets.apps/default/d", "/spec/template/spec/nodeSelector"),
              HasSubstr(kHeld));
}

TEST_F(Import, RunsNoJobTwice) {
  std::string job = "\n{apiVersion: batch/v1, kind: Job, metadata: {name: j, uid: j1}, ",
              name = "jobs.batch/default/j";
  std::string finished = job + "status: {conditions: [{type: Complete, status: 'True'}]}}";
  plan(finished);
  EXPECT_EQ(field(name, "/spec/suspend"), "true");
  EXPECT_THAT(json::serialize(step(name).status), HasSubstr("SuccessCriteriaMet"));

  plan(job + "spec: {}}");
  EXPECT_EQ(field(name, "/spec/suspend"), "true");
  EXPECT_THAT(finish(name, job + "spec: {}}").obstacles, ElementsAre(HasSubstr("suspend it")));
  EXPECT_EQ(at_path(finish(name, job + "spec: {suspend: true}}").patch, "/spec/suspend"), false);
  EXPECT_FALSE(finish(name, finished).status.is_null());
  for (const std::string& old : {finished, kNode})
    EXPECT_TRUE(at_path(finish(name, old, true).patch, "/spec").is_null());
}

TEST_F(Import, ResumesCronJobsAfterTheirLastOldRun) {
  std::string cron = "\n{apiVersion: batch/v1, kind: CronJob, metadata: {name: c, uid: c1}, ",
              name = "cronjobs.batch/default/c";
  std::string run =
      "\n{apiVersion: batch/v1, kind: Job, metadata: {name: c-1, ownerReferences: [{apiVersion: "
      "batch/v1, kind: CronJob, uid: c1}]}}";
  plan(cron + "spec: {}}" + run);
  EXPECT_THAT(coming(), ElementsAre(name));
  EXPECT_EQ(field(name, "/spec/suspend"), "true");
  std::string suspended =
      cron + "spec: {suspend: true}, status: {lastScheduleTime: '2026-01-01T00:00:00Z'}}";
  EXPECT_THAT(finish(name, suspended + run).obstacles, ElementsAre(HasSubstr("c-1")));
  EXPECT_EQ(text_in(finish(name, suspended).status, "lastScheduleTime"), "2026-01-01T00:00:00Z");
  plan(suspended);
  EXPECT_EQ(step(name).verdict, Verdict::kAsItIs);
}

TEST_F(Import, TranslatesWhatWasWrittenForTraefikOrNamesIt) {
  auto ingress = [](const std::string& name, const std::string& middlewares) {
    return "\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: " + name +
           ", annotations: {traefik.ingress.kubernetes.io/router.middlewares: '" + middlewares +
           "'}}, spec: {tls: [{hosts: [a.example]}]}}";
  };
  plan(R"(
{apiVersion: apps/v1, kind: Deployment, metadata: {name: traefik, namespace: kube-system},
  spec: {template: {spec: {containers: [{name: t, image: rancher/mirrored-library-traefik}]}}}}
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: middlewares.traefik.io},
  spec: {group: traefik.io, scope: Namespaced, names: {kind: Middleware, plural: middlewares}, versions: [{name: v1alpha1,
  served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: lan}, spec: {ipAllowList: {sourceRange: [10.0.0.0/8]}}}
{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: login}, spec: {basicAuth: {secret: users}}}
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: proxy}, spec: {ingress: [{from: [
  {namespaceSelector: {}, podSelector: {matchLabels: {app.kubernetes.io/name: traefik}}}]}]}}
{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: https}, spec: {redirectScheme: {scheme: https}}}
{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: b.example}]}, metadata: {name: plain, annotations: {
  traefik.ingress.kubernetes.io/router.entrypoints: web, traefik.ingress.kubernetes.io/router.middlewares: default-https@kubernetescrd}}}
{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: b.example}]}, metadata: {name: secure, annotations: {
  traefik.ingress.kubernetes.io/router.middlewares: default-login@kubernetescrd}}})" +
       ingress("office", "default-lan@kubernetescrd") +
       ingress("admin", "default-lan@kubernetescrd, default-login@kubernetescrd"));
  std::string office = field("ingresses.networking.k8s.io/default/office", "/metadata/annotations");
  EXPECT_THAT(office, HasSubstr(R"(allowlist-source-range":"10.0.0.0/8")"));
  EXPECT_THAT(office, HasSubstr(R"(/ssl-redirect":"false")"));
  EXPECT_THAT(plan_.warnings, Contains(HasSubstr("default/admin: the annotation traefik")));
  EXPECT_THAT(plan_.warnings, Contains(HasSubstr("default/plain: the annotation traefik")));
  EXPECT_THAT(plan_.warnings, testing::Not(Contains(HasSubstr("default/office"))));
  EXPECT_THAT(field("networkpolicies.networking.k8s.io/default/proxy", "/spec/ingress/0/from/1"),
              HasSubstr("kubus-ingress"));
}

TEST_F(Import, GivesIngressesTheGlobalProtectionsOfIngressNginx) {
  auto ingress = [](const std::string& name, const std::string& more, const char* of = "nginx") {
    return "\n{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {ingressClassName: " +
           std::string(of) + "}, metadata: {name: " + name + ", annotations: {" + more + "}}}";
  };
  const std::string prefix = "nginx.ingress.kubernetes.io/";
  plan(R"(
{apiVersion: apps/v1, kind: Deployment, metadata: {name: proxy, namespace: edge}, spec: {template:
  {spec: {containers: [{name: c, image: c, args: ["--configmap=$(POD_NAMESPACE)/settings"]}]}}}}
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: edge}, data: {
  global-auth-url: "https://sso.example/check", global-auth-signin: "https://sso.example/start",
  whitelist-source-range: 10.0.0.0/8, block-cidrs: 10.6.0.0/16}}
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: nginx}, spec: {controller: k8s.io/ingress-nginx}}
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: other}, spec: {controller: example.com/other}})" +
       ingress("plain", "") + ingress("foreign", "", "other") +
       ingress("own", prefix + "enable-global-auth: 'false', " + prefix +
                          "allowlist-source-range: 0.0.0.0/0, " + prefix +
                          "denylist-source-range: 10.7.0.0/16"));
  auto annotations = [&](const std::string& name) {
    return field("ingresses.networking.k8s.io/default/" + name, "/metadata/annotations");
  };
  for (const char* part :
       {R"(/auth-url":"https://sso.example/check")", R"(/auth-signin":"https://sso.example/start")",
        R"(/whitelist-source-range":"10.0.0.0/8")", R"(/denylist-source-range":"10.6.0.0/16")"})
    EXPECT_THAT(annotations("plain"), HasSubstr(part));
  EXPECT_THAT(annotations("own"), HasSubstr(R"(denylist-source-range":"10.7.0.0/16,10.6.0.0/16")"));
  EXPECT_THAT(annotations("own"), testing::Not(HasSubstr("sso.example")));
  EXPECT_THAT(annotations("own"), testing::Not(HasSubstr("10.0.0.0/8")));
  EXPECT_THAT(step("ingresses.networking.k8s.io/default/foreign").notes, testing::IsEmpty());
}

TEST_F(Import, NamesAPolicyThatAdmitsATraefikThatIsAbsent) {
  plan(
      R"({apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: proxy}, spec: {ingress: [{from: [
  {namespaceSelector: {}, podSelector: {matchLabels: {app.kubernetes.io/name: traefik}}}]}]}})");
  EXPECT_THAT(step("networkpolicies.networking.k8s.io/default/proxy").notes,
              ElementsAre(HasSubstr("admits Traefik, which doesn't come")));
}

TEST_F(Import, NamesWorkloadsThatWouldGetNoRunningPods) {
  auto workload = [](const std::string& name, const std::string& spec) {
    return "\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name +
           "}, spec: {template: {spec: {" + spec + "}}}}";
  };
  plan(workload("fits", "nodeSelector: {kubernetes.io/hostname: new}") +
       workload("pinned", "nodeSelector: {disk: ssd}") +
       workload("video", "runtimeClassName: gpu"));
  EXPECT_THAT(plan_.warnings,
              ElementsAre(HasSubstr("pinned fits on no node"),
                          HasSubstr("video gets no Pods until you create runtimeclasses")));
}

}  // namespace
}  // namespace kubus::cli::moving
