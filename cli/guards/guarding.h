// The options --guard, --canary and --confirm of `apply`, and what the CLI shows of a Guard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/apply/applying.h"
#include "services/history/kept/collector.h"

namespace kubus::cli {

// In seconds; 0: the option isn't given.
struct GuardTimes {
  int64_t watch = 0, confirm = 0;
  bool canary = false;
  bool has_snapshots = false;  // the command has taken some
  explicit operator bool() const { return watch != 0 || confirm != 0; }
};

// The option --job-wait, which `check` has too. In seconds; nullopt: it isn't given.
void add_job_wait_option(Options* options);
Result<std::optional<int64_t>> job_wait_of(const Invocation& call);

void add_guard_options(Options* options);
// kBadRequest: a time is malformed, under a second or over an hour.
Result<GuardTimes> guard_times_of(const Invocation& call);

// Returns the first namespace of the steps that the command neither creates nor deletes.
std::string namespace_for_guard(const Invocation& call, const std::vector<ApplyStep>& steps);

// Adds the creation of a Guard in that namespace to the transaction of `steps`, and returns its
// key. Takes the baselines of its test requests.
Result<ObjectKey> add_guard(Session& session, const Invocation& call, GuardTimes times,
                            const std::vector<ApplyStep>& steps, wire::RequestT* transaction);

// Prints the progress of the Guard until it ends, and sets the exit code 3 if it has reverted.
// Returns at once if it only waits for a confirmation. After an error, the Guard goes on. If the
// command has changed nothing, follows the running Guards of earlier changes of the same objects.
// If requests have proved the changes without a remark, a text of `tally` replaces the verdict's.
Status follow_guard(Session& session, const Invocation& call, GuardTimes times,
                    const ObjectKey& guard, const std::vector<ApplyStep>& steps,
                    const kept::Fetch& fetch, const std::function<std::string()>& tally = {});

// Returns a line for each object that the Guard has left, with the names that the reader may see.
std::string left_by_guard(Session& session, const Object& guard);

}  // namespace kubus::cli
