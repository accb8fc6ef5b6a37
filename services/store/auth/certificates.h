// The Secrets that the Ingress controller may read.
#pragma once

#include <string_view>

#include "services/store/state/view.h"

namespace kubus::store {

// Whether an Ingress or a Gateway names the Secret as a certificate, or an Ingress for its
// passwords.
bool is_certificate(std::string_view ns, std::string_view name, const View& view);

}  // namespace kubus::store
