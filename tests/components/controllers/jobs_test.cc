// Jobs and CronJobs: the store accepts what their controllers write.
#include "bus/kit/requests.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

namespace json = boost::json;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr const char* kTemplate =
    R"("template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}})";

struct JobStore : World {
  JobStore() : World(1, {"job", "cronjob", "namespaces", "gc", "podgc"}) { run(); }

  void job(const std::string& spec) {
    auto made = api.create("jobs", "default",
                           R"({"metadata":{"name":"j"},"spec":{)" + spec + "," + kTemplate + "}}");
    ASSERT_TRUE(made) << made.message();
  }
  // Ends the Pods that exist, and those that follow them.
  void end_pods(const std::string& phase) {
    for (int round = 0; round < 5; ++round) {
      run(seconds(1));
      for (const auto& pod : api.list("pods", "default").items) {
        std::string name(pod.at("metadata").at("name").as_string());
        auto done = api.patch("pods", "default", name, R"({"status":{"phase":")" + phase + R"("}})",
                              "status");
        ASSERT_TRUE(done) << done.message();
      }
    }
    run(seconds(1));
  }
  // "Complete", "Failed" or "".
  std::string end() {
    auto conditions = api.get("jobs", "default", "j").at("status.conditions");
    std::string out;
    if (!conditions.is_array()) return out;
    for (const auto& c : conditions.get_array()) {
      std::string type(c.at("type").as_string());
      if (type == "Complete" || type == "Failed") out = type;
    }
    return out;
  }
};

TEST(JobsOnAStore, Complete) {
  JobStore w;
  w.job(R"("completions":3,"parallelism":2)");
  w.end_pods("Succeeded");
  EXPECT_EQ(w.end(), "Complete");
  EXPECT_EQ(w.names("pods", "default").size(), 3u);
  for (const auto& pod : w.api.list("pods", "default").items)
    EXPECT_FALSE(pod.at("metadata").as_object().contains("finalizers"));
}

TEST(JobsOnAStore, CompleteAllIndexes) {
  JobStore w;
  w.job(R"("completions":3,"parallelism":2,"completionMode":"Indexed","backoffLimitPerIndex":1)");
  w.end_pods("Succeeded");
  EXPECT_EQ(w.end(), "Complete");
  auto job = w.api.get("jobs", "default", "j");
  EXPECT_EQ(job.text("status.completedIndexes"), "0-2");
  EXPECT_EQ(job.at("status.ready"), 0);
  EXPECT_EQ(job.at("status.terminating"), 0);
}

TEST(JobsOnAStore, Fail) {
  JobStore w;
  w.job(R"("backoffLimit":0,"parallelism":2,"completions":2)");
  w.end_pods("Failed");
  EXPECT_EQ(w.end(), "Failed");
}

TEST(JobsOnAStore, EndWithTheirPods) {
  for (auto how : {wire::Propagation::Background, wire::Propagation::Foreground}) {
    JobStore w;
    w.job(R"("parallelism":2,"completions":2)");
    w.run();
    ASSERT_EQ(w.names("pods", "default").size(), 2u);
    ASSERT_TRUE(w.remove("jobs", "default", "j", how));
    w.run(seconds(30));
    EXPECT_TRUE(w.names("pods", "default").empty());
    EXPECT_FALSE(w.there("jobs", "default", "j"));
  }
}

TEST(JobsOnAStore, StartBySchedule) {
  JobStore w;
  auto made = w.api.create("cronjobs", "default",
                           R"({"metadata":{"name":"c"},"spec":{"schedule":"* * * * *",)"
                           R"("concurrencyPolicy":"Forbid","jobTemplate":{"spec":{)" +
                               std::string(kTemplate) + "}}}}");
  ASSERT_TRUE(made) << made.message();
  w.run(minutes(2));
  EXPECT_EQ(w.names("jobs", "default").size(), 1u);
  auto active = w.api.get("cronjobs", "default", "c").at("status.active");
  ASSERT_TRUE(active.is_array());
  EXPECT_EQ(Names{std::string(active.at(0).at("name").as_string())}, w.names("jobs", "default"));
}

