// The Secrets that the Ingress controller may read.
#pragma once

#include <string_view>

#include "services/store/state/view.h"

namespace kubus::store {

// Whether an Ingress, a Gateway, a BackendTLSPolicy or the cluster's settings name the Secret for
// certificates or passwords. An object of another namespace also needs a ReferenceGrant.
bool is_certificate(std::string_view ns, std::string_view name, const View& view);

}  // namespace kubus::store
