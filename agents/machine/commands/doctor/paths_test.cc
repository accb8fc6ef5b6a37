#include "agents/machine/commands/doctor/paths.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"

namespace kubus::machine::commands {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

Object object_of(const char* group, const char* resource, const std::string& text) {
  const schema::KindInfo& kind = schema::builtin_kind(group, resource);
  std::vector<codec::Problem> problems;
  return *Object::from(kind, Payload(*codec::from_json(kind, text, &problems)));
}

class Paths : public testing::Test {
 protected:
  Paths() {
    view.node = "a";
    view.pod_ranges = *ip::parse_cluster_ranges("10.9.0.0/16", "10.244.0.0/16");
    service("default", "kubernetes", "10.96.0.1");
    service("kube-system", "kube-dns", "10.96.0.10");
  }
  void pod(const std::string& name, const std::string& node, const std::string& address,
           const std::string& ns = "shop") {
    view.pods.push_back(object_of(
        "", "pods",
        fmt::format(R"({{"metadata":{{"name":"{0}","namespace":"{3}","labels":{{"app":"{0}"}}}},
          "spec":{{"nodeName":"{1}"}},"status":{{"phase":"Running","podIP":"{2}"}}}})",
                    name, node, address, ns)));
    if (node == view.node) view.namespaces[address] = name;
  }
  void service(const std::string& ns, const std::string& name, const std::string& address) {
    view.services.push_back(object_of("", "services",
                                      fmt::format(R"({{"metadata":{{"name":"{}","namespace":"{}"}},
          "spec":{{"clusterIP":"{}","ports":[{{"port":80,"protocol":"TCP"}}]}}}})",
                                                  name, ns, address)));
  }
  void policy(const std::string& spec) {
    view.policies.push_back(
        object_of("networking.k8s.io", "networkpolicies",
                  R"({"metadata":{"name":"p","namespace":"shop"},"spec":)" + spec + "}"));
  }
  std::vector<std::string> planned() const {
    std::vector<std::string> out;
    for (const Path& path : paths_to_try(view)) out.push_back(path.to);
    return out;
  }

  NetworkView view;
};

TEST_F(Paths, StartAtPodsOfThisNode) {
  pod("far", "b", "10.244.1.2");
  pod("simulated", "hollow-0", "10.244.2.2");
  EXPECT_THAT(planned(), ElementsAre());
  pod("one", "a", "10.244.0.2");
  EXPECT_THAT(planned(), ElementsAre("Pods on b", "the API", "the DNS server"));
  pod("two", "a", "10.244.0.3");
  EXPECT_THAT(planned(), ElementsAre("each other", "Pods on b", "the API", "the DNS server"));
}

TEST_F(Paths, LeaveOutWhatAPolicyMayForbid) {
  pod("one", "a", "10.244.0.2");
  service("shop", "web", "10.96.0.20");
  view.slices.push_back(object_of("discovery.k8s.io", "endpointslices", R"({"metadata":{"name":"w",
      "namespace":"shop","labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4",
      "ports":[{"port":8080}],"endpoints":[{"addresses":["10.244.1.2"],"nodeName":"b",
      "targetRef":{"kind":"Pod"}}]})"));
  EXPECT_THAT(planned(),
              ElementsAre("Pods on b", "the API", "the DNS server", "the Service shop/web"));
  policy(R"({"podSelector":{},"policyTypes":["Ingress"]})");
  policy(R"({"podSelector":{"matchLabels":{"app":"other"}},"policyTypes":["Egress"]})");
  EXPECT_THAT(planned(), ElementsAre("the API", "the DNS server"));
  policy(R"({"podSelector":{"matchLabels":{"app":"one"}},"policyTypes":["Egress"]})");
  EXPECT_THAT(planned(), ElementsAre("the DNS server"));
}

TEST_F(Paths, StayWithinAConfinedNamespace) {
  view.confined = {"shop", "blog"};
  pod("one", "a", "10.244.0.2");
  pod("near", "a", "10.244.0.3", "blog");
  pod("far", "b", "10.244.1.2", "wiki");
  pod("own", "c", "10.244.2.2");
  EXPECT_THAT(planned(), ElementsAre("Pods on c", "the API", "the DNS server"));
}

TEST(PathVerdict, NeedsAFailureThatNothingElseExplains) {
  using enum ProbeResult;
  EXPECT_EQ(verdict_of({kFailed, kPassed}, {}), kPassed);
  EXPECT_EQ(verdict_of({kFailed, kNotTried}, {kPassed}), kFailed);
  EXPECT_EQ(verdict_of({kNotTried}, {}), kNotTried);
  EXPECT_EQ(verdict_of({kFailed}, {kPassed, kFailed}), kNotTried) << "an endpoint doesn't listen";
}

TEST(PathFinding, NamesTheFirewallOnThePath) {
  std::string firewalls =
      "ip forward closed iptables-nft -S FORWARD\nip6 input closed ip6tables-nft -S INPUT\n"
      "inet input rules nft list chain inet filter input\n";
  Finding pods = finding_of({"each other", false, false, "proxy"}, firewalls, "logs");
  EXPECT_THAT(pods.what, HasSubstr("firewall drops"));
  EXPECT_THAT(pods.remedy, HasSubstr("`iptables-nft -S FORWARD`"));
  Finding api = finding_of({"the API", true, false, "proxy"}, firewalls, "logs");
  EXPECT_THAT(api.what, Not(HasSubstr("firewall")));
  EXPECT_THAT(api.remedy, HasSubstr("`nft list chain inet filter input`"));
  EXPECT_EQ(finding_of({"the API", true, false, "proxy"}, "", "logs").remedy,
            "read logs/proxy.log");
}

}  // namespace
}  // namespace kubus::machine::commands
