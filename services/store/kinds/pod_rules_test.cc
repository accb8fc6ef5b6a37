// The rules of Pods, as tables: what is added to a valid Pod, and the errors that follow.
#include <gtest/gtest.h>

#include <set>

#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

struct Case {
  std::string added;   // members, as JSON
  std::string errors;  // "FIELD REASON", sorted, joined by ", "; without "spec." and "FieldValue"
};

std::string shortened(const Cause& c) {
  std::string field = c.field, reason = c.reason;
  if (field.compare(0, 5, "spec.") == 0) field.erase(0, 5);
  if (reason.compare(0, 10, "FieldValue") == 0) reason.erase(0, 10);
  return field + ' ' + reason;
}

std::string errors_of(const std::string& container, const std::string& spec,
                      const std::string& meta = "") {
  std::string text = R"({"metadata":{"name":"p")" + meta +
                     R"(},"spec":{"containers":[{"name":"c","image":"x:1")" + container + "}]" +
                     spec + "}}";
  World world;
  Result<json::object> created = world.create(World::kind("", "Pod"), json::parse(text));
  if (created) return "";
  if (created.error().causes.empty()) return created.error().message;
  std::set<std::string> all;
  for (const Cause& c : created.error().causes) all.insert(shortened(c));
  std::string out;
  for (const std::string& one : all) out += (out.empty() ? "" : ", ") + one;
  return out;
}

void expect_containers(std::initializer_list<Case> cases) {
  for (const Case& c : cases)
    EXPECT_EQ(errors_of("," + c.added, R"(,"volumes":[{"name":"v"},{"name":"d",
      "persistentVolumeClaim":{"claimName":"x"}}])"),
              c.errors)
        << c.added;
}

void expect_specs(std::initializer_list<Case> cases) {
  for (const Case& c : cases) EXPECT_EQ(errors_of("", "," + c.added), c.errors) << c.added;
}

void expect_volumes(std::initializer_list<Case> cases) {
  for (const Case& c : cases) {
    EXPECT_EQ(errors_of("", R"(,"volumes":[{"name":"v",)" + c.added + "}]"), c.errors) << c.added;
  }
}

TEST(PodResources, ANewPodGetsLimitsOnlyIfAllContainersHaveThem) {
  World world;
  auto pod = world.create(World::kind("", "Pod"), json::parse(R"({"metadata":{"name":"p"},
      "spec":{"resources":{"requests":{"cpu":"3"}},"containers":[
      {"name":"a","image":"x:1","resources":{"limits":{"cpu":"1","memory":"1Gi"}}},
      {"name":"b","image":"x:1","resources":{"limits":{"cpu":"1"}}}]}})"));
  ASSERT_TRUE(pod);
  EXPECT_EQ(pod->at("spec").at("resources"),
            json::parse(R"({"requests":{"cpu":"3","memory":"1Gi"},"limits":{"cpu":"3"}})"));
}

TEST(PodRules, VolumeSources) {
  expect_volumes({
      {R"("hostPath":{"path":"/a/../b"})", "volumes[0].hostPath.path Invalid"},
      {R"("nfs":{"server":"s","path":"a"})", "volumes[0].nfs.path Invalid"},
      {R"("emptyDir":{},"hostPath":{"path":"/a"})", "volumes[0].hostPath Forbidden"},
      {R"("iscsi":{"targetPortal":"t","iqn":"iqn.2026-01.com.example:disk","lun":0})", ""},
      {R"("iscsi":{"targetPortal":"t","iqn":"disk","lun":0,"chapAuthSession":true})",
       "volumes[0].iscsi.iqn Invalid, volumes[0].iscsi.secretRef Required"},
      {R"("flocker":{})", "volumes[0].flocker Required"},
      {R"("fc":{"targetWWNs":["a"]})", "volumes[0].fc.lun Required"},
      {R"("flexVolume":{"driver":"d","options":{"x.k8s.io/a":"b"}})",
       "volumes[0].flexVolume.options[x.k8s.io/a] Invalid"},
      {R"("csi":{"driver":"Disk.example.com"})", ""},
      {R"("csi":{"driver":"a_b"})", "volumes[0].csi.driver Invalid"},
      {R"("image":{})", "volumes[0].image.reference Required"},
      {R"("secret":{"secretName":"s","items":[{"key":"k","path":"../x"}]})",
       "volumes[0].secret.items[0].path Invalid"},
      {R"("ephemeral":{})", "volumes[0].ephemeral.volumeClaimTemplate Required"},
      {R"("ephemeral":{"volumeClaimTemplate":{"spec":{"accessModes":["ReadWriteOnce"]}}})",
       "volumes[0].ephemeral.volumeClaimTemplate.spec.resources[storage] Required"},
      {R"("azureDisk":{"diskName":"d","diskURI":"http://x"})",
       "volumes[0].azureDisk.diskURI NotSupported"},
  });
}

