// The values in a line of the access log that its readers depend on.
#pragma once

namespace kubus::requests {

// The client of a test request. That of a visitor is always an address.
inline constexpr const char* kTestClient = "kubus-test";

// The status of a request whose client has left before the response.
inline constexpr int kClientLeft = 499;

}  // namespace kubus::requests
