#include "agents/machine/setup/places.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "agents/machine/state/ranges.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

// Below the ports that the kernel gives to outgoing connections and to NodePorts.
constexpr int kFirstAnyPort = 20'000, kAnyPorts = 10'000, kNextPorts = 20;
constexpr int kPollMs = 20, kReleaseTries = 150;  // 3 s

struct Port {
  const char* what;    // "the bus"
  const char* option;  // "--bus-port"
  std::vector<std::string> addresses;
  uint16_t ClusterConfig::*value;
  std::optional<uint16_t> requested;
};

// Of the bus server for other machines. Its link to the bus can take any port.
std::vector<Port> nodes_ports(const RequestedPlaces& requested, const ClusterConfig& config) {
  return {{"the bus for other machines",
           "--nodes-port",
           {config.address},
           &ClusterConfig::nodes_port,
           requested.nodes_port},
          {"the link of the bus", "", {"127.0.0.1"}, &ClusterConfig::link_port, uint16_t{0}}};
}

Port stream_port(const ClusterConfig& config) {
  return {"logs and commands", "", {config.address}, &ClusterConfig::stream_port, uint16_t{0}};
}

std::vector<Port> ports_of(const RequestedPlaces& requested, const ClusterConfig& config) {
  if (config.joined()) return {};
  std::vector<std::string> api{config.listen};
  if (config.address != config.listen) api.push_back(config.address);
  std::vector<Port> out = {
      {"the bus", "--bus-port", {config.listen}, &ClusterConfig::bus_port, requested.bus_port},
      {"the API", "--api-port", std::move(api), &ClusterConfig::api_port, requested.api_port}};
  if (config.nodes_port != 0) {
    for (Port& port : nodes_ports(requested, config)) out.push_back(std::move(port));
  }
  return out;
}

bool is_free(const Port& port, uint16_t number) {
  return std::ranges::all_of(port.addresses, [&](const std::string& address) {
    return free_port(address, number) == number;
  });
}

bool take_port(const Port& port, uint16_t number, Claims* claims) {
  bool taken =
      is_free(port, number) && std::ranges::all_of(port.addresses, [&](const std::string& address) {
        return claims->take(port_claim(address, number));
      });
  if (taken) return true;
  for (const std::string& address : port.addresses) claims->drop(port_claim(address, number));
  return false;
}

// Not a port that this cluster has for something else.
bool take_new_port(const Port& port, uint16_t number, Claims* claims) {
  return !claims->holds(port_claim(port.addresses.front(), number)) &&
         take_port(port, number, claims);
}

// `preferred` or one of those after it, else any; 0: none.
uint16_t take_any_port(const Port& port, uint16_t preferred, Claims* claims) {
  constexpr int kLastPort = 65535;
  for (int i = 0; preferred != 0 && i < kNextPorts && preferred + i <= kLastPort; ++i) {
    auto number = static_cast<uint16_t>(preferred + i);
    if (take_new_port(port, number, claims)) return number;
  }
  int start = static_cast<int>(::getpid()) % kAnyPorts;
  for (int i = 0; i < kAnyPorts; ++i) {
    auto number = static_cast<uint16_t>(kFirstAnyPort + (start + i) % kAnyPorts);
    if (take_new_port(port, number, claims)) return number;
  }
  return 0;
}

Error port_in_use(const Port& port, uint16_t number, const std::string& holder) {
  return Error(Code::kConflict,
               "port " + std::to_string(number) + " of " + port.what + " is in use by " +
                   (holder.empty() ? "another program" : "the cluster in " + holder) +
                   "; stop it, or choose another port with " + port.option);
}

std::string holder_of_port(const Port& port, uint16_t number) {
  std::string holder;
  for (const std::string& address : port.addresses) {
    if (holder.empty()) holder = holder_of(port_claim(address, number));
  }
  return holder;
}

// Processes of a cluster that was just killed may need a moment to close their ports.
bool take_released_port(const Port& port, uint16_t number, Claims* claims) {
  for (int i = 0; i < kReleaseTries; ++i) {
    if (take_port(port, number, claims)) return true;
    ::poll(nullptr, 0, kPollMs);
  }
  return false;
}

