#include "services/common/kinds/admission/confined.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/codec/codec.h"

namespace kubus::confinement {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

Object namespace_of(const std::string& metadata) {
  const schema::KindInfo& kind = schema::builtin_kind("", "namespaces");
  std::vector<codec::Problem> problems;
  const auto bytes = codec::from_json(kind, R"({"metadata":{)" + metadata + "}}", &problems);
  return Object::trusted(kind, Payload::copy_of(*bytes));
}

Object confined(const std::string& except = "") {
  return namespace_of(
      R"("labels":{"kubus.io/confined":"true","pod-security.kubernetes.io/enforce":"privileged"},)"
      R"("annotations":{"kubus.io/confined-except":")" +
      except + "\"}");
}

// Returns "RULE: TEXT" for each violation.
std::vector<std::string> broken(const schema::KindInfo& kind, const std::string& object,
                                const Object& ns = confined(), const char* settings = "{}") {
  std::vector<std::string> out;
  for (const Violation& one : violations_of(ns, kind, boost::json::parse(object).as_object(),
                                            boost::json::parse(settings).as_object()))
    out.push_back(std::string(name_of(one.rule)) + ": " + describe(one));
  return out;
}

std::vector<std::string> in_pod(const std::string& spec, const Object& ns = confined()) {
  return broken(schema::builtin_kind("", "pods"), R"({"spec":{)" + spec + "}}", ns);
}

std::vector<std::string> in_service(const std::string& spec, const char* settings = "{}") {
  return broken(schema::builtin_kind("", "services"), R"({"spec":{)" + spec + "}}", confined(),
                settings);
}

TEST(Confined, PodsStayOutOfTheMachine) {
  for (const char* spec : {
           R"("hostPID":true)",
           R"("initContainers":[{"securityContext":{"privileged":true}}])",
           R"("ephemeralContainers":[{"securityContext":{"capabilities":{"add":["SYS_ADMIN"]}}}])",
           R"("volumes":[{"name":"v","hostPath":{"path":"/"}}])",
           R"("volumes":[{"name":"v","nfs":{"server":"files","path":"/"}}])",
       }) {
    EXPECT_THAT(in_pod(spec), ElementsAre(StartsWith("machine: "))) << spec;
    EXPECT_THAT(in_pod(spec, confined("network,machine")), IsEmpty()) << spec;
    EXPECT_THAT(in_pod(spec, namespace_of(R"("name":"open")")), IsEmpty()) << spec;
  }
}

TEST(Confined, NoNodeOrGuestConnectsForAPod) {
  for (const char* spec : {
           R"("containers":[{"lifecycle":{"preStop":{"httpGet":{"host":"127.0.0.1"}}}}])",
           R"("initContainers":[{"livenessProbe":{"tcpSocket":{"host":"10.244.0.6"}}}])",
           R"("tolerations":[{"key":"kubus.io/guest","operator":"Exists"}])",
       }) {
    EXPECT_THAT(in_pod(spec, confined("machine")), ElementsAre(StartsWith("network: "))) << spec;
    EXPECT_THAT(in_pod(spec, confined("network")), IsEmpty()) << spec;
  }
  EXPECT_THAT(in_pod(R"("containers":[{"livenessProbe":{"tcpSocket":{"port":80}}}])"), IsEmpty());
}

TEST(Confined, PodsKeepNoNeighbourOffTheirNode) {
  auto with_term = [](const std::string& term) {
    return in_pod(
        R"("affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{)" +
        term + "}]}}");
  };
  EXPECT_THAT(with_term(R"("labelSelector":{})"), IsEmpty());
  EXPECT_THAT(with_term(R"("namespaces":["shop"])"), ElementsAre(StartsWith("resources: ")));
  EXPECT_THAT(with_term(R"("namespaceSelector":{})"), ElementsAre(StartsWith("resources: ")));
  EXPECT_THAT(in_pod(R"("nodeName":"n1")"), IsEmpty());
  EXPECT_THAT(broken(schema::builtin_kind("apps", "deployments"),
                     R"({"spec":{"template":{"spec":{"nodeName":"n1"}}}})"),
              ElementsAre("resources: nodeName (n1)"));
}

