// Ports, names and addresses.
#include <fmt/format.h>

#include <algorithm>

#include "cli/compose/merge.h"
#include "cli/compose/service.h"
#include "cli/compose/values.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr int64_t kMaxPort = 65535;
constexpr int64_t kMaxPorts = 1000;  // in a range

struct Range {
  int64_t first = 0, last = 0;
  int64_t size() const { return last - first + 1; }
};

// An entry of `ports` in its long form. Without `published` the port is open in the cluster only.
struct Port {
  std::string address, protocol = "tcp";
  std::optional<Range> published;
  Range target;
};

std::optional<Range> range_of(const Node& v, std::string_view text, Report* report) {
  size_t dash = text.find('-');
  Node part = v;
  Range out;
  part.text = text.substr(0, dash);
  auto first = integer_of(part, report);
  part.text = dash == std::string_view::npos ? text : text.substr(dash + 1);
  auto last = first ? integer_of(part, report) : std::nullopt;
  if (!last) return std::nullopt;
  out = {*first, *last};
  if (out.first >= 1 && out.last <= kMaxPort && out.size() >= 1) return out;
  report->error(v, "\"" + std::string(text) + "\" is no port or range of ports");
  return std::nullopt;
}

// [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]; an IPv6 address is in brackets.
std::optional<Port> short_port(const Node& v, Report* report) {
  Port out;
  std::string text = v.text;
  if (size_t slash = text.rfind('/'); slash != std::string::npos) {
    out.protocol = text.substr(slash + 1);
    text.resize(slash);
  }
  size_t last = text.rfind(':');
  auto target = range_of(v, last == std::string::npos ? text : text.substr(last + 1), report);
  if (!target) return std::nullopt;
  out.target = *target;
  if (last == std::string::npos) return out;
  text.resize(last);
  size_t before = text.find_last_of(":]");
  std::string published = before == std::string::npos ? text : text.substr(before + 1);
  if (before != std::string::npos) out.address = text.substr(0, before);
  std::erase_if(out.address, [](char c) { return c == '[' || c == ']'; });
  if (published.empty() || published == "0") return out;
  out.published = range_of(v, published, report);
  return out.published ? std::optional(out) : std::nullopt;
}

std::optional<Port> long_port(const Node& v, Report* report) {
  Port out;
  auto target = range_of(v, v.text_of("target"), report);
  if (!target) return std::nullopt;
  out.target = *target;
  out.address = v.text_of("host_ip");
  if (auto protocol = v.text_of("protocol"); !protocol.empty()) out.protocol = protocol;
  if (auto published = v.text_of("published"); !published.empty() && published != "0") {
    out.published = range_of(v, published, report);
    if (!out.published) return std::nullopt;
  }
  return out;
}

void add_port(Service& s, const Node& v) {
  auto port = v.is_map() ? long_port(v, &s.report) : short_port(v, &s.report);
  if (!port) return;
  std::string protocol = to_lower(port->protocol);
  if (protocol != "tcp" && protocol != "udp" && protocol != "sctp")
    return s.report.error(v, "unknown protocol \"" + port->protocol + "\"");
  // Of a range for one port, the first is used.
  if (port->published && port->target.size() > 1 && port->published->size() != port->target.size())
    return s.report.error(v, "both ranges of ports must have the same length");
  if (port->target.size() > kMaxPorts)
    return s.report.error(
        v, fmt::format("a range can have up to {} ports, and this one has {}; with `network_mode: "
                       "host`, the service can use all ports of the node",
                       kMaxPorts, port->target.size()));
  std::transform(protocol.begin(), protocol.end(), protocol.begin(), ::toupper);
  if (!port->address.empty() &&
      !s.check(v, "the address " + port->address, validation::check_ip(port->address)))
    return;
  if (!port->published && s.node.find(kDomainField) == nullptr)
    s.report.note(v, "the port is open in the cluster only; name a port of the node to publish it");
  for (int64_t i = 0; i < port->target.size(); ++i) {
    json::object one{{"containerPort", port->target.first + i}, {"protocol", protocol}};
    s.exposed.emplace(port->target.first + i, protocol);
    if (port->published) {
      one["hostPort"] = port->published->first + i;
      if (!port->address.empty()) one["hostIP"] = port->address;
      s.published.push_back({v.place(), "the service " + s.name,
                             port->address == "0.0.0.0" ? "" : port->address, protocol,
                             port->published->first + i});
    }
    auto same = std::find_if(s.ports.begin(), s.ports.end(), [&](const json::value& other) {
      json::object moved = other.as_object();
      if (port->published) moved["containerPort"] = one["containerPort"];
      return moved == one;
    });
    if (same == s.ports.end()) {
      s.ports.emplace_back(std::move(one));
    } else if (same->as_object() != one) {
      return s.report.error(v, "the port of the node is published twice");
    }
  }
}

