// Which endpoints of a port take connections.
#include "services/common/host/node/endpoints.h"

#include <gtest/gtest.h>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::agents {
namespace {

Object slice(const std::string& endpoints) {
  const auto& kind = schema::builtin_kind("discovery.k8s.io", "endpointslices");
  auto bytes = codec::from_json(kind,
                                R"({"metadata":{"name":"s"},"addressType":"IPv4","ports":[
      {"name":"http","port":8080},{"name":"dns","port":53,"protocol":"UDP"}],"endpoints":[)" +
                                    endpoints + "]}",
                                nullptr);
  return *Object::from(kind, Payload(*std::move(bytes)));
}

std::string usable(const std::vector<Object>& slices, const char* port = "http",
                   const char* protocol = "TCP") {
  std::string out;
  for (const PortEndpoint& e : endpoints_of_port(slices, port, protocol).usable())
    out += e.address + ":" + std::to_string(e.port) + " ";
  return out;
}

constexpr const char* kEnding =
    R"({"addresses":["10.0.0.2"],"conditions":{"ready":false,"serving":true,"terminating":true}})";

TEST(FindPort, MatchesTcpPortsByNameOrElseByNumber) {
  const auto& kind = schema::builtin_kind("", "services");
  auto service = [&](const char* text) {
    return *Object::from(kind, Payload(*codec::from_json(kind, text, nullptr)));
  };
  Object dns = service(R"({"metadata":{"name":"s"},"spec":{"ports":[{"name":"web","port":80},
      {"name":"udp","port":53,"protocol":"UDP"},{"name":"tcp","port":53,"protocol":"TCP"}]}})");
  const auto* ports = dns.as<core::v1::Service>()->spec()->ports();
  EXPECT_EQ(find_port(dns, "web", 53), ports->Get(0));
  EXPECT_EQ(find_port(dns, "", 53), ports->Get(2));
  EXPECT_EQ(find_port(dns, "udp", 53), nullptr);
  EXPECT_EQ(find_port(dns, "", 81), nullptr);
  EXPECT_EQ(find_port(service(R"({"metadata":{"name":"s"}})"), "", 80), nullptr);
}

TEST(PortEndpoints, ReadyOnesAreUsedBeforeTerminatingOnes) {
  Object ready = slice(R"({"addresses":["10.0.0.1"]})"), ending = slice(kEnding);
  EXPECT_EQ(usable({ending, ready}), "10.0.0.1:8080 ");
  EXPECT_EQ(usable({ending}), "10.0.0.2:8080 ");
  EXPECT_EQ(usable({slice(R"({"addresses":["10.0.0.3"],"conditions":{"ready":false}})")}), "");
}

TEST(PortEndpoints, OthersPortsProtocolsAndFamiliesAreIgnored) {
  Object ready = slice(R"({"addresses":["10.0.0.1"]},{"addresses":["fd00::1"]},{"addresses":[]})");
  EXPECT_EQ(usable({ready}, "dns", "UDP"), "10.0.0.1:53 ");
  EXPECT_EQ(usable({ready}, "dns"), "");
  EXPECT_EQ(usable({ready}, "other"), "");
}

TEST(EndpointsOfPort, MarksPods) {
  std::vector slices{slice(R"({"addresses":["10.0.0.1"],"targetRef":{"kind":"Pod"}},
      {"addresses":["10.0.0.2"],"targetRef":{"kind":"Node"}})")};
  auto ready = endpoints_of_port(slices, "http", "TCP").ready;
  EXPECT_TRUE(ready.at(0).is_pod);
  EXPECT_FALSE(ready.at(1).is_pod);
}

TEST(EndpointsOfPort, AnyFamilyAndAFixedPort) {
  std::vector slices{slice(R"({"addresses":["fd00::1"]},{"addresses":["db.example"]})")};
  EXPECT_EQ(endpoints_of_port(slices, "http", "TCP", std::nullopt).ready.size(), 2U);
  EXPECT_EQ(endpoints_of_port(slices, "", "TCP", std::nullopt, 7).ready.at(0).port, 7);
}

}  // namespace
}  // namespace kubus::agents