TEST(PodRules, ProjectedVolumes) {
  expect_volumes({
      {R"("projected":{"sources":[{"secret":{}}]})",
       "volumes[0].projected.sources[0].secret.name Required"},
      {R"("projected":{"sources":[{"secret":{"name":"s","items":[{"key":"k","path":"a"}]}},
        {"configMap":{"name":"m","items":[{"key":"k","path":"a"}]}}]})",
       "volumes[0].projected Invalid"},
      {R"("projected":{"sources":[{"serviceAccountToken":{"path":"/a"}}]})",
       "volumes[0].projected.path Invalid"},
      {R"("projected":{"sources":[{"clusterTrustBundle":{"path":"a"}}]})",
       "volumes[0].projected.sources[0].clusterTrustBundle Required"},
      {R"("downwardAPI":{"items":[{"path":"a","fieldRef":{"fieldPath":"spec.nodeName"}}]})",
       "volumes[0].downwardAPI.items[0].fieldRef.fieldPath NotSupported"},
      {R"("downwardAPI":{"items":[{"path":"a","resourceFieldRef":{"resource":"limits.cpu"}}]})",
       "volumes[0].downwardAPI.items[0].resourceFieldRef.containerName Required"},
  });
}

TEST(PodRules, Environment) {
  expect_containers({
      {R"("env":[{"name":"A","valueFrom":{"fieldRef":{"fieldPath":"metadata.labels['a/b']"}}}])",
       ""},
      {R"("env":[{"name":"A","valueFrom":{"fieldRef":{"fieldPath":"metadata.labels"}}}])",
       "containers[0].env[0].valueFrom.fieldRef.fieldPath NotSupported"},
      {R"("env":[{"name":"A","valueFrom":{"fieldRef":{"fieldPath":"spec.x"}}}])",
       "containers[0].env[0].valueFrom.fieldRef.fieldPath Invalid"},
      {R"("env":[{"name":"A","valueFrom":{"resourceFieldRef":{"resource":"limits.x"}}}])",
       "containers[0].env[0].valueFrom.resourceFieldRef.resource NotSupported"},
      {R"("env":[{"name":"A","valueFrom":{"fileKeyRef":{"volumeName":"d","path":"a","key":"K"}}}])",
       "containers[0].env[0].valueFrom.fileKeyRef.volumeName Invalid"},
      {R"("envFrom":[{"prefix":"a=","secretRef":{"name":"S"}}])",
       "containers[0].envFrom[0].prefix Invalid, containers[0].envFrom[0].secretRef.name Invalid"},
  });
}

TEST(PodRules, MountsAndPorts) {
  expect_containers({
      {R"("volumeMounts":[{"name":"v","mountPath":"/a","subPath":"/b","subPathExpr":"c"}])",
       "containers[0].volumeMounts[0].subPath Invalid, "
       "containers[0].volumeMounts[0].subPathExpr Invalid"},
      {R"("volumeMounts":[{"name":"v","mountPath":"/a","mountPropagation":"Bidirectional"}])",
       "containers[0].volumeMounts[0].mountPropagation Forbidden"},
      {R"("volumeMounts":[{"name":"v","mountPath":"/a","recursiveReadOnly":"Enabled"}])",
       "containers[0].volumeMounts[0].recursiveReadOnly Forbidden"},
      {R"("volumeDevices":[{"name":"v","devicePath":"/a"}])",
       "containers[0].volumeDevices[0].name Invalid"},
      {R"("volumeDevices":[{"name":"d","devicePath":"/a"}])", ""},
      {R"("ports":[{"containerPort":1,"hostPort":80},{"containerPort":2,"hostPort":80}])",
       "containers[0].ports[1].hostPort Duplicate"},
  });
  EXPECT_EQ(errors_of(R"(,"ports":[{"containerPort":1,"hostPort":2}])", R"(,"hostNetwork":true)"),
            "containers[0].ports[0].hostPort Invalid");
}

