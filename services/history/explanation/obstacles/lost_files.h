// The claims whose only copy is on a machine that has failed or was removed.
#pragma once

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

// Sets `only_copies` to the claims of that node. If it was removed, also sets the way back.
void note_only_copies(Reader& reader, const std::string& node, Explanation* out);
// Returns whether the claim, or a claim of the Pod, has its files on a node that was removed. Then
// it sets the fault and the way back.
bool blame_lost_files(Reader& reader, const Object& pod_or_claim, Explanation* out);

}  // namespace kubus::explanation
