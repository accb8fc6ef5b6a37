// The operations of the API on each kind: discovery, create, get, list, watch, patch, replace,
// status, delete and delete of a collection.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/testing/source_path.h"
#include "schemas/lib/codec/scalars.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

constexpr const char* kMergePatch = "application/merge-patch+json";

struct Kind {
  const char* path;         // of its collection; the last part names the test
  const char* object;       // a small valid one, without metadata
  const char* status = "";  // one that can be written; "": it has none
  std::vector<std::string> names = {"a-1", "a-2", "a-3"};
};

void PrintTo(const Kind& kind, std::ostream* out) {
  *out << kind.path;
}

#define CONDITION R"({"conditions":[{"type":"Tested","status":"True"}]})"
#define TEMPLATE \
  R"("template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}})"
#define SELECTED R"({"spec":{"selector":{"matchLabels":{"a":"b"}},)" TEMPLATE "}}"
#define JOB \
  R"({"spec":{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}}}})"
#define WEBHOOKS                                                                         \
  R"({"webhooks":[{"name":"a.example.com","clientConfig":{"url":"https://127.0.0.1/"},)" \
  R"("sideEffects":"None","admissionReviewVersions":["v1"]}]})"
#define CONSTRAINTS                                                                            \
  R"("matchConstraints":{"resourceRules":[{"apiGroups":["example.com"],"apiVersions":["v1"],)" \
  R"("operations":["CREATE"],"resources":["lamps"]}]})"
#define AUTHORITY                                                         \
  R"(-----BEGIN CERTIFICATE-----\n)"                                      \
  R"(MIIBNDCB56ADAgECAhR6yw96/C6KgMSf2tTwu8Ir+0x+ZzAFBgMrZXAwDzENMAsG\n)" \
  R"(A1UEAwwEdGVzdDAgFw0yNzAxMDMwMTM3MzNaGA8yMTI2MTIxMDAxMzczM1owDzEN\n)" \
  R"(MAsGA1UEAwwEdGVzdDAqMAUGAytlcAMhAPpSB+H32/+twqoq/LK1BiV8TWq2BXcZ\n)" \
  R"(M4be67AFSvpvo1MwUTAdBgNVHQ4EFgQURYX4kwVayjiYC0VnHyq5x0tKJywwHwYD\n)" \
  R"(VR0jBBgwFoAURYX4kwVayjiYC0VnHyq5x0tKJywwDwYDVR0TAQH/BAUwAwEB/zAF\n)" \
  R"(BgMrZXADQQA/32MvY0ztIkTzg0c7UTfB+R3DSNdnJcgbg8xUvXlt25vxftr8ICEr\n)" \
  R"(JZkF7LyDelasibbxALpRvDrn40q1h/wM\n)"                                 \
  R"(-----END CERTIFICATE-----\n)"
#define STUB_REQUEST                                                                         \
  "MH8wMwIBADAAMCowBQYDK2VwAyEAgYlwnIQXS3r5x375RrQ94ipvi33GFxM+YWVzsFoqOyqgADAFBgMrZXADQQB+" \
  "B3qi/oU4X43pUVde+pfGlC8sIefrLC92Vk52s3/fSpGwRPECkkfMDRrUDmlWuA+Prb4odn1b86/ZRAkBFCUM"
#define NAMESPACED "/namespaces/default/"