// Returns the name of the Job's Pod, which is on a node afterwards.
std::string bind_pod(JobStore& w) {
  w.run();
  std::string pod = *w.names("pods", "default").begin();
  json::object binding{{"metadata", json::object{{"name", pod}}},
                       {"target", json::object{{"name", "n"}}}};
  auto request = kit::create_request(schema::builtin_kind("", "pods"), "default", binding,
                                     {.subresource = "binding"});
  EXPECT_TRUE(request && w.api.call(*std::move(request)));
  return pod;
}

// Its kubelet reports the end by the phase, or by deleting it without a grace period.
TEST(JobsOnAStore, CountADeletedPodThatNeverStarted) {
  for (bool by_phase : {true, false}) {
    JobStore w;
    w.job(R"("podReplacementPolicy":"Failed")");
    std::string pod = bind_pod(w);
    ASSERT_TRUE(w.api.remove("pods", "default", pod));
    w.run();
    ASSERT_EQ(w.names("pods", "default"), Names{pod});
    ObjectKey key{&schema::builtin_kind("", "pods"), "default", pod};
    ASSERT_TRUE(
        by_phase ? w.api.patch("pods", "default", pod, R"({"status":{"phase":"Failed"}})", "status")
                 : w.api.call(kit::delete_request(key, 0, {})));
    w.run();
    EXPECT_EQ(w.api.get("jobs", "default", "j").at("status.failed"), 1) << by_phase;
    EXPECT_EQ(w.there("pods", "default", pod), by_phase);
  }
}

TEST(JobsOnAStore, CanIgnoreTheLossOfANode) {
  JobStore w;
  w.job(R"("backoffLimit":0,"podFailurePolicy":{"rules":[{"action":"Ignore",)"
        R"("onPodConditions":[{"type":"DisruptionTarget"}]}]})");
  std::string pod = bind_pod(w);
  w.run(minutes(1));
  EXPECT_FALSE(w.there("pods", "default", pod));
  EXPECT_EQ(w.names("pods", "default").size(), 1U);
  EXPECT_EQ(w.end(), "");
}

TEST(JobsOnAStore, DoNotStartForATimeBeforeTheScheduleChanged) {
  JobStore w;
  int64_t minute = w.host().ports().clock.wall_seconds() / 60;
  auto in_minutes = [&](int64_t n) { return std::to_string((minute + n) % 60) + " * * * *"; };
  auto schedule = [&](int64_t n) {
    return w.api.patch("cronjobs", "default", "c",
                       R"({"spec":{"schedule":")" + in_minutes(n) + R"("}})");
  };
  ASSERT_TRUE(w.api.create("cronjobs", "default",
                           R"({"metadata":{"name":"c"},"spec":{"schedule":")" + in_minutes(30) +
                               R"(","jobTemplate":{"spec":{)" + kTemplate + "}}}}"));
  w.run(minutes(3));
  ASSERT_TRUE(schedule(2));
  ASSERT_TRUE(w.api.patch("cronjobs", "default", "c", R"({"metadata":{"annotations":null}})"));
  w.run();
  EXPECT_EQ(w.names("jobs", "default").size(), 0U);
  // OpenTofu reports any other annotation in each plan.
  boost::json::value annotations = w.api.get("cronjobs", "default", "c").at("metadata.annotations");
  for (const auto& annotation : annotations.as_object())
    EXPECT_TRUE(annotation.key().contains("kubernetes.io/")) << annotation.key();
  ASSERT_TRUE(schedule(5));
  w.run(minutes(3));
  EXPECT_EQ(w.names("jobs", "default").size(), 1U);
}

}  // namespace
}  // namespace kubus::controllers::testing
