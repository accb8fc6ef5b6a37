// Tests terminating Namespaces, and the restoration of their default objects.
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kPod =
    R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}})";

void furnish(World& w) {
  ASSERT_TRUE(w.api.create("namespaces", "", R"({"metadata":{"name":"n"}})"));
  ASSERT_TRUE(w.api.create("configmaps", "n", R"({"metadata":{"name":"a"}})"));
  ASSERT_TRUE(w.api.create("secrets", "n", R"({"metadata":{"name":"s"}})"));
  ASSERT_TRUE(w.api.create("pods", "n", kPod));
  ASSERT_TRUE(w.api.create("services", "n", R"({"metadata":{"name":"web"},"spec":{
      "selector":{"app":"web"},"ports":[{"port":80}]}})"));
}
std::string condition(World& w, std::string_view type) {
  auto all = w.api.get("namespaces", "", "n").at("status.conditions");
  if (!all.is_array()) return "";
  for (const auto& c : all.get_array()) {
    if (c.at("type").as_string() == type) return std::string(c.at("status").as_string());
  }
  return "";
}
// Expects that nothing of the Namespace exists.
void expect_gone(World& w) {
  EXPECT_FALSE(w.there("namespaces", "", "n"))
      << boost::json::serialize(w.api.get("namespaces", "", "n").object);
  for (const auto& kind : schema::builtin_registry().kinds()) {
    if (!kind->stored || !kind->namespaced || kind->group == "events.k8s.io") continue;
    EXPECT_TRUE(w.api.list(kind->resource, "n").items.empty()) << kind->resource;
  }
}

TEST(Namespaces, AreDeletedWithTheirContent) {
  World w;
  furnish(w);
  w.run();
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  EXPECT_TRUE(w.there("namespaces", "", "n"));
  w.run();
  expect_gone(w);
  EXPECT_TRUE(w.there("namespaces", "", "default"));
  EXPECT_TRUE(w.there("serviceaccounts", "default", "default"));
}

TEST(Namespaces, WaitForFinalizersAndReportThem) {
  World w;
  furnish(w);
  ASSERT_TRUE(w.api.create("configmaps", "n",
                           R"({"metadata":{"name":"held","finalizers":["example.com/hold"]}})"));
  w.run();
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  w.run();
  EXPECT_EQ(w.names("configmaps", "n"), (Names{"held"}));
  EXPECT_EQ(condition(w, "NamespaceContentRemaining"), "True");
  EXPECT_EQ(condition(w, "NamespaceFinalizersRemaining"), "True");
  EXPECT_EQ(condition(w, "NamespaceDeletionDiscoveryFailure"), "False");
  ASSERT_TRUE(w.api.patch("configmaps", "n", "held", R"({"metadata":{"finalizers":null}})"));
  w.run();
  expect_gone(w);
}

