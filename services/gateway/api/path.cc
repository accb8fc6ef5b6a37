#include "services/gateway/api/path.h"

#include <span>

#include "schemas/bus/verbs.h"

namespace kubus::gateway {
namespace {

using Segments = std::span<const std::string>;

// RESOURCE[/NAME[/SUBRESOURCE]], or RESOURCE/NAME/proxy/PATH
std::optional<ResourcePath> parse_rest(const schema::Registry& kinds, const std::string& group,
                                       const std::string& version, const std::string& ns,
                                       Segments rest) {
  if (rest.empty() || (rest.size() > 3 && rest[2] != "proxy")) return std::nullopt;
  ResourcePath path{kinds.by_path(group, version, rest[0]), ns, "", ""};
  if (!path.kind) return std::nullopt;
  if (rest.size() > 1) path.name = rest[1];
  if (rest.size() > 2) path.subresource = rest[2];
  bool one_of_namespaced = path.kind->namespaced && !path.name.empty();
  if (one_of_namespaced && ns.empty()) return std::nullopt;
  if (!path.kind->namespaced && !ns.empty()) return std::nullopt;
  if (!path.subresource.empty() && !path.kind->subresource(path.subresource)) return std::nullopt;
  return path;
}

// /namespaces/NS/pods is in a namespace; /namespaces/NS and /namespaces/NS/status are the Namespace
// itself.
std::optional<ResourcePath> parse_in_version(const schema::Registry& kinds,
                                             const std::string& group, const std::string& version,
                                             Segments s) {
  // The older form of pods/NAME/binding: only the body names the Pod.
  if (group.empty() && version == "v1" && s.size() == 3 && s[0] == "namespaces" &&
      s[2] == "bindings")
    return ResourcePath{kinds.by_path(group, version, "pods"), s[1], "", "binding"};
  bool inside = s[0] == "namespaces" && s.size() >= 3 && kinds.by_path(group, version, s[2]);
  if (inside) return parse_rest(kinds, group, version, s[1], s.subspan(2));
  return parse_rest(kinds, group, version, "", s);
}

}  // namespace

std::optional<ResourcePath> parse_resource_path(const std::vector<std::string>& segments,
                                                const schema::Registry& kinds) {
  Segments s(segments);
  std::string group, version;
  if (s.size() >= 3 && s[0] == "api") {
    version = s[1];
    s = s.subspan(2);
  } else if (s.size() >= 4 && s[0] == "apis") {
    group = s[1];
    version = s[2];
    s = s.subspan(3);
  } else {
    return std::nullopt;
  }
  if (s[0] != "watch" || s.size() == 1 || kinds.by_path(group, version, s[0]))
    return parse_in_version(kinds, group, version, s);
  auto path = parse_in_version(kinds, group, version, s.subspan(1));
  if (!path || !path->subresource.empty()) return std::nullopt;
  path->watch = true;
  return path;
}

bool is_stream(const ResourcePath& path) {
  return wire::is_stream(path.subresource);
}

}  // namespace kubus::gateway
