// Test requests enter each frontend through a Unix socket that only the agent can open. From there
// on they take a visitor's way. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace kubus::ingress {

// `own_address`: a key of Model::own_addresses; "": the node's addresses.
inline std::string test_socket(uint16_t port, const std::string& own_address = "") {
  return "test-" + std::to_string(port) + (own_address.empty() ? "" : "-" + own_address) + ".sock";
}
constexpr const char* kTestBindOptions = "mode 600 accept-proxy name test";

// In a request, it lists the values of txn.backend that the request may reach. In the response, it
// is a Report::target. A response without it has reached none of them.
constexpr const char* kTestHeader = "x-kubus-test";

// For a frontend, before and after it has chosen the backend. haproxy doesn't report test requests.
constexpr const char* kTestRulesBefore =
    R"(  acl test so_name -m str test
  http-request set-log-level silent if test
)";
constexpr const char* kTestRulesAfter =
    R"(  http-request deny if test !{ req.hdr(x-kubus-test),strcmp(txn.backend) eq 0 }
  http-request del-header x-kubus-test if test { var(txn.backend),set-var(txn.tested) -m found }
  http-after-response set-header x-kubus-test "%[var(txn.tested)] %si" if test { var(txn.tested) -m found }
)";

// haproxy gives up before the agent does, because its error names the endpoint that hangs.
constexpr std::chrono::milliseconds kTestTimeout{4500};
constexpr const char* kTestTimeoutRule =
    "  http-request set-timeout server {}ms if {{ so_name -m str test }}\n";

}  // namespace kubus::ingress
