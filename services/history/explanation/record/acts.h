// Jobs and execs. They can change a program's data, which the history doesn't show.
#pragma once

#include <string>
#include <vector>

#include "services/history/explanation/record/clues.h"

namespace kubus::explanation {

// Returns the Jobs that a person or a program created and that ran in that time, also deleted ones,
// and the execs that began in it. Newest first, up to 16 of each. Each has `act` set, and its
// command and arguments as the one field "command". An exec's object is its Pod, and its revision
// is 0. A missing right to list Jobs is recorded; one to read the audit isn't.
std::vector<Change> acts_between(Reader& reader, const std::string& ns, int64_t from_ns,
                                 int64_t to_ns);

// Weighs an act that had access to a peer of the failing Pods. It can be blamed if running Pods
// failed `at_once`, and the error names a word of its command that the text `known` lacks.
Suspect weigh_act(const Change& act, const Clues& clues, const std::string& known, bool at_once);

// Whether the cluster records execs, and the reader may read those records.
bool sees_execs(Reader& reader);

}  // namespace kubus::explanation
