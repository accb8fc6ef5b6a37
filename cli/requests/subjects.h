// Finds what a person means by a URL. `at` 0: now.
#pragma once

#include "services/history/inquiry/source.h"

namespace kubus::cli {

// Returns the route whose rule fits best, or else one with that host. `ns` "": in all namespaces.
// kNotFound: no route has the host.
Result<ObjectKey> route_for_url(inquiry::Source& source, const std::string& url,
                                const std::string& ns, Revision at);

struct FormerRoute {
  ObjectKey route;
  std::string host;
};
// Returns a route that had the URL's host before one of the latest changes of routes, within a day.
std::optional<FormerRoute> former_route_for_url(inquiry::Source& source, const std::string& url,
                                                const std::string& ns, int64_t now_ns);

}  // namespace kubus::cli
