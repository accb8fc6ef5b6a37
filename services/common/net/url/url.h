// The URL of a target. Pure.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::targets {

struct Url {
  bool tls = false;
  std::string host, port, target;
};
// Parses "http://host[:port][/path][?query]" or https. Returns kBadRequest for anything else, also
// for user names and fragments. The message starts with the text in quotes.
Result<Url> parse_url(const std::string& text);

// Returns the value of the header Host: "example.org" or "[fd00::1]:8080".
std::string authority_of(const Url& url);
// Returns "https://example.org": the part that contains no credentials.
std::string origin_of(const Url& url);

}  // namespace kubus::targets
