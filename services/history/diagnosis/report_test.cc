#include "services/history/diagnosis/report.h"

#include <gtest/gtest.h>

namespace kubus::diagnosis {
namespace {

TEST(Report, HasTheReasonsOfTheScheduler) {
  const Report one = report_in(
      "0/1 nodes are available: 1 node(s) had untolerated taint "
      "{node.kubernetes.io/disk-pressure: }.");
  EXPECT_TRUE(one.has_only(Topic::kNodeUnderPressure));
  const Report two = report_in("0/2 nodes are available: 1 Insufficient cpu, 1 Too many pods.");
  EXPECT_EQ(two.topics, std::set({Topic::kInsufficient, Topic::kTooManyPods}));
  EXPECT_FALSE(two.has_only(Topic::kInsufficient));
}

TEST(Report, TakesNoTopicFromTheTextOfAProgram) {
  const Report end = report_in("exit code 137, OOMKilled: the CSI driver has a bad selector");
  EXPECT_EQ(end.exit_code, 137);
  EXPECT_TRUE(end.topics.empty());
  const Report probe = report_in("Readiness probe failed: Liveness of the CSI driver is unknown");
  EXPECT_EQ(probe.failed_probe, Probe::kReadiness);
  EXPECT_FALSE(probe.probe_kills());
  EXPECT_TRUE(probe.topics.empty());
}

TEST(Report, NamesWhatRefusesAWrite) {
  const Report denial = report_in(R"(admission webhook "a.example" denied the request: no)");
  EXPECT_EQ(denial.webhook, "a.example");
  EXPECT_TRUE(denial.webhook_denies);
  const Report failure = report_in(R"(failed calling webhook "a.example": access denied)");
  EXPECT_EQ(failure.webhook, "a.example");
  EXPECT_FALSE(failure.webhook_denies);
  const Report policy = report_in("ValidatingAdmissionPolicy 'p' with binding 'b' denied request");
  EXPECT_EQ(policy.policy + policy.binding, "pb");
}

}  // namespace
}  // namespace kubus::diagnosis
