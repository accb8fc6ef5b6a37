// Built-in kinds that are younger than CustomResourceDefinitions in Kubus.
#pragma once

#include "schemas/lib/schema/registry.h"

namespace kubus::schema {

// Whether a custom kind may have had the kind's names first. Then those names keep their meaning:
// `guards` stays the custom kind, and the built-in one is `guards.kubus.io`.
inline bool yields_to_custom_kinds(const KindInfo& kind) {
  std::string_view resource = kind.builtin_resource();
  return resource == "guards" || resource == "revocations" || resource == "logins" ||
         resource == "clustersettings" || resource == "pushedimages" || resource == "volumemoves" ||
         resource == "localsnapshots" || resource == "volumereverts" ||
         resource == "volumestandbys";
}

}  // namespace kubus::schema
