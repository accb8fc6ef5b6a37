// Asks nodes which volumes of containers end with them. Needs the right to read logs. Blocks.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "services/history/kept/reads.h"

namespace kubus::kept {

struct PodContainer {
  Object pod;
  std::string name;
};

// Whether files were written, by the volume's path in the container.
using TransientVolumes = std::map<std::string, bool>;

// Returns an answer for each container. `question`: containers::kListImageVolumes or
// kCheckTransientVolumes. kMethodNotAllowed: the node has an earlier release, or no containerd.
std::vector<Result<TransientVolumes>> transient_volumes(inquiry::Source& source, const Fetch& fetch,
                                                        const std::vector<PodContainer>& containers,
                                                        const char* question);

}  // namespace kubus::kept
