// Decides where a test request may go. Pure.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/config/files.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace kubus::ingress {

// What the agent serves at the moment. Keys are NAMESPACE/NAME.
struct Served {
  const Model& model;  // as haproxy runs it
  const Settings& settings;
  std::function<Object(std::string_view resource, const std::string& key)> find;
  std::function<std::vector<Object>(const std::string& service)> slices;
  // haproxy may run the next model already, or an old worker the one before.
  bool is_changing = false;
};

// How a GET enters haproxy.
struct TestEntrance {
  uint16_t port = 0;
  std::string host;
  // The values of txn.backend that belong to the route, and lead to Pods of its namespace or to no
  // server. Only haproxy knows which rule wins a request, so it refuses all others.
  std::set<std::string> backends;
  bool tls = false;
  std::string address = {};  // a key of Model::own_addresses; "": the node's
  // What haproxy presents for the host, one for each type of key; "": the node's own certificate.
  // Empty if the host isn't meant to have TLS.
  std::vector<std::string> certificates = {};
};

struct PodEndpoint {
  Endpoint endpoint;
  std::string pod;
};

// These return nullopt if the order's target must get no request.
std::optional<TestEntrance> entrance_of(const Served& served, const test_requests::Order& order,
                                        const test_requests::Target& route);
std::optional<std::vector<PodEndpoint>> pods_behind(const Served& served,
                                                    const test_requests::Order& order,
                                                    const test_requests::Target& service);

// Returns the bytes to write to the entrance's socket.
std::string test_request_text(const TestEntrance& entrance, const std::string& path);

}  // namespace kubus::ingress
