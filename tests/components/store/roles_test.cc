// Tests roles and bindings: what they grant, from which revision on, and who can grant it.
#include <gmock/gmock.h>

#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using enum wire::Verb;
using ::testing::HasSubstr;

constexpr const char* kReadPods =
    R"({"verbs":["get","list","watch"],"apiGroups":[""],"resources":["pods"]})";
constexpr const char* kManageRoles =
    R"({"verbs":["create","delete"],"apiGroups":["rbac.authorization.k8s.io"],"resources":["*"]})";

struct RolesTest : ::testing::Test {
  ApiWorld w;
};

TEST_F(RolesTest, GrantInTheirNamespace) {
  EXPECT_FALSE(w.may("jane", List, "pods", "default"));
  w.grant("jane", "default", "reader", kReadPods);
  EXPECT_TRUE(w.may("jane", List, "pods", "default"));
  EXPECT_FALSE(w.may("jane", List, "pods", "kube-system"));
  EXPECT_FALSE(w.may("jane", List, "pods", ""));
  EXPECT_FALSE(w.may("jane", Delete, "pods", "default", "web"));
  EXPECT_FALSE(w.may("bob", List, "pods", "default"));
  EXPECT_EQ(
      w.as("jane", w.request(List, "secrets", "kube-system", "")).message(),
      "secrets is forbidden: User \"jane\" cannot list resource \"secrets\" in API group \"\" "
      "in the namespace \"kube-system\"");
}

TEST_F(RolesTest, OfKubernetesComponentsAreCreatedAtEachStart) {
  const char* reader = "extension-apiserver-authentication-reader";
  ASSERT_TRUE(w.remove("clusterroles", "", "system:node-proxier"));
  ASSERT_TRUE(w.remove("roles", "kube-system", reader));
  w.restart();
  w.world.run_for(std::chrono::seconds(1));
  EXPECT_TRUE(w.may("system:kube-proxy", List, "endpointslices", ""));
  EXPECT_FALSE(w.may("system:kube-proxy", List, "secrets", ""));
  EXPECT_TRUE(w.get("roles", "kube-system", reader));
  EXPECT_TRUE(w.get("clusterroles", "", "system:kubelet-api-admin"));
}

TEST_F(RolesTest, DoNotLiftTheRestrictionOfNodes) {
  w.grant("system:node:n1", "", "all", R"({"verbs":["*"],"apiGroups":[""],"resources":["*"]})");
  w.create_pod("other", "n2");
  wire::RequestT r = w.request(Delete, "pods", "default", "other");
  r.on_behalf_of = identity("system:node:n1", {"system:nodes"});
  EXPECT_THAT(w.call(std::move(r), "gateway").message(), HasSubstr("Pods of other nodes"));
}

TEST_F(RolesTest, GrantInTheWholeCluster) {
  w.grant("jane", "", "reader", kReadPods);
  EXPECT_TRUE(w.may("jane", List, "pods", ""));
  EXPECT_TRUE(w.may("jane", Get, "pods", "kube-system", "web"));
}

TEST_F(RolesTest, LimitAccessToNamedObjects) {
  w.grant(
      "jane", "default", "settings",
      R"({"verbs":["get","list","create"],"apiGroups":[""],"resources":["configmaps"],"resourceNames":["a"]})");
  EXPECT_TRUE(w.may("jane", Get, "configmaps", "default", "a"));
  EXPECT_FALSE(w.may("jane", Get, "configmaps", "default", "b"));
  EXPECT_FALSE(w.may("jane", List, "configmaps", "default"));
  EXPECT_EQ(w.create_as("jane", "configmaps", "default", R"({"metadata":{"name":"a"}})").code(),
            Code::kForbidden);
  wire::RequestT one = w.request(List, "configmaps", "default", "");
  one.operations[0]->field_selector = "metadata.name=a";
  EXPECT_TRUE(w.as("jane", std::move(one)));
}

TEST_F(RolesTest, EndWithTheRequestThatRemovesThem) {
  w.grant("jane", "default", "reader", kReadPods);
  w.grant("jane", "default", "roles", kManageRoles);
  wire::RequestT both = w.request(Delete, "roles", "default", "roles");
  auto second = w.request(Delete, "roles", "default", "reader");
  both.operations.push_back(std::move(second.operations[0]));
  both.on_behalf_of = identity("jane");
  Got got = w.call(std::move(both), "gateway");
  EXPECT_TRUE(got) << got.message();
  EXPECT_TRUE(w.get("roles", "default", "reader")) << "the second delete ran without its role";
  EXPECT_FALSE(w.may("jane", Delete, "roles", "default", "reader"));
  EXPECT_TRUE(w.may("jane", List, "pods", "default"));
}

