// ResourceQuotas: exact limits, whoever creates and whatever is undone, and their status.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

using std::chrono::seconds;

struct Quotas : ::testing::Test {
  Got limit(const std::string& hard, const std::string& more = "", const char* name = "q") {
    return w.create("resourcequotas", "default",
                    R"({"metadata":{"name":")" + std::string(name) + R"("},"spec":{"hard":{)" +
                        hard + "}" + more + "}}");
  }
  // "pods=1,requests.cpu=2"
  std::string used(const char* name = "q") {
    auto value = w.get("resourcequotas", "default", name).at("status.used");
    std::string out;
    if (!value.is_object()) return out;
    for (const auto& [key, v] : value.as_object())
      out += (out.empty() ? "" : ",") + std::string(key) + "=" + std::string(v.as_string());
    return out;
  }
  static std::string pod_named(const std::string& name, const std::string& resources = "",
                               const std::string& spec = "") {
    return R"({"metadata":{"name":")" + name +
           R"("},"spec":{"containers":[{"name":"c","image":"i","resources":{)" + resources + "}}]" +
           spec + "}}";
  }
  Got pod(const std::string& name, const std::string& resources = "",
          const std::string& spec = "") {
    return w.create("pods", "default", pod_named(name, resources, spec));
  }
  StoreWorld w;
};

TEST_F(Quotas, BoundObjectsAndShowWhatIsUsed) {
  ASSERT_TRUE(pod("old"));
  ASSERT_TRUE(limit(R"("pods":"2","count/configmaps":"1","count/deployments.apps":"1")"));
  EXPECT_EQ(used(), "count/configmaps=0,count/deployments.apps=0,pods=1");
  ASSERT_TRUE(pod("a"));
  EXPECT_EQ(pod("b").message(),
            "pods \"b\" is forbidden: exceeded quota: q, requested: pods=1, used: pods=2, limited: "
            "pods=2");
  ASSERT_TRUE(w.create("configmaps", "default", R"({"metadata":{"name":"m"}})"));
  EXPECT_EQ(w.create("configmaps", "default", R"({"metadata":{"name":"n"}})").code(),
            Code::kForbidden);
  EXPECT_EQ(used(), "count/configmaps=1,count/deployments.apps=0,pods=2");
  ASSERT_TRUE(w.remove("pods", "default", "a"));
  EXPECT_EQ(used(), "count/configmaps=1,count/deployments.apps=0,pods=1");
  EXPECT_TRUE(pod("b"));
}

TEST_F(Quotas, CountThemselves) {
  ASSERT_TRUE(limit(R"("resourcequotas":"2")"));
  EXPECT_EQ(used(), "resourcequotas=1");
  ASSERT_TRUE(limit(R"("pods":"1")", "", "second"));
  EXPECT_EQ(used(), "resourcequotas=2");
  EXPECT_EQ(limit(R"("pods":"1")", "", "third").code(), Code::kForbidden);
}

TEST_F(Quotas, CountObjectsOfTheSameBatch) {
  wire::RequestT all;
  auto create = [&](const char* resource, const std::string& object) {
    wire::RequestT one = StoreWorld::request(wire::Verb::Create, resource, "default", "");
    one.operations[0]->object = StoreWorld::encode(resource, parse(object));
    all.operations.push_back(std::move(one.operations[0]));
  };
  for (int i = 0; i < 6; ++i) {
    create("configmaps", R"({"metadata":{"name":"m)" + std::to_string(i) + R"("}})");
    if (i == 2)
      create("resourcequotas", R"({"metadata":{"name":"q"},"spec":{"hard":{"configmaps":"4"}}})");
  }
  w.call(std::move(all));
  EXPECT_EQ(w.list("configmaps", "default").items.size(), 4u);
  EXPECT_EQ(used(), "configmaps=4");
}

TEST_F(Quotas, CountComputeResourcesOfLivingPods) {
  ASSERT_TRUE(limit(R"("requests.cpu":"1","limits.memory":"1Gi","requests.example.com/gpu":"1")"));
  EXPECT_EQ(pod("x", R"("requests":{"cpu":"1"})").message(),
            "pods \"x\" is forbidden: failed quota: q: must specify limits.memory for: c");
  std::string half = R"("requests":{"cpu":"600m"},"limits":{"memory":"256Mi"})";
  ASSERT_TRUE(pod("a", half));
  EXPECT_EQ(used(), "limits.memory=256Mi,requests.cpu=600m,requests.example.com/gpu=0");
  EXPECT_EQ(pod("b", half).message(),
            "pods \"b\" is forbidden: exceeded quota: q, requested: requests.cpu=600m, used: "
            "requests.cpu=600m, limited: requests.cpu=1");
  ASSERT_TRUE(w.patch("pods", "default", "a", R"({"status":{"phase":"Succeeded"}})", "status"));
  EXPECT_EQ(used(), "limits.memory=0,requests.cpu=0,requests.example.com/gpu=0");
  EXPECT_TRUE(pod("b", half));
}

