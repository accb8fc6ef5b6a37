// Permission to get URLs that are no resources, such as /metrics.
#pragma once

#include "bus/kit/client.h"
#include "schemas/bus/envelope_generated.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// A SelfSubjectAccessReview for the request's path, on behalf of the client.
wire::RequestT path_review(const HttpRequest& request);
// kForbidden: the answer to it denies the access.
Status check_path_review(const HttpRequest& request, const kit::Answer& answer);

// The same for any access, given as the spec of a SelfSubjectAccessReview.
wire::RequestT access_review(const HttpRequest& request, boost::json::object access);
bool is_allowed(const kit::Answer& answer);

}  // namespace kubus::gateway
