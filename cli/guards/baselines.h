// The options --test-requests and --test-path, and the test requests that precede a change. Blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/apply/applying.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace kubus::cli {

struct TestOptions {
  enum class Choice : uint8_t { kClusterDefault, kOn, kOff };
  Choice choice = Choice::kClusterDefault;
  std::vector<test_requests::Path> paths = {};

  bool is_demanded() const { return choice == Choice::kOn; }
};

void add_test_options(Options* options);
Result<TestOptions> test_options_of(const Invocation& call);

// Sends through a gateway, with the user's rights. Both arguments must outlive the result.
test_requests::Sender test_sender(Session& session, const Invocation& call);

// Takes the baselines of a namespace, first of the objects that are named as one of `steps`.
// Returns nullopt if test requests are off. If they can't be sent, that is an error only where the
// user has demanded them, and else a warning.
Result<std::optional<test_requests::Plan>> plan_tests(Session& session, const Invocation& call,
                                                      const std::string& ns,
                                                      const std::vector<ApplyStep>& steps);

// Repeats the baselines of a Guard that has had nothing to watch. Returns kConflict if a target has
// stopped working, and doesn't recover within that time.
Status repeat_tests(Session& session, const Invocation& call, const Object& guard,
                    bus::Duration time);

}  // namespace kubus::cli
