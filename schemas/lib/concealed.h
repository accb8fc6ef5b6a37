// Objects of confidential kinds without their values, as rehearsals have them. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string_view>

namespace kubus {

// Stands for every value of a Secret, in base64 and as text. It is valid for every type.
inline constexpr std::string_view kConcealedData = "e30=", kConcealedText = "{}";

// Replaces the values of a Secret and keeps its keys. Also removes the hashes of a User or a
// NodeCredential, the runs of a LastOutput, and kubectl's copy of the object in an annotation.
// `object` must be of a confidential kind, or a merge patch of one: null values stay.
inline void conceal_values(boost::json::object* object) {
  auto part = [](boost::json::object* of, std::string_view key) -> boost::json::object* {
    boost::json::value* found = of != nullptr ? of->if_contains(key) : nullptr;
    return found != nullptr ? found->if_object() : nullptr;
  };
  for (std::string_view map : {"data", "stringData"}) {
    boost::json::object* values = part(object, map);
    if (values == nullptr) continue;
    for (auto& member : *values) {
      if (!member.value().is_null())
        member.value() = map == "data" ? kConcealedData : kConcealedText;
    }
  }
  if (boost::json::object* spec = part(object, "spec")) {
    spec->erase("passwordHash");
    spec->erase("tokenDigest");
  }
  object->erase("runs");
  if (boost::json::object* annotations = part(part(object, "metadata"), "annotations"))
    annotations->erase("kubectl.kubernetes.io/last-applied-configuration");
}

}  // namespace kubus
