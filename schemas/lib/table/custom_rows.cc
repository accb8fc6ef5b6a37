// Cells of custom kinds: the first match of each column's JSONPath.
#include <boost/json/serialize.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/table/rows.h"

namespace kubus::table {
namespace {

// Returns null for a value of another type.
json::value typed_cell(const json::value& value, std::string_view type, int64_t now) {
  if (value.is_null()) return nullptr;
  if (type == "string") return value.is_string() ? value : json::string(json::serialize(value));
  if (type == "boolean") return value.is_bool() ? value : nullptr;
  if (type == "date") {
    if (!value.is_string()) return nullptr;
    std::optional<int64_t> time = codec::parse_time(value.get_string());
    return json::string(time || value.get_string().empty() ? age(time, now) : "<invalid>");
  }
  if (!value.is_number()) return nullptr;
  if (type != "integer" || !value.is_double()) return value;
  constexpr double kMaxInteger = 9e18;
  double number = value.get_double();
  if (number < -kMaxInteger || number > kMaxInteger) return nullptr;
  return static_cast<int64_t>(number);
}

}  // namespace

json::array custom_cells(const Object& object,
                         const std::vector<std::optional<jsonpath::Path>>& paths, int64_t now) {
  const schema::KindInfo& kind = object.kind();
  json::value value = codec::to_value(kind, object.bytes());
  value.as_object()["apiVersion"] = kind.api_version();
  value.as_object()["kind"] = kind.kind;
  json::array cells(paths.size(), json::value());
  for (size_t i = 0; i < paths.size(); ++i) {
    const std::optional<jsonpath::Path>& path = paths[i];
    if (!path) continue;
    auto found = path->select(value);
    if (found && !found->empty()) cells[i] = typed_cell(*found->front(), kind.columns[i].type, now);
  }
  return cells;
}

}  // namespace kubus::table
