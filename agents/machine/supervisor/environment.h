// What the cluster's processes inherit, whatever `kubus up` was started from.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace kubus::machine {

using Variables = std::map<std::string, std::string>;

// Returns the variables of this process.
Variables own_variables();
// Returns the variables that docs/reference/configuration.md lists. The others belong to a login,
// and what they name can disappear with it.
Variables without_login(const Variables& all);
// Returns the variables without those that systemd sets for one start of a service.
Variables without_invocation(Variables all);
// Returns a PATH with the absolute directories of `path`, and then the system's.
std::string complete_path(const std::string& path);

// Sets the umask and completes the PATH. For verbs that start or stop a cluster.
void prepare_own_process();
// Replaces this process's variables, and resets its working directory, signals and limits. Raises
// a limit as far as it is permitted.
void reset_process(const Variables& variables);
// Returns the OOM score adjustment of a component, or of "supervisor". Guaranteed Pods have -997.
int oom_score_of(std::string_view component);
// Sets this process's OOM score adjustment; 0 if it isn't permitted to go below that.
void set_oom_score(int score);

}  // namespace kubus::machine
