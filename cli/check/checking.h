// Follows the changes of a command, or those since a revision, up to their verdict. Only reads.
// docs/reference/pipelines.md states the rules. Blocks.
#pragma once

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "cli/check/changes.h"
#include "services/common/kinds/test_requests/test_requests.h"
#include "services/history/explanation/explanation.h"

namespace kubus::cli::check {

struct Task {
  Scope scope;
  Revision after;
  bus::Duration time{};                           // to watch, from the end of the command
  std::vector<std::string> command;               // may be empty
  std::FILE* progress = stdout;                   // also gets the command's output
  std::optional<test_requests::Plan> tests = {};  // for scope.ns; not set: none are sent
  test_requests::Sender send_tests = {};
  std::optional<int64_t> job_wait_seconds = {};
};

enum class Ending : uint8_t { kGood, kBad, kOtherCause, kUnproven, kCommandFailed, kUnchanged };

// All texts are printable.
struct Report {
  Ending ending = Ending::kGood;
  std::string message = {};
  std::vector<std::string> changed = {}, watched = {}, unchecked = {};
  uint64_t requests = 0;  // how many were judged
  std::optional<int> command_exit_code = {};
  std::optional<explanation::Explanation> why = {};
};

// Returns only after the command has ended, also with an error.
Result<Report> run_check(Session& session, const Task& task);

}  // namespace kubus::cli::check
