// A change of the ClusterSettings as the cause.
#include "tests/components/explanation/why_fixture.h"

namespace kubus::explanation {
namespace {

class WhySettings : public Why {
 protected:
  WhySettings() {
    done(w_.create("clustersettings", "", R"({
      "metadata":{"name":"cluster"},"spec":{"schedulable":true,"loadBalancerRange":"192.0.2.0/28",
      "dnsHosts":["old.example.com=192.0.2.99","git.example.com=192.0.2.98"],
      "allowSubscriptionAddresses":"192.0.2.64/28"}})",
                   "supervisor"));
    run_pod("a");
  }
  uint64_t set(const std::string& fields) {
    return done(w_.patch("clustersettings", "", "cluster", R"({"spec":{)" + fields + "}}"));
  }
  void expect_blamed(uint64_t revision, const ObjectKey& about = key("replicasets", "api")) {
    set(R"("auditAccess":true)");
    EXPECT_EQ(why("ann", about).cause.value_or(Change()).revision, revision) << text_;
    EXPECT_THAT(text_, Not(HasSubstr("auditAccess")));
    w_.grant("vic", "", "reader", R"({"apiGroups":["*"],"verbs":["get","list","watch"],
                                     "resources":["nodes","subscriptions"]})");
    expect_unnamed("vic", about);
  }
  void expect_unnamed(const char* user, const ObjectKey& about = key("replicasets", "api")) {
    EXPECT_THAT(json::serialize(to_json(why(user, about))), Not(HasSubstr("\"cluster\"")));
    EXPECT_THAT(text_, Not(HasSubstr("clustersettings/")));
  }
};

TEST_F(WhySettings, BlamesARemovedHost) {
  uint64_t removal = set(R"("dnsHosts":["old.example.com=192.0.2.99"])");
  set(R"("dnsForwards":["corp.example=192.0.2.53"])");
  crash("a", "lookup git.example.com: no such host");
  expect_blamed(removal);
  EXPECT_NE(why("vic").certainty, Certainty::kNoChange) << text_;
}

TEST_F(WhySettings, BlamesTheServerOfAZone) {
  uint64_t forward = set(R"("dnsForwards":["corp.example=192.0.2.53"])");
  crash("a", "Could not resolve host: db.corp.example");
  expect_blamed(forward);
}

TEST_F(WhySettings, SparesOtherNamesAndLaterChanges) {
  set(R"("dnsHosts":["git.example.com=192.0.2.98"],"dnsForwards":["ample.com=192.0.2.53"])");
  crash("a", "dial tcp git.example.com:443: connection refused");
  expect_unnamed("ann");
  wait(20);
  set(R"("dnsHosts":null)");
  EXPECT_FALSE(why().cause) << text_;
}

TEST_F(WhySettings, BlamesTheEndOfSchedulableForTheTaint) {
  uint64_t end = set(R"("schedulable":false)");
  done(w_.patch("nodes", "", "n1", R"({"spec":{"taints":[
    {"key":"node-role.kubernetes.io/control-plane","effect":"NoSchedule"}]}})",
                "", "controllers"));
  refuse_new_pod("b", "0/1 nodes are available: 1 node(s) had untolerated taint.");
  expect_blamed(end);
  EXPECT_THAT(why().way_back.advice, HasSubstr("schedulable on again"));
}

TEST_F(WhySettings, BlamesARangeOnlyIfItLostTheAddress) {
  create("ann", "services", R"({"metadata":{"name":"front"},"spec":{"type":"LoadBalancer",
    "loadBalancerIP":"192.0.2.5","ports":[{"port":80}]}})");
  set(R"("loadBalancerRange":"192.0.2.0/29")");
  expect_unnamed("ann", key("services", "front"));
  expect_blamed(set(R"("loadBalancerRange":"192.0.2.16/28")"), key("services", "front"));
}

TEST_F(WhySettings, BlamesTheRemovalOfTheRange) {
  uint64_t removal = set(R"("loadBalancerRange":null)");
  create("ann", "services", R"({"metadata":{"name":"front"},"spec":{"type":"LoadBalancer",
    "ports":[{"port":80}]}})");
  expect_blamed(removal, key("services", "front"));
}

TEST_F(WhySettings, BlamesTheChangeThatForbadeTheAddressOfASubscription) {
  create("ann", "subscriptions", R"({"metadata":{"name":"hook"},"spec":{"kinds":["pods"],
    "target":{"type":"Webhook","url":"https://192.0.2.65/in"}}})");
  uint64_t removal = set(R"("allowSubscriptionAddresses":null)");
  const ObjectKey hook = key("subscriptions", "hook");
  auto fail = [&](const std::string& error) {
    done(w_.patch("subscriptions", "default", "hook", R"({"status":{"error":")" + error + "\"}}",
                  "status", "subscriptions"));
  };
  fail("can't connect to 192.0.2.65");
  expect_unnamed("ann", hook);
  fail(
      "an administrator can allow it with `kubus up --allow-subscription-addresses 192.0.2.65/32`");
  expect_blamed(removal, hook);
}

}  // namespace
}  // namespace kubus::explanation