const std::vector<Kind>& kinds() {
  static const std::vector<Kind> kKinds = {
      {"/api/v1" NAMESPACED "configmaps", R"({"data":{"a":"b"}})"},
      {"/api/v1" NAMESPACED "endpoints", R"({"subsets":[{"addresses":[{"ip":"10.9.0.1"}]}]})"},
      {"/api/v1" NAMESPACED "events", R"({"involvedObject":{"namespace":"default"},"reason":"x"})"},
      {"/api/v1" NAMESPACED "limitranges",
       R"({"spec":{"limits":[{"type":"Container","default":{"cpu":"1"}}]}})"},
      {"/api/v1" NAMESPACED "persistentvolumeclaims",
       R"({"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})",
       CONDITION},
      {"/api/v1" NAMESPACED "pods", R"({"spec":{"containers":[{"name":"c","image":"i"}]}})",
       CONDITION},
      {"/api/v1" NAMESPACED "podtemplates", "{" TEMPLATE "}"},
      {"/api/v1" NAMESPACED "replicationcontrollers",
       R"({"spec":{"replicas":0,"selector":{"a":"b"},)" TEMPLATE "}}", CONDITION},
      {"/api/v1" NAMESPACED "resourcequotas", R"({"spec":{"hard":{"pods":"100"}}})",
       R"({"hard":{"pods":"100"}})"},
      {"/api/v1" NAMESPACED "secrets", R"({"data":{"a":"Yg=="}})"},
      {"/api/v1" NAMESPACED "serviceaccounts", "{}"},
      {"/api/v1" NAMESPACED "services", R"({"spec":{"ports":[{"port":80}]}})", CONDITION},
      {"/api/v1/namespaces", "{}", CONDITION},
      {"/api/v1/nodes", "{}", CONDITION},
      {"/api/v1/persistentvolumes",
       R"({"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],
           "hostPath":{"path":"/srv"}}})",
       R"({"phase":"Available","message":"tested"})"},
      {"/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies",
       R"({"spec":{)" CONSTRAINTS R"(,"reinvocationPolicy":"Never",
           "mutations":[{"patchType":"JSONPatch","jsonPatch":{"expression":"[JSONPatch{op: 'remove', path: '/a'}]"}}]}})"},
      {"/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicybindings",
       R"({"spec":{"policyName":"a"}})"},
      {"/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", WEBHOOKS},
      {"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies",
       R"({"spec":{)" CONSTRAINTS R"(,"validations":[{"expression":"true"}]}})",
       R"({"observedGeneration":1})"},
      {"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings",
       R"({"spec":{"policyName":"a","validationActions":["Deny"]}})"},
      {"/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", WEBHOOKS},
      {"/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
       R"({"spec":{"group":"example.com","scope":"Cluster","names":{"plural":"a<i>s","kind":"A<i>"},
           "versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}}]}})",
       CONDITION,
       {"a0s.example.com", "a1s.example.com", "a2s.example.com"}},
      {"/apis/apiregistration.k8s.io/v1/apiservices",
       R"({"spec":{"group":"a<i>.example.com","version":"v1","groupPriorityMinimum":1,"versionPriority":1}})",
       CONDITION,
       {"v1.a0.example.com", "v1.a1.example.com", "v1.a2.example.com"}},
      {"/apis/apps/v1" NAMESPACED "controllerrevisions", R"({"revision":1,"data":{"a":"b"}})"},
      {"/apis/apps/v1" NAMESPACED "daemonsets", SELECTED, CONDITION},
      {"/apis/apps/v1" NAMESPACED "deployments", SELECTED, CONDITION},
      {"/apis/apps/v1" NAMESPACED "replicasets", SELECTED, CONDITION},
      {"/apis/apps/v1" NAMESPACED "statefulsets", SELECTED, CONDITION},
      {"/apis/autoscaling/v2" NAMESPACED "horizontalpodautoscalers",
       R"({"spec":{"maxReplicas":2,"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"a"}}})",
       CONDITION},
      {"/apis/batch/v1" NAMESPACED "cronjobs",
       R"({"spec":{"schedule":"0 0 1 1 *","jobTemplate":)" JOB "}}",
       R"({"lastScheduleTime":"2026-01-02T03:04:05Z"})"},
      {"/apis/batch/v1" NAMESPACED "jobs", JOB, CONDITION},
      {"/apis/certificates.k8s.io/v1/certificatesigningrequests",
       R"({"spec":{"signerName":"example.com/signer","usages":["client auth"],"request":"<csr>"}})",
       CONDITION},
      {"/apis/certificates.k8s.io/v1/clustertrustbundles",
       R"({"spec":{"trustBundle":")" AUTHORITY R"("}})"},
      {"/apis/certificates.k8s.io/v1" NAMESPACED "podcertificaterequests",
       R"({"spec":{"signerName":"example.com/signer","podName":"p","podUID":"1","nodeName":"n",
           "nodeUID":"2","serviceAccountName":"default","serviceAccountUID":"3",
           "stubPKCS10Request":")" STUB_REQUEST R"("}})",
       R"({"conditions":[{"type":"Denied","status":"True","reason":"Tested","message":"no",
           "lastTransitionTime":"2026-01-02T03:04:05Z"}]})"},
      {"/apis/coordination.k8s.io/v1" NAMESPACED "leases", R"({"spec":{"holderIdentity":"a"}})"},
      {"/apis/discovery.k8s.io/v1" NAMESPACED "endpointslices",
       R"({"addressType":"IPv4","endpoints":[{"addresses":["10.9.0.1"]}]})"},
      {"/apis/events.k8s.io/v1" NAMESPACED "events",
       R"({"eventTime":"2026-01-02T03:04:05.000006Z","reportingController":"example.com/c",
           "reportingInstance":"c","action":"Start","reason":"Started","type":"Normal",
           "regarding":{"namespace":"default"}})"},
      {"/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas",
       R"({"spec":{"matchingPrecedence":1000,"priorityLevelConfiguration":{"name":"exempt"}}})",
       CONDITION},
      {"/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations",
       R"({"spec":{"type":"Limited","limited":{"limitResponse":{"type":"Reject"}}}})", CONDITION},
      {"/apis/gateway.networking.k8s.io/v1" NAMESPACED "gateways",
       R"({"spec":{"gatewayClassName":"a","listeners":[{"name":"l","port":80,"protocol":"HTTP"}]}})",
       CONDITION},
      {"/apis/gateway.networking.k8s.io/v1" NAMESPACED "httproutes",
       R"({"spec":{"parentRefs":[{"name":"a"}]}})",
       R"({"parents":[{"parentRef":{"name":"a"},"controllerName":"example.com/c"}]})"},
      {"/apis/gateway.networking.k8s.io/v1" NAMESPACED "grpcroutes",
       R"({"spec":{"parentRefs":[{"name":"a"}]}})",
       R"({"parents":[{"parentRef":{"name":"a"},"controllerName":"example.com/c"}]})"},
      {"/apis/gateway.networking.k8s.io/v1" NAMESPACED "backendtlspolicies",
       R"({"spec":{"targetRefs":[{"group":"","kind":"Service","name":"a"}],
           "validation":{"hostname":"a.example","wellKnownCACertificates":"System"}}})",
       R"({"ancestors":[{"ancestorRef":{"name":"a"},"controllerName":"example.com/c"}]})"},
      {"/apis/gateway.networking.k8s.io/v1" NAMESPACED "referencegrants",
       R"({"spec":{"from":[{"group":"","kind":"Service","namespace":"a"}],
           "to":[{"group":"","kind":"Service"}]}})"},
      {"/apis/gateway.networking.k8s.io/v1/gatewayclasses",
       R"({"spec":{"controllerName":"example.com/c"}})", CONDITION},
      {"/apis/gateway.networking.k8s.io/v1beta1" NAMESPACED "referencegrants",
       R"({"spec":{"from":[{"group":"","kind":"Service","namespace":"a"}],
           "to":[{"group":"","kind":"Service"}]}})"},
      {"/apis/networking.k8s.io/v1" NAMESPACED "ingresses",
       R"({"spec":{"defaultBackend":{"service":{"name":"a","port":{"number":80}}}}})",
       R"({"loadBalancer":{"ingress":[{"ip":"192.0.2.1"}]}})"},
      {"/apis/networking.k8s.io/v1" NAMESPACED "networkpolicies", R"({"spec":{"podSelector":{}}})"},
      {"/apis/networking.k8s.io/v1/ingressclasses", R"({"spec":{"controller":"example.com/c"}})"},
      {"/apis/networking.k8s.io/v1/ipaddresses",
       R"({"spec":{"parentRef":{"resource":"services","namespace":"default","name":"a"}}})",
       "",
       {"192.0.2.1", "192.0.2.2", "192.0.2.3"}},
      {"/apis/networking.k8s.io/v1/servicecidrs", R"({"spec":{"cidrs":["192.0.2.0/24"]}})",
       CONDITION},
      {"/apis/node.k8s.io/v1/runtimeclasses", R"({"handler":"a"})"},
      {"/apis/policy/v1" NAMESPACED "poddisruptionbudgets",
       R"({"spec":{"minAvailable":1,"selector":{"matchLabels":{"a":"b"}}}})",
       R"({"disruptionsAllowed":0,"currentHealthy":0,"desiredHealthy":1,"expectedPods":0,
           "observedGeneration":1})"},
      {"/apis/rbac.authorization.k8s.io/v1" NAMESPACED "rolebindings",
       R"({"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"view"}})"},
      {"/apis/rbac.authorization.k8s.io/v1" NAMESPACED "roles", R"({"rules":[]})"},
      {"/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
       R"({"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"view"}})"},
      {"/apis/rbac.authorization.k8s.io/v1/clusterroles", R"({"rules":[]})"},
      {"/apis/resource.k8s.io/v1" NAMESPACED "resourceclaims",
       R"({"spec":{"devices":{"requests":[{"name":"r","exactly":{"deviceClassName":"a"}}]}}})",
       R"({"allocation":{"devices":{"results":[{"request":"r","driver":"example.com","pool":"p","device":"d"}]}}})"},
      {"/apis/resource.k8s.io/v1" NAMESPACED "resourceclaimtemplates",
       R"({"spec":{"spec":{"devices":{"requests":[{"name":"r","exactly":{"deviceClassName":"a"}}]}}}})"},
      {"/apis/resource.k8s.io/v1/deviceclasses", R"({"spec":{}})"},
      {"/apis/resource.k8s.io/v1/devicetaintrules",
       R"({"spec":{"taint":{"key":"a","effect":"None"}}})", CONDITION},
      {"/apis/resource.k8s.io/v1/resourceslices",
       R"({"spec":{"driver":"example.com","nodeName":"n","pool":{"name":"p","resourceSliceCount":1}}})"},
      {"/apis/scheduling.k8s.io/v1/priorityclasses", R"({"value":7})"},
      {"/apis/storage.k8s.io/v1" NAMESPACED "csistoragecapacities", R"({"storageClassName":"a"})"},
      {"/apis/storage.k8s.io/v1/csidrivers", R"({"spec":{"attachRequired":false}})"},
      {"/apis/storage.k8s.io/v1/csinodes", R"({"spec":{"drivers":[]}})",
       R"({"storageHealth":[{"name":"example.com"}]})"},
      {"/apis/storage.k8s.io/v1/storageclasses", R"({"provisioner":"example.com/p"})"},
      {"/apis/storage.k8s.io/v1/volumeattachments",
       R"({"spec":{"attacher":"example.com","nodeName":"n","source":{"persistentVolumeName":"v"}}})",
       R"({"attached":true})"},
      {"/apis/storage.k8s.io/v1/volumeattributesclasses",
       R"({"driverName":"example.com","parameters":{"a":"b"}})"},
      {"/apis/storagemigration.k8s.io/v1/storageversionmigrations",
       R"({"spec":{"resource":{"group":"apps","resource":"deployments"}}})", CONDITION},
  };
  return kKinds;
}

