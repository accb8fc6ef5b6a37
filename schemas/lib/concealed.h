// Objects of confidential kinds without their values, for events and rehearsals. Pure.
#pragma once

#include <algorithm>
#include <boost/json/object.hpp>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus {

// Returns the confidential values of an object, encoded and plain.
inline std::vector<std::string> confidential_texts(const boost::json::object& object) {
  constexpr size_t kMinValueBytes = 4;  // shorter ones occur in any text
  std::vector<std::string> out;
  for (std::string_view field : {"data", "stringData"}) {
    for (const auto& [name, v] : object_in(object, field)) {
      std::string_view encoded = v.is_string() ? std::string_view(v.get_string()) : "";
      if (encoded.size() >= (field == "data" ? 1 : kMinValueBytes)) out.emplace_back(encoded);
      auto plain = codec::from_base64(encoded);
      if (plain && plain->size() >= kMinValueBytes) out.emplace_back(as_text(*plain));
    }
  }
  return out;
}

// Returns the annotations that reveal no confidential value: kubectl's copy of the
// applied object does, and so does any text that repeats a value. Each is searched for each value,
// so those beyond a limit of work are left out unsearched.
inline boost::json::object harmless_annotations(const boost::json::object& object) {
  constexpr size_t kMaxSearchedBytes = 32 << 20, kBytesOfSearch = 32;
  boost::json::object out(object.storage());
  const boost::json::object& all = object_in(object_in(object, "metadata"), "annotations");
  if (all.empty()) return out;
  std::vector<std::string> values = confidential_texts(object);
  size_t searched = 0;
  for (const auto& annotation : all) {
    if (annotation.key() == "kubectl.kubernetes.io/last-applied-configuration") continue;
    std::string_view text = text_in(all, annotation.key());
    size_t work = values.size() * (text.size() + kBytesOfSearch);
    if (searched + work > kMaxSearchedBytes) continue;
    searched += work;
    bool reveals = std::any_of(values.begin(), values.end(), [&](const std::string& v) {
      return v.size() <= text.size() &&
             ::memmem(text.data(), text.size(), v.data(), v.size()) != nullptr;
    });
    if (!reveals) out[annotation.key()] = annotation.value();
  }
  return out;
}

// Stands for every value of a Secret, in base64 and as text. It is valid for every type.
inline constexpr std::string_view kConcealedData = "e30=", kConcealedText = "{}";

// Replaces the values of a Secret and keeps its keys. Also removes the hashes of a User or a
// NodeCredential, the runs of a LastOutput, the data of a StagedManifest, and annotations that
// repeat a value. `object` must be of a confidential kind, or a merge patch of one: null values
// stay.
inline void conceal_values(boost::json::object* object) {
  auto part = [](boost::json::object* of, std::string_view key) -> boost::json::object* {
    boost::json::value* found = of != nullptr ? of->if_contains(key) : nullptr;
    return found != nullptr ? found->if_object() : nullptr;
  };
  if (boost::json::object* annotations = part(part(object, "metadata"), "annotations")) {
    boost::json::object kept = harmless_annotations(*object);
    // The Secret of a token needs these, and its value "namespace" can occur in them.
    for (const char* key :
         {"kubernetes.io/service-account.name", "kubernetes.io/service-account.uid"}) {
      if (const boost::json::value* value = annotations->if_contains(key)) kept[key] = *value;
    }
    *annotations = std::move(kept);
  }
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
    // A User with an expiry is invalid without one.
    constexpr size_t kDigestDigits = 64;
    if (auto* digest = spec->if_contains("expiringTokenDigest"); digest && digest->is_string())
      digest->get_string().assign(kDigestDigits, '0');
  }
  object->erase("runs");
  if (const auto* data = object->if_contains("data"); data && data->is_string()) {
    object->erase("data");
    object->erase("salt");
  }
}

}  // namespace kubus
