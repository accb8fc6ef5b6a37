// Tests writes through the bus.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;

TEST(Create, FillsInTheServersFields) {
  StoreWorld w;
  Got got = w.create("configmaps", "default", R"({"metadata":{"name":"a"},"data":{"k":"v"}})");
  ASSERT_TRUE(got) << got.message();
  EXPECT_TRUE(got.outcome.created);
  EXPECT_EQ(got.text("metadata.name"), "a");
  EXPECT_EQ(got.text("metadata.namespace"), "default");
  EXPECT_EQ(got.text("metadata.resourceVersion"), std::to_string(got.revision()));
  EXPECT_EQ(got.text("metadata.uid").size(), 36u);
  EXPECT_NE(got.text("metadata.creationTimestamp"), "");
  EXPECT_EQ(got.text("data.k"), "v");
  json::value fields = got.at("metadata.managedFields");
  ASSERT_EQ(fields.as_array().size(), 1u);
  EXPECT_EQ(fields.at(0).at("manager"), "admin");
  EXPECT_EQ(json::serialize(fields.at(0).at("fieldsV1")), R"({"f:data":{".":{},"f:k":{}}})");
}

TEST(Create, StoresOnlyUtf8) {
  StoreWorld w;
  std::string long_text = "a";
  while (long_text.size() < 200) long_text += "é";
  auto manager_for = [&](const std::string& given) {
    wire::RequestT r = w.request(wire::Verb::Create, "configmaps", "default", "");
    r.operations[0]->object =
        w.encode("configmaps", parse(R"({"metadata":{"generateName":"x"},"data":{"k":"v"}})"));
    r.operations[0]->field_manager = given;
    return std::string(
        w.call(std::move(r)).at("metadata.managedFields").at(0).at("manager").as_string());
  };
  EXPECT_EQ(manager_for("caf\xe9"), "caf?");
  EXPECT_EQ(manager_for(long_text), long_text.substr(0, 127));

  Got role = w.create("clusterroles", "", R"({"metadata":{"generateName":")" + long_text + "\"}}");
  ASSERT_TRUE(role) << role.message();
  EXPECT_EQ(role.text("metadata.name").size(), 62u);
}

TEST(Create, RefusesANameOrUserThatIsNoUtf8) {
  StoreWorld w;
  auto apply = [&](const char* name) {
    wire::RequestT r = w.request(wire::Verb::Apply, "clusterroles", "", name);
    std::string_view text = R"({"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRole"})";
    r.operations[0]->patch.assign(text.begin(), text.end());
    r.operations[0]->field_manager = "test";
    return r;
  };
  EXPECT_TRUE(w.call(apply("café")));
  Got named = w.call(apply("caf\xe9"));
  EXPECT_EQ(named.code(), Code::kInvalid) << named.message();

  wire::RequestT r = apply("a");
  r.on_behalf_of = std::make_unique<wire::IdentityT>();
  r.on_behalf_of->user = "caf\xe9";
  r.on_behalf_of->groups = {"system:masters"};
  EXPECT_EQ(w.call(std::move(r), "gateway").code(), Code::kBadRequest);
}

TEST(Create, GeneratesNames) {
  StoreWorld w;
  Got a = w.create("configmaps", "default", R"({"metadata":{"generateName":"x-"}})");
  Got b = w.create("configmaps", "default", R"({"metadata":{"generateName":"x-"}})");
  ASSERT_TRUE(a && b) << a.message() << b.message();
  EXPECT_EQ(a.text("metadata.name").substr(0, 2), "x-");
  EXPECT_EQ(a.text("metadata.name").size(), 7u);
  EXPECT_NE(a.text("metadata.name"), b.text("metadata.name"));
}

TEST(Create, WarnsAboutProbableMistakes) {
  StoreWorld w;
  const char* pod = R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"x",
    "env":[{"name":"A","value":"1"},{"name":"A","value":"1"}]}]}})";
  for (bool dry_run : {true, false}) {
    wire::RequestT r = StoreWorld::request(wire::Verb::Create, "pods", "default", "p");
    r.dry_run = dry_run;
    r.operations[0]->object = StoreWorld::encode("pods", parse(pod));
    Got got = w.call(std::move(r));
    ASSERT_TRUE(got) << got.message();
    EXPECT_EQ(got.outcome.warnings,
              std::vector<std::string>{
                  "spec.containers[0].env[1]: hides the earlier definition of \"A\""});
  }
}

