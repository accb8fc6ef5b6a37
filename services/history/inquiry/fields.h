// Objects as flat lists of fields, to compare two versions. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::inquiry {

// Path → value of each scalar and each empty list or map. Paths name list items by the schema's
// keys ("spec.template.spec.containers[name=web].image"), otherwise by index. Without
// resourceVersion, generation and managedFields.
using Fields = std::map<std::string, boost::json::value>;
Fields fields_of(const schema::TypeInfo& type, const boost::json::value& object);

// Returns what identifies an item of the list: its key fields ("name=web"), or its value in a set;
// "" if only the index does.
std::string item_name(const schema::FieldInfo* field, const boost::json::value& item);

struct FieldChange {
  std::string path;
  std::optional<boost::json::value> before, after;  // nullopt: absent
};
Fields fields_of(const Object& object);
std::vector<FieldChange> compare(const Fields& before, const Fields& after);

// Returns "  spec.replicas: 2 → 3\n" for each.
std::string describe(const std::vector<FieldChange>& changes);
// Compares two versions of an object, as text.
std::string difference(const Object& before, const Object& after);
// Returns "  - spec.replicas: 2\n  + spec.replicas: 3\n" for each; red and green if `colored`.
std::string unified(const std::vector<FieldChange>& changes, bool colored);
// Returns [{"path":…,"before":…,"after":…}], without the members that are absent.
boost::json::array json_of(const std::vector<FieldChange>& changes);

}  // namespace kubus::inquiry