struct Range {
  const char* what;     // "Pod range"
  const char* option;   // "--pod-cidr"
  uint8_t first, last;  // 10.FIRST.0.0/16 to 10.LAST.0.0/16: alternatives to the default
  std::string ClusterConfig::*value;
  std::optional<std::string> requested;
};

std::vector<Range> ranges_of(const RequestedPlaces& requested) {
  return {{"Pod range", "--pod-cidr", 128, 255, &ClusterConfig::pod_cidr, requested.pod_cidr},
          {"Service range", "--service-cidr", 64, 127, &ClusterConfig::service_cidr,
           requested.service_cidr}};
}

bool take_range(const std::string& cidr, Claims* claims) {
  if (!claimed_ranges(cidr).empty() || !claims->take(range_claim(cidr))) return false;
  // Another cluster may have claimed a range that overlaps in the meantime.
  if (claimed_ranges(cidr).size() == 1) return true;
  claims->drop(range_claim(cidr));
  return false;
}

// "the cluster in DIR", which has one of these claimed ranges.
std::string user_of(const std::vector<std::string>& ranges) {
  std::string holder = ranges.empty() ? "" : holder_of(range_claim(ranges.front()));
  return "the cluster in " + (holder.empty() ? "another directory" : holder);
}

Error range_in_use(const Range& range, const std::string& cidr) {
  return Error(Code::kConflict, std::string("the ") + range.what + " " + cidr + " is in use by " +
                                    user_of(claimed_ranges(cidr)) +
                                    "; stop that with `kubus down --state DIR`, or choose another "
                                    "range with " +
                                    range.option);
}

// Claims the range beside the clusters that use it already, and returns their claims.
std::vector<std::string> share_range(const std::string& cidr, Claims* claims) {
  constexpr int kMaxClusters = 100;
  std::string own = cidr;
  for (int i = 2; !claims->take(range_claim(own)) && i <= kMaxClusters; ++i)
    own = cidr + " " + std::to_string(i);
  std::vector<std::string> others = claimed_ranges(cidr);
  std::erase(others, own);
  return others;
}

Status choose_range(const Range& range, ClusterConfig* config, Claims* claims) {
  std::string& cidr = config->*range.value;
  if (range.requested) {
    cidr = *range.requested;
    if (take_range(cidr, claims)) return {};
    return range_in_use(range, cidr);
  }
  if (!is_local_network(cidr) && take_range(cidr, claims)) return {};
  for (int second = range.first; second <= range.last; ++second) {
    std::string next = "10." + std::to_string(second) + ".0.0/16";
    if (is_local_network(next) || !take_range(next, claims)) continue;
    cidr = next;
    return {};
  }
  return range_in_use(range, cidr);
}

Status check_ranges(const RequestedPlaces& requested, const ClusterConfig& config) {
  std::string pods = requested.pod_cidr.value_or(config.pod_cidr),
              services = requested.service_cidr.value_or(config.service_cidr);
  if (std::string wrong = ip::check_pod_ranges(pods); !wrong.empty())
    return Error(Code::kBadRequest, "--pod-cidr " + wrong);
  if (std::string wrong = ip::check_service_ranges(services); !wrong.empty())
    return Error(Code::kBadRequest, "--service-cidr " + wrong);
  if (is_dual_stack(pods) != is_dual_stack(services))
    return Error(Code::kBadRequest,
                 "dual stack needs an IPv6 range in both --pod-cidr and --service-cidr");
  if (config.node.empty() || !overlap(pods, services)) return {};
  return Error(Code::kBadRequest,
               "--pod-cidr " + pods + " and --service-cidr " + services + " overlap");
}

std::vector<Port> ingress_ports(const RequestedIngress& requested, const ClusterConfig& config) {
  return {{"Ingresses",
           "--ingress-http-port",
           {config.address},
           &ClusterConfig::ingress_http_port,
           requested.http_port},
          {"Ingresses",
           "--ingress-https-port",
           {config.address},
           &ClusterConfig::ingress_https_port,
           requested.https_port}};
}

