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
// kConflict: outdated Pods would come back. kTimeout: one stays on a node that doesn't answer.
// Times are Unix seconds.
Result<Writers> find_writers(Informers& informers, const Object& revert, int64_t now);
// For a revert that has succeeded: returns the Pods of its workloads that have started before their
// database was back, and are still not ready. Some programs neither try again nor exit.
std::vector<Object> find_stranded(Informers& informers, const Object& revert, int64_t reverted_at,
                                  int64_t now);

}  // namespace kubus::controllers::volumereverts
