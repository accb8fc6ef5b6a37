// Combines a Subscription's target with the values in its Secret. Pure.
#pragma once

#include <string>

#include "services/bridge/sinks/targets.h"
#include "services/common/kinds/targets/spec.h"

namespace kubus::bridge {

struct Endpoint {
  targets::Address address;
  http::Headers headers;
  std::string signing_key = {};  // decoded; "" if requests aren't signed
  bool confidential = false;     // the URL or a header is from the Secret
};

// Returns kInvalid with a message that contains no value of the Secret. PagerDuty's routing key
// becomes the recipient.
Result<Endpoint> endpoint_for(const targets::Target& target, const SecretData& secret);

// Returns "" if the key is absent.
std::string secret_value(const SecretData& secret, const std::string& key);

}  // namespace kubus::bridge
