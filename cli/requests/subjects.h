// Finds what a person means by a URL, or by a name without a kind. `at` 0: now.
#pragma once

#include "services/history/inquiry/source.h"

namespace kubus::cli {

// Returns the route whose rule fits best, or else one with that host. `ns` "": in all namespaces.
// kNotFound: no route has the host.
Result<ObjectKey> route_for_url(inquiry::Source& source, const std::string& url,
                                const std::string& ns, Revision at);

// Returns the objects of the usual kinds and of `more_kinds` that have this name, workloads first.
Result<std::vector<ObjectKey>> objects_called(inquiry::Source& source, const std::string& name,
                                              const std::string& ns, Revision at,
                                              const std::vector<const char*>& more_kinds = {});

}  // namespace kubus::cli
