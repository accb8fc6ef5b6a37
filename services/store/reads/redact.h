// Removes values from objects: those at some paths, or everything but the object's identity, and
// copies of them elsewhere in the object, as in the annotation of a client's last apply.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/schema/registry.h"
#include "services/store/state/purge.h"

namespace kubus::store {

inline constexpr std::string_view kPurgedText = "[purged]";

// "data.password", "spec.containers[name=web].env[0].value", "data[app.conf]"; after a map the rest
// of the path is its key. No paths: everything but the identity. kBadRequest names a path that the
// kind doesn't have.
Result<std::shared_ptr<const Redactor>> redactor_of(const schema::KindInfo& kind,
                                                    std::vector<std::string> paths);

}  // namespace kubus::store
