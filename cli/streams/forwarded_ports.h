// Translates the port arguments of `port-forward` to ports of a Pod. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

struct PortArgument {
  std::optional<uint16_t> local;  // nullopt: the number that `remote` stands for; 0: any
  boost::json::value remote;      // a number or a name
};

struct PortPair {
  uint16_t local = 0, remote = 0;
};

// Reads "8080", "8080:80", ":80", "http" or "8080:http". kBadRequest names the argument.
Result<PortArgument> parse_port_argument(const std::string& text);

// A port of `service` (null: none) leads to its targetPort; any other is the Pod's own. `pod` is
// called only to look up a name. kBadRequest: no TCP port has that name.
Result<PortPair> resolve_ports(const PortArgument& argument, const boost::json::value& service,
                               const std::function<Result<boost::json::value>()>& pod);

}  // namespace kubus::cli
