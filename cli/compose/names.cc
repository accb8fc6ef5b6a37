// The Services that give a service its names.
#include <algorithm>
#include <cctype>

#include "cli/compose/merge.h"
#include "cli/compose/service.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr size_t kMaxServicePorts = 100;

// Adds the ports that the texts below `node` name as NAME:PORT.
void find_named_ports(const Node& node, const std::string& name, std::set<int64_t>* out) {
  for (size_t at = 0; (at = node.text.find(name + ":", at)) != std::string::npos; ++at) {
    auto port = leading_integer<int64_t>(std::string_view(node.text).substr(at + name.size() + 1));
    if (port > 0 && (at == 0 || std::isalnum(static_cast<unsigned char>(node.text[at - 1])) == 0))
      out->insert(port);
  }
  for (const Node& item : node.items) find_named_ports(item, name, out);
  for (const auto& [field, value] : node.members) {
    if (field != "image") find_named_ports(value, name, out);
  }
}

// A client that gets the service's name in a variable is an application, and may use any port.
bool may_forward_to(const std::string& name, const Node& other, const Service& s) {
  if (&other == &s.node) return false;
  if (is_proxy(name, other))
    return other.find("depends_on") == nullptr || depends_on(other, s.name);
  const Node* variables = other.find("environment");
  auto names_it = [&](const auto& one) {
    return one.second.text.find(s.aliases[0]) != std::string::npos;
  };
  return depends_on(other, s.name) && other.find("env_file") == nullptr &&
         (variables == nullptr || s.aliases.empty() ||
          std::ranges::none_of(as_map(*variables).members, names_it));
}

// Without a cluster address, the name leads to every port of the service's Pods.
json::object name_service(const Service& s, const std::string& name, bool fixed) {
  json::object out = object_of(s, "v1", "Service", name);
  json::object& spec = Service::part(out, "spec");
  if (!fixed) spec["clusterIP"] = "None";
  if (!fixed || !s.container.contains("startupProbe")) spec["publishNotReadyAddresses"] = true;
  spec["selector"] = labels_of(s.project, s.name);
  bool as_before = s.project.earlier_services.contains(s.name) && s.node.find("expose") == nullptr;
  if (s.exposed.empty() || s.exposed.size() > kMaxServicePorts || as_before) return out;
  json::array& ports = spec["ports"].emplace_array();
  for (const auto& [port, protocol] : s.exposed)
    ports.push_back({{"name", to_lower(protocol) + "-" + std::to_string(port)},
                     {"port", port},
                     {"protocol", protocol}});
  return out;
}

}  // namespace

bool is_proxy(const std::string& name, const Node& service) {
  std::string_view image = service.text_of("image");
  std::string names = to_lower(name + " " + std::string(image.substr(image.rfind('/') + 1)));
  for (const char* word : {"nginx", "openresty", "proxy", "varnish", "httpd"}) {
    if (names.find(word) != std::string::npos) return true;
  }
  return false;
}

bool depends_on(const Node& service, const std::string& other) {
  const Node* names = service.find("depends_on");
  return names != nullptr && std::ranges::any_of(as_map(*names).members, [&](const auto& one) {
           return service_name(one.first) == other;
         });
}

bool has_fixed_address(const Service& s) {
  const Node* mode = member(s.node.find("deploy"), "endpoint_mode");
  if (s.node.find("expose") == nullptr || s.exposed.empty() ||
      s.exposed.size() > kMaxServicePorts || !s.guests.empty() ||
      s.project.earlier_services.contains(s.name) || (mode != nullptr && mode->text == "dnsrr"))
    return false;
  std::set<int64_t> own, unlisted;
  for (const std::string& alias : s.aliases) {
    find_named_ports(s.node, alias, &own);
    find_named_ports(s.project.services(), alias, &unlisted);
  }
  for (const auto& port : s.exposed) unlisted.erase(port.first);
  auto is_client = [&](const auto& other) { return may_forward_to(other.first, other.second, s); };
  // A program that names itself, as Kafka does, may listen at that address.
  return own.empty() && unlisted.empty() &&
         (std::ranges::any_of(s.project.services().members, is_client) ||
          std::ranges::any_of(s.project.inactive.members, is_client));
}

void add_names(const Service& s, std::map<std::string, std::string>* owners, json::array* out) {
  std::string more;
  bool fixed = has_fixed_address(s);
  if (fixed)
    s.report.note(*s.node.find("expose"),
                  "other services reach " + s.name + " only at the ports of `expose` and `ports`");
  for (const std::string& alias : std::set(s.aliases.begin(), s.aliases.end())) {
    auto [owner, fresh] = owners->emplace(service_name(alias), s.name);
    if (fresh) out->emplace_back(name_service(s, owner->first, fixed));
    if (owner->first != alias || owner->second != s.name) more += (more.empty() ? "" : ",") + alias;
  }
  json::object own = name_service(s, s.name, fixed);
  if (!more.empty())
    Service::part(Service::part(own, "metadata"), "annotations")[agents::kDnsNames] = more;
  out->emplace_back(std::move(own));
}

}  // namespace kubus::cli::compose
