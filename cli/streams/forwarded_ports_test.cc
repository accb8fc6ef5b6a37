#include "cli/streams/forwarded_ports.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace kubus::cli {
namespace {

std::string forwarded(const std::string& text, const char* service = "null") {
  auto argument = parse_port_argument(text);
  if (!argument) return argument.error().message;
  auto pair = resolve_ports(*argument, boost::json::parse(service), [] {
    return boost::json::parse(R"({"metadata": {"name": "web"}, "spec": {"containers": [
        {}, {"ports": [{"name": "http", "containerPort": 8080}]}]}})");
  });
  return pair ? fmt::format("{}:{}", pair->local, pair->remote) : pair.error().message;
}

TEST(ForwardedPorts, APodsPortsHaveNumbersOrNames) {
  EXPECT_EQ(forwarded("80"), "80:80");
  EXPECT_EQ(forwarded(":80"), "0:80");
  EXPECT_EQ(forwarded("http"), "8080:8080");
  EXPECT_EQ(forwarded("9:http"), "9:8080");
  EXPECT_EQ(forwarded("9:smtp"), "pod/web has no TCP port named \"smtp\"");
  for (const char* bad : {"", "0", "9:", "65536", "http:80", "1:2:3", "-1"})
    EXPECT_EQ(forwarded(bad), fmt::format("\"{}\" must be LOCAL:REMOTE or a port", bad));
}

TEST(ForwardedPorts, AServicesPortsLeadToTheirTargets) {
  const char* service = R"({"spec": {"ports": [
      {"port": 81, "protocol": "UDP", "targetPort": 53}, {"port": 81, "targetPort": 7000},
      {"name": "site", "port": 82, "protocol": "TCP", "targetPort": "http"}]}})";
  EXPECT_EQ(forwarded("81", service), "81:7000");
  EXPECT_EQ(forwarded("9:82", service), "9:8080");
  EXPECT_EQ(forwarded("site", service), "82:8080");
  EXPECT_EQ(forwarded("9:7000", service), "9:7000");
  EXPECT_EQ(forwarded("81", R"({"spec": {"clusterIP": "None",
      "ports": [{"port": 81, "targetPort": 7000}]}})"),
            "81:81");
}

}  // namespace
}  // namespace kubus::cli
