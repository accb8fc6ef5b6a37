// Decides which VolumeStandbys a namespace has, and on which nodes. Reads only caches.
#pragma once

#include "services/common/kinds/storage/standbys.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::volumestandbys {

struct Pairing {
  Object existing;       // empty: it must be created
  Object replaced = {};  // goes in the same transaction, so that its target isn't forgotten
  std::string name, target;
  boost::json::object spec;
  std::vector<moves::Volume> volumes;
  std::string obstacle;  // to the Pods' start on the target; without a target, why none suits
  // Why the failover isn't automatic, although a claim asks for that. Not set: it wasn't checked.
  std::optional<std::string> refusal = {};
};

bool wants_standby(const Object& claim);

// A VolumeStandby that isn't in the result must be deleted. One whose source isn't ready may have
// the last copy, and stays as long as one of its volumes does.
std::vector<Pairing> plan_pairings(Informers& informers, const std::string& ns, int64_t now);

}  // namespace kubus::controllers::volumestandbys
