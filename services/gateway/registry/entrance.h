// What differs for requests below /v2 before they are authenticated.
#pragma once

#include <memory>
#include <string_view>

#include "services/gateway/http/http.h"

namespace kubus::gateway::registry {

// For HttpOptions::streams_body.
bool is_upload(std::string_view method, std::string_view target);

// Returns other exchanges as they are. In one below /v2, the password of Basic is a bearer token,
// 401 has the protocol's form, and no answer can run as a page in the dashboard's origin.
std::shared_ptr<Exchange> enter(std::shared_ptr<Exchange> exchange);

}  // namespace kubus::gateway::registry
