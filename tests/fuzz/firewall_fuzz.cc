// What the proxy reads from the machine: the output of iptables-save and nft, the CNI library's
// files, and the tables of sockets. Commands that close a firewall must name the cluster's own
// chains only.
#include <sstream>

#include "agents/proxy/firewall/placement.h"
#include "agents/proxy/firewall/pod_nat.h"
#include "services/common/host/sockets/listeners.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;  // NOLINT(google-build-using-namespace)
  std::string text(fuzz::Input(data, size).rest());
  proxy::ClusterTraffic traffic{.pods = *ip::parse_cluster_ranges("10.244.0.0/16"),
                                .services = *ip::parse_cluster_ranges("10.96.0.0/16")};
  std::vector<proxy::Filter> filters = proxy::parse_nftables_filters(text);
  filters.push_back(proxy::parse_iptables_filter("iptables-nft", text));
  for (const proxy::Filter& filter : filters) {
    proxy::opening_commands(filter, "t", traffic);
    proxy::describe_obstacles(filter, "t");
  }
  std::istringstream lines(proxy::closing_commands(filters.back(), "t"));
  for (std::string line; std::getline(lines, line);)
    KUBUS_CHECK(line == "*filter" || line == "COMMIT" || line.find("KUBUS-") != std::string::npos);
  for (const proxy::HostPort& port : proxy::parse_host_ports(text))
    KUBUS_CHECK(port.port != 0 && port.pod_port != 0 && port.protocol.size() <= 4);
  for (const char* protocol : {"TCP", "UDP"}) {
    std::istringstream table(text);
    for (const sockets::Listener& listener : sockets::parse_listeners(table, protocol))
      KUBUS_CHECK(listener.port >= 0 && listener.port <= UINT16_MAX);
  }
  return 0;
}