TEST(Confined, TheTimeZoneCanOnlyBeRead) {
  const std::string zone = R"("volumes":[{"name":"v","hostPath":{"path":"/etc/localtime"}}],)"
                           R"("containers":[{"volumeMounts":[{"name":"v","readOnly":true}]}])";
  EXPECT_THAT(in_pod(zone), IsEmpty());
  EXPECT_THAT(in_pod(zone + R"(,"ephemeralContainers":[{"volumeMounts":[{"name":"v"}]}])"),
              ElementsAre("machine: hostPath volumes (/etc/localtime)"));
}

TEST(Confined, PortsOfTheMachineBeginAt1024) {
  EXPECT_THAT(in_pod(R"("containers":[{"ports":[{"containerPort":80},{"hostPort":1023},)"
                     R"({"containerPort":80,"hostPort":1024}]}])"),
              ElementsAre("low-ports: hostPort (1023)"));
  EXPECT_THAT(in_pod(R"("hostNetwork":true,"containers":[{"ports":[{"containerPort":22}]}])",
                     confined("machine")),
              ElementsAre("low-ports: hostPort (22)"));
  EXPECT_THAT(in_service(R"("ports":[{"port":80,"nodePort":443}])"),
              ElementsAre("low-ports: nodePort (443)"));
}

TEST(Confined, ALoadBalancerHasLowPortsOnlyAtAnAddressOfItsOwn) {
  const std::string balancer = R"("type":"LoadBalancer","ports":[{"port":25},{"port":2525}])";
  const char* on_nodes = R"({"loadBalancerOnNodes":true})";
  EXPECT_THAT(in_service(balancer, on_nodes), ElementsAre(HasSubstr("(25)")));
  EXPECT_THAT(in_service(balancer + R"(,"loadBalancerClass":"example.com/other")", on_nodes),
              IsEmpty());
  EXPECT_THAT(
      in_service(balancer, R"({"loadBalancerOnNodes":true,"loadBalancerRange":"192.0.2.0/28"})"),
      IsEmpty());
}

TEST(Confined, NothingChoosesAnAddress) {
  EXPECT_THAT(in_service(R"("externalIPs":["192.0.2.1"],"loadBalancerIP":"192.0.2.2")"),
              ElementsAre("addresses: spec.externalIPs (192.0.2.1)",
                          "addresses: spec.loadBalancerIP (192.0.2.2)"));
  EXPECT_THAT(broken(schema::builtin_kind("", "services"),
                     R"({"metadata":{"annotations":{"metallb.io/loadBalancerIPs":"192.0.2.1"}}})"),
              ElementsAre(StartsWith("addresses: ")));
}

TEST(Confined, GatewaysKeepBothRules) {
  const schema::KindInfo& kind = schema::builtin_kind("gateway.networking.k8s.io", "gateways");
  const std::string start = R"({"metadata":{"annotations":{"kubus.io/own-addresses":"true"}},)"
                            R"("spec":{"listeners":[{"port":22}])";
  EXPECT_THAT(broken(kind, start + "}}"), IsEmpty());
  EXPECT_THAT(broken(kind, start + R"(,"addresses":[{"value":"192.0.2.1"}]}})"),
              ElementsAre(StartsWith("addresses: "), "low-ports: port of a listener (22)"));
}

TEST(Confined, TheTemplatesOfAllWorkloadsCount) {
  const std::string spec = R"("template":{"spec":{"priorityClassName":"system-node-critical"}})";
  const std::string object = R"({"spec":{)" + spec + R"(,"jobTemplate":{"spec":{)" + spec + "}}}}";
  for (const auto& [group, resource] : kJudgedKinds) {
    if (resource == "pods" || resource == "services" || resource == "gateways") continue;
    EXPECT_THAT(broken(schema::builtin_kind(group, resource), object),
                ElementsAre("priorities: priorityClassName (system-node-critical)"))
        << resource;
  }
}

}  // namespace
}  // namespace kubus::confinement
