// Answers to the pages of other origins. Pure.
#pragma once

#include <string>

#include "services/common/kinds/nginx/annotations.h"

namespace kubus::ingress {

// The lines of a backend. They come before authentication, because a browser's preflight request
// has no credentials.
std::string render_cors(const nginx::Cors& cors);

}  // namespace kubus::ingress