TEST(Create, WarnsAboutRoutesThatAreNotServedAsWritten) {
  StoreWorld w;
  ASSERT_TRUE(w.create("ingressclasses", "",
                       R"({"metadata":{"name":"own"},"spec":{"controller":"kubus.io/ingress"}})"));
  ASSERT_TRUE(w.create("ingressclasses", "",
                       R"({"metadata":{"name":"other"},"spec":{"controller":"example.com/x"}})"));
  ASSERT_TRUE(w.create("secrets", "default", R"({"metadata":{"name":"users"}})"));
  auto warnings = [](const Got& got) {
    std::string out = got ? "" : got.message();
    for (const std::string& text : got.outcome.warnings) out += text + "\n";
    return out;
  };
  auto of_class = [&](const std::string& name) {
    return warnings(w.create("ingresses", "default", R"({"metadata":{"name":")" + name + R"(",
        "annotations":{"nginx.ingress.kubernetes.io/auth-type":"digest",
                       "nginx.ingress.kubernetes.io/auth-secret":"users"}},
        "spec":{"defaultBackend":{"service":{"name":"s","port":{"number":80}}},
                "ingressClassName":")" + name + "\"}}"));
  };
  EXPECT_EQ(of_class("other"), "");
  EXPECT_NE(of_class("nginx").find("there is no IngressClass \"nginx\""), std::string::npos);
  EXPECT_NE(of_class("own").find("auth-type]: only \"basic\" is supported, so Kubus refuses"),
            std::string::npos);
  EXPECT_TRUE(w.get("secrets", "default", "users", "ingress:n1"));
  EXPECT_EQ(warnings(w.create("httproutes", "default", R"({"metadata":{"name":"r"},"spec":{
      "parentRefs":[{"name":"g"}],"rules":[{"filters":[{"type":"ExtensionRef",
      "extensionRef":{"group":"example.com","kind":"Login","name":"staff"}}]}]}})")),
            "spec.rules[0].filters[0]: Kubus has no extensions, so it refuses the requests of this "
            "rule\n");
}

TEST(Create, RefusesAnExistingName) {
  StoreWorld w;
  ASSERT_TRUE(w.create("configmaps", "default", R"({"metadata":{"name":"a"}})"));
  Got again = w.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(again.code(), Code::kAlreadyExists);
  EXPECT_EQ(again.message(), "configmaps \"a\" already exists");
}

