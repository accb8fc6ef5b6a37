// Fields of Kubernetes that the schemas have, but nodes and controllers don't implement.
#pragma once

#include "schemas/lib/schema/registry.h"
#include "services/store/kinds/checked.h"

namespace kubus::store::kinds {

// Reports such fields of a PodSpec if they are protections.
void refuse_unimplemented(const Checked& spec);
// Appends a warning for each of the others, except in PodSpecs.
void warn_about_unimplemented(const schema::KindInfo& kind, const json::object& object,
                              std::vector<std::string>* warnings);
// The same for a PodSpec.
void warn_about_unimplemented(const Checked& spec, std::vector<std::string>* warnings);

}  // namespace kubus::store::kinds