TEST_F(Quotas, CountServicesAndStorage) {
  ASSERT_TRUE(
      limit(R"("services.nodeports":"2","services.loadbalancers":"0",)"
            R"("requests.storage":"3Gi","gold.storageclass.storage.k8s.io/requests.storage":)"
            R"("1Gi")"));
  auto service = [&](const char* name, const std::string& type) {
    return w.create("services", "default",
                    R"({"metadata":{"name":")" + std::string(name) + R"("},"spec":{"type":")" +
                        type + R"(","ports":[{"name":"a","port":80},{"name":"b","port":81}]}})");
  };
  ASSERT_TRUE(service("a", "ClusterIP"));
  EXPECT_EQ(service("b", "LoadBalancer").code(), Code::kForbidden);
  ASSERT_TRUE(service("c", "NodePort"));
  // An update can exceed a quota, too.
  EXPECT_EQ(w.patch("services", "default", "a", R"({"spec":{"type":"NodePort"}})").code(),
            Code::kForbidden);
  auto claim = [&](const char* name, const char* storage_class, const char* size) {
    boost::json::value spec{{"accessModes", boost::json::array{"ReadWriteOnce"}},
                            {"storageClassName", storage_class},
                            {"resources", {{"requests", {{"storage", size}}}}}};
    boost::json::value object{{"metadata", {{"name", name}}}, {"spec", std::move(spec)}};
    return w.create("persistentvolumeclaims", "default", boost::json::serialize(object));
  };
  ASSERT_TRUE(claim("d", "gold", "1Gi"));
  EXPECT_EQ(claim("e", "gold", "1Gi").code(), Code::kForbidden);
  ASSERT_TRUE(claim("e", "tin", "2Gi"));
  EXPECT_EQ(claim("f", "tin", "1Gi").code(), Code::kForbidden);
  EXPECT_EQ(used(),
            "gold.storageclass.storage.k8s.io/requests.storage=1Gi,requests.storage=3Gi,"
            "services.loadbalancers=0,services.nodeports=2");
}

TEST_F(Quotas, WithScopesCountSomePods) {
  ASSERT_TRUE(limit(R"("pods":"1")", R"(,"scopes":["BestEffort"])", "best"));
  ASSERT_TRUE(limit(R"("pods":"1")", R"(,"scopes":["Terminating","NotBestEffort"])", "short"));
  ASSERT_TRUE(limit(R"("pods":"0")",
                    R"(,"scopeSelector":{"matchExpressions":[{"scopeName":"PriorityClass",)"
                    R"("operator":"In","values":["system-node-critical"]}]})",
                    "urgent"));
  std::string some = R"("requests":{"cpu":"1m"})", brief = R"(,"activeDeadlineSeconds":60)";
  ASSERT_TRUE(pod("a"));
  EXPECT_EQ(pod("b").code(), Code::kForbidden);
  ASSERT_TRUE(pod("b", some));
  ASSERT_TRUE(pod("c", some, brief));
  EXPECT_EQ(pod("d", some, brief).code(), Code::kForbidden);
  EXPECT_EQ(pod("e", some, R"(,"priorityClassName":"system-node-critical")").code(),
            Code::kForbidden);
  // A Pod can move into a scope.
  EXPECT_EQ(w.patch("pods", "default", "b", R"({"spec":{"activeDeadlineSeconds":60}})").code(),
            Code::kForbidden);
  EXPECT_EQ(used("best") + " " + used("short") + " " + used("urgent"), "pods=1 pods=1 pods=0");
}

TEST_F(Quotas, HoldAgainstManyClientsAtOnce) {
  ASSERT_TRUE(limit(R"("pods":"20")"));
  size_t created = 0, refused = 0;
  for (int i = 0; i < 60; ++i) {
    auto request = StoreWorld::request(wire::Verb::Create, "pods", "default", "");
    request.operations[0]->object =
        StoreWorld::encode("pods", parse(pod_named("p" + std::to_string(i))));
    w.client("admin:" + std::to_string(i % 6))
        .call(std::move(request), [&](Result<kit::Answer> answer) {
          ASSERT_TRUE(answer);
          Status done = kit::status_of(answer->outcome(0));
          ++(done ? created : refused);
        });
  }
  w.world.run_for(seconds(5));
  EXPECT_EQ(created, 20u);
  EXPECT_EQ(refused, 40u);
  EXPECT_EQ(w.list("pods", "default").items.size(), 20u);
  EXPECT_EQ(used(), "pods=20");
}

