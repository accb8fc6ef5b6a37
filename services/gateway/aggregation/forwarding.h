// How requests for aggregated APIs are authorized and passed on, and how their discovery is read.
// Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "services/common/net/reach/https.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Returns "VERSION.GROUP" for a path at or below /apis/GROUP/VERSION, and for the OpenAPI document
// of that version. Otherwise "".
std::string api_service_name(const HttpRequest& request);

// Returns the spec of a SubjectAccessReview for the request, by Kubernetes' rules. Returns
// kBadRequest for a path that a server may resolve to another one.
Result<boost::json::object> access_of(const HttpRequest& request);
// Returns the error for a user who lacks that access.
Error access_denied(const std::string& user, const boost::json::object& access);

// Returns the path that access_of() has read, encoded again, and the query.
std::string forwarded_target(const HttpRequest& request);
// Returns the headers X-Remote-*, by which the server learns the user. Returns kBadRequest for a
// name that a header would change.
Result<reach::Headers> remote_user_headers(const Peer& user);

// Returns the gateway's own request for a document of discovery or OpenAPI.
reach::Request own_request(std::string target);

// Translates an APIResourceList into the resources of aggregated discovery. Returns kUnavailable
// for another text.
Result<boost::json::array> discovered_resources(std::string_view body, std::string_view group,
                                                std::string_view version);

}  // namespace kubus::gateway
