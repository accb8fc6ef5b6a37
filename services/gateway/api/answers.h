// Answers that all handlers share: JSON bodies, Status objects, errors.
#pragma once

#include <boost/json/object.hpp>
#include <memory>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Returns the metav1.Status of an error. Its details name the resource; for kInvalid, the kind.
boost::json::object status_of(const Error& error, const ResourcePath& path);

// `continue_token`: continues an expired list at the present state.
void answer_error(Exchange& exchange, const Error& error, const ResourcePath& path = {},
                  const std::string& continue_token = "", Headers headers = {});
// Answers with `body`, which is JSON, or as YAML if the client prefers that.
void answer_json(Exchange& exchange, int status, std::string body, Headers headers = {});
void answer_text(Exchange& exchange, int status, std::string text);
// Answers with a body that rarely changes: with ETag and Vary, or 304 if the client has it. A 304
// has no Content-Type, because clients would apply it to the cached body. `tag`: the quoted ETag;
// "": the body's digest.
void answer_cacheable(Exchange& exchange, std::string_view content_type, const std::string& body,
                      std::string tag = "");

}  // namespace kubus::gateway
