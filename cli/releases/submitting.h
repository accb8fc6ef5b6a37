// Runs a script: as a Release in the cluster if that takes it, and otherwise in this process.
#pragma once

#include <functional>
#include <optional>

#include "agents/machine/session/waiting.h"
#include "cli/releases/staging.h"
#include "services/history/releasing/state.h"

namespace kubus::cli {

// What a command knows about the steps that wait, and about its transaction.
struct Commentary {
  std::function<void(const releasing::Step&)> on_waiting = {}, on_done = {};
  // Returns why the step has failed; nullopt leaves that to the Release's message.
  std::function<std::optional<Error>(const releasing::Step&, bool is_transaction)> explain = {};
};

struct ScriptResult {
  Status status;
  size_t done = 0;          // steps
  bool plan_again = false;  // nothing was changed, and a new plan may succeed
};

// Prints the script's lines, and returns when the steps are done or one has failed. After Ctrl-C
// the Release goes on, and the error says how to cancel it. If another Release is at work, waits
// for that until the deadline, and then asks for a new plan.
ScriptResult run_release(Session& session, Script* script, const ReleaseOrder& order,
                         const Deadline& deadline, const Commentary& commentary);
// The same, but always in this process.
ScriptResult run_here(Session& session, Script* script, const Commentary& commentary = {});

}  // namespace kubus::cli
