// Describes a request to reviewers, in the terms of Kubernetes' AdmissionRequest.
#pragma once

#include <boost/json/object.hpp>

#include "services/store/admission/review/reviewer.h"
#include "services/store/operation/scope.h"

namespace kubus::store {

// Returns Review::request for a review that has all else. `sent`: the kind of the request's body,
// null for CONNECT.
json::object admission_request(const Scope& s, const Target& target, const schema::KindInfo* sent,
                               const Review& review);

}  // namespace kubus::store
