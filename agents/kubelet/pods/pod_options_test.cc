#include "agents/kubelet/pods/pod_options.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/testing.h"
#include "agents/kubelet/volumes/filling.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

Object annotated(const std::string& annotations, const std::string& spec = "") {
  return object_of("pods", R"({"metadata":{"name":"web","annotations":{)" + annotations +
                               R"(}},"spec":{)" + spec + R"(
      "volumes":[{"name":"node","hostPath":{"path":"/dev/x"}},{"name":"own","emptyDir":{}},
                 {"name":"secret","secret":{"secretName":"s"}}],
      "containers":[{"name":"c","image":"i","volumeMounts":[{"name":"node","mountPath":"/n","readOnly":true},
        {"name":"own","mountPath":"/o"},{"name":"secret","mountPath":"/s"}]}]}})");
}

ContainerConfig config_of(const Object& pod) {
  ContainerConfig out;
  out.mounts = {{"/n", "/dev/x", true}, {"/o", "/own"}};
  apply_pod_options(pod, *container_of(pod, "c"), &out);
  return out;
}

TEST(PodOptions, AUserNameNeverOverridesTheSecurityContext) {
  const char* root = R"("kubus.io/user-name":"root")";
  EXPECT_EQ(config_of(annotated(root)).security.run_as_username, "root");
  for (const char* spec :
       {R"("securityContext":{"runAsNonRoot":true},)", R"("securityContext":{"runAsUser":7},)"})
    EXPECT_EQ(config_of(annotated(root, spec)).security.run_as_username, "");
}

TEST(PodOptions, OnlyHostPathVolumesBecomeDevices) {
  ContainerConfig config = config_of(annotated(R"("kubus.io/device-volumes":"own,node")"));
  ASSERT_EQ(config.devices.size(), 1U);
  EXPECT_EQ(config.devices[0].host_path, "/dev/x");
  EXPECT_EQ(config.devices[0].permissions, "r");
  ASSERT_EQ(config.mounts.size(), 1U);
  EXPECT_EQ(config.mounts[0].container_path, "/o");
}

TEST(PodOptions, OnlyValidNamesReachTheHostsFile) {
  EXPECT_EQ(host_lines(annotated(R"("kubus.io/node-host-names":"a.b,c\n1.1.1.1 d")"),
                       "kubus.io/node-host-names", "192.0.2.1"),
            "192.0.2.1\ta.b\n");
}

TEST(PodOptions, OnlyWritableVolumesAreFilled) {
  Object pod = annotated(R"("kubus.io/fill-from-image":"node,own,secret")");
  auto mounts = mounts_to_fill(pod, *container_of(pod, "c"),
                               {{"node", "/1"}, {"own", "/2"}, {"secret", "/3"}});
  ASSERT_EQ(mounts.size(), 1U);
  EXPECT_EQ(mounts[0].host_path, "/2");
}

class Filling : public testing::Test {
 protected:
  Filling() {
    std::string pattern = fs::temp_directory_path() / "kubus-filling-XXXXXX";
    top_ = ::mkdtemp(pattern.data());
    for (const char* folder : {"image/data/sub", "volume", "outside"})
      fs::create_directories(top_ / folder);
    std::ofstream(top_ / "image/data/sub/file") << "text";
  }
  ~Filling() override { fs::remove_all(top_); }
  Status fill(const std::string& path) {
    return fill_volume(top_ / "image", path, top_ / "volume");
  }

  fs::path top_;
};

TEST_F(Filling, CopiesFilesModesAndLinks) {
  fs::permissions(top_ / "image/data", fs::perms(0750));
  fs::create_symlink("/etc", top_ / "image/data/link");
  fs::create_symlink("/data", top_ / "image/alias");
  EXPECT_TRUE(needs_filling(top_ / "volume"));
  ASSERT_TRUE(fill("/alias"));
  EXPECT_EQ(fs::file_size(top_ / "volume/sub/file"), 4U);
  EXPECT_EQ(fs::read_symlink(top_ / "volume/link"), "/etc");
  EXPECT_EQ(fs::status(top_ / "volume").permissions(), fs::perms(0750));
  EXPECT_FALSE(needs_filling(top_ / "volume"));
}

TEST_F(Filling, LinksOfTheImageStayInIt) {
  std::ofstream(top_ / "outside/private") << "text";
  fs::create_symlink(top_ / "outside", top_ / "image/out");
  ASSERT_TRUE(fill("/out") && fill("/../outside"));
  EXPECT_TRUE(fs::is_empty(top_ / "volume"));
}

TEST_F(Filling, ALinkInTheVolumeStopsTheCopyUntilItIsRemoved) {
  fs::create_symlink(top_ / "outside", top_ / "volume/sub");
  EXPECT_FALSE(fill("/data"));
  EXPECT_TRUE(fs::is_empty(top_ / "outside"));
  fs::remove(top_ / "volume/sub");
  EXPECT_TRUE(needs_filling(top_ / "volume"));
  ASSERT_TRUE(fill("/data"));
  EXPECT_TRUE(fs::exists(top_ / "volume/sub/file"));
  EXPECT_FALSE(needs_filling(top_ / "volume"));
}

}  // namespace
}  // namespace kubus::kubelet
