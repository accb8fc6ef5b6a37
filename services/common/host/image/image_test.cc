#include "services/common/host/image/image.h"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "services/common/host/image/tar.h"

namespace kubus::agents {
namespace {

class ImageTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "image-XXXXXX";
    dir_ = ::mkdtemp(pattern.data());
    std::ofstream(dir_ + "/tool") << "#!/bin/sh\n";
    ::chmod((dir_ + "/tool").c_str(), 0700);
    recipe_.name = "kubus.local/tool:1";
    recipe_.files = {{"/usr/bin/tool", dir_ + "/tool", ""}, {"/bin", "", "usr/bin"}};
    recipe_.entrypoint = {"/bin/tool"};
    recipe_.user = "1000";
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  std::string dir_;
  ImageRecipe recipe_;
};

TEST_F(ImageTest, HasItsNameAndFiles) {
  auto bytes = build_image(recipe_);
  ASSERT_TRUE(bytes.ok());
  EXPECT_EQ(bytes->size() % 512, 0u);
  for (const char* part :
       {"oci-layout", "index.json", "blobs/sha256/", "kubus.local/tool:1", "usr/bin/tool",
        "#!/bin/sh", "\"User\":\"1000\"", "\"Entrypoint\":[\"/bin/tool\"]"}) {
    EXPECT_NE(bytes->find(part), std::string::npos) << part;
  }
}

TEST_F(ImageTest, FilesLieAboveTheGivenLayers) {
  TarWriter base;
  base.file("etc/base", "from the base");
  std::ofstream(dir_ + "/base.tar", std::ios::binary) << base.finish();
  recipe_.layers = {dir_ + "/base.tar"};
  std::string bytes = *build_image(recipe_);
  EXPECT_NE(bytes.find("from the base"), std::string::npos);
  size_t ids = bytes.find("diff_ids");
  ASSERT_NE(ids, std::string::npos);
  EXPECT_NE(bytes.substr(ids, 200).find("\",\"sha256:"), std::string::npos) << "two layers";
  recipe_.layers = {dir_ + "/none.tar"};
  EXPECT_EQ(build_image(recipe_).error().code, Code::kNotFound);
}

TEST_F(ImageTest, NamesVolumesAndAnotherArchitecture) {
  recipe_.volumes = {"/data"};
  for (const std::string architecture : {"amd64", "arm64"}) {
    recipe_.architecture = architecture;
    std::string bytes = *build_image(recipe_);
    EXPECT_NE(bytes.find(R"("architecture":")" + architecture), std::string::npos);
    EXPECT_NE(bytes.find(R"("Volumes":{"/data":{}})"), std::string::npos);
  }
  recipe_.architecture = "x86_64";
  EXPECT_EQ(build_image(recipe_).error().code, Code::kBadRequest);
  recipe_.architecture = "";
  recipe_.volumes = {"data"};
  EXPECT_EQ(build_image(recipe_).error().code, Code::kBadRequest);
}

TEST_F(ImageTest, EqualInputGivesEqualBytes) {
  EXPECT_EQ(*build_image(recipe_), *build_image(recipe_));
  auto before = *build_image(recipe_);
  std::ofstream(dir_ + "/tool") << "#!/bin/bash\n";
  EXPECT_NE(before, *build_image(recipe_));
}

TEST_F(ImageTest, RejectsInvalidRecipes) {
  auto changed = [&](auto change) {
    ImageRecipe r = recipe_;
    change(r);
    auto result = build_image(r);
    return result.ok() ? Code::kInternal : result.error().code;
  };
  EXPECT_EQ(changed([](auto& r) { r.name = ""; }), Code::kBadRequest);
  EXPECT_EQ(changed([](auto& r) { r.files[0].path = "usr/bin"; }), Code::kBadRequest);
  EXPECT_EQ(changed([](auto& r) { r.files.push_back(r.files[0]); }), Code::kBadRequest);
  EXPECT_EQ(changed([](auto& r) { r.files[0].host_path = "/no/such/file"; }), Code::kNotFound);
  EXPECT_EQ(changed([](auto& r) { r.files[0].host_path = "/"; }), Code::kNotFound);
  EXPECT_EQ(changed([](auto& r) { r.files[0].path = "/" + std::string(300, 'x'); }),
            Code::kBadRequest);
}

TEST_F(ImageTest, ImportNeedsAFileAndAContainerd) {
  EXPECT_EQ(import_image(dir_ + "/none.sock", dir_ + "/tool").error().code, Code::kUnavailable);
  EXPECT_EQ(import_image(dir_ + "/tool", dir_ + "/none").error().code, Code::kBadRequest);
}

TEST(Tar, LongNamesAreSplitAtASlash) {
  TarWriter tar;
  std::string part(90, 'a');
  EXPECT_TRUE(tar.file(part + "/" + part, "x"));
  EXPECT_FALSE(tar.file(std::string(101, 'a'), "x"));
  EXPECT_FALSE(tar.file(std::string(200, 'a') + "/b", "x"));
  EXPECT_EQ(tar.finish().size(), 512u * 4);
}

}  // namespace
}  // namespace kubus::agents
