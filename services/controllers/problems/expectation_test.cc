#include "services/controllers/problems/expectation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace kubus::controllers::problems {
namespace {

using diagnosis::Reason;
using Stage = PodCourse::Stage;

// The finding of `web` begins at kStart. Results are relative to that, and 0 if it isn't expected.
struct ExpectationTest : ::testing::Test {
  static constexpr int64_t kStart = 100'000;

  int64_t patience(Reason reason, int64_t seconds_later = 0) const {
    diagnosis::Finding finding;
    finding.reason = reason;
    finding.start = kStart;
    return std::max<int64_t>(expected_until(finding, around, pods, kStart + seconds_later) - kStart,
                             0);
  }

  Surroundings around{.subject = "web", .is_critical = true};
  std::vector<PodCourse> pods;
};

TEST_F(ExpectationTest, AFaultInACalmNamespaceIsNews) {
  pods = {{"db", Stage::kStarted, 0, kStart - 31}, {"cache", Stage::kFailing, kStart, kStart}};
  around.witness = {"web", Stage::kFailing, kStart};
  for (const Reason reason : {Reason::kCrashing, Reason::kProbeFailing, Reason::kRequestsFailing})
    EXPECT_EQ(patience(reason), 0);
}

TEST_F(ExpectationTest, ASlowStartGetsLessTimeIfVisitorsLoseSomething) {
  around.witness = {"web", Stage::kStarting, kStart};
  EXPECT_EQ(patience(Reason::kProbeFailing), 100);
  EXPECT_EQ(patience(Reason::kConfigMissing), 50);
  EXPECT_EQ(patience(Reason::kImageUnavailable), 0);
  around.created = kStart;
  EXPECT_EQ(patience(Reason::kProbeFailing), 240);
}

TEST_F(ExpectationTest, ClientsMayFailUntilTheirNextTryAfterTheDatabaseHasStarted) {
  pods = {{"db", Stage::kStarting, kStart}};
  EXPECT_EQ(patience(Reason::kCrashing), 100);
  EXPECT_EQ(patience(Reason::kOutOfMemory), 0);
  EXPECT_EQ(patience(Reason::kCrashing, 200), 100);
  around.created = kStart;
  EXPECT_EQ(patience(Reason::kCrashing, 200), 215);
  EXPECT_EQ(patience(Reason::kCrashing, 599), 600);
  pods = {{"db", Stage::kStarted, kStart, kStart + 150}};
  EXPECT_EQ(patience(Reason::kCrashing, 150), 315);
  EXPECT_EQ(patience(Reason::kRequestsFailing, 150), 165);
}

TEST_F(ExpectationTest, ALaterCommandExplainsNothing) {
  pods = {{"db", Stage::kStarted, kStart + 90, kStart + 95}};
  EXPECT_EQ(patience(Reason::kCrashing, 100), 0);
}

TEST_F(ExpectationTest, ARollingUpdateOfANeighbourExplainsNothing) {
  pods = {{"db", Stage::kStarting, kStart}, {"db", Stage::kStarted, 0, 10}};
  EXPECT_EQ(patience(Reason::kCrashing), 0);
}

TEST_F(ExpectationTest, AShutdownExplainsTenMinutesAndNoFaultAfterTheReturn) {
  nodes::Absence shutdown{true, kStart - 10};
  pods = {{.workload = "db", .stage = Stage::kStarted, .shutdown = shutdown}};
  around.shutdowns = {shutdown};
  for (const Reason reason : {Reason::kCrashing, Reason::kUnschedulable, Reason::kNodeLost})
    EXPECT_EQ(patience(reason), 590);
  EXPECT_EQ(patience(Reason::kJobFailed), 0);
  around.has_overdue_run = true;
  EXPECT_EQ(patience(Reason::kJobFailed), 590);
  around.has_overdue_run = false;
  around.witness = {"web", Stage::kFailing};
  EXPECT_EQ(patience(Reason::kNodeLost), 0) << "its Pod is on another node";
  pods[0].shutdown = {true, kStart - 200, kStart - 61};
  EXPECT_EQ(patience(Reason::kCrashing), 0);
}

TEST_F(ExpectationTest, AServiceWaitsForItsWorkloadAndARouteForOneThatIsStopped) {
  EXPECT_EQ(patience(Reason::kNoBackends), 50);
  around.awaits_release = true;
  EXPECT_EQ(patience(Reason::kNoBackends, 300), 315);
  around.has_stopped_backends = true;
  EXPECT_EQ(patience(Reason::kRequestsFailing), 600);
}

}  // namespace
}  // namespace kubus::controllers::problems