std::string name_of(const Kind& kind) {
  std::string path = kind.path;
  if (path.starts_with("/apis/gateway.networking.k8s.io/v1beta1")) return "beta_referencegrants";
  return path.starts_with("/apis/events") ? "new_events" : path.substr(path.rfind('/') + 1);
}

class ApiOperations : public ::testing::TestWithParam<Kind> {
 protected:
  std::string path(size_t i) const { return GetParam().path + ("/" + GetParam().names[i]); }
  std::string selected(const std::string& more = "") const {
    return std::string(GetParam().path) + "?labelSelector=test%3Dyes" + more;
  }
  json::value object(size_t i) const {
    std::ifstream in(source_path("tests/kubernetes/oracle/data/request.pem"));
    std::string text = GetParam().object, pem(std::istreambuf_iterator<char>(in), {});
    if (size_t at = text.find("<csr>"); at != std::string::npos)
      text.replace(at, 5, codec::base64(as_bytes(pem)));
    for (size_t at = 0; (at = text.find("<i>")) != std::string::npos;)
      text.replace(at, 3, std::to_string(i));
    json::value out = json::parse(text);
    out.as_object()["metadata"] = {{"name", GetParam().names[i]}, {"labels", {{"test", "yes"}}}};
    return out;
  }
  void create_all() {
    for (size_t i = 0; i < 3; ++i) {
      auto created = w.call("POST", GetParam().path, json::serialize(object(i)));
      ASSERT_EQ(created.status, 201) << created.body;
    }
  }
  // Does what controllers do before an object can go.
  void finalize(size_t i) {
    w.call("PATCH", path(i), R"({"metadata":{"finalizers":null}})", kMergePatch);
    auto left = w.call("GET", path(i));
    if (left.status != 200 || !path(i).starts_with("/api/v1/namespaces/a-")) return;
    left.body.as_object()["spec"] = {{"finalizers", json::array()}};
    w.call("PUT", path(i) + "/finalize", json::serialize(left.body));
  }
  // The resource as discovery lists it.
  json::object resource(const std::string& name) {
    std::string root = GetParam().path;
    root.resize(root.find('/', root.find("/v") + 1));
    auto found = w.call("GET", root);
    for (const json::value& one : found.body.at("resources").as_array()) {
      if (one.at("name").as_string() == name) return one.as_object();
    }
    return {};
  }
  std::string plural() const {
    return std::string(GetParam().path).substr(std::string_view(GetParam().path).rfind('/') + 1);
  }
  // The number of events of each type.
  static std::map<std::string, int> types(const std::string& body) {
    std::map<std::string, int> out;
    std::istringstream lines(body);
    for (std::string line; std::getline(lines, line);)
      ++out[std::string(json::parse(line).at("type").as_string())];
    return out;
  }

