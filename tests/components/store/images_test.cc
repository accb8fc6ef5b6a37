#include <gtest/gtest.h>

#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

std::string image(const std::string& digest, const std::string& name = "r.io/web:1") {
  return R"({"metadata":{"name":"web"},"spec":{"image":")" + name + R"(","digest":")" + digest +
         R"(","nodes":{"n2":"10.0.0.2:1"}}})";
}

const std::string kDigest = "sha256:" + std::string(64, 'a');

TEST(Images, HaveANameAndADigest) {
  StoreWorld w;
  EXPECT_EQ(w.create("images", "", image("sha256:1")).code(), Code::kInvalid);
  EXPECT_EQ(w.create("images", "", image(kDigest, "")).code(), Code::kInvalid);
  EXPECT_TRUE(w.create("images", "", image(kDigest)));
}

TEST(Images, ANodeReportsOnlyWhatItHasItself) {
  StoreWorld w;
  const std::string me = "images:n1";
  EXPECT_EQ(w.create("images", "", image(kDigest), me).code(), Code::kForbidden);
  ASSERT_TRUE(w.create("images", "", image(kDigest)));
  auto patch = [&](const std::string& text) { return w.patch("images", "", "web", text, "", me); };
  EXPECT_TRUE(patch(R"({"spec":{"nodes":{"n1":"10.0.0.1:1"}}})"));
  EXPECT_TRUE(patch(R"({"spec":{"nodes":{"n1":null}}})"));
  EXPECT_EQ(patch(R"({"spec":{"nodes":{"n2":null}}})").code(), Code::kForbidden);
  EXPECT_EQ(patch(R"({"spec":{"digest":"sha256:)" + std::string(64, 'b') + "\"}}").code(),
            Code::kForbidden);
  EXPECT_EQ(w.remove("images", "", "web", me).code(), Code::kForbidden);
  EXPECT_EQ(w.list("images", "", "", "", me).items.size(), 1u);
  EXPECT_EQ(w.list("users", "", "", "", me).code(), Code::kForbidden);
  EXPECT_TRUE(w.get("images", "", "web", "kubelet:n1"));
}

}  // namespace
}  // namespace kubus::store::testing
