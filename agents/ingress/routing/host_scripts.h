// Fits the script of a server-snippet to the paths of its host. Pure.
#pragma once

#include <set>
#include <string>

#include "services/common/kinds/nginx/script.h"

namespace kubus::ingress {

// Returns the script for the requests of one path. As in nginx, a longer path wins over a
// location that is only a prefix of it.
nginx::Script script_for_path(nginx::Script script, const std::string& path);

// Estimates the bytes that the script adds to haproxy's configuration.
size_t estimated_bytes(const nginx::Script& script);

// Whether all its rewrites lead to paths that only "/" serves. nginx would choose the route again,
// but a backend can't, so a rewrite could otherwise get past another path's protection.
bool rewrites_stay_at_root(const nginx::Script& script, const std::set<std::string>& paths);

}  // namespace kubus::ingress
