// What to do about a VolumeSnapshot and its contents. Pure.
//
// Kubernetes' snapshot controller may run too. Both copy a content's status to its VolumeSnapshot,
// so they agree. Only that controller gives errors a time, and such an error stays until the
// readiness or the content changes.
#pragma once

#include "services/common/kinds/storage/storage.h"
#include "services/controllers/volumes/writes.h"

namespace kubus::controllers::volumesnapshots {

struct View {
  Object snapshot;  // the VolumeSnapshot
  const storage::Objects &contents, &classes, &local_snapshots, &claims, &volumes, &nodes;
  const schema::KindInfo* content_kind;  // null: it isn't defined
};

// For a content of kubus.io/local. `view.snapshot` is the one that it names, or empty.
volumes::Plan plan_content(const View& view, const Object& content);
// Returns no writes for the snapshots of other drivers.
volumes::Plan plan_snapshot(const View& view);
// Returns the class of kubus.io/local for snapshots that name none; empty if there is none.
Object default_class(const storage::Objects& classes);

}  // namespace kubus::controllers::volumesnapshots
