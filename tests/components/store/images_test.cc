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

TEST(Images, AnImportCannotTakeTheHostOfPushedImages) {
  StoreWorld w;
  EXPECT_EQ(w.create("images", "", image(kDigest, "cluster.kubus.local/shop/web:1")).code(),
            Code::kInvalid);
}

TEST(Images, APodNeedsARightForThePushedImageOfAnotherNamespace) {
  StoreWorld w;
  ASSERT_TRUE(w.create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
  auto list = [](const std::string& field, const std::string& name, const std::string& of) {
    return "\"" + field + R"(":[{"name":")" + name + R"(","image":")" + of + "\"}]";
  };
  auto pod = [&](const std::string& spec, const char* ns = "default") {
    return w.create("pods", ns, R"({"metadata":{"name":"p"},"spec":{)" + spec + "}}");
  };
  const std::string web = "cluster.kubus.local/shop/web", own = list("containers", "c", "own:1"),
                    foreign = list("containers", "c", web);
  EXPECT_TRUE(pod(foreign, "shop"));
  for (const std::string& spec :
       {foreign, list("containers", "c", web + "@" + kDigest),
        own + "," + list("initContainers", "i", web),
        own + R"(,"volumes":[{"name":"v","image":{"reference":")" + web + "\"}}]"})
    EXPECT_EQ(pod(spec).code(), Code::kForbidden) << spec;
  for (const char* name : {"Cluster.Kubus.Local/shop/web", "cluster.kubus.local:443/shop/web",
                           "cluster.kubus.local/default/../shop/web", "cluster.kubus.local/web"})
    EXPECT_EQ(pod(list("containers", "c", name)).code(), Code::kInvalid) << name;

  ASSERT_TRUE(pod(own));
  auto change = [&](const std::string& spec, const char* subresource = "") {
    return w.patch("pods", "default", "p", R"({"spec":{)" + spec + "}}", subresource);
  };
  const std::string debugger = list("ephemeralContainers", "e", web);
  EXPECT_EQ(change(debugger, "ephemeralcontainers").code(), Code::kForbidden);
  auto bind = [&](const std::string& role) {
    return w.create(
        "rolebindings", "shop",
        R"({"metadata":{"name":")" + role + R"("},"roleRef":{"kind":"ClusterRole","name":")" +
            role + R"("},"subjects":[{"kind":"Group","name":"system:serviceaccounts:default"}]})");
  };
  ASSERT_TRUE(bind("view"));
  EXPECT_EQ(change(debugger, "ephemeralcontainers").code(), Code::kForbidden);
  ASSERT_TRUE(bind("edit"));
  EXPECT_TRUE(change(debugger, "ephemeralcontainers"));
  ASSERT_TRUE(w.remove("rolebindings", "shop", "edit"));
  EXPECT_TRUE(change(R"("activeDeadlineSeconds":5)")) << "it names no new image";
}

}  // namespace
}  // namespace kubus::store::testing