  World w;
};

TEST_P(ApiOperations, ReadAndWriteObjects) {
  auto watch = w.begin("GET", selected("&watch=1"));
  w.api.world.run_for(std::chrono::seconds(1));
  create_all();
  auto got = w.call("GET", path(0));
  ASSERT_EQ(got.status, 200);
  EXPECT_EQ(got.body.at("metadata").at("name"), json::value(GetParam().names[0]));
  EXPECT_EQ(w.call("GET", selected()).items(), 3u);
  auto patched =
      w.call("PATCH", path(0), R"({"metadata":{"annotations":{"patched":"yes"}}})", kMergePatch);
  ASSERT_EQ(patched.status, 200) << patched.body;
  patched.body.at("metadata").at("annotations").as_object()["replaced"] = "yes";
  auto replaced = w.call("PUT", path(0), json::serialize(patched.body));
  ASSERT_EQ(replaced.status, 200) << replaced.body;
  auto annotations = w.call("GET", path(0)).body.at("metadata").at("annotations").as_object();
  EXPECT_EQ(annotations["patched"], "yes");
  EXPECT_EQ(annotations["replaced"], "yes");
  auto deleted = w.call("DELETE", path(0));
  EXPECT_EQ(deleted.status, 200) << deleted.body;
  finalize(0);
  EXPECT_EQ(w.call("GET", path(0)).status, 404);
  w.api.world.run_for(std::chrono::seconds(1));
  auto events = types(watch->body);
  EXPECT_EQ(events["ADDED"], 3);
  EXPECT_GE(events["MODIFIED"], 2);
  EXPECT_EQ(events["DELETED"], 1);
}