TEST_F(Quotas, ForgetWhatIsUndone) {
  ASSERT_TRUE(limit(R"("pods":"2")"));
  auto together = [&](bool dry_run) {
    wire::RequestT request;
    for (const char* name : {"a", "b", "c"}) {
      auto one = StoreWorld::request(wire::Verb::Create, "pods", "default", "");
      one.operations[0]->object = StoreWorld::encode("pods", parse(pod_named(name)));
      request.operations.push_back(std::move(one.operations[0]));
    }
    if (dry_run) request.operations.pop_back();
    request.atomic = !dry_run;
    request.dry_run = dry_run;
    return w.call(std::move(request));
  };
  EXPECT_EQ(together(false).code(), Code::kForbidden) << "the third one is too many";
  EXPECT_EQ(used(), "pods=0");
  EXPECT_TRUE(together(true));
  EXPECT_EQ(used(), "pods=0");
  EXPECT_TRUE(pod("a"));
  EXPECT_TRUE(pod("b"));
  EXPECT_EQ(pod("c").code(), Code::kForbidden);
}

TEST_F(Quotas, ApplyAtOnceAndAfterARestart) {
  ASSERT_TRUE(limit(R"("pods":"2")"));
  ASSERT_TRUE(pod("a"));
  w.restart();
  ASSERT_TRUE(pod("b"));
  EXPECT_EQ(pod("c").code(), Code::kForbidden);
  ASSERT_TRUE(w.patch("resourcequotas", "default", "q", R"({"spec":{"hard":{"pods":"3"}}})"));
  EXPECT_EQ(w.get("resourcequotas", "default", "q").text("status.hard.pods"), "3");
  ASSERT_TRUE(pod("c"));
  EXPECT_EQ(pod("d").code(), Code::kForbidden);
  ASSERT_TRUE(w.remove("resourcequotas", "default", "q"));
  EXPECT_TRUE(pod("d"));
}

TEST_F(Quotas, KeepTheirStatusAgainstUsers) {
  ASSERT_TRUE(limit(R"("pods":"2")"));
  ASSERT_TRUE(pod("a"));
  ASSERT_TRUE(
      w.patch("resourcequotas", "default", "q", R"({"status":{"used":{"pods":"0"}}})", "status"));
  EXPECT_EQ(used(), "pods=1");
}

// Without this, the Pods of a lost node would keep others from replacing them.
TEST_F(Quotas, DoNotCountPodsThatShouldHaveEnded) {
  ASSERT_TRUE(limit(R"("pods":"1")"));
  w.create_node("n1");
  ASSERT_TRUE(w.create_pod("lost", "n1"));
  ASSERT_TRUE(w.remove("pods", "default", "lost"));
  EXPECT_EQ(pod("next").code(), Code::kForbidden);
  w.world.run_for(seconds(62));
  EXPECT_TRUE(pod("next"));
  EXPECT_EQ(used(), "pods=1");
}

TEST_F(Quotas, ShowThatAnOverduePodIsGone) {
  ASSERT_TRUE(limit(R"("pods":"1")"));
  w.create_node("n1");
  ASSERT_TRUE(w.create_pod("slow", "n1"));
  ASSERT_TRUE(w.remove("pods", "default", "slow"));
  w.world.run_for(seconds(62));
  auto request = StoreWorld::request(wire::Verb::Delete, "pods", "default", "slow");
  request.operations[0]->grace_seconds = 0;
  ASSERT_TRUE(w.call(std::move(request)));
  EXPECT_EQ(used(), "pods=0");
}

TEST_F(Quotas, ManyCreatesOfABatchShareOneStatusWrite) {
  ASSERT_TRUE(limit(R"("pods":"100")"));
  uint64_t before = w.store().state().committed().revision().value();
  wire::RequestT request;
  for (int i = 0; i < 50; ++i) {
    auto one = StoreWorld::request(wire::Verb::Create, "pods", "default", "");
    one.operations[0]->object =
        StoreWorld::encode("pods", parse(pod_named("p" + std::to_string(i))));
    request.operations.push_back(std::move(one.operations[0]));
  }
  ASSERT_TRUE(w.call(std::move(request)));
  EXPECT_EQ(w.store().state().committed().revision().value(), before + 51);
  EXPECT_EQ(used(), "pods=50");
}

}  // namespace
}  // namespace kubus::store::testing