TEST(Create, NeedsItsNamespace) {
  StoreWorld w;
  Got got = w.create("configmaps", "nowhere", R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(got.code(), Code::kNotFound);
  EXPECT_EQ(got.message(), "namespaces \"nowhere\" not found");
}

TEST(Create, ANamespaceGetsWhatPodsNeed) {
  StoreOptions options;
  options.cluster_ca = "PEM";
  StoreWorld w(1, options);
  ASSERT_TRUE(w.create("namespaces", "", R"({"metadata":{"name":"n"}})"));
  EXPECT_TRUE(w.get("serviceaccounts", "n", "default"));
  EXPECT_EQ(w.get("configmaps", "n", "kube-root-ca.crt").at("data").as_object().at("ca.crt"),
            "PEM");
}

TEST(Create, GivesEveryClusterItsFirstObjects) {
  StoreWorld w;
  for (const char* ns : {"default", "kube-system", "kube-public", "kube-node-lease"})
    EXPECT_TRUE(w.get("namespaces", "", ns)) << ns;
  Got service = w.get("services", "default", "kubernetes");
  EXPECT_EQ(service.text("spec.clusterIP"), "10.96.0.1");
  Got dns = w.get("services", "kube-system", "kube-dns");
  EXPECT_EQ(dns.text("spec.clusterIP"), "10.96.0.10");
  EXPECT_EQ(dns.at("spec").at("ports").as_array().size(), 2u);
  uint64_t before = w.store().state().committed().revision().value();
  w.restart();
  EXPECT_TRUE(w.get("services", "default", "kubernetes"));
  EXPECT_EQ(w.store().state().committed().revision().value(), before);
}

TEST(FirstObjects, ReturnAfterTheirDeletion) {
  StoreOptions options;
  options.api_address = "192.0.2.1";
  StoreWorld w(1, options);
  ASSERT_TRUE(w.patch("clusterroles", "", "system:discovery", R"({"rules":[]})"));
  boost::json::value changed = w.get("clusterroles", "", "system:discovery").object;
  const std::vector<std::array<const char*, 3>> needed = {
      {"services", "kube-system", "kube-dns"},
      {"services", "default", "kubernetes"},
      {"endpoints", "default", "kubernetes"},
      {"endpointslices", "default", "kubernetes"},
      {"servicecidrs", "", "kubernetes"},
      {"priorityclasses", "", "system-node-critical"},
      {"clusterroles", "", "view"},
      {"clusterrolebindings", "", "system:basic-user"},
      {"roles", "kube-system", "extension-apiserver-authentication-reader"}};
  for (auto [resource, ns, name] : needed) {
    ASSERT_TRUE(w.remove(resource, ns, name)) << resource;
    EXPECT_FALSE(w.get(resource, ns, name)) << resource;
    w.world.run_for(std::chrono::seconds(4));
    EXPECT_TRUE(w.get(resource, ns, name)) << resource;
  }
  EXPECT_EQ(w.get("services", "kube-system", "kube-dns").text("spec.clusterIP"), "10.96.0.10");
  EXPECT_EQ(w.get("clusterroles", "", "system:discovery").object, changed);
}

TEST(FirstObjects, IncludeNamespacesThatCannotBeDeleted) {
  StoreWorld w;
  for (const char* name : {"default", "kube-system", "kube-public"})
    EXPECT_EQ(w.remove("namespaces", "", name).code(), Code::kForbidden) << name;
  ASSERT_TRUE(w.remove("namespaces", "", "kube-node-lease"));
  Got ending = w.get("namespaces", "", "kube-node-lease");
  ending.object.as_object()["spec"] = boost::json::object();
  ASSERT_TRUE(w.update("namespaces", ending.object, "finalize"));
  w.world.run_for(std::chrono::seconds(2));
  EXPECT_EQ(w.get("namespaces", "", "kube-node-lease").text("status.phase"), "Active");
}

TEST(Create, GivesTheDnsServiceAnotherAddressIfItsOwnIsTaken) {
  StoreWorld w;
  ASSERT_TRUE(w.remove("services", "kube-system", "kube-dns"));
  ASSERT_TRUE(w.create("services", "default", R"({"metadata":{"name":"first"},
                       "spec":{"clusterIP":"10.96.0.10","ports":[{"port":80}]}})"));
  w.restart();
  w.world.run_for(std::chrono::seconds(1));
  std::string address = w.get("services", "kube-system", "kube-dns").text("spec.clusterIP");
  EXPECT_TRUE(address.starts_with("10.96.")) << address;
  EXPECT_NE(address, "10.96.0.10");
}

TEST(Create, ReportsAnExistingObjectBeforeWhatItHasAllocated) {
  StoreWorld w;
  auto service = [&](const std::string& name) {
    return w.create("services", "default", R"({"metadata":{"name":")" + name + R"("},"spec":{
        "type":"NodePort","clusterIP":"10.96.0.77","ports":[{"port":80,"nodePort":30080}]}})");
  };
  ASSERT_TRUE(service("a"));
  EXPECT_EQ(service("a").code(), Code::kAlreadyExists);
  EXPECT_EQ(service("b").code(), Code::kInvalid);
  std::string node = R"({"metadata":{"name":"n"},"spec":{"podCIDR":")" +
                     w.create_node("n").text("spec.podCIDR") + R"("}})";
  EXPECT_EQ(w.create("nodes", "", node).code(), Code::kAlreadyExists);
}

TEST(Create, ADeletedDefaultClassStaysDeleted) {
  StoreWorld w;
  EXPECT_EQ(w.get("storageclasses", "", "local").text("provisioner"), "kubus.io/local");
  ASSERT_TRUE(w.remove("storageclasses", "", "local"));
  w.restart();
  EXPECT_EQ(w.get("storageclasses", "", "local").code(), Code::kNotFound);
}

TEST(Create, GivesIngressesADefaultClassIfTheyAreServed) {
  StoreOptions options;
  options.ingress = true;
  StoreWorld w(1, options);
  EXPECT_EQ(w.get("ingressclasses", "", "kubus").text("spec.controller"), "kubus.io/ingress");
  ASSERT_TRUE(w.create("ingresses", "default", R"({"metadata":{"name":"i"},"spec":{
      "defaultBackend":{"service":{"name":"s","port":{"number":80}}}}})"));
  EXPECT_EQ(w.get("ingresses", "default", "i").text("spec.ingressClassName"), "kubus");
  EXPECT_EQ(w.get("gatewayclasses", "", "kubus").text("spec.controllerName"), "kubus.io/ingress");
  EXPECT_EQ(StoreWorld().get("ingressclasses", "", "kubus").code(), Code::kNotFound);
}