// Takes the requested port or the one that the cluster has.
Status take_ingress_port(const Port& port, ClusterConfig* config, Claims* claims) {
  uint16_t& number = config->*port.value;
  if (port.requested == uint16_t{0}) {
    number = take_any_port(port, 0, claims);
    return number != 0 ? Status() : Error(Code::kConflict, "no free port for Ingresses");
  }
  number = port.requested.value_or(number);
  if (take_new_port(port, number, claims)) return {};
  return port_in_use(port, number, holder_of_port(port, number));
}

}  // namespace

Status choose_places(const RequestedPlaces& requested, ClusterConfig* config, Claims* claims) {
  if (Status s = check_ranges(requested, *config); !s) return s;
  for (const Port& port : ports_of(requested, *config)) {
    if (free_port(config->listen, 0) == 0) {
      return Error(Code::kBadRequest, "cannot listen on " + config->listen +
                                          "; --listen takes an IPv4 address of this machine");
    }
    uint16_t number = take_any_port(port, port.requested.value_or(0), claims);
    if (number == 0) return Error(Code::kConflict, std::string("no free port for ") + port.what);
    config->*port.value = number;
  }
  for (const Range& range : ranges_of(requested)) {
    if (config->node.empty()) {
      config->*range.value = range.requested.value_or(config->*range.value);
    } else if (Status s = choose_range(range, config, claims); !s) {
      return s;
    }
  }
  return {};
}

Result<std::string> keep_places(const RequestedPlaces& requested, ClusterConfig* config,
                                Claims* claims) {
  std::vector<Port> ports = ports_of(requested, *config);
  if (config->stream_port != 0) ports.push_back(stream_port(*config));
  for (const Port& port : ports) {
    uint16_t& number = config->*port.value;
    if (port.requested.value_or(0) != 0) number = *port.requested;
    if (take_released_port(port, number, claims)) continue;
    if (port.requested != uint16_t{0})
      return port_in_use(port, number, holder_of_port(port, number));
    number = take_any_port(port, 0, claims);
    if (number == 0) return Error(Code::kConflict, std::string("no free port for ") + port.what);
  }
  if (config->node.empty()) return std::string();
  std::string shared, user;
  for (const Range& range : ranges_of(requested)) {
    const std::string& cidr = config->*range.value;
    std::vector<std::string> others = share_range(cidr, claims);
    if (others.empty()) continue;
    shared += (shared.empty() ? "" : " and the ") + std::string(range.what) + " " + cidr;
    user = user_of(others);
  }
  if (shared.empty()) return shared;
  return user + " also uses addresses of the " + shared +
         "; while both run, connections to Pods and Services can fail or reach the other cluster";
}

std::string fit_ingress_addresses(const RequestedIngress& requested, ClusterConfig* config) {
  for (uint16_t port : {config->ingress_http_port, config->ingress_https_port}) {
    if (!requested.decides_ipv6 && !is_free_on_ipv6(port)) config->ingress_ipv6 = false;
    if (!config->ingress_on_all_addresses || free_port("0.0.0.0", port) == port) continue;
    config->ingress_on_all_addresses = false;
    if (!requested.decides_ipv6) config->ingress_ipv6 = false;
    if (requested.all_addresses)
      return "port " + std::to_string(port) + " is in use, so the Ingress answers only at " +
             config->address;
  }
  return "";
}

Result<std::string> choose_ingress(const RequestedIngress& requested, ClusterConfig* config,
                                   Claims* claims) {
  if (!requested.decides_ipv6) config->ingress_ipv6 = config->ingress_on_all_addresses;
  bool wanted = requested.on.value_or(false);
  if (config->node.empty() || !requested.on.value_or(true)) return std::string();
  if (!wanted && find_program("haproxy").empty())
    return std::string("haproxy is not installed, so Ingresses aren't served");
  std::vector<std::string> taken;
  for (const Port& port : ingress_ports(requested, *config)) {
    Status s = take_ingress_port(port, config, claims);
    if (s) {
      taken.push_back(port_claim(config->address, config->*port.value));
      continue;
    }
    for (const std::string& claim : taken) claims->drop(claim);
    if (wanted || port.requested) return s.error();
    return "port " + std::to_string(config->*port.value) + " of " + config->address +
           (::geteuid() == 0 ? " is in use" : " is in use or needs root") +
           ", so Ingresses aren't served";
  }
  config->ingress = true;
  return fit_ingress_addresses(requested, config);
}

