// A machine's first request to a cluster, whose CA it knows only by its hash.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct ClusterAddress {
  std::string host;  // IPv4
  uint16_t port = 0;
  std::string str() const { return host + ":" + std::to_string(port); }
};
// "10.0.0.1:6443" or "10.0.0.1"; kBadRequest: neither.
Result<ClusterAddress> parse_cluster_address(const std::string& text);

struct FirstAnswer {
  boost::json::object object;
  std::string ca_pem;  // the authority that signed the server's certificate
};
// Creates an object at `path` with a bearer token, or reads one if `body` is empty. kUnauthorized:
// the server's authority has another hash; else the error of the API.
Result<FirstAnswer> request_first(const ClusterAddress& server, const std::string& hash,
                                  const std::string& token, const std::string& path,
                                  const boost::json::object& body);

}  // namespace kubus::machine
