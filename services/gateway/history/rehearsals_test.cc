// The limits, with shells as processes. tests/e2e/plan.sh has the real one.
#include "services/gateway/history/rehearsals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/wait.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::gateway::history {
namespace {

struct RehearsalsTest : ::testing::Test {
  // Returns the error of a rehearsal. The simulated time advances no faster than the real one.
  std::string error_with(RehearsalOptions options) {
    std::optional<Result<std::string>> result;
    {
      Rehearsals rehearsals(ports, subjects, std::move(options));
      auto run = rehearsals.start({}, [&](Result<std::string> r) { result.emplace(std::move(r)); });
      for (int turn = 0; turn < 20'000 && !result; ++turn) {
        ::poll(nullptr, 0, 1);
        cluster.world.run_for(std::chrono::milliseconds(1));
      }
    }
    EXPECT_EQ(::waitpid(-1, nullptr, WNOHANG), -1) << "a process is left";
    return result && !*result ? result->error().message : "no error";
  }

  kit::testing::Cluster cluster;
  bus::Ports ports = cluster.host("gateway").ports();
  bus::Subjects subjects{ClusterName("test")};
};

TEST_F(RehearsalsTest, NamesAMissingProgram) {
  EXPECT_THAT(error_with({.command = {"kubus-missing"}}),
              ::testing::HasSubstr("can't start the program kubus-missing"));
}

TEST_F(RehearsalsTest, ReportsAProcessThatEnds) {
  EXPECT_THAT(error_with({.command = {"/bin/sh", "-c", "exit 7"}}),
              ::testing::HasSubstr("ended with exit code 7"));
  EXPECT_THAT(error_with({.command = {"/bin/sh", "-c", "kill -9 $$"}}),
              ::testing::HasSubstr("ended by signal 9"));
}

TEST_F(RehearsalsTest, KillsAProcessAtItsLimits) {
  std::vector<std::string> waits{"/bin/sh", "-c", "exec sleep 60"};
  EXPECT_THAT(error_with({.command = waits, .max_time = {}}),
              ::testing::HasSubstr("more than its limit of 0 seconds"));
  EXPECT_THAT(error_with({.command = waits, .max_bytes = 1}),
              ::testing::HasSubstr("more than its limit of 0 MiB"));
}

}  // namespace
}  // namespace kubus::gateway::history
