#include "agents/ingress/routing/grants.h"

#include "services/common/kinds/policy/confined.h"

namespace kubus::ingress {

bool is_permitted(const Reference& r, const std::vector<Object>& grants) {
  return policy::is_granted({r.from.kind(), r.from.ns()}, {r.group, r.kind, r.ns, r.name}, grants);
}

}  // namespace kubus::ingress