// Revisions of undone changes are used again.
TEST_F(RolesTest, OfADryRunGrantNothing) {
  w.grant("jane", "default", "roles", kManageRoles);
  wire::RequestT r = w.request(Delete, "roles", "default", "roles");
  auto next = w.request(Delete, "roles", "default", "other");
  r.operations.push_back(std::move(next.operations[0]));
  r.dry_run = true;
  r.on_behalf_of = identity("jane");
  EXPECT_TRUE(w.call(std::move(r), "gateway"));
  w.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(w.as("jane", w.request(Delete, "roles", "default", "other")).code(), Code::kNotFound);
}

TEST_F(RolesTest, OutliveTheStoresProcess) {
  w.grant("jane", "default", "reader", kReadPods);
  w.restart();
  EXPECT_TRUE(w.may("jane", List, "pods", "default"));
  EXPECT_FALSE(w.may("jane", List, "services", "default"));
}

TEST_F(RolesTest, CanOnlyBeCreatedByThoseWhoHoldTheirRules) {
  w.grant("jane", "default", "roles", kManageRoles);
  auto create = [&](const std::string& rule) {
    return w.create_as("jane", "roles", "default",
                       R"({"metadata":{"name":"new"},"rules":[)" + rule + "]}");
  };
  Got refused = create(kReadPods);
  EXPECT_EQ(refused.code(), Code::kForbidden);
  EXPECT_THAT(
      refused.message(),
      HasSubstr("is attempting to grant RBAC permissions not currently held:\n"
                "{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"get\" \"list\" \"watch\"]}"));
  w.grant("jane", "default", "reader", kReadPods);
  Got created = create(kReadPods);
  EXPECT_TRUE(created) << created.message();
  w.grant(
      "eve", "default", "escalator",
      R"({"verbs":["create","escalate"],"apiGroups":["rbac.authorization.k8s.io"],"resources":["roles"]})");
  EXPECT_TRUE(
      w.create_as("eve", "roles", "default",
                  std::string(R"({"metadata":{"name":"more"},"rules":[)") + kReadPods + "]}"));
}

TEST_F(RolesTest, CanOnlyBeBoundByThoseWhoHoldTheirRules) {
  w.grant(
      "jane", "default", "binder",
      R"({"verbs":["create"],"apiGroups":["rbac.authorization.k8s.io"],"resources":["rolebindings"]})");
  auto bind = [&](const std::string& role) {
    return w.create_as(
        "jane", "rolebindings", "default",
        R"({"metadata":{"generateName":"b-"},"subjects":[{"kind":"User","name":"jane"}],)"
        R"("roleRef":{"kind":"ClusterRole","name":")" +
            role + "\"}}");
  };
  EXPECT_EQ(bind("admin").code(), Code::kForbidden);
  EXPECT_EQ(bind("missing").code(), Code::kForbidden);
  w.grant(
      "jane", "default", "may-bind",
      R"({"verbs":["bind"],"apiGroups":["rbac.authorization.k8s.io"],"resources":["clusterroles"],"resourceNames":["admin"]})");
  Got bound = bind("admin");
  ASSERT_TRUE(bound) << bound.message();
  EXPECT_TRUE(w.may("jane", Delete, "pods", "default", "web"));
  EXPECT_FALSE(w.may("jane", Delete, "pods", "kube-system", "web"));
}

TEST_F(RolesTest, AnnotatingAnAccountIsGrantingARole) {
  w.grant("jane", "default", "accounts",
          R"({"verbs":["create"],"apiGroups":[""],"resources":["serviceaccounts"]})");
  auto create = [&](const std::string& name, const std::string& role) {
    return w.create_as("jane", "serviceaccounts", "default",
                       R"({"metadata":{"name":")" + name + R"(","annotations":{"kubus.io/role":")" +
                           role + "\"}}}");
  };
  EXPECT_EQ(create("a", "cluster-admin").code(), Code::kForbidden);
  EXPECT_EQ(create("b", "view").code(), Code::kForbidden);
  EXPECT_TRUE(create("c", ""));
}