void set_ports(Service& s, const Node& v) {
  if (v.items.empty()) return;
  if (s.node.text_of("network_mode") == "host")
    return s.report.note(v, "ports has no effect: the service uses the node's network");
  if (is_internal(s.project, s.node))
    return s.report.note(v, "ports has no effect: the service has only internal networks");
  for (const Node& entry : v.items) add_port(s, entry);
}

// Earlier releases ignored this field, so a malformed entry is no error.
void set_expose(Service& s, const Node& v) {
  for (const Node& entry : v.items) {
    Report ignored;
    auto port = short_port(entry, &ignored);
    std::string protocol = port ? port->protocol : "";
    std::transform(protocol.begin(), protocol.end(), protocol.begin(), ::toupper);
    if (protocol != "TCP" && protocol != "UDP" && protocol != "SCTP") {
      s.report.note(entry, "expose: \"" + entry.text + "\" is no port, and has no effect");
      continue;
    }
    if (port->target.size() > kMaxPorts) {
      s.report.note(entry, fmt::format("expose: a range of more than {} ports has no effect; other "
                                       "services reach all ports anyway",
                                       kMaxPorts));
      continue;
    }
    for (int64_t i = port->target.first; i <= port->target.last; ++i)
      s.exposed.emplace(i, protocol);
  }
}

void set_hostname(Service& s, const Node& v) {
  if (v.text.empty()) return;
  s.add_alias(v, v.text);
  std::string label = object_name(v.text.substr(0, v.text.find('.')));
  s.pod["hostname"] = label;
  constexpr size_t kMaxOverride = 64;
  std::string name = to_lower(v.text);
  if (label == name) return;
  if (name.size() <= kMaxOverride && validation::check_dns1123_subdomain(name).empty() &&
      s.node.text_of("network_mode") != "host") {
    s.pod["hostnameOverride"] = name;
  } else {
    s.report.note(v, "the container's own host name is " + label);
  }
}

// NAME:ADDRESS, NAME=ADDRESS, or a map.
void set_extra_hosts(Service& s, const Node& v) {
  json::array list;
  auto add = [&](const Node& at, const std::string& name, std::string address) {
    std::erase_if(address, [](char c) { return c == '[' || c == ']'; });
    if (!s.check(at, "the host name " + name, validation::check_dns1123_subdomain(to_lower(name))))
      return;
    if (address == "host-gateway") return s.annotate(containers::kNodeHostNames, name);
    if (s.check(at, "the address " + address, validation::check_ip(address)))
      list.push_back({{"ip", address}, {"hostnames", json::array{json::value(to_lower(name))}}});
  };
  for (const auto& [name, address] : v.members) {
    for (const std::string& text : texts_of(address)) add(address, name, text);
  }
  for (const Node& item : v.items) {
    size_t end = item.text.find_first_of("=:");
    if (end == std::string::npos) {
      s.report.error(item, "expected NAME:ADDRESS");
    } else {
      add(item, item.text.substr(0, end), item.text.substr(end + 1));
    }
  }
  // Server-side apply needs one entry for each address.
  json::array merged;
  for (json::value& entry : list) {
    auto same = std::find_if(merged.begin(), merged.end(), [&](const json::value& other) {
      return other.at("ip") == entry.at("ip");
    });
    if (same == merged.end()) {
      merged.push_back(std::move(entry));
    } else {
      same->at("hostnames").as_array().push_back(entry.at("hostnames").at(0));
    }
  }
  if (!merged.empty()) s.pod["hostAliases"] = std::move(merged);
}

