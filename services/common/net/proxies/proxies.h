// Chooses the HTTP proxy for a target, by the variables that other programs use too. Pure.
#pragma once

#include <optional>
#include <string>

#include "services/common/net/http/download.h"

namespace kubus::http {

struct Proxies {
  std::string for_https, for_http;  // "[http://][USER:PASSWORD@]HOST[:PORT]"; "": none
  // Separated by commas: "*", domains with their subdomains, addresses and CIDRs. A domain or an
  // address can have a port.
  std::string exceptions;

  // Reads HTTPS_PROXY, HTTP_PROXY and NO_PROXY, or the same in lower case.
  static Proxies from_environment();
  // Returns nullopt for a direct connection, and kInvalid if the proxy's URL is malformed. The
  // message doesn't show that URL, which can contain a password.
  Result<std::optional<Proxy>> choose(const Destination& to) const;
};

}  // namespace kubus::http
