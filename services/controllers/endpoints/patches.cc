#include "services/controllers/endpoints/patches.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/lib/base/json_equal.h"
#include "schemas/lib/codec/codec.h"
#include "services/controllers/values.h"

namespace kubus::controllers::endpoints {

namespace json = boost::json;

json::object stored_form(const schema::KindInfo& kind, const json::object& object) {
  auto bytes = codec::from_value(kind, object, nullptr);
  if (!bytes) return object;
  return std::move(codec::to_value(kind, ByteView(*bytes)).as_object());
}

std::string patch_to(const Object& old, const json::object& wanted, const char* field) {
  json::value whole = codec::to_value(old.kind(), old.bytes());
  json::object next = stored_form(old.kind(), wanted), patch, meta;
  for (const char* map : {"labels", "annotations"}) {
    json::object changes = map_patch(object_in(object_in(whole.as_object(), "metadata"), map),
                                     object_in(object_in(next, "metadata"), map));
    if (!changes.empty()) meta[map] = std::move(changes);
  }
  if (!meta.empty()) patch["metadata"] = std::move(meta);
  if (!std::ranges::equal(array_in(whole, field), array_in(next, field), same_json))
    patch[field] = std::move(make_array(next, field));
  return patch.empty() ? "" : json::serialize(patch);
}

}  // namespace kubus::controllers::endpoints
