// The workloads behind a Service.
#pragma once

#include "services/history/diagnosis/view.h"

namespace kubus::diagnosis {

// Returns the workloads that the Service selects, even if they have no Pod, or else its Pods. The
// list is empty if the view can't read them.
View::Objects workloads_behind(View& view, const Object& service);
// The same for all Services of an Ingress or a route.
View::Objects workloads_behind_route(View& view, const Object& route);

}  // namespace kubus::diagnosis
