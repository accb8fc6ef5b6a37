// Which Pods may name which pushed images.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Judges the images that a Pod gets with this write, whoever writes it. kInvalid: a name has the
// reserved host, but isn't in its one valid form. kForbidden: the image is of another namespace,
// and the Pod's service account may not pull there.
Step check_image_use(Scope& s, Draft* draft);

}  // namespace kubus::store
