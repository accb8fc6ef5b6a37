// Kubernetes API paths.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/schema/registry.h"

namespace kubus::gateway {

struct ResourcePath {
  const schema::KindInfo* kind = nullptr;  // in the version that the path names
  std::string ns;                          // "" : cluster-scoped, or all namespaces
  std::string name;                        // "" : the collection
  std::string subresource;                 // "status"
  bool watch = false;                      // it has the older form /api/v1/watch/…
};

// Reads /api/v1/… and /apis/GROUP/VERSION/…; nullopt if that resource is not served.
std::optional<ResourcePath> parse_resource_path(const std::vector<std::string>& segments,
                                                const schema::Registry& kinds);

// Returns true for subresources that are byte streams: log, exec, attach, portforward, proxy.
bool is_stream(const ResourcePath& path);

}  // namespace kubus::gateway
