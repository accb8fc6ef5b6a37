// The adapter of `Https`: HTTP/1.1 and TLS over a dialer's connections. Loop thread only.
#pragma once

#include <memory>

#include "services/common/net/reach/dialer.h"
#include "services/common/net/reach/https.h"

namespace kubus::reach {

// In a program:
//   stream::StreamClient streams(host.loop(), host.ports());
//   auto dialer = reach::make_dialer(host.loop(), host.ports(), client, streams);
//   auto https = reach::make_https(host.ports().clock, *dialer);
std::unique_ptr<Https> make_https(bus::Clock& clock, Dialer& dialer);

// Encodes all but letters, digits, "-._~" and the characters in `plain`.
std::string percent_encoded(std::string_view text, std::string_view plain = "");
std::string encoded_path(std::string_view path);

// Whether the text can be part of a header: it has no control character but tabs.
bool is_header_text(std::string_view text);

}  // namespace kubus::reach
