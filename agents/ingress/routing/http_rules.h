// The rules of a HTTPRoute or GRPCRoute, with the Services that they name. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/backend_policies.h"
#include "agents/ingress/routing/findings.h"
#include "agents/ingress/routing/ingresses.h"
#include "agents/ingress/routing/model.h"
#include "schemas/lib/object.h"

namespace kubus::ingress {

// The requests of one match of a rule. Of several that match, the smallest counts, as the Gateway
// API defines it.
struct HttpMatch {
  enum class Path : uint8_t { kExact, kPattern, kPrefix };

  Path type = Path::kPrefix;
  std::string path;
  std::vector<Condition> conditions;
  std::vector<Option> options;  // the rule's backends by weight; the last has no condition
  // Of the route, and the places in it.
  int64_t created = 0;
  std::string route;
  size_t rule = 0, match = 0;
  Object object;
  bool is_rough = false;  // it has lost its conditions, and comes first among those of its path

  // Makes it refuse its requests.
  void close();

  friend bool operator<(const HttpMatch& a, const HttpMatch& b);
};

struct HttpRules {
  std::vector<HttpMatch> matches;
  Model backends;  // and their handling
  std::set<std::string> services;
  std::vector<Finding> conditions;  // Accepted, ResolvedRefs, and PartiallyInvalid if it holds
};

HttpRules read_rules(const Object& route, const Sources& sources, const std::vector<Object>& grants,
                     const BackendPolicies& policies);

}  // namespace kubus::ingress
