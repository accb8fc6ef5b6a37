// Translates an HTTP request about a resource into one wire::Operation on behalf of its client.
#pragma once

#include <memory>
#include <string>

#include "schemas/lib/base/result.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::wire {
struct RequestT;
struct OperationT;
}  // namespace kubus::wire

namespace kubus::gateway {

// Returns "get", "list", "watch", "create", "update", "patch", "delete" or "deletecollection"; ""
// if the method is not allowed.
std::string verb_of(const HttpRequest& request, const ResourcePath& path);

// Builds the complete request: identity, dry run, validation mode, body, options. Objects are in
// the storage version, patches in the path's (see patches.h). Errors name the parameter or field.
Result<wire::RequestT> translate(const HttpRequest& request, const ResourcePath& path,
                                 const std::string& verb, const schema::Registry& kinds);

// Builds the request of an unauthenticated client, without its body, for the audit.
wire::RequestT anonymous_request(const HttpRequest& request, const ResourcePath& path,
                                 const schema::Registry& kinds);

// Returns the query's field selector with the paths of the storage version. kBadRequest if it is
// malformed, or the kind can't be selected by one of the fields.
Result<selectors::FieldSelector> field_selector(const HttpRequest& request,
                                                const ResourcePath& path);

// Returns the terms that field_selector() leaves out, because a conversion webhook must be called
// before they can be checked.
selectors::FieldSelector converted_fields(const HttpRequest& request, const ResourcePath& path);

// Sets the client as the user on whose behalf the request is made, and the user that it
// impersonates. The headers must be valid.
void set_identity(const HttpRequest& request, wire::RequestT* out);

// Returns the query's resourceVersion, or 0. kBadRequest if it is not a number.
Result<Revision> revision_of(const HttpRequest& request);

}  // namespace kubus::gateway
