#include "schemas/lib/base/phrases.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "schemas/lib/base/testing/source_path.h"

namespace kubus::phrase {
namespace {

struct PinnedPhrase {
  std::string_view constant, released;
};
constexpr PinnedPhrase kPinnedPhrases[] = {
    {kConfigMapNamed, "ConfigMap \""},
    {kSecretNamed, "Secret \""},
    {kHasNoKey, "has no key \""},
    {kPostStart, "postStart"},
    {kNotAttached, "isn't attached yet"},
    {kCsiDriver, "the CSI driver"},
    {kStartup, "Startup"},
    {kLiveness, "Liveness"},
    {kReadiness, "Readiness"},
    {kProbeFailed, " probe failed:"},
    {kNoNetworkPlugin, "no CNI plugin has written a valid configuration to "},
    {kNodesAvailable, " nodes are available: "},
    {kReasonSeparator, ", "},
    {kPreemption, " preemption: "},
    {kSelector, "selector"},
    {kUnboundClaims, "unbound immediate"},
    {kIsForbidden, " is forbidden: "},
    {kForbiddenUser, "forbidden: User "},
    {kCannot, " cannot "},
    {kNotFound, " not found"},
    {kExceededQuota, "exceeded quota: "},
    {kFailedQuota, "failed quota: "},
    {kWebhook, "webhook "},
    {kDenied, " denied"},
    {kNoEndpoints, "no endpoints available"},
    {kUnsupportedValue, "Unsupported value: "},
    {kDuplicateField, "duplicate field \""},
    {kNoSuchOverload, "no such overload"},
    {kOperation, "operation "},
    {kOperationFailed, " of this request failed: "},
    {kMalformedLane, "the lane is malformed"},
    {kBeforeHistory, "the history doesn't go back that far"},
    {kPruned, "no longer kept"},
    {kExitCode, "exit code "},
    {kNoPodServes, "No Pod serves"},
    {kNoneServes, "None serves"},
    {kDeletedWithNamespace, "it is deleted with its namespace"},
    {kChanged, "changed"},
    {kUndoMark, " (an undo)"},
    {kCrashed, "crashed"},
    {kIsReady, "is ready"},
    {kFitsNowhere, "fits on no node"},
    {kOutOfMemory, "ran out of memory"},
    {kTargetAnswers, "the target answers "},
};

TEST(Phrases, KeepTheWordsOfEarlierReleases) {
  for (const auto& [constant, released] : kPinnedPhrases) EXPECT_EQ(constant, released);
}

TEST(Phrases, AreTheSameInTheDashboard) {
  std::ifstream file(source_path("services/dashboard/page/src/core/phrases.ts"));
  int count = 0;
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with("  ")) continue;
    size_t start = line.find('\'') + 1;
    std::string words = line.substr(start, line.rfind('\'') - start);
    EXPECT_EQ(std::ranges::count(kPinnedPhrases, words, &PinnedPhrase::constant), 1) << line;
    ++count;
  }
  EXPECT_GT(count, 0);
}

}  // namespace
}  // namespace kubus::phrase
