// Finds the parameters of a binding. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <vector>

#include "services/store/operation/scope.h"

namespace kubus::store::policies {

// Returns the kind that a policy's spec names as paramKind; null if it isn't served.
const schema::KindInfo* param_kind_of(const json::object& spec, const schema::Registry& kinds);

// Returns the objects that `ref` selects for a request in the namespace `ns`. They own their bytes.
// An error is one of the binding's configuration.
Result<std::vector<Object>> find_params(const Scope& s, const schema::KindInfo& kind,
                                        const json::object& ref, std::string_view ns);

// Returns a parameter as expressions see it. Any thread.
json::value param_value(const Object& param, const schema::KindInfo& version);

}  // namespace kubus::store::policies
