#include "services/controllers/volumes/writes.h"

#include "schemas/lib/base/json_fields.h"

namespace kubus::controllers::volumes {

Write patch(const Object& object, boost::json::object body) {
  return {.key = object.key(),
          .body = std::move(body),
          .uid = std::string(object.uid()),
          .revision = object.revision()};
}

Write patch_status(const Object& object, boost::json::object status) {
  return {.key = object.key(),
          .body = {{"status", std::move(status)}},
          .subresource = "status",
          .uid = std::string(object.uid())};
}

Write creation(ObjectKey key, boost::json::object body) {
  make_object(body, "metadata")["name"] = key.name;
  return {.key = std::move(key), .body = std::move(body), .create = true};
}

Write deletion(const Object& object) {
  Write out = patch(object, {});
  out.remove = true;
  return out;
}

}  // namespace kubus::controllers::volumes
