// What the requests that haproxy reports are counted for. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/kinds/requests/figures.h"

namespace kubus::ingress {

// One host and path of an Ingress or HTTPRoute.
struct Rule {
  requests::RouteName route;
  std::string uid;
  uint64_t revision = 0;
  std::string host;      // may be "" or start with "*."
  std::string text;      // "shop.example.com/cart"; safe for terminals
  uint64_t edition = 0;  // as requests::edition_of() returns it for the route
};
// By an id that stays the same across reloads and restarts.
using Rules = std::map<uint64_t, Rule>;

// Returns the id. `host`: as in a Route. `details`: what else decides whether a request matches.
uint64_t add_rule(const Object& route, const std::string& host, const std::string& path,
                  const std::string& details, Rules* to);

struct Targets {
  Rules rules;
  // The Pod's name by "NAMESPACE/SERVICE ADDRESS", and "" by each "NAMESPACE/SERVICE".
  std::map<std::string, std::string> pods;
  bool logs_access = false;

  void add_service(const std::string& service, const std::vector<Object>& slices);
};

}  // namespace kubus::ingress
