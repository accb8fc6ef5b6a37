#include "schemas/lib/codec/value_set.h"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <map>

#include "schemas/lib/base/strings.h"

namespace kubus::codec {
namespace {

void append_quoted(std::string_view text, std::string* out) {
  *out += '"';
  append_json_escaped(text, out);
  *out += '"';
}

void append_canonical(const boost::json::value& value, std::string* out) {
  if (const boost::json::object* object = value.if_object()) {
    std::map<std::string_view, const boost::json::value*> sorted;
    for (const auto& member : *object) sorted.emplace(member.key(), &member.value());
    *out += '{';
    for (const auto& [key, member] : sorted) {
      if (out->back() != '{') *out += ',';
      append_quoted(key, out);
      *out += ':';
      append_canonical(*member, out);
    }
    *out += '}';
  } else if (const boost::json::array* array = value.if_array()) {
    *out += '[';
    for (const boost::json::value& item : *array) {
      if (out->back() != '[') *out += ',';
      append_canonical(item, out);
    }
    *out += ']';
  } else if (value.is_string()) {
    append_quoted(value.get_string(), out);
  } else {
    *out += boost::json::serialize(value);
  }
}

}  // namespace

std::string canonical_text(const boost::json::value& value) {
  std::string out;
  append_canonical(value, &out);
  return out;
}

}  // namespace kubus::codec