TEST_P(ApiOperations, AreListedAndDeleteCollections) {
  json::object listed = resource(plural());
  ASSERT_TRUE(listed.contains("verbs")) << "discovery lacks the resource";
  EXPECT_EQ(listed.at("namespaced"),
            std::string_view(GetParam().path).find("/default/") != std::string_view::npos);
  create_all();
  const json::array& verbs = listed.at("verbs").as_array();
  if (std::find(verbs.begin(), verbs.end(), "deletecollection") == verbs.end()) return;
  std::string everywhere = GetParam().path;
  if (size_t at = everywhere.find(NAMESPACED); at != std::string::npos)
    everywhere.erase(at, std::string_view(NAMESPACED).size() - 1);
  EXPECT_EQ(w.call("GET", everywhere + "?labelSelector=test%3Dyes").items(), 3u);
  auto deleted = w.call("DELETE", selected());
  ASSERT_EQ(deleted.status, 200) << deleted.body;
  for (size_t i = 0; i < 3; ++i) finalize(i);
  EXPECT_EQ(w.call("GET", selected()).items(), 0u);
}

TEST_P(ApiOperations, ReadAndWriteTheStatus) {
  std::string_view status = GetParam().status;
  bool listed = !resource(plural() + "/status").empty();
  ASSERT_EQ(listed, !status.empty());
  if (!listed) return;
  create_all();
  std::string patch =
      R"({"metadata":{"annotations":{"patched":"yes"}},"status":)" + std::string(status) + "}";
  auto patched = w.call("PATCH", path(0) + "/status", patch, kMergePatch);
  ASSERT_EQ(patched.status, 200) << patched.body;
  auto got = w.call("GET", path(0) + "/status");
  // As in Kubernetes, the status of a definition can't change its metadata.
  EXPECT_EQ(text_in(value_in(got.body.at("metadata"), "annotations"), "patched"),
            plural() == "customresourcedefinitions" ? "" : "yes");
  const json::value written = json::parse(status);
  for (const auto& entry : written.as_object()) {
    // Defaults may have been added inside.
    const json::value* have = got.body.at("status").as_object().if_contains(entry.key());
    ASSERT_NE(have, nullptr) << got.body;
    EXPECT_EQ(have->kind(), entry.value().kind());
  }
  auto replaced = w.call("PUT", path(0) + "/status", json::serialize(got.body));
  EXPECT_EQ(replaced.status, 200) << replaced.body;
}