// More than the store deletes in one request.
TEST(Namespaces, DeleteALargeContentWithFinalizers) {
  constexpr int kMaps = 12;
  World w;
  ASSERT_TRUE(w.api.create("namespaces", "", R"({"metadata":{"name":"n"}})"));
  std::string rest = R"(","finalizers":["example.com/hold"]},"data":{"k":")" +
                     std::string(900'000, 'x') + R"("}})";
  for (int i = 0; i < kMaps; ++i)
    ASSERT_TRUE(
        w.api.create("configmaps", "n", R"({"metadata":{"name":"m)" + std::to_string(i) + rest));
  w.run();
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  w.run();
  for (int i = 0; i < kMaps; ++i) {
    auto map = w.api.get("configmaps", "n", "m" + std::to_string(i));
    EXPECT_NE(map.text("metadata.deletionTimestamp"), "") << i;
  }
}

TEST(Namespaces, DeletePodsBeforeTheRest) {
  World w;
  ASSERT_TRUE(w.api.create_node("node"));
  ASSERT_TRUE(w.api.create("namespaces", "", R"({"metadata":{"name":"n"}})"));
  ASSERT_TRUE(w.api.create("configmaps", "n", R"({"metadata":{"name":"config"}})"));
  ASSERT_TRUE(w.api.create("pods", "n", R"({"metadata":{"name":"p"},"spec":{"nodeName":"node",
      "containers":[{"name":"c","image":"i"}]}})"));
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  w.run();
  ASSERT_TRUE(w.there("pods", "n", "p"));
  EXPECT_TRUE(w.api.get("pods", "n", "p").at("metadata.deletionTimestamp").is_string());
  EXPECT_TRUE(w.there("configmaps", "n", "config")) << "the Pod may still need it";
  auto last = store::testing::StoreWorld::request(wire::Verb::Delete, "pods", "n", "p");
  last.operations[0]->grace_seconds = 0;
  ASSERT_TRUE(w.api.call(std::move(last), "kubelet:node"));
  w.run();
  expect_gone(w);
}

TEST(Namespaces, KeepFinalizersOfOthers) {
  World w;
  ASSERT_TRUE(w.api.create("namespaces", "",
                           R"({"metadata":{"name":"n"},"spec":{"finalizers":["example.com/x"]}})"));
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  w.run();
  auto left = w.api.get("namespaces", "", "n");
  ASSERT_TRUE(left);
  EXPECT_EQ(boost::json::serialize(left.at("spec.finalizers")), R"(["example.com/x"])");
}

TEST(Namespaces, AreDeletedWhileClientsCreateObjects) {
  World w;
  furnish(w);
  w.run();
  int made = 0, refused = 0;
  auto fill = [&](int i) {
    auto got =
        w.api.create("configmaps", "n", R"({"metadata":{"name":"x)" + std::to_string(i) + R"("}})");
    ++(got ? made : refused);
  };
  for (int i = 0; i < 50; ++i) {
    if (i == 20) {
      ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
    }
    fill(i);
    w.run(milliseconds(3));
  }
  EXPECT_EQ(made, 20);
  EXPECT_EQ(refused, 30);
  w.run();
  expect_gone(w);
}

TEST(Namespaces, RestoreTheirDefaultObjects) {
  World w;
  furnish(w);
  w.run();
  ASSERT_TRUE(w.api.remove("serviceaccounts", "n", "default"));
  w.run();
  EXPECT_TRUE(w.there("serviceaccounts", "n", "default"));
  w.crash();
  ASSERT_TRUE(w.api.remove("configmaps", "n", "kube-root-ca.crt"));
  w.start();
  w.run();
  auto authority = [&] {
    return boost::json::serialize(w.api.get("configmaps", "n", "kube-root-ca.crt").at("data"));
  };
  const std::string right = R"({"ca.crt":"the authority"})";
  EXPECT_EQ(authority(), right);
  ASSERT_TRUE(w.api.patch("configmaps", "n", "kube-root-ca.crt", R"({"data":{"ca.crt":"x"}})"));
  EXPECT_EQ(authority(), right) << "clients can't change it";
}

TEST(Namespaces, SurviveACrashAfterEachWrite) {
  World::crash_after_each_write(
      [](World& w) {
        furnish(w);
        ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
      },
      expect_gone);
}

TEST(Namespaces, SurviveLostMessages) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    World w(seed);
    w.run();
    furnish(w);
    w.lose();
    ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
    w.lose(seconds(20));
    w.run(seconds(600));
    expect_gone(w);
  }
}

TEST(Namespaces, ReportTheFinalizersThatRemain) {
  World w;
  ASSERT_TRUE(w.api.create("namespaces", "", R"({"metadata":{"name":"n"}})"));
  ASSERT_TRUE(w.api.create("configmaps", "n",
                           R"({"metadata":{"name":"m","finalizers":["a.io/one","a.io/two"]}})"));
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  w.run();
  ASSERT_TRUE(w.api.patch("configmaps", "n", "m", R"({"metadata":{"finalizers":["a.io/two"]}})"));
  w.run();
  std::string status = boost::json::serialize(w.api.get("namespaces", "", "n").at("status"));
  EXPECT_EQ(status.find("a.io/one"), std::string::npos) << status;
  EXPECT_NE(status.find("a.io/two"), std::string::npos) << status;
}

TEST(ClusterInfo, NamesTheApiUnlessAUserTakesItOver) {
  store::StoreOptions options;
  options.cluster_ca = "abc";
  options.api_address = "192.0.2.7";
  World w(1, {"clusterinfo"}, options);
  auto config_after = [&](std::string_view patch) {
    w.run();
    EXPECT_TRUE(w.api.patch("configmaps", "kube-public", "cluster-info", patch));
    w.run();
    return w.api.get("configmaps", "kube-public", "cluster-info").text("data.kubeconfig");
  };
  std::string config = config_after(R"({"data":{"kubeconfig":"x"}})");
  EXPECT_NE(config.find("-data: YWJj\n    server: https://192.0.2.7:6443\n"), std::string::npos)
      << config;
  EXPECT_EQ(config_after(R"({"metadata":{"labels":null},"data":{"kubeconfig":"x"}})"), "x");
}

TEST(Namespaces, RestoreTheAuthorityAfterAllCopiesWereDeleted) {
  World w;
  w.run();
  w.crash();
  const auto names = {"default", "kube-system", "kube-public"};
  for (const char* ns : names) ASSERT_TRUE(w.api.remove("configmaps", ns, "kube-root-ca.crt"));
  w.start();
  w.run();
  for (const char* ns : names) {
    EXPECT_EQ(boost::json::serialize(w.api.get("configmaps", ns, "kube-root-ca.crt").at("data")),
              R"({"ca.crt":"the authority"})")
        << ns;
  }
}

}  // namespace
}  // namespace kubus::controllers::testing
