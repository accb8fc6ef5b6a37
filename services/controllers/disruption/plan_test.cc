#include "services/controllers/disruption/plan.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/controllers/values.h"

namespace kubus::controllers::disruption {
namespace {

namespace json = boost::json;

constexpr int64_t kNow = 4'000'000'000;  // behind the creation of every Pod

// Pods are given as "a+ b- c+x": name, ready or not, and "x" if terminating. The Pod "j" belongs to
// a Job, the others to a controller of `scale` Pods; 0: an unknown one.
struct DisruptionPlan : ::testing::Test {
  Plan run(const std::string& spec, const std::string& names, int64_t scale,
           const std::string& status = "") {
    const schema::KindInfo& budgets = kit::testing::kind("poddisruptionbudgets", "policy");
    c.store.put(budgets, "d",
                kit::testing::parse(R"({"metadata":{"name":"b","generation":1},"spec":{)" + spec +
                                    R"(},"status":{)" + status + "}}"));
    std::vector<Object> pods;
    std::istringstream in(names);
    for (std::string p; in >> p;) {
      std::string meta =
          R"({"metadata":{"name":")" + p.substr(0, 1) +
          R"(","ownerReferences":[{"name":"w","controller":true,)" +
          (p[0] == 'j' ? R"("apiVersion":"batch/v1","kind":"Job","uid":"j"}])"
                       : R"("apiVersion":"apps/v1","kind":"ReplicaSet","uid":"u"}])");
      if (p.ends_with('x')) meta += R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")";
      c.put("pods", "d",
            meta + R"(},"status":{"conditions":[{"type":"Ready","status":")" +
                (p[1] == '+' ? "True" : "False") + R"("}]}})");
      pods.push_back(c.store.find(kit::testing::key("pods", "d", p.substr(0, 1))));
    }
    Object budget = c.store.find({&budgets, "d", "b"});
    json::value value = codec::to_value(budget.kind(), budget.bytes());
    return plan(
        {budget, value.as_object(), pods,
         [&](const Object& pod) {
           return scale == 0 || pod.name() == "j" ? std::nullopt : std::optional(Scale{"u", scale});
         }},
        kNow);
  }
  // "allowed/healthy/desired/expected"
  std::string numbers(const std::string& spec, const std::string& pods, int64_t scale,
                      const std::string& status = "") {
    Plan next = run(spec, pods, scale, status);
    if (next.status_patch.empty()) return "";
    json::object s = json::parse(next.status_patch).at("status").as_object();
    std::string out;
    for (const char* key :
         {"disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods"})
      out += (out.empty() ? "" : "/") + std::to_string(int_in(s, key).value_or(-1));
    return out;
  }
  kit::testing::Cluster c;
};

TEST_F(DisruptionPlan, CountsHealthyPods) {
  EXPECT_EQ(numbers(R"("minAvailable":2)", "a+ b+ c+ d- e+x", 9), "1/3/2/5");
  EXPECT_EQ(numbers(R"("minAvailable":4)", "a+ b+ c+", 9), "0/3/4/3");
  EXPECT_EQ(numbers(R"("minAvailable":0)", "", 9), "0/0/0/0") << "safe until Pods are known";
}

TEST_F(DisruptionPlan, PercentagesAreOfTheOwnersScale) {
  EXPECT_EQ(numbers(R"("minAvailable":"50%")", "a+ b+ c+ d+", 5), "1/4/3/5");
  EXPECT_EQ(numbers(R"("maxUnavailable":"50%")", "a+ b+ c+ d+", 5), "2/4/2/5");
  EXPECT_EQ(numbers(R"("maxUnavailable":1)", "a+ b+", 3), "0/2/2/3");
}

TEST_F(DisruptionPlan, AnOwnerWithoutAScaleAllowsNothing) {
  Plan next = run(R"("maxUnavailable":1)", "a+ b+", 0);
  EXPECT_NE(next.status_patch.find(R"("disruptionsAllowed":0)"), std::string::npos);
  EXPECT_NE(next.status_patch.find(R"("reason":"SyncFailed")"), std::string::npos);
  EXPECT_EQ(numbers(R"("minAvailable":1)", "a+ b+", 0), "1/2/1/2") << "a number needs none";
}

TEST_F(DisruptionPlan, EvictedPodsDoNotCountUntilTheyAreSeenTerminating) {
  std::string since = time_text(kNow - 20);
  std::string status = R"("disruptedPods":{"a":")" + since + R"(","gone":")" + since + R"("})";
  Plan next = run(R"("minAvailable":1)", "a+ b+ c+", 3, status);
  EXPECT_EQ(next.retry_in, 100);
  EXPECT_NE(next.status_patch.find(R"("currentHealthy":2)"), std::string::npos);
  EXPECT_NE(next.status_patch.find(R"("gone":null)"), std::string::npos);
  next = run(R"("minAvailable":1)", "a+x b+ c+", 3, status);
  EXPECT_EQ(next.retry_in, std::nullopt);
  EXPECT_NE(next.status_patch.find(R"("a":null)"), std::string::npos);
}

TEST_F(DisruptionPlan, ACurrentStatusIsLeftAlone) {
  Plan first = run(R"("minAvailable":1)", "a+ b+", 2);
  std::string status = json::serialize(json::parse(first.status_patch).at("status")).substr(1);
  status.pop_back();
  EXPECT_EQ(run(R"("minAvailable":1)", "a+ b+", 2, status).status_patch, "");
  EXPECT_NE(run(R"("minAvailable":1)", "a+ b-", 2, status).status_patch, "");
}

TEST_F(DisruptionPlan, PodsOfJobsNeitherBlockNorAllowEvictions) {
  EXPECT_EQ(numbers(R"("maxUnavailable":1)", "a+ b+ c+ j-", 3), "1/3/2/3");
  EXPECT_EQ(numbers(R"("maxUnavailable":1)", "a+ b+ c- j+", 3), "0/2/2/3");
  EXPECT_EQ(numbers(R"("maxUnavailable":1)", "j+", 3), "0/-1/-1/-1");
}

}  // namespace
}  // namespace kubus::controllers::disruption