void set_dns(Service& s, const Node& v) {
  constexpr size_t kMaxServers = 3;
  json::array servers;
  for (const std::string& text : texts_of(v)) {
    if (s.check(v, "the address " + text, validation::check_ip(text)) &&
        servers.size() < kMaxServers)
      servers.emplace_back(text);
  }
  s.report.note(v, "these DNS servers are asked only if the cluster's doesn't answer");
  Service::part(s.pod, "dnsConfig")["nameservers"] = std::move(servers);
}

void set_dns_search(Service& s, const Node& v) {
  json::array domains;
  for (std::string text : texts_of(v)) {
    if (text.ends_with('.')) text.pop_back();
    if (!text.empty() &&
        s.check(v, "the domain " + text, validation::check_dns1123_subdomain(to_lower(text))))
      domains.emplace_back(to_lower(text));
  }
  Service::part(s.pod, "dnsConfig")["searches"] = std::move(domains);
}

void set_network_mode(Service& s, const Node& v) {
  if (s.node.find("networks") != nullptr)
    s.report.error(v, "network_mode can't be combined with networks");
  if (v.text == "host") {
    s.pod["hostNetwork"] = true;
    s.pod["dnsPolicy"] = "ClusterFirstWithHostNet";
  } else if (v.text.starts_with("service:") || v.text.starts_with("container:")) {
    if (pod_service(s.project, s.name) == s.name)
      s.report.error(v,
                     "network_mode " + v.text +
                         " must name an active service of this project that has its own network");
  } else if (v.text != "bridge" && v.text != "default" && v.text != "none") {
    s.report.error(v, "network_mode " + v.text + " isn't supported");
  }
}

void check_network(Service& s, const Node& at, const std::string& name) {
  const Node* network = member(s.project.root.find("networks"), name);
  if (network == nullptr) {
    if (name != "default")
      s.report.error(at, "the network " + name + " isn't listed in `networks`");
    return;
  }
  if (const Node* internal = network->find("internal")) bool_of(*internal, &s.report);
  if (const Node* driver = network->find("driver"))
    is_one_of(*driver, {"bridge", "overlay"}, &s.report);
  if (is_external(*network))
    s.report.note(*network, "in the external network " + name +
                                ", services of other projects have the name SERVICE.PROJECT");
}

void set_networks(Service& s, const Node& v) {
  for (const auto& [network, settings] : as_map(v).members) {
    check_network(s, settings, network);
    if (const Node* aliases = settings.find("aliases")) {
      for (const Node& alias : aliases->items) s.add_alias(alias, alias.text);
    }
    for (const char* fixed : {"ipv4_address", "ipv6_address", "mac_address"}) {
      if (const Node* address = settings.find(fixed))
        s.report.note(*address, std::string(fixed) + " has no effect: Pods get free addresses");
    }
  }
}

void set_container_name(Service& s, const Node& v) {
  if (!v.text.empty()) s.add_alias(v, v.text);
}

void set_pid(Service& s, const Node& v) {
  if (v.text == "host") s.pod["hostPID"] = true;
  if (v.text != "host" && !v.text.empty()) s.report.error(v, "pid: " + v.text + " isn't supported");
}
void set_ipc(Service& s, const Node& v) {
  if (v.text == "host") s.pod["hostIPC"] = true;
  if (v.text != "host") s.report.note(v, "ipc: " + v.text + " has no effect");
}

}  // namespace

const std::vector<Field>& network_fields() {
  static const std::vector<Field> kFields{
      {"ports", set_ports},
      {"expose", set_expose},
      {kDomainField, set_domains},
      {"hostname", set_hostname},
      {"domainname", nullptr, "names end in the cluster's domain"},
      {"extra_hosts", set_extra_hosts},
      {"dns", set_dns},
      {"dns_search", set_dns_search},
      {"network_mode", set_network_mode},
      {"networks", set_networks},
      {"container_name", set_container_name},
      {"pid", set_pid},
      {"ipc", set_ipc},
      {"mac_address", nullptr, "Pods get free addresses"},
  };
  return kFields;
}

}  // namespace kubus::cli::compose
