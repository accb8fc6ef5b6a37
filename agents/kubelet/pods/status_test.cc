#include "agents/kubelet/pods/status.h"

#include <gtest/gtest.h>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/testing.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

// A Pod with the container "c", which runs.
class StatusTest : public testing::Test {
 protected:
  StatusTest() {
    observed_.sandboxes.push_back({.id = "s", .ready = true});
    ContainerStatus run;
    run.id = "1";
    run.name = "c";
    run.sandbox_id = "s";
    run.state = ContainerState::kRunning;
    observed_.containers.push_back(run);
  }

  json::object status(const std::string& spec = "") const {
    Object pod = object_of("pods", R"({"metadata":{"name":"web"},"spec":{)" + spec +
                                       R"("containers":[{"name":"c","image":"i"}]}})");
    return status_of(pod, read_pod(pod), observed_, memory_, {"n", "192.0.2.1", "r"}, kSecond);
  }
  static const json::object* condition(const json::object& status, const char* type) {
    for (const json::value& c : status.at("conditions").as_array()) {
      if (c.at("type") == type) return &c.as_object();
    }
    return nullptr;
  }

  ObservedPod observed_;
  PodMemory memory_;
};

TEST_F(StatusTest, AnEvictedPodFailsWhenItsContainersHaveEnded) {
  memory_.eviction = Eviction{.message = "the node is low on memory", .for_node = true};
  json::object ending = status();
  EXPECT_EQ(ending.at("phase"), "Running");
  EXPECT_FALSE(ending.contains("reason"));
  observed_.containers[0].state = ContainerState::kExited;
  json::object ended = status();
  EXPECT_EQ(ended.at("phase"), "Failed") << "although the exit code is 0";
  EXPECT_EQ(ended.at("reason"), "Evicted");
  EXPECT_EQ(ended.at("message"), "the node is low on memory");
  ASSERT_TRUE(condition(ended, "DisruptionTarget"));
  EXPECT_EQ(condition(ended, "DisruptionTarget")->at("reason"), "TerminationByKubelet");
  memory_.eviction->for_node = false;
  EXPECT_FALSE(condition(status(), "DisruptionTarget"));
}

TEST_F(StatusTest, ASandboxThatWasReplacedUnnoticedRenewsItsCondition) {
  Object pod = object_of("pods", R"({"metadata":{"name":"web"},
      "spec":{"containers":[{"name":"c","image":"i"}]},
      "status":{"conditions":[{"type":"PodReadyToStartContainers","status":"True",
                               "lastTransitionTime":"1970-01-01T00:00:01Z"}]}})");
  observed_.sandboxes[0].created_at = 7 * kSecond;
  json::object now =
      status_of(pod, read_pod(pod), observed_, memory_, {"n", "192.0.2.1", "r"}, 9 * kSecond);
  EXPECT_EQ(condition(now, "PodReadyToStartContainers")->at("lastTransitionTime"),
            "1970-01-01T00:00:07Z");
}

TEST_F(StatusTest, EphemeralContainersAffectNothing) {
  const char* spec =
      R"("ephemeralContainers":[{"name":"d","image":"i","targetContainerName":"c"}],)";
  json::object waiting = status(spec);
  EXPECT_EQ(waiting.at("phase"), "Running");
  const json::value& before = waiting.at("ephemeralContainerStatuses").as_array().at(0);
  EXPECT_EQ(before.at_pointer("/state/waiting/reason"), "ContainerCreating");
  ContainerStatus run = observed_.containers[0];
  run.id = "2";
  run.name = "d";
  run.state = ContainerState::kExited;
  run.exit_code = 3;
  observed_.containers.push_back(run);
  json::object ended = status(spec);
  const json::value& after = ended.at("ephemeralContainerStatuses").as_array().at(0);
  EXPECT_EQ(after.at_pointer("/state/terminated/exitCode").to_number<int>(), 3);
  EXPECT_EQ(ended.at("phase"), "Running");
  EXPECT_EQ(ended.at("containerStatuses").as_array().size(), 1u);
}

}  // namespace
}  // namespace kubus::kubelet
