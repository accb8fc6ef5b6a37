// Looks up a name that is given without its kind. `delete`, `purge` and `undo` need the kind.
#pragma once

#include <cstdint>

#include "cli/objects/resources.h"

namespace kubus::cli {

// Which of several objects with the same name a verb takes.
enum class Namesakes : uint8_t { kAll, kOne };

// As selections_of(), but a single word that names no kind selects the objects with that name.
// kOne prefers a workload, since its Service and its route usually share its name, and says so on
// standard error. kBadRequest lists the candidates if several remain.
Result<std::vector<Selection>> selections_or_namesakes(const Invocation& call, Namesakes wanted);

// Returns the Pod with this name or, if there is none, the only workload with it. Without either,
// it still returns the Pod's key: a deleted Pod can have logs. `at` 0: now.
Result<ObjectKey> pod_or_workload_called(inquiry::Source& source, const std::string& name,
                                         const std::string& ns, Revision at);

// Returns the objects of the usual kinds and of `more_kinds` that have this name, workloads first.
Result<std::vector<ObjectKey>> objects_called(inquiry::Source& source, const std::string& name,
                                              const std::string& ns, Revision at,
                                              const std::vector<const char*>& more_kinds = {});

}  // namespace kubus::cli
