// Decides which release caused a failure of Pods, requests or calls, and how sure that is.
#pragma once

#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// Sets certainty, cause or guess or fault, evidence, checked, trigger, others and notes, and
// corrects the start of the problem. `earlier`: Repair::suspects of the problem that led here.
// With Repair::root, the answer holds only if that root can't be followed.
Repair find_cause(Reader& reader, const Case& problem, const std::vector<Suspect>& earlier,
                  Explanation* out);

// Follows find_way_back(). A guess gets the way back that it would have as the cause.
void find_way_back_of_guess(Reader& reader, const Case& problem, Repair repair, Explanation* out);

}  // namespace kubus::explanation
