#include "services/common/host/node/pod_range.h"

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::agents {

std::optional<ip::Range> pod_range_of(const Object& node, ip::Family family) {
  const auto* spec = node.as<core::v1::Node>()->spec();
  if (!spec) return std::nullopt;
  std::vector<std::string> all = strings_of(spec->pod_cidrs());
  if (all.empty()) all.push_back(string_of(spec->pod_cidr()));
  for (const std::string& cidr : all) {
    if (ip::family_of(cidr) == family) return ip::parse_range(cidr);
  }
  return std::nullopt;
}

}  // namespace kubus::agents
