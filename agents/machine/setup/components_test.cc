#include "agents/machine/setup/components.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "agents/machine/state/control_plane.h"

namespace kubus::machine {
namespace {

std::vector<std::string> own_ports_of_proxy(const ClusterConfig& config, const Layout& layout) {
  std::vector<std::string> out;
  for (const ChildSpec& child : components_of(config, layout)) {
    for (size_t i = 1; i < child.argv.size(); ++i) {
      if (child.argv[i - 1] == "--own-port") out.push_back(child.argv[i]);
    }
  }
  return out;
}

TEST(Components, ReserveThePortsOfKubusFromLoadBalancers) {
  Layout layout{testing::TempDir() + "components-XXXXXX"};
  ASSERT_NE(::mkdtemp(layout.dir.data()), nullptr);
  ClusterConfig config;
  config.node = "n1";
  config.stream_port = 10250;
  config.queues_port = 4230;
  EXPECT_THAT(own_ports_of_proxy(config, layout),
              testing::UnorderedElementsAre("10250", "6443", "4222", "4230", "4225", "4226"));

  std::filesystem::create_directories(PlaneFiles(layout).dir);
  EXPECT_TRUE(write_control_plane(layout, {.member = "n1", .route_port = 4300}));
  EXPECT_THAT(own_ports_of_proxy(config, layout), testing::Contains("4300"));
  std::filesystem::remove_all(layout.dir);
}

TEST(Components, GiveAGatewayOnAllAddressesNoOtherListener) {
  const ClusterConfig config{.listen = "0.0.0.0", .address = "192.0.2.10"};
  const ChildSpec gateway = gateway_of(config, Layout{"/nonexistent"});
  EXPECT_THAT(gateway.argv, testing::Contains("0.0.0.0:6443"));
  EXPECT_THAT(gateway.argv, testing::Contains("--listen").Times(1));
}

}  // namespace
}  // namespace kubus::machine
