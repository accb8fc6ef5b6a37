// Decides whether crun can replace runc as the program that creates containers. It needs less than
// half the time, but must work on this machine, and must not isolate less.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::agents {

struct RuntimeFacts {
  std::string runc, crun, containerd;  // the output of `--version`; "": it isn't installed
  bool split_cgroups = false;          // some controllers are in version 1, and others in version 2
};

// Runs the programs. `root`: the prefix under which the cluster's mounts are visible.
RuntimeFacts read_runtime_facts(const std::string& root = "");

// Returns kUnavailable with the reason if runc must remain the default.
Status check_crun(const RuntimeFacts& facts);

// Returns whether the installed crun runs some Pods differently from runc. The kubelet gives those
// to runc (agents/kubelet/pods/old_crun.h).
bool is_crun_old();

// `version`: the output of `runc --version`. Returns whether that release is known to lack the
// fixes for the container escapes of November 2025.
bool runc_lacks_fixes(std::string_view version);

}  // namespace kubus::agents
