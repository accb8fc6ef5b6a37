#include "agents/kubelet/node/runtime_trial.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "agents/kubelet/fake/fake_runtime.h"
#include "bus/sim/world.h"

namespace kubus::kubelet {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct Trial : ::testing::Test {
  // Returns the next report: "ready", or the error.
  std::string next() {
    reported.reset();
    if (!trial) {
      trial.emplace(host.ports(), runtime,
                    KernelChecks{[this] { return network; }, [this] { return cgroups; }},
                    [this](const Status& s) { reported = s ? "ready" : s.error().message; });
    }
    world.run_until([&] { return reported.has_value(); }, std::chrono::seconds(60));
    return reported.value_or("no report");
  }
  void add_sandbox(const std::string& uid) {
    SandboxConfig config;
    config.name = config.uid = uid;
    runtime.run_sandbox(config, [](const Result<std::string>&) {});
  }

  bus::sim::World world{1};
  bus::sim::Host& host = world.add_host("kubelet");
  FakeRuntime runtime{host.ports().clock};
  Status network, cgroups;
  std::optional<std::string> reported;
  std::optional<RuntimeTrial> trial;
};

TEST_F(Trial, ReportsEachObstacleUntilASandboxStarts) {
  network = Error(Code::kUnavailable, "no veth");
  EXPECT_EQ(next(), "no Pod can start: no veth");
  network = {};
  runtime.fail_next("run sandbox", Error(Code::kInternal, "can't mount"));
  EXPECT_EQ(next(), "no Pod can start: can't mount");
  cgroups = Error(Code::kUnavailable, "no cgroups");
  runtime.fail_next("run sandbox", Error(Code::kInternal, "runc failed"));
  EXPECT_EQ(next(), "no Pod can start: no cgroups");
  EXPECT_EQ(next(), "ready") << "a runtime may work without cgroups";
  EXPECT_THAT(runtime.sandboxes(), IsEmpty());
  EXPECT_EQ(next(), "no report");
}

TEST_F(Trial, ARunningPodIsEnough) {
  add_sandbox("web");
  network = Error(Code::kUnavailable, "no veth");
  EXPECT_EQ(next(), "ready");
  EXPECT_THAT(runtime.done(), ElementsAre("run sandbox web 0"));
}

TEST_F(Trial, RemovesTheSandboxOfAnInterruptedTrial) {
  add_sandbox("kubus-trial");
  network = Error(Code::kUnavailable, "no veth");
  EXPECT_EQ(next(), "no Pod can start: no veth");
  world.run_for(std::chrono::seconds(1));
  EXPECT_THAT(runtime.sandboxes(), IsEmpty());
}

TEST_F(Trial, ASandboxThatStaysIsNoObstacle) {
  add_sandbox("kubus-trial");
  runtime.fail_next("remove sandbox", Error(Code::kInternal, "busy"));
  EXPECT_EQ(next(), "ready");
}

}  // namespace
}  // namespace kubus::kubelet
