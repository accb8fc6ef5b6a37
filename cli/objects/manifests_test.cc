#include "cli/objects/manifests.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

class ManifestsTest : public testing::Test {
 protected:
  ManifestsTest() : folder_(testing::TempDir() + "manifests") {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directories(folder_);
  }
  ~ManifestsTest() override { std::filesystem::remove_all(folder_); }

  Result<std::vector<Manifest>> read(const std::string& text, Names names = Names::kRequired) {
    EXPECT_TRUE(write_file(folder_ + "/m.yaml", text));
    return read_manifests({.paths = {folder_ + "/m.yaml"}}, "shop", names,
                          schema::builtin_registry());
  }
  // The messages of everything that is wrong, without the folder.
  std::vector<std::string> problems(const std::string& text) {
    auto manifests = read(text);
    if (manifests) return {};
    std::vector<std::string> out;
    for (const Cause& c : manifests.error().causes) out.push_back(c.message);
    if (out.empty()) out.push_back(manifests.error().message);
    for (std::string& message : out) message = message.substr(folder_.size() + 1);
    return out;
  }

  std::string folder_;
};

TEST_F(ManifestsTest, TypedListsAreReplacedByTheirItems) {
  auto m = read(
      "apiVersion: v1\nkind: ConfigMapList\nitems:\n"
      "- {apiVersion: v1, kind: ConfigMap, metadata: {name: one}}\n"
      "- {metadata: {name: two, namespace: other}}\n"
      "---\napiVersion: v1\nkind: List\nitems: []\n");
  ASSERT_TRUE(m) << m.error().message;
  ASSERT_EQ(m->size(), 2u);
  EXPECT_EQ(m->at(0).key.ns, "shop");
  EXPECT_EQ(m->at(1).key.kind->kind, "ConfigMap");
  EXPECT_EQ(m->at(1).key.ns, "other");
  EXPECT_TRUE(m->at(1).source.ends_with("m.yaml:1 items[1]")) << m->at(1).source;
}

TEST_F(ManifestsTest, EveryProblemIsNamedWithFileAndLine) {
  EXPECT_EQ(problems("apiVersion: v1\nkind: Gadget\nmetadata: {name: a}\n---\n"
                     "apiVersion: v1\nkind: Deployment\nmetadata: {name: b}\n---\n"
                     "apiVersion: v1\nkind: ConfigMap\n"),
            (std::vector<std::string>{
                "m.yaml:1: no matches for kind \"Gadget\" in version \"v1\"",
                "m.yaml:5: no matches for kind \"Deployment\" in version \"v1\"; there is "
                "Deployment in apps/v1",
                "m.yaml:9: metadata.name is required"}));
  EXPECT_EQ(problems("a:\n\tb: 1\n"),
            std::vector<std::string>{"m.yaml: line 2: tabs can't indent YAML; use spaces"});
}

TEST_F(ManifestsTest, NamesMayBeGeneratedOnlyWhereTheVerbAllowsIt) {
  const char* text = "apiVersion: v1\nkind: ConfigMap\nmetadata: {generateName: run-}\n";
  EXPECT_FALSE(read(text));
  auto m = read(text, Names::kMayBeGenerated);
  ASSERT_TRUE(m) << m.error().message;
  EXPECT_EQ(m->at(0).key.name, "");
}

TEST_F(ManifestsTest, FoldersAreReadInTheOrderOfNames) {
  for (const char* file : {"b.json", "a.YAML", "c.txt"}) {
    std::string name(1, file[0]);
    EXPECT_TRUE(write_file(
        folder_ + "/" + file,
        R"({"apiVersion":"v1","kind":"Namespace","metadata":{"name":")" + name + "\"}}"));
  }
  auto m =
      read_manifests({.paths = {folder_}}, "shop", Names::kRequired, schema::builtin_registry());
  ASSERT_TRUE(m) << m.error().message;
  ASSERT_EQ(m->size(), 2u);
  EXPECT_EQ(m->at(0).key.name, "a");
  EXPECT_EQ(m->at(0).key.ns, "");
}

TEST_F(ManifestsTest, FoldersWithinFoldersAreReadOnlyOnRequest) {
  std::filesystem::create_directory(folder_ + "/a");
  std::filesystem::create_directory_symlink(folder_, folder_ + "/a/loop");
  EXPECT_TRUE(
      write_file(folder_ + "/a/z.yaml", "{apiVersion: v1, kind: Pod, metadata: {name: z}}"));
  EXPECT_TRUE(write_file(folder_ + "/a.yaml", "{apiVersion: v1, kind: Pod, metadata: {name: a}}"));
  for (bool recursive : {false, true}) {
    auto m =
        read_manifests({{folder_}, recursive}, "", Names::kRequired, schema::builtin_registry());
    ASSERT_TRUE(m) << m.error().message;
    EXPECT_EQ(m->size(), recursive ? 2u : 1u);
    EXPECT_EQ(m->front().key.name, recursive ? "z" : "a");
  }
}

TEST_F(ManifestsTest, ADefinitionMayFollowItsObjectsOnlyWhereTheVerbAllowsIt) {
  EXPECT_FALSE(
      read("{apiVersion: a.io/v1, kind: Widget, metadata: {name: w}}\n---\n"
           "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,"
           " metadata: {name: widgets.a.io}, spec: {group: a.io, scope: Namespaced,"
           " names: {plural: widgets, kind: Widget}, versions: [{name: v1, served: true}]}}"));
  auto m = read_manifests({.paths = {folder_}}, "shop", Names::kRequired,
                          schema::builtin_registry(), {}, Definitions::kAnywhere);
  ASSERT_TRUE(m) << m.error().message;
  EXPECT_EQ(m->front().key.kind->qualified_resource(), "widgets.a.io");
  EXPECT_EQ(m->front().key.ns, "shop");
}

TEST_F(ManifestsTest, CountsProblems) {
  auto two = read("kind: A\n---\nkind: B\n");
  ASSERT_FALSE(two);
  EXPECT_TRUE(two.error().message.starts_with("2 problems")) << two.error().message;
}

TEST_F(ManifestsTest, NamesTheLimitsOfSize) {
  auto endless = read_manifests({.paths = {"/dev/zero"}}, "shop", Names::kRequired,
                                schema::builtin_registry());
  ASSERT_FALSE(endless);
  EXPECT_NE(endless.error().message.find("64 MiB"), std::string::npos);
  auto large = read(R"({"apiVersion":"v1","kind":"ConfigMap","data":{"a":")" +
                    std::string(4 << 20, 'x') + "\"}}");
  ASSERT_FALSE(large);
  EXPECT_NE(large.error().message.find("3 MiB"), std::string::npos);
}

}  // namespace
}  // namespace kubus::cli