TEST(Create, ValidatesTheObject) {
  StoreWorld w;
  Got got = w.create("pods", "default", R"({"metadata":{"name":"p"},"spec":{"containers":[]}})");
  EXPECT_EQ(got.code(), Code::kInvalid);
  ASSERT_FALSE(got.status.error().causes.empty());
  EXPECT_EQ(got.status.error().causes[0].field, "spec.containers");
}

TEST(Update, ChangesTheRevisionOnlyIfNeeded) {
  StoreWorld w;
  Got a = w.create("configmaps", "default", R"({"metadata":{"name":"a"},"data":{"k":"v"}})");
  Got same = w.update("configmaps", a.object);
  ASSERT_TRUE(same) << same.message();
  EXPECT_EQ(same.revision(), a.revision());
  json::value next = a.object;
  next.at("data").as_object()["k"] = "w";
  Got changed = w.update("configmaps", next);
  ASSERT_TRUE(changed) << changed.message();
  EXPECT_GT(changed.revision(), a.revision());
  EXPECT_EQ(changed.text("metadata.uid"), a.text("metadata.uid"));
}

TEST(Update, RefusesAStaleRevisionAndAnotherUid) {
  StoreWorld w;
  Got a = w.create("configmaps", "default", R"({"metadata":{"name":"a"},"data":{"k":"v"}})");
  ASSERT_TRUE(w.patch("configmaps", "default", "a", R"({"data":{"k":"w"}})"));
  Got stale = w.update("configmaps", a.object);
  EXPECT_EQ(stale.code(), Code::kConflict);
  EXPECT_EQ(stale.message().find("Operation cannot be fulfilled on configmaps \"a\": "), 0u);
  json::value other = a.object;
  other.at("metadata").as_object().erase("resourceVersion");
  other.at("metadata").as_object()["uid"] = "0";
  EXPECT_EQ(w.update("configmaps", other).code(), Code::kConflict);
}

TEST(Update, OfAMissingObject) {
  StoreWorld w;
  Got got = w.update("configmaps", parse(R"({"metadata":{"name":"a","namespace":"default"}})"));
  EXPECT_EQ(got.code(), Code::kNotFound);
  EXPECT_EQ(got.message(), "configmaps \"a\" not found");
}

constexpr const char* kDeployment = R"({"metadata":{"name":"d"},"spec":{"replicas":1,
  "selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
  "spec":{"containers":[{"name":"c","image":"x"}]}}}})";

TEST(Update, OnlySpecChangesCountAsGenerations) {
  StoreWorld w;
  Got d = w.create("deployments", "default", kDeployment);
  ASSERT_TRUE(d) << d.message();
  EXPECT_EQ(d.at("metadata.generation"), 1);
  Got spec = w.patch("deployments", "default", "d", R"({"spec":{"replicas":2}})");
  EXPECT_EQ(spec.at("metadata.generation"), 2);
  Got labels = w.patch("deployments", "default", "d", R"({"metadata":{"labels":{"x":"y"}}})");
  EXPECT_EQ(labels.at("metadata.generation"), 2);
  Got status = w.patch("deployments", "default", "d", R"({"status":{"replicas":2}})", "status");
  ASSERT_TRUE(status) << status.message();
  EXPECT_EQ(status.at("metadata.generation"), 2);
  EXPECT_EQ(status.at("status.replicas"), 2);
  EXPECT_EQ(status.at("spec.replicas"), 2);
}

TEST(Update, KeepsStatusAndSpecSeparate) {
  StoreWorld w;
  w.create("deployments", "default", kDeployment);
  Got by_main = w.patch("deployments", "default", "d", R"({"status":{"replicas":7}})");
  ASSERT_TRUE(by_main);
  EXPECT_TRUE(by_main.at("status.replicas").is_null());
  Got by_status = w.patch("deployments", "default", "d",
                          R"({"spec":{"replicas":9},"status":{"replicas":1}})", "status");
  EXPECT_EQ(by_status.at("spec.replicas"), 1);
  EXPECT_EQ(by_status.at("status.replicas"), 1);
}

