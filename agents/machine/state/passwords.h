// Random passwords for the bus, and their bcrypt hashes.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::machine {

// 192 bits, in hex.
std::string random_password();
// In nats-server's format, at bcrypt's lowest cost: random passwords need no slow hash, and after a
// restart the server computes one for each user that connects. kInternal if libcrypt lacks bcrypt.
Result<std::string> bcrypt_hash(const std::string& password);

}  // namespace kubus::machine
