// The caches of the kinds of snapshot.storage.k8s.io, which exist only while they are defined.
#pragma once

#include "services/common/kinds/storage/storage.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/controllers/controller.h"

namespace kubus::controllers::volumesnapshots {

inline const storage::Objects& cached(const Shared& shared, std::string_view resource) {
  static const storage::Objects kNone;
  const schema::KindInfo* kind = shared.ports.kinds.by_resource(snapshots::kApiGroup, resource);
  if (kind == nullptr || !shared.informers.custom().contains(kind->number)) return kNone;
  return shared.informers.custom().at(kind->number)->all();
}

}  // namespace kubus::controllers::volumesnapshots
