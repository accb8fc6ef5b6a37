#include "services/common/host/image/content.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "services/common/host/image/name.h"
#include "services/common/host/image/sha256.h"

namespace kubus::agents {
namespace {

namespace fs = std::filesystem;

class ContentTest : public testing::Test {
 protected:
  ContentTest() {
    std::string pattern = testing::TempDir() + "content-XXXXXX";
    root_ = ::mkdtemp(pattern.data());
    fs::create_directories(root_ + kBlobs);
  }
  ~ContentTest() override { fs::remove_all(root_); }

  std::string add(const std::string& content) {
    std::string hex = sha256(content);
    std::ofstream(root_ + kBlobs + hex) << content;
    return "sha256:" + hex;
  }
  std::string add_manifest(const std::string& config, const std::string& layer) {
    return add(R"({"config":{"digest":")" + config + R"("},"layers":[{"digest":")" + layer +
               R"("}]})");
  }

  static constexpr const char* kBlobs = "/io.containerd.content.v1.content/blobs/sha256/";
  std::string root_;
};

TEST_F(ContentTest, AnImageIsCompleteWithAllItsParts) {
  ContentStore store(root_);
  std::string config = add("config"), layer = add("layer"), manifest = add_manifest(config, layer);
  auto contents = store.contents_of(manifest);
  EXPECT_TRUE(contents.complete);
  EXPECT_EQ(contents.digests, (std::set<std::string>{config, layer, manifest}));
  EXPECT_GT(contents.bytes, 11);
  fs::remove(store.find(layer));
  contents = store.contents_of(manifest);
  EXPECT_FALSE(contents.complete);
  EXPECT_EQ(contents.digests.count(layer), 0u);
}

TEST_F(ContentTest, OfAnIndexOnePlatformIsEnough) {
  ContentStore store(root_);
  std::string here = add_manifest(add("config"), add("layer")),
              elsewhere = "sha256:" + std::string(64, 'a');
  auto index = [&](const std::string& digest) {
    return add(R"({"manifests":[{"digest":")" + digest + R"("},{"digest":")" + elsewhere +
               R"("}]})");
  };
  EXPECT_TRUE(store.contents_of(index(here)).complete);
  EXPECT_FALSE(store.contents_of(index(elsewhere)).complete);
}

TEST_F(ContentTest, OnlyDigestsNameFiles) {
  ContentStore store(root_);
  std::string digest = add("x");
  EXPECT_NE(store.find(digest), "");
  for (const std::string& bad :
       {std::string(), std::string("sha256:"), "sha256:../" + digest.substr(10), digest + "0",
        "sha512:" + digest.substr(7), "sha256:" + std::string(64, 'a')})
    EXPECT_EQ(store.find(bad), "") << bad;
  EXPECT_FALSE(store.contents_of(digest).complete) << "no manifest";
}

TEST(ImageNames, ObjectsAreNamedAfterImages) {
  std::string a = image_object_name("kubus.local/web:1"),
              b = image_object_name("kubus.local/web-1");
  EXPECT_TRUE(a.starts_with("kubus-local-web-1-"));
  EXPECT_NE(a, b);
  EXPECT_LE(image_object_name(std::string(900, 'a')).size(), 253u);
}

TEST(ImageNames, RepositoriesHaveNoTag) {
  EXPECT_EQ(repository_of("kubus.local/web:1"), "kubus.local/web");
  EXPECT_EQ(repository_of("127.0.0.1:5000/web"), "127.0.0.1:5000/web");
  EXPECT_EQ(repository_of("r.io/a@sha256:1"), "r.io/a");
}

}  // namespace
}  // namespace kubus::agents