TEST(Scale, IsReadAndWrittenAsScale) {
  StoreWorld w;
  w.create("deployments", "default", kDeployment);
  Got scaled = w.patch("deployments", "default", "d", R"({"spec":{"replicas":5}})", "scale");
  ASSERT_TRUE(scaled) << scaled.message();
  EXPECT_EQ(scaled.at("spec.replicas"), 5);
  EXPECT_EQ(scaled.text("status.selector"), "a=b");
  EXPECT_EQ(w.get("deployments", "default", "d").at("spec.replicas"), 5);
  wire::RequestT read = StoreWorld::request(wire::Verb::Get, "deployments", "default", "d");
  read.operations[0]->subresource = "scale";
  EXPECT_EQ(w.call(std::move(read)).at("spec.replicas"), 5);
  EXPECT_EQ(w.get("deployments", "default", "d").at("metadata.generation"), 2);
}

TEST(Scale, AcceptsAPatchWithTheKindOfItsWorkload) {
  StoreWorld w;
  w.create("deployments", "default", kDeployment);
  wire::RequestT r = StoreWorld::request(wire::Verb::Patch, "deployments", "default", "d");
  std::string_view text = R"({"apiVersion":"apps/v1","kind":"Deployment","spec":{"replicas":4}})";
  r.operations[0]->subresource = "scale";
  r.operations[0]->patch_type = wire::PatchType::Strategic;
  r.operations[0]->patch.assign(text.begin(), text.end());
  Got scaled = w.call(std::move(r));
  ASSERT_TRUE(scaled) << scaled.message();
  EXPECT_EQ(w.get("deployments", "default", "d").at("spec.replicas"), 4);
  EXPECT_FALSE(w.patch("deployments", "default", "d", R"({"kind":"Pod"})", "scale"));
}

TEST(KubernetesEvents, AreSelectedByTheirSourceOrElseTheirController) {
  StoreWorld w;
  auto create = [&](const std::string& name, const std::string& more) {
    ASSERT_TRUE(w.create("events", "default",
                         R"({"involvedObject":{"namespace":"default"},"metadata":{"name":")" +
                             name + "\"}," + more + "}"));
  };
  create("old", R"("source":{"component":"a"},"reportingComponent":"b")");
  create("new", R"("reportingComponent":"a")");
  EXPECT_EQ(w.list("events", "default", "", "source=a").items.size(), 2u);
  EXPECT_EQ(w.list("events", "default", "", "source=b").items.size(), 0u);
}

TEST(ServiceCidr, ShowsTheRangeOfServicesAndReturnsAfterARestart) {
  StoreWorld w;
  ASSERT_TRUE(w.remove("servicecidrs", "", "kubernetes"));
  w.restart();
  w.world.run_for(std::chrono::seconds(1));
  Got cidr = w.get("servicecidrs", "", "kubernetes");
  EXPECT_EQ(cidr.at("spec.cidrs"), parse(R"(["10.96.0.0/16"])"));
  EXPECT_EQ(cidr.at("status.conditions").at(0).at("status"), "True");
  w.restart();
  w.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(w.get("servicecidrs", "", "kubernetes").object, cidr.object);
}

TEST(NodePorts, AreRefusedInTheWordsThatClientsMatch) {
  StoreWorld w;
  auto create = [&](const std::string& port) {
    return w.create("services", "default",
                    R"({"metadata":{"generateName":"s"},"spec":{"type":"NodePort","ports":[
                        {"port":80,"nodePort":)" +
                        port + "}]}}");
  };
  ASSERT_TRUE(create("30001"));
  EXPECT_NE(create("30001").message().find("30001: provided port is already allocated"),
            std::string::npos);
  EXPECT_NE(create("80").message().find("80: provided port is not in the valid range"),
            std::string::npos);
}

Got patch_as(StoreWorld& w, wire::PatchType type, std::string_view resource, std::string_view name,
             std::string_view text, wire::FieldValidation mode = wire::FieldValidation::Warn) {
  wire::RequestT r = StoreWorld::request(wire::Verb::Patch, resource, "default", name);
  r.operations[0]->patch_type = type;
  r.operations[0]->patch.assign(text.begin(), text.end());
  r.operations[0]->field_validation = mode;
  return w.call(std::move(r));
}