TEST_P(ApiOperations, ReadAndWriteTheScale) {
  if (resource(plural() + "/scale").empty()) return;
  create_all();
  auto scale = w.call("GET", path(0) + "/scale");
  ASSERT_EQ(scale.status, 200) << scale.body;
  EXPECT_EQ(scale.body.at("kind"), "Scale");
  scale.body.at("spec").as_object()["replicas"] = 4;
  ASSERT_EQ(w.call("PUT", path(0) + "/scale", json::serialize(scale.body)).status, 200);
  EXPECT_EQ(w.call("GET", path(0)).body.at("spec").at("replicas"), 4);
  auto patched = w.call("PATCH", path(0) + "/scale", R"({"spec":{"replicas":5}})",
                        "application/merge-patch+json");
  ASSERT_EQ(patched.status, 200) << patched.body;
  EXPECT_EQ(w.call("GET", path(0)).body.at("spec").at("replicas"), 5);
}

TEST_P(ApiOperations, ApplyTheScaleAsTheOwnerOfItsReplicas) {
  if (resource(plural() + "/scale").empty()) return;
  create_all();
  auto apply = [&](std::string_view query, std::string_view spec) {
    return w.call(
        "PATCH", fmt::format("{}/scale?fieldManager={}", path(0), query),
        fmt::format(R"({{"apiVersion":"autoscaling/v1","kind":"Scale","spec":{}}})", spec),
        "application/apply-patch+yaml");
  };
  auto applied = apply("a&force=true", R"({"replicas":6})");
  ASSERT_EQ(applied.status, 200) << applied.body;
  EXPECT_EQ(applied.body.at("kind"), "Scale");
  EXPECT_EQ(apply("b", R"({"replicas":7})").status, 409);
  EXPECT_EQ(apply("b", "{}").status, 200);
  EXPECT_EQ(apply("a", R"({"replicas":-1})").status, 422);
  EXPECT_EQ(apply("a", R"({"replica":1})").body.at("message"),
            "failed to create typed patch object: .spec.replica: field not declared in schema");
  EXPECT_EQ(w.call("GET", path(0)).body.at("spec").at("replicas"), 6);
}

INSTANTIATE_TEST_SUITE_P(Kinds, ApiOperations, ::testing::ValuesIn(kinds()),
                         [](const auto& info) { return name_of(info.param); });

TEST(Creates, OnlyADryRunAcceptsAResourceVersion) {
  World w;
  const char* body = R"({"metadata":{"name":"a","resourceVersion":"7"}})";
  EXPECT_EQ(w.call("POST", "/api/v1" NAMESPACED "configmaps?dryRun=All", body).status, 201);
  EXPECT_EQ(w.call("POST", "/api/v1" NAMESPACED "configmaps", body).status, 500);
}

// Flux and other tools recognize these words, and then create the object again.
TEST(Updates, AFieldThatCannotChangeIsCalledImmutable) {
  World w;
  std::string secrets = "/api/v1" NAMESPACED "secrets";
  ASSERT_EQ(w.call("POST", secrets, R"({"metadata":{"name":"a"}})").status, 201);
  auto changed = w.call("PATCH", secrets + "/a", R"({"type":"b"})", "application/merge-patch+json");
  EXPECT_TRUE(changed.body.at("message").as_string().ends_with("field is immutable"))
      << changed.body;
}

struct OlderPodRequests : ::testing::Test {
  OlderPodRequests() {
    EXPECT_TRUE(w.api.create(
        "pods", "default",
        R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}})"));
  }
  World w;
  const std::string pod = "/api/v1/namespaces/default/pods/p";
};

