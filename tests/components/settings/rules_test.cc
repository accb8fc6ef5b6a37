// The store's rules for the cluster's settings, and for the annotations that machines follow.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;

struct SettingsRulesTest : ::testing::Test {
  void create(const std::string& spec) {
    wire::RequestT r = w.request(wire::Verb::Create, "clustersettings", "", "");
    r.operations[0]->object = w.encode(
        "clustersettings", parse(R"({"metadata":{"name":"cluster"},"spec":{)" + spec + "}}"));
    ASSERT_TRUE(w.call(std::move(r), "supervisor"));
  }
  Got change(const std::string& spec) {
    return w.patch("clustersettings", "", "cluster", R"({"spec":{)" + spec + "}}");
  }
  static wire::RequestT annotate(const char* resource, const char* name, const std::string& entry,
                                 const kit::WriteOptions& options = {}) {
    return kit::merge_patch_request({&kind(resource), "", name},
                                    R"({"metadata":{"annotations":{)" + entry + "}}}", options);
  }
  static wire::RequestT order(const std::string& value, const kit::WriteOptions& options = {}) {
    return annotate("nodes", "a", R"("kubus.io/upgrade":)" + value, options);
  }

  ApiWorld w;
};

TEST_F(SettingsRulesTest, AMachineWritesOnlyItsOwnEntry) {
  create("");
  auto report = [&](const std::string& machines) {
    return w
        .patch("clustersettings", "", "cluster", R"({"status":{"machines":)" + machines + "}}",
               "status", "supervisor")
        .at("status.machines");
  };
  report(R"([{"name":"a","state":"Applying"}])");
  EXPECT_EQ(report(R"([{"name":"b"},{"name":"a","state":"Current"},{"name":"c"}])"),
            parse(R"([{"name":"a","state":"Applying"},{"name":"b"}])"));
  EXPECT_EQ(report(R"([{"name":"b"}])"), parse(R"([{"name":"b"}])"));
}

TEST_F(SettingsRulesTest, OnlyNewFaultsAreRefused) {
  create(R"("oidcGroupsClaim":"g","apiNames":["a b"],"loadBalancerRange":"10.96.1.0/24")");
  EXPECT_TRUE(change(R"("keepHours":30)"));
  EXPECT_THAT(change(R"("apiNames":["c d"])").message(), HasSubstr("spec.apiNames"));
  EXPECT_THAT(change(R"("oidcIssuerURL":"https://id.test")").message(),
              HasSubstr("oidcIssuerURL needs oidcClientID"));
  for (const std::string range : {"10.96.2.0/24", "10.244.2.0/24", "fd00::/120"})
    EXPECT_EQ(change(R"("loadBalancerRange":")" + range + "\"").code(), Code::kInvalid) << range;
  EXPECT_TRUE(change(R"("loadBalancerRange":"192.0.2.0/28","apiNames":["API.test","::1"])"));
  EXPECT_TRUE(change(R"("oidcIssuerURL":"https://id.test","oidcClientID":"k")"));
  EXPECT_THAT(change(R"("authenticationConfig":"{}")").message(), HasSubstr("exclude each other"));
  EXPECT_TRUE(
      change(R"("oidcIssuerURL":"","oidcClientID":"","oidcGroupsClaim":"","oidcSigningAlgs":[])"));
}

TEST_F(SettingsRulesTest, ADecisionLosesDataOnlyIfAMachineKeepsMore) {
  auto loses = [](const char* after) {
    return !settings::lowered_limits(parse(R"({"undecided":["keepHours"]})").as_object(),
                                     parse(after).as_object(),
                                     parse(R"({"machines":[{},{"inForce":{"keepHours":"72"}}]})"))
                .empty();
  };
  EXPECT_FALSE(loses(R"({"keepHours":72})"));
  EXPECT_TRUE(loses(R"({"keepHours":48})"));
  EXPECT_TRUE(loses("{}"));
}

TEST_F(SettingsRulesTest, OnlyAdministratorsGiveOrdersAndNoUndoRepeatsOne) {
  w.grant("ann", "", "core", R"({"apiGroups":[""],"resources":["*"],"verbs":["*"]})");
  ASSERT_TRUE(w.create_node("a"));
  for (const char* part : {"", "status"}) {
    const kit::WriteOptions options{.subresource = part};
    const std::string range = R"("kubus.io/added-pod-ranges":"10.50.0.0/16")";
    EXPECT_THAT(w.as("ann", annotate("namespaces", "kube-system", range, options)).message(),
                HasSubstr("all rights"));
    EXPECT_THAT(w.as("ann", order(R"("1/a")", options)).message(), HasSubstr("all rights"));
    EXPECT_EQ(w.call(order(R"("1/a")", options), "kubelet:a").code(), Code::kForbidden);
  }
  ASSERT_TRUE(w.call(order(R"("1/a")"), "admin"));
  EXPECT_EQ(w.as("ann", order("null")).code(), Code::kForbidden);
  EXPECT_EQ(w.call(order("null"), "kubelet:b").code(), Code::kForbidden);
  ASSERT_TRUE(w.call(order("null"), "kubelet:a"));
  ASSERT_TRUE(w.call(order(R"("1/a")", {.field_manager = "kubus-undo"}), "admin"));
  EXPECT_THAT(boost::json::serialize(w.get("nodes", "", "a").at("metadata")),
              ::testing::Not(HasSubstr("upgrade")));
}

}  // namespace
}  // namespace kubus::store::testing