TEST(PodRules, Resources) {
  expect_containers({
      {R"("resources":{"limits":{"gold":"1"}})",
       "containers[0].resources.limits[gold] Invalid, containers[0].resources.requests[gold] "
       "Invalid"},
      {R"("resources":{"limits":{"example.com/gpu":"1500m"}})",
       "containers[0].resources.limits[example.com/gpu] Invalid, "
       "containers[0].resources.requests[example.com/gpu] Invalid"},
      {R"("resources":{"limits":{"hugepages-2Mi":"4Mi"}})", "containers[0].resources Forbidden"},
      {R"("resources":{"limits":{"hugepages-2Mi":"3Mi","cpu":"1"}})",
       "containers[0].resources.limits[hugepages-2Mi] Invalid, "
       "containers[0].resources.requests[hugepages-2Mi] Invalid"},
      {R"("resources":{"claims":[{"name":"x"}]})", "containers[0].resources.claims[0] NotFound"},
  });
  EXPECT_EQ(errors_of(R"(,"resources":{"requests":{"cpu":"2"}})",
                      R"(,"resources":{"requests":{"cpu":"1"}})"),
            "resources.requests[cpu] Invalid");
}

TEST(PodRules, ProbesAndHooks) {
  expect_containers({
      {R"("readinessProbe":{"tcpSocket":{"port":1},"terminationGracePeriodSeconds":3})",
       "containers[0].readinessProbe.terminationGracePeriodSeconds Invalid"},
      {R"("livenessProbe":{"httpGet":{"port":1,"httpHeaders":[{"name":"a b","value":"c"}]}})",
       "containers[0].livenessProbe.httpGet.httpHeaders Invalid"},
      {R"("lifecycle":{"preStop":{"sleep":{"seconds":31}}})",
       "containers[0].lifecycle.preStop.sleep Invalid"},
      {R"("lifecycle":{"stopSignal":"SIGTERM"})", "containers[0].lifecycle.stopSignal Forbidden"},
      {R"("restartPolicy":"Sometimes")", "containers[0].restartPolicy NotSupported"},
      {R"("restartPolicyRules":[{"action":"Restart"}])",
       "containers[0].restartPolicy Required, containers[0].restartPolicyRules[0].exitCodes "
       "Required"},
  });
}

TEST(PodRules, SecurityContexts) {
  expect_containers({
      {R"("securityContext":{"procMount":"Unmasked"})",
       "containers[0].securityContext.procMount Invalid"},
      {R"("securityContext":{"seccompProfile":{"type":"Localhost"}})",
       "containers[0].securityContext.seccompProfile.localhostProfile Required"},
      {R"("securityContext":{"appArmorProfile":{"type":"Unconfined","localhostProfile":"a"}})",
       "containers[0].securityContext.appArmorProfile.localhostProfile Invalid"},
      {R"("securityContext":{"allowPrivilegeEscalation":false,
        "capabilities":{"add":["CAP_SYS_ADMIN"]}})",
       "containers[0].securityContext Invalid"},
  });
  expect_specs({
      {R"("securityContext":{"sysctls":[{"name":"a.b","value":"1"},{"name":"a.b","value":"1"}]})",
       "securityContext.sysctls[1].name Duplicate"},
      {R"("securityContext":{"sysctls":[{"name":"a..b","value":"1"}]})",
       "securityContext.sysctls[0].name Invalid"},
      {R"("hostUsers":false,"hostPID":true)", "hostPID Forbidden"},
      {R"("hostUsers":false,"hostNetwork":true)", "hostNetwork Forbidden"},
      {R"("os":{"name":"windows"},"securityContext":{"runAsUser":1})",
       "securityContext.runAsUser Forbidden"},
      {R"("os":{"name":"linux"},"securityContext":{"windowsOptions":{}})",
       "securityContext.windowsOptions Forbidden"},
  });
}

