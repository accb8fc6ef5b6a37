// Orders the matches of HTTPRoutes for one host by path, as a Model needs it. Pure.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agents/ingress/routing/http_rules.h"

namespace kubus::ingress {

struct Host {
  uint16_t port = 0;  // Route::port
  std::string name;   // Route::host
  friend auto operator<=>(const Host&, const Host&) = default;
};

// The places of one host that other routes have.
using Places = std::set<std::pair<PathMatch, std::string>>;

// Adds the routes of the host but for taken places, and the choices that they need. All other
// requests for the host get 404. `matches`: of all HTTPRoutes for the host.
void add_host(const Host& host, std::vector<HttpMatch> matches, const Places& taken,
              Entrance* entrance, Model* to);

}  // namespace kubus::ingress
