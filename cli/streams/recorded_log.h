// `kubus logs --previous` for a Pod that is gone: the recorded last lines of its failed container.
#pragma once

#include "cli/streams/pod_streams.h"

namespace kubus::cli {

// Prints them, as far as `options` selects them; they have no times. Returns `not_found` if the Pod
// has none.
Status print_recorded_log(Session& session, const PodName& pod, const wire::ConnectT& options,
                          const Error& not_found);

}  // namespace kubus::cli