TEST(Patch, OfEveryType) {
  StoreWorld w;
  w.create("deployments", "default", kDeployment);
  Got json = patch_as(w, wire::PatchType::Json, "deployments", "d",
                      R"([{"op":"replace","path":"/spec/replicas","value":3}])");
  EXPECT_EQ(json.at("spec.replicas"), 3) << json.message();
  Got strategic =
      patch_as(w, wire::PatchType::Strategic, "deployments", "d",
               R"({"spec":{"template":{"spec":{"containers":[{"name":"e","image":"y"}]}}}})");
  ASSERT_TRUE(strategic) << strategic.message();
  EXPECT_EQ(strategic.at("spec.template.spec.containers").as_array().size(), 2u);
  Got merge = patch_as(w, wire::PatchType::Merge, "deployments", "d",
                       R"({"metadata":{"annotations":{"k":"v"}}})");
  EXPECT_EQ(merge.text("metadata.annotations.k"), "v");
}

TEST(Patch, CanChangeManagedFields) {
  StoreWorld w;
  w.create("configmaps", "default", R"({"metadata":{"name":"a"},"data":{"k":"v"}})");
  const char* path = "/metadata/managedFields/0/fieldsV1/f:data/f:k";
  std::string text = R"([{"op":"test","path":")" + std::string(path) +
                     R"(","value":{}},{"op":"remove","path":")" + path + R"("}])";
  Got got = patch_as(w, wire::PatchType::Json, "configmaps", "a", text);
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(json::serialize(got.at("metadata.managedFields").at(0).at("fieldsV1")),
            R"({"f:data":{}})");
  got = patch_as(w, wire::PatchType::Merge, "configmaps", "a",
                 R"({"metadata":{"managedFields":[{}]}})");
  ASSERT_TRUE(got) << got.message();
  EXPECT_TRUE(got.at("metadata.managedFields").is_null());
}

TEST(Patch, ReportsInvalidPatches) {
  StoreWorld w;
  w.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(patch_as(w, wire::PatchType::Merge, "configmaps", "a", "{").code(), Code::kBadRequest);
  EXPECT_EQ(patch_as(w, wire::PatchType::Merge, "configmaps", "a", "[]").code(), Code::kBadRequest);
  EXPECT_EQ(patch_as(w, wire::PatchType::None, "configmaps", "a", "{}").code(), Code::kBadRequest);
  EXPECT_EQ(patch_as(w, wire::PatchType::Merge, "configmaps", "a", R"({"kind":"Pod"})").code(),
            Code::kInvalid);
  EXPECT_EQ(patch_as(w, wire::PatchType::Json, "configmaps", "a",
                     R"([{"op":"replace","path":"","value":3}])")
                .code(),
            Code::kInvalid);
  EXPECT_EQ(patch_as(w, wire::PatchType::Merge, "configmaps", "zz", "{}").code(), Code::kNotFound);
  Got stale = patch_as(w, wire::PatchType::Merge, "configmaps", "a",
                       R"({"metadata":{"resourceVersion":"1"},"data":{"a":"b"}})");
  EXPECT_EQ(stale.code(), Code::kConflict);
}

TEST(Patch, ValidatesUnknownFieldsAsRequested) {
  StoreWorld w;
  w.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  const char* typo = R"({"dat":{"a":"b"}})";
  Got strict =
      patch_as(w, wire::PatchType::Merge, "configmaps", "a", typo, wire::FieldValidation::Strict);
  EXPECT_EQ(strict.code(), Code::kInvalid);
  EXPECT_NE(strict.message().find("strict decoding error: unknown field \"dat\""),
            std::string::npos);
  Got warned = patch_as(w, wire::PatchType::Merge, "configmaps", "a", typo);
  ASSERT_TRUE(warned);
  ASSERT_EQ(warned.outcome.warnings.size(), 1u);
  EXPECT_EQ(warned.outcome.warnings[0], "unknown field \"dat\"");
  Got ignored =
      patch_as(w, wire::PatchType::Merge, "configmaps", "a", typo, wire::FieldValidation::Ignore);
  ASSERT_TRUE(ignored);
  EXPECT_TRUE(ignored.outcome.warnings.empty());
}

TEST(Patch, ReportsProblemsFoundByTheGateway) {
  StoreWorld w;
  wire::RequestT r = StoreWorld::request(wire::Verb::Create, "configmaps", "default", "a");
  r.operations[0]->object = StoreWorld::encode("configmaps", parse(R"({"metadata":{"name":"a"}})"));
  r.operations[0]->problems = {"unknown field \"x\"", "duplicate field \"y\""};
  r.operations[0]->field_validation = wire::FieldValidation::Strict;
  Got got = w.call(std::move(r));
  EXPECT_EQ(got.message(), "strict decoding error: unknown field \"x\", duplicate field \"y\"");
}