TEST_F(OlderPodRequests, BindByTheResourceBindings) {
  const std::string bindings = "/api/v1/namespaces/default/bindings";
  const std::string body = R"({"metadata":{"name":"p"},"target":{"kind":"Node","name":"n"}})";
  EXPECT_EQ(w.call("GET", bindings).status, 405);
  EXPECT_EQ(w.call("DELETE", bindings).status, 405);
  EXPECT_EQ(w.call("POST", bindings, R"({"target":{"name":"n"}})").status, 400);
  EXPECT_EQ(w.call("POST", bindings, body).status, 201);
  EXPECT_EQ(w.call("GET", pod).body.at("spec").at("nodeName"), "n");
  EXPECT_EQ(w.call("POST", bindings, body).status, 409);
}

TEST_F(OlderPodRequests, EvictInV1beta1) {
  auto evict = [&](const std::string& query, const char* version) {
    json::object body{{"apiVersion", version}, {"kind", "Eviction"}, {"metadata", {{"name", "p"}}}};
    return w.call("POST", pod + "/eviction" + query, json::serialize(body)).status;
  };
  EXPECT_EQ(evict("", "policy/v2"), 400);
  EXPECT_EQ(evict("?dryRun=All", "policy/v1beta1"), 201);
  // The envelope: version and kind, then an object with only a name.
  std::string protobuf = std::string("k8s\0", 4) + "\n\032\n\016policy/v1beta1\022\010Eviction" +
                         "\022\005\n\003\n\001p";
  EXPECT_EQ(
      w.call("POST", pod + "/eviction", protobuf, "application/vnd.kubernetes.protobuf").status,
      201);
  EXPECT_EQ(w.call("GET", pod).status, 404);
}

TEST(ContentType, HasAnyCaseAndParameters) {
  World w;
  const std::string maps = "/api/v1/namespaces/default/configmaps";
  EXPECT_EQ(w.call("POST", maps, R"({"metadata":{"name":"a"}})", "Application/JSON").status, 201);
  auto patched = w.call("PATCH", maps + "/a", R"({"data":{"k":"v"}})",
                        "APPLICATION/Merge-Patch+JSON ; charset=UTF-8");
  EXPECT_EQ(patched.status, 200) << patched.body;
}

TEST(Readiness, FollowsTheStore) {
  World w;
  auto status = [&] {
    auto call = w.begin("GET", "/readyz");
    EXPECT_TRUE(w.api.world.run_until([&] { return call->over; }));
    return call->status;
  };
  EXPECT_EQ(status(), 200);
  w.api.crash();
  EXPECT_EQ(status(), 503);
  EXPECT_EQ(status(), 503);
  w.api.start();
  EXPECT_EQ(status(), 200);
}

TEST(Readiness, HasSingleChecks) {
  World w;
  auto status = [&](const char* path) {
    auto call = w.begin("GET", path);
    EXPECT_TRUE(w.api.world.run_until([&] { return call->over; }));
    return call->status;
  };
  for (const char* path : {"/livez/ping", "/healthz/etcd", "/readyz/etcd-readiness"})
    EXPECT_EQ(status(path), 200) << path;
  EXPECT_EQ(status("/readyz/nothing"), 404);
  w.api.crash();
  EXPECT_EQ(status("/readyz/ping"), 200);
  EXPECT_EQ(status("/readyz/etcd"), 503);
}

TEST(ApiOperationsTable, IsComplete) {
  World w;
  std::set<std::string> tested;
  for (const Kind& kind : kinds()) tested.insert(name_of(kind));
  auto groups = w.call("GET", "/apis");
  std::vector<std::string> versions = {"/api/v1"};
  for (const json::value& group : groups.body.at("groups").as_array()) {
    const json::array& served = group.at("versions").as_array();
    EXPECT_NE(std::find(served.begin(), served.end(), group.at("preferredVersion")), served.end());
    versions.push_back("/apis/" +
                       std::string(group.at("preferredVersion").at("groupVersion").as_string()));
  }
  for (const std::string& version : versions) {
    if (version.find("kubus") != std::string::npos) continue;
    auto listed = w.call("GET", version);
    for (const json::value& one : listed.body.at("resources").as_array()) {
      const json::array& verbs = one.at("verbs").as_array();
      std::string name(one.at("name").as_string());
      bool stored = std::find(verbs.begin(), verbs.end(), "watch") != verbs.end();
      EXPECT_TRUE(!stored || tested.contains(name)) << version << " " << name;
    }
  }
}

}  // namespace
}  // namespace kubus::gateway::testing