TEST(PodRules, Scheduling) {
  const std::string kNodes =
      R"("affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":
    {"nodeSelectorTerms":[{)";
  const std::string kTerm =
      "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].";
  expect_specs({
      {kNodes + R"("matchExpressions":[{"key":"a","operator":"Gt","values":["1","2"]}]}]}}})",
       kTerm + "matchExpressions[0].values Required"},
      {kNodes + R"("matchExpressions":[{"key":"a","operator":"Exists","values":["1"]}]}]}}})",
       kTerm + "matchExpressions[0].values Forbidden"},
      {kNodes + R"("matchFields":[{"key":"metadata.uid","operator":"In","values":["1"]}]}]}}})",
       kTerm + "matchFields[0].key Invalid"},
      {R"("tolerations":[{"key":"a","operator":"Gt","value":"x"}])",
       "tolerations[0].value Invalid"},
      {R"("tolerations":[{"key":"a","value":"a b"}])", "tolerations[0].operator Invalid"},
      {R"("schedulingGates":[{"name":"a"},{"name":"a"}])", "schedulingGates[1] Duplicate"},
      {R"("schedulingGates":[{"name":"a"}],"nodeName":"n")", "nodeName Forbidden"},
      {R"("topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"z","minDomains":1,
        "whenUnsatisfiable":"ScheduleAnyway","matchLabelKeys":["a"]}])",
       "topologySpreadConstraints[0].matchLabelKeys Forbidden, "
       "topologySpreadConstraints[0].minDomains Invalid"},
  });
}

TEST(PodRules, NamesAndAddresses) {
  expect_specs({
      {R"("dnsConfig":{"nameservers":["1.1.1.1","1.1.1.2","1.1.1.3","1.1.1.4"]})",
       "dnsConfig.nameservers Invalid"},
      {R"("dnsConfig":{"searches":["_a.b.","."]})", ""},
      {R"("hostAliases":[{"ip":"1.1.1.1","hostnames":["a b"]}])",
       "hostAliases[0].hostnames[0] Invalid"},
      {R"("hostnameOverride":"a","setHostnameAsFQDN":true)", "hostnameOverride Forbidden"},
      {R"("resourceClaims":[{"name":"a"}])", "resourceClaims[0] Invalid"},
  });
  EXPECT_EQ(
      errors_of("", "", R"(,"annotations":{"controller.kubernetes.io/pod-deletion-cost":"x"})"),
      "metadata.annotations[controller.kubernetes.io/pod-deletion-cost] Invalid");
}

TEST(PodRules, EphemeralContainersCanOnlyBeAdded) {
  World w;
  const KindInfo& kind = World::kind("", "Pod");
  json::object before = *w.create(
      kind,
      json::parse(R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"x"}]}})"));
  auto update = [&](const json::object& from, std::string_view containers) {
    json::value next(from);
    next.at("spec").as_object()["ephemeralContainers"] = json::parse(containers);
    json::object after = *World::canonical(kind, next);
    Context ctx = w.context(kind);
    Status s = admit_ephemeral_containers(ctx, from, after);
    return s ? Result<json::object>(World::canonical(kind, json::value(after)))
             : Result<json::object>(s.error());
  };
  Result<json::object> debugged = update(before, R"([{"name":"d","image":"y"}])");
  ASSERT_TRUE(debugged) << debugged.error().message;
  EXPECT_EQ(update(*debugged, "[]").error().causes.at(0).field, "spec.ephemeralContainers");
  EXPECT_EQ(update(before, R"([{"name":"c","image":"y"}])").error().causes.at(0).reason,
            "FieldValueDuplicate");
  EXPECT_EQ(
      update(before,
             R"([{"name":"d","image":"y","lifecycle":{"preStop":{"exec":{"command":["a"]}}}}])")
          .error()
          .causes.at(0)
          .field,
      "spec.ephemeralContainers[0].lifecycle");
}

}  // namespace
}  // namespace kubus::store::kinds
