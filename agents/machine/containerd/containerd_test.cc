#include "agents/machine/containerd/containerd.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "agents/machine/containerd/drop_ins.h"
#include "agents/machine/containerd/leftovers.h"

namespace kubus::agents {
namespace {

std::string read(const std::string& path) {
  std::ifstream in(path);
  return std::string(std::istreambuf_iterator<char>(in), {});
}

// Root has the state in /run.
void remove_with_state(const std::string& dir) {
  std::filesystem::remove_all(containerd_state(dir));
  std::filesystem::remove_all(dir);
}

TEST(Containerd, ConfigurationStaysBelowItsDirectory) {
  std::string pattern = testing::TempDir() + "containerd-XXXXXX";
  std::string dir = ::mkdtemp(pattern.data());
  ASSERT_TRUE(prepare_containerd(dir).ok());
  std::string config = read(dir + "/config.toml"), network = read(dir + "/network.template");
  for (const std::string& part :
       {"root = \"" + dir + "/root\"", "state = \"" + containerd_state(dir) + "\"",
        "Root = \"" + dir + "/runc\"", "\"" + containerd_socket(dir) + "\"",
        std::string("sandbox_image = \"kubus.local/pause:1\""),
        std::string("nri.v1.nri\"]\n  disable = true"),
        std::string("stats_collect_period = \"1m\""),
        std::string("disable_hugetlb_controller = false"),
        std::string("restrict_oom_score_adj = true")}) {
    EXPECT_NE(config.find(part), std::string::npos) << part;
  }
  EXPECT_EQ(config.find('@'), std::string::npos);
  EXPECT_EQ(network.find('@'), std::string::npos);
  EXPECT_NE(network.find(".PodCIDRRanges"), std::string::npos);
  remove_with_state(dir);
}

TEST(Containerd, AddsDropInFilesAndInstalledRuntimes) {
  std::string pattern = testing::TempDir() + "containerd-XXXXXX";
  std::string dir = ::mkdtemp(pattern.data()), program = dir + "/nvidia-container-runtime";
  ASSERT_TRUE(prepare_containerd(dir));
  std::string bridge = bridge_name(dir), path = ::getenv("PATH");
  std::ofstream(dir + "/config.d/2.toml") << "[debug]\nlevel = 'second'";
  std::ofstream(dir + "/config.d/1.toml") << "[debug]\nlevel = 'first'";
  std::ofstream(dir + "/config.d/3.toml.old") << "[debug]\nlevel = 'ignored'";
  std::ofstream(program) << "#!/bin/sh\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  ::setenv("PATH", dir.c_str(), 1);
  Status prepared = prepare_containerd(dir);
  ::setenv("PATH", path.c_str(), 1);
  ASSERT_TRUE(prepared) << prepared.error().message;
  std::string config = read(dir + "/config.toml");
  for (const char* part : {"[debug]\nlevel = 'second'\n", "sandbox_image = ", "\nroot = \"",
                           "runtimes.nvidia.options]\nBinaryName = \"/"}) {
    EXPECT_NE(config.find(part), std::string::npos) << part;
  }
  EXPECT_EQ(bridge_name(dir), bridge);
  std::ofstream(dir + "/config.d/4.toml") << "[debug";
  EXPECT_FALSE(prepare_containerd(dir));
  EXPECT_EQ(read(dir + "/config.toml"), config);
  remove_with_state(dir);
}

TEST(Containerd, ADropInFileOverridesTheDefaultHandler) {
  std::string pattern = testing::TempDir() + "containerd-XXXXXX";
  std::string dir = ::mkdtemp(pattern.data());
  ASSERT_TRUE(prepare_containerd(dir, {}, "crun"));
  EXPECT_EQ(default_handler(dir), "crun");
  std::ofstream(dir + "/config.d/own.toml")
      << "[plugins.\"io.containerd.grpc.v1.cri\".containerd]\ndefault_runtime_name = 'runsc'";
  ASSERT_TRUE(prepare_containerd(dir, {}, "crun"));
  EXPECT_EQ(default_handler(dir), "runsc");
  std::ofstream(dir + "/config.d/own.toml") << "[plugins.\"io.containerd.grpc.v1.cri\".containerd."
                                               "runtimes.'runc'.options]\nBinaryName = 'x'";
  ASSERT_TRUE(prepare_containerd(dir, {}, "crun"));
  EXPECT_EQ(default_handler(dir), "runc");
  remove_with_state(dir);
}

std::string merged_with(const std::string& drop_in) {
  auto out = merge_drop_ins("version = 2\n[p.\"a.b\"]\n  x = 1\n  y = 2\n", {{"f.toml", drop_in}});
  return out ? *out : out.error().message;
}

TEST(DropIns, ReplaceSingleKeysInAnySpelling) {
  for (const char* text :
       {"[p.\"a.b\"]\nx = 3", "version = 2\r\n[ 'p' . 'a.b' ] # c\r\n\"x\"=3\r\n",
        "# c\np.\"a.b\".x = 3 # it's three\n"}) {
    EXPECT_EQ(merged_with(text), "version = 2\n\n[p.\"a.b\"]\nx = 3\ny = 2\n") << text;
  }
}

TEST(DropIns, KeepValuesAsTheyAreWritten) {
  for (std::string value : {"[\n  \"a]\", # it's ]\n  ['b'],\n]", "\"a \\\" # b\"", "'c:\\'",
                            "\"\"", "\"\"\"\n[t]\nk = \"v\"\"\"\"", "{ a = 1, b = \"}\" }"}) {
    EXPECT_TRUE(
        merged_with("[q]\nk = " + value + "\nl = 1").ends_with("k = " + value + "\nl = 1\n"))
        << value;
  }
}

TEST(DropIns, ErrorsNameFileAndLine) {
  EXPECT_EQ(merged_with("\n[a\nb = 1"), "f.toml:2: expected [TABLE]");
  EXPECT_EQ(merged_with("a: 1"), "f.toml:1: expected KEY = VALUE");
  EXPECT_EQ(merged_with("version = 3"), "f.toml:1: version can't be changed");
  EXPECT_EQ(merged_with("[grpc]\naddress = 'x'"), "f.toml:2: grpc.address can't be changed");
  EXPECT_TRUE(merged_with("[[a]]").starts_with("f.toml:1: arrays of tables"));
  for (const char* text : {"a =", "a = [1,\nb = 2", "a = \"x\nb = \"", "a = \"\\", "a = 'x"})
    EXPECT_TRUE(merged_with(text).starts_with("f.toml:1: the value is missing")) << text;
}

TEST(Containerd, NamesFitAndDiffer) {
  EXPECT_LE(bridge_name("/a").size(), 15u);
  EXPECT_NE(bridge_name("/a"), bridge_name("/b"));
  EXPECT_LE(containerd_socket("/" + std::string(300, 'd')).size(), 100u);
}

TEST(Containerd, KeepsItsNamesBehindALink) {
  std::string pattern = testing::TempDir() + "containerd-XXXXXX";
  std::string base = ::mkdtemp(pattern.data()), dir = base + "/dir", link = base + "/link";
  std::filesystem::create_directory(dir);
  std::filesystem::create_directory_symlink(dir, link);
  std::string bridge = bridge_name(link), socket = containerd_socket(link);
  ASSERT_TRUE(prepare_containerd(link));  // as earlier versions did
  for (int starts = 0; starts < 2; ++starts) {
    EXPECT_EQ(bridge_name(dir), bridge);
    EXPECT_EQ(containerd_socket(dir), socket);
    ASSERT_TRUE(prepare_containerd(dir));
    EXPECT_NE(read(dir + "/network.template").find(bridge), std::string::npos);
  }
  std::string copy = base + "/copy";
  std::filesystem::copy(dir, copy, std::filesystem::copy_options::recursive);
  EXPECT_NE(bridge_name(copy), bridge) << "another cluster";
  remove_with_state(dir);
  std::filesystem::remove_all(base);
}

constexpr const char* kSaved = R"(*nat
:POSTROUTING ACCEPT [0:0]
:CNI-1 - [0:0]
:CNI-2 - [0:0]
-A POSTROUTING -s 10.244.0.2/32 -m comment --comment "name: \"kb01\" id: \"a\"" -j CNI-1
-A POSTROUTING -s 10.9.0.2/32 -m comment --comment "name: \"other\" id: \"b\"" -j CNI-2
-A CNI-1 -d 10.244.0.0/24 -m comment --comment "name: \"kb01\" id: \"a\"" -j ACCEPT
-A CNI-2 -d 10.9.0.0/24 -m comment --comment "name: \"other\" id: \"b\"" -j ACCEPT
-A CNI-HOSTPORT-DNAT -p tcp -m comment --comment "dnat name: \"kb01\" id: \"a\"" -j CNI-DN-1
COMMIT
)";

TEST(Leftovers, OnlyRulesOfOneNetworkAreRemoved) {
  EXPECT_EQ(undo_rules(kSaved, "kb01"), R"(*nat
-D POSTROUTING -s 10.244.0.2/32 -m comment --comment "name: \"kb01\" id: \"a\"" -j CNI-1
-D CNI-HOSTPORT-DNAT -p tcp -m comment --comment "dnat name: \"kb01\" id: \"a\"" -j CNI-DN-1
-F CNI-1
-F CNI-DN-1
-X CNI-1
-X CNI-DN-1
COMMIT
)");
}

TEST(Leftovers, NothingToRemove) {
  EXPECT_EQ(undo_rules(kSaved, "kb0"), "");
  EXPECT_EQ(undo_rules("", "kb01"), "");
}

TEST(Containerd, KeepsTheRenderedNetworkForAnotherMtu) {
  std::string pattern = ::testing::TempDir() + "mtu-XXXXXX";
  std::string dir = ::mkdtemp(pattern.data()), rendered = dir + "/cni/10-containerd-net.conflist";
  ASSERT_TRUE(prepare_containerd(dir, {.mtu = 9000}));
  std::filesystem::copy_file(dir + "/network.template", rendered);
  ASSERT_TRUE(prepare_containerd(dir, {.mtu = 9000, .service_ranges = "10.96.0.0/16,fd96::/112"}));
  EXPECT_NE(read(rendered).find(R"("mtu": 9000,)"), std::string::npos);
  EXPECT_NE(read(rendered).find(R"("conditionsV6": ["!", "-d", "fd96::/112"])"), std::string::npos);
  ASSERT_TRUE(prepare_containerd(dir, {.mtu = 1400}));
  EXPECT_NE(read(rendered).find(R"("mtu": 1400,)"), std::string::npos);
  remove_with_state(dir);
}

TEST(Containerd, DropsTheMasqueradingOfEachPodOnceNoBridgeExists) {
  std::string pattern = ::testing::TempDir() + "masquerade-XXXXXX";
  std::string dir = ::mkdtemp(pattern.data()), rendered = dir + "/cni/10-containerd-net.conflist";
  ASSERT_TRUE(prepare_containerd(dir, {.without_nftables = true}));
  std::filesystem::copy_file(dir + "/network.template", rendered);
  EXPECT_NE(read(rendered).find("ipMasq"), std::string::npos);
  ASSERT_TRUE(prepare_containerd(dir));
  EXPECT_EQ(read(rendered).find("ipMasq"), std::string::npos);
  EXPECT_EQ(read(rendered), read(dir + "/network.template"));
  remove_with_state(dir);
}

}  // namespace
}  // namespace kubus::agents
