// The request by which the store confirms a Subscription's rights and returns its Secret. Pure.
#pragma once

#include "services/bridge/sinks/targets.h"

namespace kubus::bridge {

wire::RequestT rights_request(const Object& subscription);
// Returns the values of the Secret, if it names one. Returns kForbidden if a right is missing,
// kInvalid if a kind or the Secret is missing, and kConflict if the answer is about another spec.
Result<SecretData> secret_if_permitted(const Object& subscription, const kit::Answer& answer);

}  // namespace kubus::bridge
