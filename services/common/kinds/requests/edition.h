// Tells an edit of a route from a write of its status or its labels. Pure.
#pragma once

#include <cstdint>
#include <functional>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/object.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::requests {

// Returns a number that changes with the spec and the annotations.
inline uint64_t edition_of(const Object& route) {
  std::hash<std::string_view> hash;
  auto out = static_cast<uint64_t>(route.generation());
  for (const auto* one : Elements(route.meta().annotations()))
    out = 31 * (31 * out + hash(text_of(one->key()))) + hash(text_of(one->value()));
  return out;
}

}  // namespace kubus::requests
