// The HTTP server, whose names the whole gateway uses.
#pragma once

#include "services/common/net/http/http.h"

namespace kubus::gateway {

using namespace http;

}  // namespace kubus::gateway
