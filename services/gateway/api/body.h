// Reads request bodies: JSON, YAML and Kubernetes protobuf.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

struct ObjectBody {
  Buffer object;                      // in the storage version, unless its kind is custom
  std::string name;                   // metadata.name, if any
  std::vector<std::string> problems;  // found by strict decoding
};

// Returns the Content-Type in lower case, without parameters.
std::string media_type(const HttpRequest& request);

// Reads the object that a write to this path sends: the resource's own kind, or its subresource's
// (Scale, Binding, …). A body without apiVersion and kind has that kind. Returns
// kUnsupportedMediaType, or kBadRequest with the reason.
Result<ObjectBody> read_object(const HttpRequest& request, const ResourcePath& path,
                               const schema::Registry& kinds);
// Reads a body of any type as a value (DeleteOptions, patches); null if it is empty. Appends what
// strict decoding finds to `problems`, if that is set.
Result<boost::json::value> read_value(const HttpRequest& request, const schema::Registry& kinds,
                                      std::vector<std::string>* problems = nullptr);

}  // namespace kubus::gateway