Got apply(StoreWorld& w, std::string_view name, std::string_view text, const char* manager,
          bool force = false) {
  wire::RequestT r = StoreWorld::request(wire::Verb::Apply, "configmaps", "default", name);
  r.operations[0]->patch.assign(text.begin(), text.end());
  r.operations[0]->field_manager = manager;
  r.operations[0]->force = force;
  return w.call(std::move(r));
}

TEST(Apply, CreatesOwnsAndConflicts) {
  StoreWorld w;
  const char* one =
      R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{"k":"1"}})";
  const char* two =
      R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{"k":"2"}})";
  Got created = apply(w, "a", one, "m1");
  ASSERT_TRUE(created) << created.message();
  EXPECT_TRUE(created.outcome.created);
  Got same = apply(w, "a", one, "m1");
  ASSERT_TRUE(same) << same.message();
  EXPECT_FALSE(same.outcome.created);
  EXPECT_EQ(same.revision(), created.revision());
  Got refused = apply(w, "a", two, "m2");
  EXPECT_EQ(refused.code(), Code::kConflict);
  ASSERT_EQ(refused.status.error().causes.size(), 1u);
  EXPECT_EQ(refused.status.error().causes[0].reason, "FieldManagerConflict");
  EXPECT_EQ(refused.status.error().causes[0].field, ".data.k");
  Got forced = apply(w, "a", two, "m2", true);
  ASSERT_TRUE(forced) << forced.message();
  EXPECT_EQ(forced.text("data.k"), "2");
  Got dropped = apply(w, "a", R"({"apiVersion":"v1","kind":"ConfigMap"})", "m2");
  ASSERT_TRUE(dropped) << dropped.message();
  EXPECT_TRUE(dropped.at("data.k").is_null());
}

TEST(Apply, RejectsInvalidConfigurations) {
  StoreWorld w;
  EXPECT_EQ(apply(w, "a", R"({"apiVersion":"v1","kind":"ConfigMap","nope":1})", "m").code(),
            Code::kInternal);
  EXPECT_EQ(apply(w, "a", R"({"kind":"ConfigMap"})", "m").code(), Code::kBadRequest);
  EXPECT_EQ(apply(w, "a", R"([])", "m").code(), Code::kBadRequest);
  EXPECT_EQ(apply(w, "a", R"({"apiVersion":"v1","kind":"ConfigMap"})", "").code(),
            Code::kBadRequest);
  EXPECT_EQ(
      apply(w, "a", R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"managedFields":[{}]}})",
            "m")
          .code(),
      Code::kBadRequest);
  EXPECT_EQ(apply(w, "a", R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"b"}})", "m")
                .code(),
            Code::kBadRequest);
}

TEST(DryRun, ReturnsTheResultWithoutWriting) {
  StoreWorld w;
  uint64_t before = w.get("namespaces", "", "default").revision();
  wire::RequestT r = StoreWorld::request(wire::Verb::Create, "services", "default", "s");
  r.dry_run = true;
  r.operations[0]->object = StoreWorld::encode(
      "services", parse(R"({"metadata":{"name":"s"},"spec":{"ports":[{"port":80}]}})"));
  Got got = w.call(std::move(r));
  ASSERT_TRUE(got) << got.message();
  EXPECT_NE(got.text("spec.clusterIP"), "");
  EXPECT_EQ(got.text("metadata.resourceVersion"), "");
  EXPECT_EQ(w.get("services", "default", "s").code(), Code::kNotFound);
  EXPECT_EQ(w.get("namespaces", "", "default").revision(), before);
  // The dry run did not keep its address.
  std::string address = got.text("spec.clusterIP");
  json::value taken = parse(R"({"metadata":{"name":"t"},"spec":{"ports":[{"port":80}]}})");
  taken.at("spec").as_object()["clusterIP"] = address;
  EXPECT_TRUE(w.create("services", "default", json::serialize(taken)));
}

