// The URLs that Kubus connects to. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::targets {

struct Url {
  bool tls = false;
  std::string host, port, target;
};
// Other bytes than visible ASCII can end a request line or a header early.
enum class UrlBytes : uint8_t { kVisibleAscii, kAny };
// Parses "http://host[:port][/path][?query]" or https, with the scheme in any case. Nothing is
// decoded or normalized. Returns kBadRequest for anything else, also for user names and fragments.
// The message starts with the text in quotes.
Result<Url> parse_url(std::string_view text, UrlBytes allowed = UrlBytes::kVisibleAscii);

// Returns the value of the header Host: "example.org" or "[fd00::1]:8080".
std::string authority_of(const Url& url);
// Returns "https://example.org": the part that contains no credentials.
std::string origin_of(const Url& url);

}  // namespace kubus::targets
