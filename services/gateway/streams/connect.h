// Translates requests for byte streams (pods/log, exec, attach, portforward, proxy) into requests
// to the store.
#pragma once

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/result.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Returns kBadRequest for a malformed option. `now_ns`: the time that relative options refer to.
Result<wire::RequestT> connect_request(const HttpRequest& request, const ResourcePath& path,
                                       int64_t now_ns);

}  // namespace kubus::gateway
