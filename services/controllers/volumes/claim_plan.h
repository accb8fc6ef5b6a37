// What to do about a PersistentVolumeClaim: bind it to a volume, create one, expand it, or say why
// it waits. Pure.
#pragma once

#include <cstdint>
#include <functional>

#include "services/common/kinds/storage/storage.h"
#include "services/controllers/volumes/clones.h"
#include "services/controllers/volumes/writes.h"

namespace kubus::controllers::volumes {

struct ClaimView {
  const Object& claim;
  const storage::Objects& volumes;
  const storage::Objects& classes;
  const storage::Objects& nodes;
  // Whether no other claim is being bound to the volume.
  std::function<bool(const Object& volume)> is_free;
  int64_t now = 0;             // unix seconds
  std::string user_node = "";  // of a Pod that uses the claim; "" : none has a node
  std::map<std::string, PoolShare> promised = {};  // by claim; `volumes` may not show them yet
  const CloneSources* sources = nullptr;           // a clone needs them
};

// All writes of a binding are one transaction, so claim and volume never contradict each other.
Plan plan_claim(const ClaimView& view);

// The claim of a Pod's ephemeral volume, from its template.
boost::json::object ephemeral_claim(const Object& pod, const storage::PodClaim& claim);

}  // namespace kubus::controllers::volumes