TEST_F(RolesTest, DefaultOnesExistAndAreRepaired) {
  Got admin = w.get("clusterroles", "", "admin");
  EXPECT_GT(admin.at("rules").as_array().size(),
            w.get("clusterroles", "", "edit").at("rules").as_array().size());
  EXPECT_EQ(admin.at("metadata").at("labels").at("kubernetes.io/bootstrapping"), "rbac-defaults");
  ASSERT_TRUE(w.patch("clusterroles", "", "system:basic-user", R"({"rules":[]})"));
  ASSERT_TRUE(w.patch(
      "clusterroles", "", "system:discovery",
      R"({"metadata":{"annotations":{"rbac.authorization.kubernetes.io/autoupdate":"false"}},"rules":[]})"));
  ASSERT_TRUE(w.remove("clusterrolebindings", "", "system:basic-user"));
  w.restart();
  w.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(w.get("clusterroles", "", "system:basic-user").at("rules").as_array().size(), 2u);
  EXPECT_TRUE(w.get("clusterrolebindings", "", "system:basic-user"));
  Got kept = w.get("clusterroles", "", "system:discovery");
  EXPECT_FALSE(kept.at("rules").is_array() && !kept.at("rules").as_array().empty());
}

TEST_F(RolesTest, AggregatedOnesFollowTheirParts) {
  w.grant("jane", "", "unrelated", kReadPods);
  ASSERT_TRUE(w.create("clusterrolebindings", "",
                       R"({"metadata":{"name":"j"},"subjects":[{"kind":"User","name":"jane"}],)"
                       R"("roleRef":{"kind":"ClusterRole","name":"admin"}})"));
  EXPECT_FALSE(w.may("jane", List, "leases", "default") && w.may("jane", List, "nodes", ""));
  ASSERT_TRUE(w.create(
      "clusterroles", "",
      R"({"metadata":{"name":"nodes","labels":{"rbac.authorization.k8s.io/aggregate-to-view":"true"}},)"
      R"("rules":[{"verbs":["list"],"apiGroups":[""],"resources":["nodes"]}]})"));
  EXPECT_TRUE(w.may("jane", List, "nodes", "")) << "view is part of edit, and that of admin";
  ASSERT_TRUE(w.remove("clusterroles", "", "nodes"));
  EXPECT_FALSE(w.may("jane", List, "nodes", ""));
}

TEST_F(RolesTest, DefaultOnesIncludeTheGatewayApi) {
  // Each user is called like the role.
  for (std::string role : {"view", "edit", "admin"}) {
    ASSERT_TRUE(w.create("rolebindings", "default",
                         R"({"metadata":{"name":")" + role +
                             R"("},"subjects":[{"kind":"User","name":")" + role +
                             R"("}],"roleRef":{"kind":"ClusterRole","name":")" + role + R"("}})"));
  }
  EXPECT_TRUE(w.may("view", List, "gateways", "default"));
  EXPECT_TRUE(w.may("view", List, "httproutes", "default"));
  EXPECT_FALSE(w.may("view", Delete, "httproutes", "default", "a"));
  EXPECT_TRUE(w.may("edit", Delete, "httproutes", "default", "a"));
  EXPECT_TRUE(w.may("edit", Delete, "referencegrants", "default", "a"));
  EXPECT_FALSE(w.may("edit", Delete, "gateways", "default", "a"));
  EXPECT_TRUE(w.may("admin", Delete, "gateways", "default", "a"));
}

TEST_F(RolesTest, PermitImpersonation) {
  w.grant("bob", "default", "reader", kReadPods);
  auto list = [&](std::vector<std::string> groups) {
    wire::RequestT r = w.request(List, "pods", "default", "");
    r.impersonate = identity("bob", std::move(groups));
    return w.as("jane", std::move(r));
  };
  EXPECT_EQ(
      list({}).message(),
      "users \"bob\" is forbidden: User \"jane\" cannot impersonate resource \"users\" in API "
      "group \"\" at the cluster scope");
  w.grant(
      "jane", "", "as-bob",
      R"({"verbs":["impersonate"],"apiGroups":[""],"resources":["users"],"resourceNames":["bob"]})");
  EXPECT_TRUE(list({})) << list({}).message();
  EXPECT_THAT(list({"system:masters"}).message(),
              HasSubstr("groups \"system:masters\" is forbidden"));
  EXPECT_FALSE(w.may("jane", List, "pods", "default")) << "only as bob";
}

}  // namespace
}  // namespace kubus::store::testing
