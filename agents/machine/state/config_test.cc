#include "agents/machine/state/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>

#include "agents/machine/setup/preflight.h"
#include "agents/machine/setup/registries.h"
#include "agents/machine/state/settings.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

class Config : public testing::Test {
 protected:
  Config() {
    std::string pattern = testing::TempDir() + "config-XXXXXX";
    layout_.dir = ::mkdtemp(pattern.data());
  }
  ~Config() override { std::filesystem::remove_all(layout_.dir); }

  Layout layout_;
};

TEST_F(Config, IsReadAsItWasWritten) {
  ClusterConfig c;
  c.address = "192.0.2.7";
  c.bus_port = 1;
  c.api_port = 2;
  c.node = "n1";
  c.kubelet_args = {"image-gc-high-threshold=90"};
  c.proxy_mode = "iptables";
  c.network = "none";
  ASSERT_TRUE(write_config(layout_, c));
  auto read = read_config(layout_);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->address, "192.0.2.7");
  EXPECT_EQ(read->api_port, 2);
  EXPECT_EQ(read->node_grace_seconds, 40);
  EXPECT_EQ(read->kubelet_args, c.kubelet_args);
  EXPECT_EQ(read->proxy_mode, "iptables");
  EXPECT_EQ(read->network, "none");
}

TEST_F(Config, AClusterThatIsOlderHasNoAddressYet) {
  ASSERT_TRUE(write_file(layout_.config(),
                         R"({"name":"default","listen":"127.0.0.1","busPort":1,"apiPort":2,)"
                         R"("podCIDR":"a","serviceCIDR":"b","node":"n","runtimeEndpoint":""})"));
  auto read = read_config(layout_);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->address, "");
  EXPECT_EQ(read->proxy_mode, "nftables");
  EXPECT_EQ(read->network, "auto");
}

TEST_F(Config, WhatIsMalformedIsNamed) {
  EXPECT_EQ(read_config(layout_).error().code, Code::kNotFound);
  ASSERT_TRUE(write_file(layout_.config(), "[]"));
  EXPECT_EQ(read_config(layout_).error().code, Code::kBadRequest);
  ClusterConfig c;
  c.bus_port = c.api_port = 1;
  c.proxy_mode = "bpf";
  ASSERT_TRUE(write_config(layout_, c));
  EXPECT_THAT(read_config(layout_).error().message, testing::HasSubstr("proxyMode must be"));
  c.proxy_mode = "nftables";
  c.network = "flannel";
  ASSERT_TRUE(write_config(layout_, c));
  EXPECT_THAT(read_config(layout_).error().message, testing::HasSubstr("network must be"));
}

TEST_F(Config, TheFilesOfEarlierReleasesAreReadWrittenAndComparedAlike) {
  std::string cloud = R"({"loadBalancerRange":"192.0.2.0/28","provider":"p"})"
                      "\n";
  std::string keep = R"({"hours":0,"mib":100,"kinds":{"pods":"6h"}})"
                     "\n";
  ASSERT_TRUE(write_file(layout_.config(), R"({"name":"a","busPort":1,"apiPort":2,"podCIDR":"a",)"
                                           R"("serviceCIDR":"b","node":"n","schedulable":true})"));
  ASSERT_TRUE(write_file(layout_.dir + "/cloud.json", cloud));
  ASSERT_TRUE(write_file(layout_.dir + "/keep.json", keep));
  auto read = read_config(layout_);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->keep_hours, 0);
  EXPECT_EQ(read->keep_revisions, std::nullopt);
  EXPECT_EQ(config_files(*read)["cloud.json"], cloud);
  EXPECT_EQ(config_files(*read)["keep.json"], keep);
  EXPECT_EQ(comparable_settings(*read), "schedulable\n" + cloud + keep);
  for (const char* wrong : {R"({"mib": -1})", R"({"kinds": {"gnomes": "6h"}})"}) {
    ASSERT_TRUE(write_file(layout_.dir + "/keep.json", wrong));
    EXPECT_THAT(read_config(layout_).error().message, testing::HasSubstr("keep.json: keep"));
  }
  ASSERT_TRUE(write_config(layout_, *read));
  for (const char* copy : {"/cloud.json", "/keep.json"})
    std::filesystem::remove(layout_.dir + copy);
  EXPECT_TRUE(*read_config(layout_) == *read) << "config.json has all settings";
}

TEST_F(Config, ARestoreBringsTheSettingsOfTheClusterOnly) {
  ASSERT_TRUE(make_directories(layout_.store()));
  ASSERT_TRUE(write_file(layout_.restored_settings(),
                         R"({"loadBalancerRange":"192.0.2.0/28","node":"old","newer":1})"));
  ClusterConfig c;
  c.node = "new";
  c.keep_hours = 1;
  auto changed = take_restored_settings(layout_, &c);
  ASSERT_TRUE(changed) << changed.error().message;
  EXPECT_EQ(option_names(*changed), "--load-balancer-range, --keep-hours");
  EXPECT_EQ(c.load_balancer_range, "192.0.2.0/28");
  EXPECT_EQ(c.keep_hours, std::nullopt);
  EXPECT_EQ(c.node, "new");
}

TEST_F(Config, RegistriesFollowTheSettingsAndKeepImportedImagesFirst) {
  const std::string& dir = layout_.dir;
  for (const char* name : {"/_default", "/manual"}) {
    ASSERT_TRUE(make_directories(dir + name));
    ASSERT_TRUE(write_file(dir + name + "/hosts.toml", "[host.\"https://imported\"]\n"));
  }
  ClusterConfig c;
  c.registry_mirrors = {"docker.io=https://m:1/v2/hub"};
  c.registry_cas = {"m:1=PEM"};
  c.plain_http_registries = {"p"};
  for (int start = 0; start < 2; ++start) ASSERT_TRUE(write_registries(c, dir));
  EXPECT_THAT(*read_file(dir + "/docker.io/hosts.toml"),
              testing::ContainsRegex("//imported.*//m:1/v2/hub.*m:1/ca.pem.*override_path"));
  EXPECT_EQ(*read_file(dir + "/m:1/ca.pem"), "PEM");
  EXPECT_THAT(*read_file(dir + "/p/hosts.toml"), testing::HasSubstr("server = \"http://p\""));
  ASSERT_TRUE(write_registries({}, dir));
  for (const char* name : {"/docker.io", "/m:1", "/p"}) EXPECT_FALSE(exists(dir + name)) << name;
  EXPECT_TRUE(exists(dir + "/manual/hosts.toml"));
}

TEST(Preflight, IpvsNeedsItsKernelModule) {
  ClusterConfig c;
  c.node = "n";
  c.proxy_mode = "ipvs";
  std::string remedies;
  for (const Finding& f : check_machine(c, Layout{testing::TempDir()})) remedies += f.remedy + "\n";
  bool has_module = exists("/proc/net/ip_vs");
  EXPECT_EQ(remedies.find("modprobe ip_vs") == std::string::npos, has_module) << remedies;
}

TEST(Preflight, APortIsFreeOnBothAddressesOrElsewhere) {
  uint16_t port = free_port("127.0.0.1", "127.0.0.2", 0);
  EXPECT_NE(port, 0);
  EXPECT_EQ(free_port("127.0.0.1", "203.0.113.254", 0), 0);
}

}  // namespace
}  // namespace kubus::machine
