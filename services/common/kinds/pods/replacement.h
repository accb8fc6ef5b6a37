// The mark of an early replacement: a Pod that a ReplicaSet creates beside one on a dead machine.
#pragma once

#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::pods {

inline constexpr std::string_view kReplacesAnnotation = "kubus.io/replaces";

// Returns the name of the Pod that this one was created to replace, which may be gone; "": none.
inline std::string_view original_of(const Object& pod) {
  return pod.annotation(kReplacesAnnotation).value_or("");
}

}  // namespace kubus::pods