TEST(Allocation, IsExact) {
  StoreWorld w;
  const char* service = R"({"metadata":{"generateName":"s-"},"spec":{"ports":[{"port":80}]}})";
  Got a = w.create("services", "default", service), b = w.create("services", "default", service);
  ASSERT_TRUE(a && b) << a.message() << b.message();
  EXPECT_NE(a.text("spec.clusterIP"), b.text("spec.clusterIP"));
  w.restart();
  json::value taken = parse(R"({"metadata":{"name":"t"},"spec":{"ports":[{"port":80}]}})");
  taken.at("spec").as_object()["clusterIP"] = a.text("spec.clusterIP");
  EXPECT_EQ(w.create("services", "default", json::serialize(taken)).code(), Code::kInvalid);
  ASSERT_TRUE(w.remove("services", "default", a.text("metadata.name")));
  EXPECT_TRUE(w.create("services", "default", json::serialize(taken)));
}

TEST(Allocation, GivesNodesTheirCidr) {
  StoreWorld w;
  Got a = w.create_node("n1"), b = w.create_node("n2");
  ASSERT_TRUE(a && b) << a.message() << b.message();
  EXPECT_EQ(a.text("spec.podCIDR"), "10.244.0.0/24");
  EXPECT_EQ(b.text("spec.podCIDR"), "10.244.1.0/24");
}

TEST(Allocation, KeepsBothFamiliesAcrossARestart) {
  StoreOptions options;
  options.ranges = {.service_cidr = "10.96.0.0/16,fd96::/64",
                    .pod_cidr = "10.244.0.0/16,fd44::/63"};
  StoreWorld w(1, options);
  auto service_at = [&](const std::string& address) {
    return w.create("services", "default",
                    R"({"metadata":{"generateName":"s"},"spec":{"ports":[{"port":80}],
        "ipFamilyPolicy":"RequireDualStack","clusterIP":")" +
                        address + R"("}})");
  };
  Got first = service_at("10.96.0.77");
  ASSERT_TRUE(first) << first.message();
  ASSERT_TRUE(w.create_node("n1"));
  w.restart();
  std::string taken(first.at("spec.clusterIPs").at(1).as_string());
  for (const char* bad : {taken.c_str(), "fd96::", "fd96:0:0:1::1"})
    EXPECT_EQ(service_at(bad).code(), Code::kInvalid) << bad;
  EXPECT_TRUE(service_at("fd96::ffff:ffff:ffff:ffff"));
  ASSERT_TRUE(w.remove("services", "default", first.text("metadata.name")));
  EXPECT_TRUE(service_at(taken));
  EXPECT_EQ(w.create_node("n2").at("spec.podCIDRs"),
            parse(R"(["10.244.1.0/24","fd44:0:0:1::/64"])"));
  EXPECT_TRUE(w.create_node("n3").at("spec.podCIDRs").is_null()) << "no IPv6 range is left";
}

wire::RequestT two_creates(bool atomic) {
  wire::RequestT r = StoreWorld::request(wire::Verb::Create, "configmaps", "default", "a");
  r.atomic = atomic;
  r.operations[0]->object = StoreWorld::encode("configmaps", parse(R"({"metadata":{"name":"a"}})"));
  auto second = StoreWorld::request(wire::Verb::Create, "configmaps", "nowhere", "b");
  second.operations[0]->object =
      StoreWorld::encode("configmaps", parse(R"({"metadata":{"name":"b"}})"));
  r.operations.push_back(std::move(second.operations[0]));
  return r;
}

TEST(Atomic, IsAllOrNothing) {
  StoreWorld w;
  Got got = w.call(two_creates(true));
  EXPECT_EQ(got.code(), Code::kNotFound);
  EXPECT_EQ(got.message().find("operation 1 of this request failed"), 0u);
  EXPECT_EQ(w.get("configmaps", "default", "a").code(), Code::kNotFound);
  ASSERT_TRUE(w.call(two_creates(false)));
  EXPECT_TRUE(w.get("configmaps", "default", "a"));
}

TEST(Secrets, AreNeverInEvents) {
  StoreWorld w;
  Got got = w.create("secrets", "default", R"({"metadata":{"name":"s"},"data":{"k":"aGlkZGVu"}})");
  ASSERT_TRUE(got) << got.message();
  wire::RequestT r = StoreWorld::request(wire::Verb::History, "secrets", "default", "s");
  Got history = w.call(std::move(r));
  ASSERT_EQ(history.outcome.events.size(), 1u);
  const auto& bytes = history.outcome.events[0]->bytes;
  EXPECT_EQ(std::string(bytes.begin(), bytes.end()).find("hidden"), std::string::npos);
  EXPECT_EQ(w.get("secrets", "default", "s").text("data.k"), "aGlkZGVu");
}

}  // namespace
}  // namespace kubus::store::testing
