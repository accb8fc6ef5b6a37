#include "agents/kubelet/cri/exec_processes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agents/kubelet/cri/overdue_exec.h"

namespace kubus::kubelet {
namespace {

class ExecProcesses : public testing::Test {
 protected:
  using Pids = std::vector<int>;
  static constexpr int kShim = 5, kFirst = 10;

  // The container has a server with a new worker, and the daemon of a hook with a new child.
  ExecProcesses() {
    all_.by_pid[kFirst] = {kShim, kFirst, 1, {"server"}, {"log"}};
    all_.by_pid[11] = {kFirst, kFirst, 101, {"worker"}, {"log"}};
    all_.by_pid[21] = {kFirst, 20, 50, {"daemon"}};
    all_.by_pid[22] = {21, 20, 101, {"sleep", "1"}};
  }
  Pids found() const {
    auto trace = trace_exec(all_, exec_);
    return trace ? processes_of(all_, exec_, *trace) : Pids();
  }

  ContainerProcesses all_{kFirst};
  OverdueExec exec_{
      .command = {"sh", "-c", "check"}, .requested = 100, .due = 200, .is_alone = true};
};

TEST_F(ExecProcesses, AreTheDescendantsAndTheOrphansWithItsSessionOrOutput) {
  all_.by_pid[30] = {kShim, 30, 102, exec_.command, {"out"}};
  all_.by_pid[31] = {30, 31, 103, {"child in a new session"}};
  all_.by_pid[32] = {kFirst, 30, 103, {"silent orphan"}};
  all_.by_pid[33] = {kFirst, 33, 103, {"orphan in a new session"}, {"out"}};
  all_.by_pid[40] = {kShim, 40, 101, {"psql"}, {"user"}};
  EXPECT_EQ(found(), (Pids{30, 32, 33, 31}));
}

TEST_F(ExecProcesses, ShareNothingThroughTheContainersLogOrTheShimsSession) {
  all_.by_pid[30] = {kShim, kShim, 102, exec_.command, {"log"}};
  all_.by_pid[40] = {kShim, kShim, 103, {"psql"}, {"user"}};
  EXPECT_EQ(found(), Pids{30});
}

TEST_F(ExecProcesses, OfACommandThatHasReplacedItsProgramAreFoundOnlyIfItIsTheOnlyOne) {
  all_.by_pid[30] = {kShim, 30, 102, {"timeout", "9", "client"}, {"out"}};
  all_.by_pid[31] = {30, 30, 103, {"client"}, {"out"}};
  EXPECT_EQ(found(), (Pids{30, 31}));
  exec_.is_alone = false;
  EXPECT_EQ(found(), Pids{});
  exec_.is_alone = true;
  all_.by_pid[40] = {kShim, 40, 102, {"another", "probe"}, {"other"}};
  EXPECT_EQ(found(), Pids{});
}

TEST_F(ExecProcesses, OfACommandThatHasEndedAreThoseThatKeepItsOutputOpen) {
  all_.by_pid[41] = {kFirst, 40, 102, {"daemon of a successful command"}};
  EXPECT_EQ(found(), Pids{});
  all_.by_pid[31] = {kFirst, 30, 103, {"client"}, {"out"}};
  all_.by_pid[32] = {kFirst, 30, 103, {"filter"}, {"out"}};
  EXPECT_EQ(found(), (Pids{31, 32}));
}

// Otherwise a readiness probe that the runtime starts late would have a liveness probe killed.
TEST(RunningCommands, NoneIsAloneBesideAnotherProbeOrAUsersCommand) {
  RunningCommands commands;
  const OverdueExec overdue{.container = "web", .command = {}, .requested = process_clock()};
  commands.begin("database");
  const uint64_t liveness = commands.begin("web");
  EXPECT_FALSE(commands.is_alone(overdue));
  EXPECT_TRUE(commands.end(liveness));
  EXPECT_FALSE(commands.end(liveness));
  EXPECT_TRUE(commands.is_alone(overdue));
  commands.note_stream("web");
  EXPECT_FALSE(commands.is_alone(overdue));
}

}  // namespace
}  // namespace kubus::kubelet
