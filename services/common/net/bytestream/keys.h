// CURVE key pairs of byte streams, as Z85 text (40 characters each key).
#pragma once

#include <string>

#include "bus/ports/ports.h"

namespace kubus::stream {

struct KeyPair {
  std::string public_key, secret_key;
};

// The secret key is only as secret as `random`: processes use the kernel's.
KeyPair make_keys(bus::Random& random);

// Annotations of a Node: where its kubelet serves streams, and the public key.
constexpr const char* kEndpointAnnotation = "kubus.io/stream-endpoint";
constexpr const char* kKeyAnnotation = "kubus.io/stream-key";

}  // namespace kubus::stream
