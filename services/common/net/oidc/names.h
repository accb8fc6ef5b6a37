// The names that a provider's claims may produce. Pure.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/cel/type.h"

namespace kubus::oidc {

// These return why the text is refused, as the end of a sentence about it; "" if it is accepted.
// Refuses what can control a terminal, is invisible, or changes in an HTTP header.
std::string check_text(std::string_view text);
std::string check_group(std::string_view group);
// Doesn't know the cluster's Users.
std::string check_name(std::string_view name);

// The type of the variable `user` in CEL.
const cel::TypePtr& user_type();

}  // namespace kubus::oidc
