// Random passwords, their bcrypt hashes for the bus, and texts that are encrypted with them.
#pragma once

#include <optional>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// 192 bits, in hex.
std::string random_password();
// In nats-server's format, at bcrypt's lowest cost: random passwords need no slow hash, and after a
// restart the server computes one for each user that connects. kInternal if libcrypt lacks bcrypt.
Result<std::string> bcrypt_hash(const std::string& password);

// The password must be long and random: the key is its SHA-256.
Buffer encrypt_with(const std::string& password, const std::string& purpose,
                    const std::string& text, bus::Random& random);
// Returns nullopt if it was altered, or has another password or purpose.
std::optional<std::string> decrypt_with(const std::string& password, const std::string& purpose,
                                        ByteView encrypted);

}  // namespace kubus::machine
