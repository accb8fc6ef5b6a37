#include "schemas/lib/schema/registry.h"

#include <gtest/gtest.h>

#include <atomic>
#include <set>
#include <thread>

#include "schemas/lib/schema/testing/versions.h"

namespace kubus::schema {
namespace {

const Registry& registry() {
  return builtin_registry();
}

const TypeInfo& type(const char* name) {
  const TypeInfo* found = registry().type(name);
  EXPECT_NE(found, nullptr) << name;
  return *found;
}

const FieldInfo& field(const char* of, const char* name) {
  const FieldInfo* found = type(of).find(name);
  EXPECT_NE(found, nullptr) << of << "." << name;
  return *found;
}

TEST(Registry, FindsKindsByAllTheirNames) {
  const KindInfo* pod = registry().by_kind("", "v1", "Pod");
  ASSERT_NE(pod, nullptr);
  EXPECT_EQ(registry().by_resource("", "pods"), pod);
  EXPECT_EQ(registry().by_api_version("v1", "Pod"), pod);
  EXPECT_EQ(registry().by_number(pod->number), pod);
  for (const char* word : {"pods", "pod", "po", "Pod", "POD"})
    EXPECT_EQ(registry().by_user_word(word), pod) << word;
  const KindInfo* deployment = registry().by_api_version("apps/v1", "Deployment");
  ASSERT_NE(deployment, nullptr);
  EXPECT_EQ(registry().by_user_word("deploy.apps"), deployment);
  EXPECT_EQ(deployment->qualified_resource(), "deployments.apps");
  EXPECT_EQ(deployment->api_version(), "apps/v1");
}

TEST(Registry, UnknownNamesFindNothing) {
  EXPECT_EQ(registry().by_kind("apps", "v1", "Pod"), nullptr);
  EXPECT_EQ(registry().by_resource("", "Pods"), nullptr);
  EXPECT_EQ(registry().by_api_version("", ""), nullptr);
  EXPECT_EQ(registry().by_api_version("apps/v2", "Deployment"), nullptr);
  EXPECT_EQ(registry().by_number(0), nullptr);
  EXPECT_EQ(registry().by_number(65535), nullptr);
  EXPECT_EQ(registry().by_user_word(""), nullptr);
  EXPECT_EQ(registry().by_user_word("pods.apps"), nullptr);
  EXPECT_EQ(registry().by_user_word("."), nullptr);
  EXPECT_EQ(registry().type("Pod"), nullptr);
}

TEST(Registry, BodiesOfSubresourcesAreNoResources) {
  const KindInfo* scale = registry().by_kind("autoscaling", "v1", "Scale");
  ASSERT_NE(scale, nullptr);
  EXPECT_FALSE(scale->stored);
  EXPECT_EQ(registry().by_user_word("scale"), nullptr);
  const KindInfo* deployment = registry().by_resource("apps", "deployments");
  ASSERT_NE(deployment->subresource("scale"), nullptr);
  EXPECT_EQ(deployment->subresource("scale")->kind, "Scale");
  EXPECT_EQ(deployment->subresource("nope"), nullptr);
  EXPECT_TRUE(deployment->has_status);
  EXPECT_FALSE(registry().by_resource("", "configmaps")->has_status);
}

// Numbers are part of the store's keys: a changed one would lose objects.
TEST(Registry, NumbersAreUniqueAndStay) {
  std::set<uint16_t> numbers;
  for (const auto& kind : registry().kinds()) {
    if (&registry().storage_version(*kind) != kind) continue;
    EXPECT_TRUE(numbers.insert(kind->number).second) << kind->kind;
  }
  EXPECT_EQ(registry().by_resource("", "namespaces")->number, 1);
  EXPECT_EQ(registry().by_resource("", "pods")->number, 3);
  EXPECT_EQ(registry().by_resource("", "secrets")->number, 7);
  EXPECT_EQ(registry().by_resource("apps", "replicasets")->number, 11);
  EXPECT_EQ(registry().by_resource("coordination.k8s.io", "leases")->number, 13);
}

TEST(Registry, EveryKindHasItsMetadataFirst) {
  for (const auto& kind : registry().kinds()) {
    ASSERT_FALSE(kind->type->fields.empty());
    EXPECT_EQ(kind->type->fields[0].name, "metadata") << kind->kind;
    EXPECT_EQ(kind->type->fields[0].type, registry().type("kubus.meta.v1.ObjectMeta"));
    bool secret = kind->kind == "Secret" || kind->kind == "User" ||
                  kind->kind == "NodeCredential" || kind->kind == "LastOutput" ||
                  kind->kind == "StagedManifest";
    EXPECT_EQ(kind->confidential, secret) << kind->kind;
  }
}

TEST(Registry, FieldsStandAtTheirIds) {
  for (const auto& kind : registry().kinds()) {
    for (size_t i = 0; i < kind->type->fields.size(); ++i) {
      const FieldInfo& f = kind->type->fields[i];
      EXPECT_EQ(f.id, i);
      EXPECT_EQ(f.voffset, 4 + 2 * i);
      EXPECT_EQ(kind->type->find(f.name), &f);
    }
  }
}

TEST(Registry, NamesOfFields) {
  EXPECT_EQ(field("kubus.core.v1.PodStatus", "podIPs").fb_name, "pod_ips");
  EXPECT_EQ(field("kubus.core.v1.PodSpec", "hostPID").fb_name, "host_pid");
  EXPECT_EQ(type("kubus.core.v1.PodSpec").find("host_pid"), nullptr);
  EXPECT_EQ(type("kubus.core.v1.PodSpec").find(""), nullptr);
}

TEST(Registry, NearestName) {
  const TypeInfo& spec = type("kubus.core.v1.PodSpec");
  EXPECT_EQ(spec.nearest("contaners"), "containers");
  EXPECT_EQ(spec.nearest("nodename"), "nodeName");
  EXPECT_EQ(spec.nearest("zzzzzzzz"), "");
  EXPECT_EQ(type("kubus.apps.v1.DeploymentSpec").nearest("replicass"), "replicas");
}

TEST(Registry, KindsOfValues) {
  EXPECT_EQ(field("kubus.meta.v1.ObjectMeta", "resourceVersion").kind, ValueKind::kDecimal);
  EXPECT_EQ(field("kubus.meta.v1.ObjectMeta", "creationTimestamp").kind, ValueKind::kTime);
  EXPECT_EQ(field("kubus.meta.v1.ManagedFieldsEntry", "fieldsV1").kind, ValueKind::kFieldSet);
  EXPECT_EQ(field("kubus.coordination.v1.LeaseSpec", "renewTime").kind, ValueKind::kMicroTime);
  EXPECT_EQ(field("kubus.core.v1.ServicePort", "targetPort").kind, ValueKind::kIntOrString);
  const FieldInfo& limits = field("kubus.core.v1.ResourceRequirements", "limits");
  EXPECT_TRUE(limits.is_map);
  EXPECT_EQ(limits.kind, ValueKind::kQuantity);
  EXPECT_EQ(limits.entry, registry().type("kubus.meta.v1.QuantityEntry"));
  EXPECT_EQ(field("kubus.core.v1.Secret", "data").kind, ValueKind::kBytes);
  EXPECT_TRUE(field("kubus.core.v1.PodSpec", "containers").is_list);
}

TEST(Registry, RulesOfFields) {
  const FieldInfo& replicas = field("kubus.apps.v1.DeploymentSpec", "replicas");
  EXPECT_EQ(replicas.default_value, 1);
  EXPECT_TRUE(replicas.keep_zero);
  EXPECT_EQ(replicas.minimum, 0.0);
  EXPECT_FALSE(replicas.maximum);
  EXPECT_EQ(field("kubus.core.v1.PodSpec", "restartPolicy").default_value, "Always");
  EXPECT_EQ(field("kubus.core.v1.EphemeralContainer", "terminationMessagePath").default_value,
            "/dev/termination-log");
  EXPECT_EQ(field("kubus.core.v1.Container", "name").format, "dns1123-label");
  EXPECT_TRUE(field("kubus.core.v1.Container", "resources").always);
  EXPECT_FALSE(field("kubus.core.v1.LocalObjectReference", "name").always);
  EXPECT_TRUE(field("kubus.core.v1.PodCondition", "lastProbeTime").always);
  EXPECT_TRUE(field("kubus.core.v1.PodSpec", "tolerations").list_keys.empty());
  EXPECT_FALSE(field("kubus.core.v1.HTTPHeader", "value").required);
  EXPECT_TRUE(field("kubus.core.v1.HTTPHeader", "value").listed_required);
  EXPECT_TRUE(field("kubus.core.v1.Service", "spec").type->needs_checks);
  EXPECT_FALSE(type("kubus.core.v1.EventSource").needs_checks);
}

TEST(Registry, MainFieldsAreDocumented) {
  for (const char* t : {"kubus.core.v1.PodSpec", "kubus.core.v1.Container",
                        "kubus.apps.v1.DeploymentSpec", "kubus.core.v1.ServicePort"}) {
    size_t documented = 0;
    for (const FieldInfo& f : type(t).fields) documented += !f.doc.empty();
    EXPECT_GE(documented * 10, type(t).fields.size() * 7) << t;
  }
}

TEST(Registry, AKindInTwoVersionsHasOneStorageVersion) {
  const Registry& r = testing::with_versions();
  const KindInfo* v2 = r.by_path("test.kubus.io", "v2", "gauges");
  const KindInfo* v1 = r.by_path("test.kubus.io", "v1", "gauges");
  ASSERT_TRUE(v1 && v2);
  EXPECT_TRUE(v2->stored);
  EXPECT_FALSE(v1->stored) << "else it would be listed, saved and deleted twice";
  EXPECT_EQ(&r.storage_version(*v1), v2);
  EXPECT_EQ(&r.storage_version(*v2), v2);
  EXPECT_EQ(r.by_resource("test.kubus.io", "gauges"), v2);
  EXPECT_EQ(r.by_number(v2->number), v2);
  EXPECT_EQ(r.by_user_word("gg"), v2);
  EXPECT_EQ(r.by_api_version("test.kubus.io/v1", "Gauge"), v1);
  EXPECT_EQ(v1->columns.back().name, "Target");
  EXPECT_EQ(&v1->body_of("status"), v1);
  EXPECT_EQ(&v2->body_of("status"), v2);
  EXPECT_EQ(v1->body_of("scale").kind, "Scale") << "which another set of schemas declares";
  EXPECT_EQ(r.by_path("test.kubus.io", "v3", "gauges"), nullptr);
}

TEST(Registry, KindsCanBeAddedAndRemoved) {
  Registry r(builtin_registry());
  uint64_t before = r.changes();
  ASSERT_TRUE(r.add(testing::versions_schemas()));
  const KindInfo* v2 = r.by_user_word("gg");
  ASSERT_TRUE(v2);
  EXPECT_EQ(r.by_resource("", "pods"), &builtin_kind("", "pods")) << "kinds are shared";
  EXPECT_EQ(r.add(testing::versions_schemas()).error().code, Code::kConflict);
  EXPECT_EQ(r.kinds().size(), builtin_registry().kinds().size() + 2);

  r.remove(*v2);
  EXPECT_EQ(r.by_user_word("gg"), v2) << "users can ask for its history";
  for (const char* version : {"v1", "v2"}) {
    EXPECT_EQ(r.by_path("test.kubus.io", version, v2->resource), nullptr);
    EXPECT_EQ(r.by_kind("test.kubus.io", version, v2->kind), nullptr);
  }
  EXPECT_EQ(r.by_resource(v2->group, v2->resource), nullptr);
  EXPECT_EQ(r.kinds(), builtin_registry().kinds());
  EXPECT_EQ(r.by_number(v2->number), v2) << "history has its objects";
  EXPECT_EQ(v2->type->find("spec")->type->fields.size(), 3u) << "it is still there";

  ASSERT_TRUE(r.add(testing::versions_schemas()));
  EXPECT_NE(r.by_user_word("gg"), v2);
  EXPECT_EQ(r.by_number(v2->number), r.by_user_word("gg"));
  EXPECT_EQ(r.changes(), before + 3);
}

TEST(Registry, ANumberBelongsToOneKind) {
  Registry r(builtin_registry());
  Schemas taken = testing::versions_schemas();
  for (auto& kind : taken.kinds) kind->number = builtin_kind("", "pods").number;
  Status refused = r.add(std::move(taken));
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find("number"), std::string::npos) << refused.error().message;
  EXPECT_EQ(r.kinds(), builtin_registry().kinds());
}

TEST(Registry, IsReadWhileKindsComeAndGo) {
  Registry r(builtin_registry());
  std::atomic<bool> done = false;
  std::thread reader([&] {
    while (!done) {
      const KindInfo* found = r.by_resource("test.kubus.io", "gauges");
      EXPECT_TRUE(!found || found->kind == "Gauge");
    }
  });
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(r.add(testing::versions_schemas()));
    r.remove(*r.by_user_word("gg"));
  }
  done = true;
  reader.join();
}

}  // namespace
}  // namespace kubus::schema