std::string keep_ingress(const RequestedIngress& requested, ClusterConfig* config, Claims* claims) {
  config->ingress = requested.on.value_or(config->ingress);
  std::string warning;
  for (const Port& port : ingress_ports(requested, *config)) {
    uint16_t& number = config->*port.value;
    if (port.requested.value_or(0) != 0) number = *port.requested;
    if (port.requested == uint16_t{0}) number = take_any_port(port, 0, claims);
    // haproxy may have it from before: only another cluster is in the way.
    std::string claim = port_claim(config->address, number);
    if (config->ingress && !claims->take(claim))
      warning = port_in_use(port, number, holder_of(claim)).message;
  }
  return warning;
}

Status check_new_ports(const RequestedPlaces& requested, const ClusterConfig& config,
                       const std::string& address) {
  ClusterConfig next = config;
  if (!address.empty()) next.address = address;
  std::vector<Port> running = ports_of({}, config), ports = ports_of(requested, next);
  for (size_t i = 0; i < ports.size(); ++i) {
    Port& port = ports[i];
    uint16_t number = port.requested.value_or(config.*port.value);
    const std::vector<std::string>& own = running[i].addresses;
    if (number == config.*port.value) {
      std::erase_if(port.addresses, [&](const std::string& at) {
        return std::ranges::count(own, at) + std::ranges::count(own, "0.0.0.0") > 0;
      });
    }
    Claims claims;
    if (number != 0 && !take_port(port, number, &claims))
      return port_in_use(port, number, holder_of_port(port, number));
  }
  return {};
}

Status choose_stream_port(ClusterConfig* config, Claims* claims) {
  constexpr uint16_t kUsual = 10250;  // of other kubelets, too
  config->stream_port = take_any_port(stream_port(*config), kUsual, claims);
  return config->stream_port != 0 ? Status()
                                  : Error(Code::kConflict, "no free port for logs and commands");
}

Status choose_queues_port(ClusterConfig* config, Claims* claims) {
  constexpr uint16_t kUsual = 4224;
  Port port{"queues", "", {config->address}, &ClusterConfig::queues_port, uint16_t{0}};
  config->queues_port =
      take_any_port(port, config->queues_port == 0 ? kUsual : config->queues_port, claims);
  return config->queues_port != 0 ? Status() : Error(Code::kConflict, "no free port for queues");
}

Status accept_machines(uint16_t preferred, ClusterConfig* config, Claims* claims) {
  if (config->address.starts_with("127.")) {
    return Error(Code::kBadRequest,
                 "other machines can't reach this cluster's address, " + config->address +
                     "; choose another with `kubus up --restart --address ADDRESS`");
  }
  for (const Port& port : nodes_ports({.nodes_port = preferred}, *config)) {
    uint16_t number = take_any_port(port, port.requested.value_or(0), claims);
    if (number == 0) return Error(Code::kConflict, std::string("no free port for ") + port.what);
    config->*port.value = number;
  }
  return {};
}

std::string describe_lost_port(const ClusterConfig& config, const Layout& layout) {
  if (config.joined()) return "";
  const std::pair<const char*, Port> servers[] = {{"nats-server", ports_of({}, config)[0]},
                                                  {"gateway", ports_of({}, config)[1]}};
  for (const ChildState& c : read_children(layout.status())) {
    for (const auto& [name, port] : servers) {
      if (c.name == name && c.has_failed() && !is_free(port, config.*port.value))
        return port_in_use(port, config.*port.value, "").message;
    }
  }
  return "";
}

}  // namespace kubus::machine
