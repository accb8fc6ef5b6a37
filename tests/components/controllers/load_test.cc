// Counts the work of the controllers while many workloads change.
#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::milliseconds;

constexpr int kReplicas = 5;

struct Load : ::testing::Test {
  void deploy(int count) {
    ASSERT_TRUE(w.api.create("namespaces", "", R"({"metadata":{"name":"n"}})"));
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(w.api.create("deployments", "n",
                               fmt::format(R"({{"metadata":{{"name":"d{0}"}},
          "spec":{{"replicas":{1},"selector":{{"matchLabels":{{"app":"d{0}"}}}},"template":{{
          "metadata":{{"labels":{{"app":"d{0}"}}}},
          "spec":{{"containers":[{{"name":"c","image":"i"}}]}}}}}}}})",
                                           i, kReplicas)));
      ASSERT_TRUE(w.api.create("services", "n",
                               fmt::format(R"({{"metadata":{{"name":"d{0}"}},
          "spec":{{"selector":{{"app":"d{0}"}},"ports":[{{"port":80}}]}}}})",
                                           i)));
    }
    w.run();
    Names all = w.names("pods", "n");
    pods.assign(all.begin(), all.end());
    ASSERT_EQ(std::ssize(pods), count * kReplicas);
  }
  void set_ready(size_t pod, const char* ready = "True") {
    ASSERT_TRUE(w.api.patch("pods", "n", pods[pod],
                            fmt::format(R"({{"status":{{"phase":"Running","podIP":"10.0.{}.{}",
                                "conditions":[{{"type":"Ready","status":"{}"}}]}}}})",
                                        pod / 200, pod % 200 + 1, ready),
                            "status"));
  }
  // The first Pod of each Deployment, then the second, and so on.
  void start_all() {
    for (size_t first = 0; first < kReplicas; ++first) {
      for (size_t pod = first; pod < pods.size(); pod += kReplicas) set_ready(pod);
    }
  }
  size_t ready_endpoints(const std::string& service) {
    size_t out = 0;
    for (const auto& s :
         w.api.list("endpointslices", "n", "kubernetes.io/service-name=" + service).items) {
      for (const auto& e : array_in(s.as_object(), "endpoints"))
        out += e.at("conditions").at("ready") == true ? 1 : 0;
    }
    return out;
  }

  World w{1, {"replicaset", "deployment", "endpointslice", "endpoints", "gc", "namespaces"}};
  std::vector<std::string> pods;
};

TEST_F(Load, OneWriteReportsSeveralPodsButALossIsNotDelayed) {
  constexpr int kDeployments = 60;
  deploy(kDeployments);
  uint64_t before = w.revision();
  start_all();
  w.run(milliseconds(50));
  set_ready(0, "False");
  w.run(milliseconds(50));
  EXPECT_EQ(ready_endpoints("d0"), 4U);
  w.run();
  EXPECT_EQ(ready_endpoints("d59"), 5U);
  EXPECT_EQ(w.api.get("deployments", "n", "d59").at("status.readyReplicas"), kReplicas);
  EXPECT_LE(w.revision() - before - pods.size(), 2 * pods.size());
}

TEST_F(Load, AQuietClusterWaitsForNothing) {
  deploy(1);
  Names slices = w.names("endpointslices", "n");
  start_all();
  w.run(milliseconds(100));
  EXPECT_EQ(ready_endpoints("d0"), 5U);
  EXPECT_EQ(w.api.get("deployments", "n", "d0").at("status.readyReplicas"), kReplicas);
  EXPECT_EQ(w.names("endpointslices", "n"), slices) << "the empty slice is reused";
}

TEST_F(Load, ARestartWritesNothing) {
  deploy(20);
  start_all();
  w.run();
  w.crash();
  uint64_t before = w.revision();
  w.start();
  w.run();
  EXPECT_EQ(w.revision(), before);
}

// Other clients wait for each request.
TEST_F(Load, ANamespaceIsDeletedInSmallRequests) {
  deploy(80);
  ASSERT_GT(w.names("events", "n").size(), 400U);
  ASSERT_TRUE(w.api.remove("namespaces", "", "n"));
  uint64_t last = w.revision(), largest = 0;
  auto step = [&] {
    largest = std::max(largest, w.revision() - last);
    last = w.revision();
    return false;
  };
  w.api.world.run_until(step, std::chrono::seconds(10));
  EXPECT_FALSE(w.there("namespaces", "", "n"));
  EXPECT_EQ(w.names("events", "n"), Names{});
  EXPECT_LT(largest, 400U);
}

}  // namespace
}  // namespace kubus::controllers::testing
