// Finds what must end before the files of a VolumeRevert return. Reads only caches.
#pragma once

#include <vector>

#include "services/controllers/controller.h"

namespace kubus::controllers::volumereverts {

struct Writers {
  // Pods and Jobs to delete, and ReplicaSets to scale to zero. Some may be ending already.
  std::vector<Object> ending;
  std::vector<Object> templates;  // the workloads whose versions have decided that
};

std::vector<kit::Informer*> caches_of_writers(Informers& informers);
// kConflict: outdated Pods would come back.
Result<Writers> find_writers(Informers& informers, const Object& revert);

}  // namespace kubus::controllers::volumereverts
